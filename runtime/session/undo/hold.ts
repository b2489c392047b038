/** Keeps a role that has something to undo from completing while a later step of another role can still fail. */
import {
  COMPARE_WITHIN,
  ProtocolError,
  abortCauseOf,
  abortedError,
  placeOf,
  startAgain,
  waitFor,
} from "../bridge/runtime.ts";
import type { Task } from "../../task.ts";
import type { Finishing } from "../finish/complete.ts";
import { outlookOf, requiredRoles } from "./decision.ts";
import type { Standing } from "./decision.ts";

/**
 * Call it once the role has recorded that its script has returned.
 *
 * @param patience epochs after which a simulated role stops waiting
 * @returns the error, if the session fails meanwhile
 */
export function* hold(
  role: Finishing,
  label: string,
  patience = Infinity,
): Task<ProtocolError | undefined> {
  const { env } = role;
  const required = requiredRoles(role);
  if (required.length === 0) return undefined;
  const decides = required.includes(env.script.role);
  const acting = (each: Standing): boolean =>
    decides ? !each.isThrough : each.completion === undefined;
  const error = yield* awaitPeers(role, label, acting, patience);
  if (error === "late") return timeout(role, label);
  if (error !== undefined) return error;
  // Peers that only have to receive get a moment, so that a cancellation which is under way still counts.
  const late = yield* awaitPeers(role, label, (each) => !each.hasFinished, COMPARE_WITHIN);
  return late === "late" ? undefined : late;
}

function* awaitPeers(
  role: Finishing,
  label: string,
  isAwaited: (standing: Standing) => boolean,
  epochs: number,
): Task<ProtocolError | "late" | undefined> {
  const { env, abort } = role;
  let missing: readonly string[] = [];
  const check = (): ProtocolError | "over" | undefined => {
    const { decision, deciders } = outlookOf(role);
    if (abort.failure !== undefined || decision === "keep") return abort.failure ?? "over";
    const ended =
      deciders.find(({ hasFailed }) => hasFailed) ?? deciders.find((each) => each.abort);
    if (ended?.abort !== undefined) {
      const aborts = { by: [ended.device], left: [], decided: true };
      const cause = abortCauseOf(ended.abort);
      return abortedError({ ...aborts, cause }, placeOf(env, label), []);
    }
    if (decision === "undo") return timeout(role, label);
    missing = [...new Set(deciders.filter(isAwaited).map(({ device }) => device))];
    return missing.length === 0 ? "over" : undefined;
  };
  const end = yield* waitFor({
    ...abort.waitAt(label),
    check,
    // An offline peer that only has to receive must not turn a finished session into an expired one.
    deadline: Math.min(env.time.epoch() + epochs, (env.session.expires ?? Infinity) - 1),
    atDeadline: () => "late" as const,
    kind: "NewEvents",
    need: 0,
    missing: () => missing,
  });
  return end === "over" ? undefined : end;
}

function timeout({ env }: Finishing, label: string): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    reason: env.session.expires === undefined ? "Timeout" : "Expired",
    what: "this role has finished its steps, but no record shows that the other roles have finished theirs",
    todo: startAgain,
    where: placeOf(env, label),
  });
}
