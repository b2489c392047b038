/**
 * Decides from a session's records whether its side effects are kept or undone. Every device
 * computes the same decision, and no later record changes it. The *deciders* are the roles whose
 * records decide: the required roles, which no step can do without, or all roles if none is
 * required.
 *
 * A role's own failure is not enough to undo, because a session can time out on one device and
 * complete on another. For example, a shop sends `Confirm` and completes, and the customer times
 * out just before that message arrives. Both must keep their side effects.
 * `docs/internals/outcomes.md` states the rule.
 */
import type { SignedEvent } from "../../event/envelope.ts";
import { membersOf } from "../../event/session.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import { withoutIdleSteps } from "../finish/idle-steps.ts";
import { isServer, serverEnd, serverState } from "../finish/server-rule.ts";
import type { Role, RoleProgress } from "../finish/role-progress.ts";
import { progressOf } from "../finish/role-progress.ts";
import { requiredRoles } from "../role/required-roles.ts";

/** The final fate of a session's side effects. */
export type Decision = "keep" | "undo";

/**
 * The decision to keep or undo a session's side effects, if the records give one yet, with the
 * roles' progress that it follows from.
 */
export interface DecisionWithProgress {
  readonly decision: Decision | undefined;
  /**
   * The progress of the roles whose ledger records decide whether the session's side effects are
   * kept or undone.
   */
  readonly deciders: readonly RoleProgress[];
}

/** A decision or, while there is none, the devices whose records are still needed for it. */
export interface DecisionOrMissing {
  readonly decision: Decision | undefined;
  readonly missing: readonly string[];
}

export function isRequired(role: Role): boolean {
  return requiredRoles(role.env).includes(role.env.script.role);
}

/**
 * Returns whether the session's side effects are kept or undone according to the ledger so far,
 * with the progress of each role whose records decide that.
 * @param view a snapshot of the ledger, with which each role is traced through its loops, choices
 * and calls. Without it, a role's remaining work is estimated from its last message. The default is
 * a view only where a server orders the events, because it is exact only there, and peers on
 * version 0.5 must reach the same decision
 */
export function sessionDecision(
  role: Role,
  view = role.env.hosting.rule.decider === "server"
    ? ledgerViewOf(withoutIdleSteps(role.env))
    : undefined,
): DecisionWithProgress {
  const { participants } = role.env.session;
  const required = requiredRoles(role.env);
  const deciders = (required.length > 0 ? required : Object.keys(participants)).flatMap((name) =>
    membersOf(participants, name).map((device) =>
      progressOf(
        role.env,
        name,
        device,
        required.length > 0 ? role.env.scripts[name] : undefined,
        view,
      ),
    ),
  );
  return { decision: decisionOf(role, deciders), deciders };
}

/**
 * Decides whether the steps of an optional call are kept. The call's own records decide, as for a
 * session.
 * @param collectors in a call with `each`, which runs one session for each member of a family, the
 * roles that gather the members' results. A member's session is also undone if all of them end
 * without completing it
 */
export function callDecision(role: Role, collectors: readonly string[]): DecisionOrMissing {
  const { decision, deciders } = sessionDecision(role);
  const collectorProgress = collectors.flatMap((name) =>
    membersOf(role.env.session.participants, name).map((device) =>
      progressOf(role.env, name, device),
    ),
  );
  const isCounted =
    collectorProgress.length === 0 || collectorProgress.some(({ completion }) => completion);
  if (isCounted || decision === "undo") return { decision, missing: missingOf(deciders) };
  const missing = missingOf(collectorProgress);
  return { decision: missing.length === 0 ? "undo" : undefined, missing };
}

/** Returns the devices whose roles have not recorded their end. */
export function missingOf(progress: readonly RoleProgress[]): readonly string[] {
  return progress.flatMap((each) => (each.hasEnded ? [] : each.device));
}

/**
 * Returns the decision for a failed role in a session where the server has a role: keep if the
 * server has completed, and undo if it has aborted or stopped without a record. Returns `undefined`
 * while its outcome is unknown.
 */
export function serverDecision(role: {
  readonly env: Pick<Role["env"], "ledger" | "session" | "hosting" | "device">;
}): Decision | undefined {
  if (isServer(role.env)) return "undo";
  const end = serverEnd(role.env);
  if (end === undefined) return serverState(role.env) === "stopped" ? "undo" : undefined;
  // `OutcomeUnknown` decides nothing, because the server has interrupted a `save` that may still
  // succeed.
  if (end !== "completed") return end.reason === "OutcomeUnknown" ? undefined : "undo";
  return "keep";
}

/**
 * Checks whether the session has certainly failed, for a client that cannot learn the server's
 * decision. That is so only if a decider has failed before a message that it must send, because a
 * server can complete despite any other failure.
 */
export function failsWithoutServer(role: Role): boolean {
  return sessionDecision(role).deciders.some(({ hasFailed, mustSend }) => hasFailed && mustSend);
}

/**
 * Decides the session's side effects from the deciding roles' progress: undo if one has failed,
 * keep if one completed after every last message, and undo if all have ended otherwise. Returns
 * `undefined` until one of these holds.
 */
function decisionOf(
  { env: { past } }: Role,
  deciders: readonly RoleProgress[],
): Decision | undefined {
  if (deciders.some(({ hasFailed }) => hasFailed)) return "undo";
  if (!deciders.every((each) => each.hasNoWorkLeft || each.hasEnded)) return undefined;
  const hadSeen = ({ seen }: RoleProgress, end: SignedEvent, event: string): boolean =>
    seen.includes(event) || past.isBefore(event, end.hash);
  // A role's completion decides the outcome only if it follows every decider's last message,
  // because an early one says nothing about later steps.
  const isDecisiveCompletion = (completer: RoleProgress, completion: SignedEvent): boolean =>
    deciders.every((decider) => {
      const { lastMessage, abort, hasNoWorkLeft } = decider;
      if (lastMessage !== undefined && !hadSeen(completer, completion, lastMessage)) return false;
      if (abort === undefined || hasNoWorkLeft) return true;
      // This decider timed out with a step left. A completion overrules that only if its role sent
      // a message that the decider had not seen when it aborted. A role with calls may have sent
      // that message in a nested session, so its completion stands in for it.
      const missed = completer.hasCalls ? completion.hash : completer.lastMessage;
      return missed !== undefined && !hadSeen(decider, abort, missed);
    });
  if (
    deciders.some(
      (each) => each.completion !== undefined && isDecisiveCompletion(each, each.completion),
    )
  )
    return "keep";
  return deciders.every(({ hasEnded }) => hasEnded) ? "undo" : undefined;
}
