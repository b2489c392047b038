/**
 * Decides from a session's records whether its side effects are kept or undone. Every device computes the same
 * decision, and no later record changes it. `docs/internals/outcomes.md` states the rule.
 */
import type { SignedEvent } from "../../event/envelope.ts";
import { membersOf } from "../../event/session.ts";
import { ledgerViewOf } from "../finish/ledger-view.ts";
import { withoutIdleSteps } from "../finish/idle-steps.ts";
import { isServer, serverEnd, serverState } from "../finish/server-rule.ts";
import type { Role, Standing } from "../finish/role-progress.ts";
import { progressOf } from "../finish/role-progress.ts";
import { requiredRoles } from "../role/required-roles.ts";

export type Decision = "keep" | "undo";

export interface Outlook {
  readonly decision: Decision | undefined;
  /** The roles whose records decide. */
  readonly deciders: readonly Standing[];
}

/** A decision, or the devices whose records it waits for. */
export interface Verdict {
  readonly decision: Decision | undefined;
  readonly missing: readonly string[];
}

export function isRequired(role: Role): boolean {
  return requiredRoles(role.env).includes(role.env.script.role);
}

/** @param course is exact only where a server orders the events, and released peers must reach the same decision */
export function outlookOf(
  role: Role,
  course = role.env.hosting.rule.decider === "server"
    ? ledgerViewOf(withoutIdleSteps(role.env))
    : undefined,
): Outlook {
  const { participants } = role.env.session;
  const required = requiredRoles(role.env);
  const deciders = (required.length > 0 ? required : Object.keys(participants)).flatMap((name) =>
    membersOf(participants, name).map((device) =>
      progressOf(
        role.env,
        name,
        device,
        required.length > 0 ? role.env.scripts[name] : undefined,
        course,
      ),
    ),
  );
  return { decision: decisionOf(role, deciders), deciders };
}

/** @param collectors of a call with `each`: a session that none of them has counted is undone */
export function callVerdict(role: Role, collectors: readonly string[]): Verdict {
  const { decision, deciders } = outlookOf(role);
  const counting = collectors.flatMap((name) =>
    membersOf(role.env.session.participants, name).map((device) =>
      progressOf(role.env, name, device),
    ),
  );
  const isCounted = counting.length === 0 || counting.some(({ completion }) => completion);
  if (isCounted || decision === "undo") return { decision, missing: missingOf(deciders) };
  const missing = missingOf(counting);
  return { decision: missing.length === 0 ? "undo" : undefined, missing };
}

export function missingOf(standings: readonly Standing[]): readonly string[] {
  return standings.flatMap((each) => (each.hasEnded ? [] : each.device));
}

/** The decision of a failed role where the server has a role. */
export function serverDecision(role: {
  readonly env: Pick<Role["env"], "ledger" | "session" | "hosting" | "device">;
}): Decision | undefined {
  if (isServer(role.env)) return "undo";
  const end = serverEnd(role.env);
  if (end === undefined) return serverState(role.env) === "stopped" ? "undo" : undefined;
  // The server has cut off a `save` that may still succeed.
  if (end !== "completed") return end.reason === "OutcomeUnknown" ? undefined : "undo";
  return "keep";
}

/** For a client that cannot learn the decision: whether a message is missing for good. A server can complete despite any other failure. */
export function failsWithoutServer(role: Role): boolean {
  return outlookOf(role).deciders.some(({ hasFailed, mustSend }) => hasFailed && mustSend);
}

function decisionOf({ env: { past } }: Role, deciders: readonly Standing[]): Decision | undefined {
  if (deciders.some(({ hasFailed }) => hasFailed)) return "undo";
  if (!deciders.every((each) => each.isThrough || each.hasEnded)) return undefined;
  // A role that completed early says nothing about the steps after it.
  const isFinal = (peer: Standing, { hash }: SignedEvent): boolean =>
    deciders.every(({ lastMessage, abort, isThrough }) => {
      if (lastMessage !== undefined && !past.isBefore(lastMessage.hash, hash)) return false;
      if (abort === undefined || isThrough) return true;
      // It timed out with a step left. Only the peer whose message it missed can overrule that.
      const missed = peer.hasCalls ? peer.completion : peer.lastMessage;
      return missed !== undefined && !past.isBefore(missed.hash, abort.hash);
    });
  if (deciders.some((each) => each.completion !== undefined && isFinal(each, each.completion)))
    return "keep";
  return deciders.every(({ hasEnded }) => hasEnded) ? "undo" : undefined;
}
