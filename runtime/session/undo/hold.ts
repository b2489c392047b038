/** Keeps a role that has something to undo from completing while a later step of another role can still fail. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { abortedStep } from "../../event/record.ts";
import type { Task } from "../../task.ts";
import { abortedError, startAgain } from "../../wait/aborts.ts";
import { waitFor } from "../../wait/watch.ts";
import { abortCauseOf } from "../finish/abort-record.ts";
import type { Finishing } from "../finish/complete.ts";
import { COMPARE_WITHIN } from "../finish/result-check.ts";
import { sessionDuration } from "../role/duration.ts";
import { placeOf } from "../role/role-env.ts";
import { requestTallies } from "./counted.ts";
import { isRequired, outlookOf, ownRecord, requiredRoles } from "./decision.ts";
import type { Standing } from "./decision.ts";

/** Epochs: for a server's clients to finish their steps, and for a callee's receivers to finish. */
const [CLIENTS_WITHIN, CALLEE_GRACE] = [3600, 2];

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
  if (requiredRoles(role).length === 0) return undefined;
  const error = yield* awaitSteps(role, label, role.env.time.epoch() + patience);
  return error ?? (yield* awaitReceivers(role, label, COMPARE_WITHIN));
}

/** A server's end is the decision, so it waits only for clients that have steps left. */
export function* holdServer(role: Finishing, label: string): Task<ProtocolError | undefined> {
  const { device, time, keepDeadline } = role.env;
  const acting = (each: Standing): boolean => each.device !== device.id && !each.isThrough;
  if (!outlookOf(role).deciders.some(acting)) return undefined;
  requestTallies(role);
  const deadline = keepDeadline("hold", time.epoch() + CLIENTS_WITHIN);
  const error = yield* awaitPeers(role, label, acting, deadline);
  return error === "late" ? timeout(role, label) : error;
}

/**
 * For a role with something to undo in an optional call. The wait is bounded, so that the caller can continue without a
 * peer that is gone.
 *
 * @param collectors of a call with `each`, whose own deadline bounds the wait
 * @param confirm records that the role's script has returned
 */
export function* holdCall(
  role: Finishing,
  collectors: readonly string[],
  label: string,
  confirm: () => void,
): Task<ProtocolError | undefined> {
  const { env, abort } = role;
  const record = ownRecord(role, abortedStep);
  if (record !== undefined) return abort.failure ?? abortOf(role, label, record);
  const isCollector = collectors.includes(env.script.role);
  // A member learns no result from its session.
  if (requiredRoles(role).length === 0 || (collectors.length > 0 && !isCollector)) return undefined;
  confirm();
  if (isCollector) return yield* awaitSteps(role, label, Infinity);
  const patience = Math.max(sessionDuration(env, 0), COMPARE_WITHIN);
  const deadline = env.keepDeadline("hold", env.time.epoch() + patience);
  const error = yield* awaitSteps(role, label, deadline);
  return error ?? (yield* awaitReceivers(role, label, CALLEE_GRACE));
}

function* awaitSteps(
  role: Finishing,
  label: string,
  deadline: number,
): Task<ProtocolError | undefined> {
  const decides = isRequired(role);
  const acting = (each: Standing): boolean =>
    decides ? !each.isThrough : each.completion === undefined;
  const error = yield* awaitPeers(role, label, acting, deadline);
  return error === "late" ? timeout(role, label) : error;
}

/** Peers that only have to receive get a moment, so that a cancellation which is under way still counts. */
function* awaitReceivers(
  role: Finishing,
  label: string,
  epochs: number,
): Task<ProtocolError | undefined> {
  const deadline = role.env.time.epoch() + epochs;
  const error = yield* awaitPeers(role, label, (each) => !each.hasFinished, deadline);
  return error === "late" ? undefined : error;
}

function* awaitPeers(
  role: Finishing,
  label: string,
  isAwaited: (standing: Standing) => boolean,
  deadline: number,
): Task<ProtocolError | "late" | undefined> {
  const { env, abort } = role;
  let missing: readonly string[] = [];
  const check = (): ProtocolError | "over" | undefined => {
    const { decision, deciders } = outlookOf(role);
    if (abort.failure !== undefined || decision === "keep") return abort.failure ?? "over";
    const ended =
      deciders.find(({ hasFailed }) => hasFailed) ?? deciders.find((each) => each.abort);
    if (ended?.abort !== undefined) return abortOf(role, label, ended.abort);
    const outer = abort.caller?.aborts();
    if (outer?.decided === true) return abortedError(outer, placeOf(env, label), []);
    if (decision === "undo") return timeout(role, label);
    missing = [...new Set(deciders.filter(isAwaited).map(({ device }) => device))];
    return missing.length === 0 ? "over" : undefined;
  };
  const end = yield* waitFor({
    ...abort.waitAt(label),
    check,
    // An offline peer that only has to receive must not turn a finished session into an expired one.
    deadline: Math.min(deadline, (env.session.expires ?? Infinity) - 1),
    atDeadline: () => "late" as const,
    kind: "NewEvents",
    need: 0,
    missing: () => missing,
  });
  return end === "over" ? undefined : end;
}

/** The error that an abort record stands for. */
export function abortOf({ env }: Finishing, label: string, record: SignedEvent): ProtocolError {
  const aborts = { by: [record.author], left: [], decided: true, cause: abortCauseOf(record) };
  return abortedError(aborts, placeOf(env, label), []);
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
