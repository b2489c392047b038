/**
 * Reports what a session leaves to its operator: the side effects that stay when it fails after a
 * commit point, the `once` steps that did not run, and the prompts that ran out while no server ran.
 */
import { isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { labelOf } from "../../../runtime/event/addressed.ts";
import { idempotencyKeyOfMessage } from "../../../runtime/session/actions/action-context.ts";
import { actionsForVersion, bindRoles } from "../../../runtime/session/host/passed-actions.ts";
import { finalMessages, hasFinalEffects } from "../../../runtime/session/undo/final-messages.ts";
import { onceSteps } from "../options/asked-steps.ts";
import type { FoundStep } from "../options/asked-steps.ts";
import { ownParties } from "../state/manifest.ts";
import type { StepEffects, StoredReport } from "../state/manifest.ts";
import { withReport } from "../state/session-reports.ts";
import type { RunScope } from "./run-scope.ts";

/**
 * Adds a report to the session's manifest, if one is owed.
 * @param end how the roles have ended. While they run, only an outage is reported
 * @param actions the application's actions, if the roles have got them
 */
export function reportLeftovers(
  scope: RunScope,
  end: "running" | "completed" | "failed",
  actions?: unknown,
): void {
  const { replica, context } = scope;
  const { effects = [], expired = [], reports = [] } = replica.draft;
  const own = effects.flatMap(({ role, step, keys, omitted }) =>
    keys.length > 0 || omitted !== undefined ? { role, step, keys, omitted } : [],
  );
  const isAfterCommit =
    end === "failed" &&
    !reports.some(({ reason }) => reason === "AfterCommit") &&
    (own.length > 0 || hasFinalEffects(replica.allEvents));
  if (!isAfterCommit && expired.length === 0) return;
  const report: StoredReport = {
    reason: isAfterCommit ? "AfterCommit" : "Outage",
    at: context.time.epoch(),
    effects: [...own, ...clientsEffects(scope)],
    notRun: end === "running" ? [] : stepsNotRun(scope, actions),
    unfinished: effects.flatMap(({ step, unanswered }) => (unanswered === undefined ? [] : step)),
    expired,
  };
  replica.update((manifest) => withReport({ ...manifest, expired: undefined }, report));
}

function clientsEffects(scope: RunScope): readonly StepEffects[] {
  const messages = finalMessages(scope.replica.allEvents);
  const found = new Map<string, StepEffects>();
  for (const { party, role, node, script } of clientsMessages(scope)) {
    // A call's events do not have its label, so these steps are named without it.
    const step = node.label ?? "";
    const sent = messages.filter((each) => each.author === party && labelOf(each.step) === step);
    const keys = sent.map((each) => idempotencyKeyOfMessage(each, script.role));
    const earlier = found.get(`${role} ${step}`)?.keys ?? [];
    if (keys.length > 0)
      found.set(`${role} ${step}`, { role, step, keys: [...new Set([...earlier, ...keys])] });
  }
  return [...found.values()];
}

/** Returns the `once` steps that never began, or not in the last iteration of their loop. */
function stepsNotRun(scope: RunScope, actions: unknown): readonly string[] {
  const { draft, allEvents } = scope.replica;
  const { effects = [] } = draft;
  const sent = new Set(allEvents.map(({ step }) => labelOf(step)));
  // Neither the ledger nor an effect of version 0.4 says which call a label belongs to.
  const hasRun = ({ step, node: { label = "" } }: FoundStep): boolean =>
    effects.some(
      (each) => each.step === step || (each.step === label && each.omitted !== undefined),
    ) ||
    (step === label && sent.has(label));
  const skipped = effects.filter(({ loop: [name, turn] = ["", 0] }) =>
    effects.some(({ loop }) => loop?.[0] === name && loop[1] > turn),
  );
  const own = ownScripts(scope, actions).flatMap((script) => onceSteps(script));
  const steps = [
    ...skipped,
    ...own.filter((each) => !hasRun(each)),
    ...clientsMessages(scope).filter(({ node: { label = "" } }) => !sent.has(label)),
  ];
  return [...new Set(steps.map(({ step }) => step))];
}

/** Returns the server's scripts, if possible with their actions, in which an `undo` implies `once`. */
function ownScripts({ context, replica }: RunScope, actions: unknown): readonly Script[] {
  // If this process lacks the session's version, the current one stands in for it.
  const { served, protocol: { scripts } = served } = context;
  const roles = [...new Set(ownParties(replica.draft).flatMap((party) => party.roles))];
  try {
    return bindRoles(scripts, roles, actionsForVersion({ ...served, scripts }, actions));
  } catch {
    // The roles could not be resumed for the same reason, which `onError` has had.
    return roles.flatMap((role) => scripts[role] ?? []);
  }
}

/** Lists the clients' `once` messages. The ledger does not show their `local` steps. */
function clientsMessages({
  replica,
  context,
}: RunScope): readonly (FoundStep & Readonly<Record<"party" | "role", string>>)[] {
  return replica.draft.seats.flatMap(({ id: party, roles, passedUndos }) =>
    roles.flatMap((role) => {
      const script = context.protocol?.scripts[role];
      return (script ? onceSteps(script, passedUndos) : [])
        .filter(({ node }) => isEventWrite(node))
        .map((each) => ({ ...each, party, role }));
    }),
  );
}
