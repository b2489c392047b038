/**
 * Keeps a role from starting an action, or from waiting for a promise of the application's, once
 * its session has ended by an abort or by expiry. Not every peer's abort ends the session for every
 * purpose, so each check selects the aborts that count with an `AbortFilter`. For example, an abort
 * by a role that every step can do without stops a `once` action (one with a side effect) from
 * starting, but stops neither another action nor the role's completion.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recordStep } from "../../event/record.ts";
import { flushMicrotasks, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortWatch, abortedError } from "../../wait/aborts.ts";
import { interruptible } from "../../wait/interrupt.ts";
import { waitFor } from "../../wait/watch.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import type { CallKind } from "../actions/call-kind.ts";
import type { Finishing } from "../finish/complete.ts";
import { isServer } from "../finish/server-rule.ts";
import { isDispensableRole, isOptionalRole } from "../role/required-roles.ts";
import { placeOf } from "../role/role-env.ts";
import { hidesAborts } from "../role/catch-up.ts";
import { Cancellation, cancelled } from "./cancel.ts";
import { expiryError } from "./expiry.ts";

/**
 * The epochs for which a pending promise of the user's is still awaited after the session has
 * ended. An `accept` that is about to finish can then still blame the device that caused the abort.
 * `LONG_GRACE` applies instead if the role could complete despite the abort, or a server is saving.
 */
const GRACE = 2;
const LONG_GRACE = 60;

/**
 * The cause of a server's abort if its `save`, which stores the result, outlasts the grace period.
 */
const SAVE_CUT_OFF = new Cancellation(
  "OutcomeUnknown",
  "the session has ended, and save has not returned",
);

/**
 * Returns true if the abort record of another role, which a single device plays, must stop `role`.
 */
type AbortFilter = (abort: SignedEvent, role: Finishing) => boolean;

const anyAbort: AbortFilter = () => true;

/**
 * An abort keeps this role from completing, unless every step can do without its author, or it came
 * after the last step.
 */
const stopsCompletion: AbortFilter = (abort, { env, records }) =>
  !isDispensableRole(env, recordStep(abort.step)?.role ?? "") && !records.isLate(abort);

/**
 * A replay normally ignores peers' aborts. It stops for the abort of a role that no step can do
 * without, because no session survives that.
 */
const stopsReplay: AbortFilter = (abort, { env }) =>
  !isOptionalRole(env, recordStep(abort.step)?.role ?? "");

/**
 * The aborts that keep an action from starting: those of `stopsCompletion`, except a scripted
 * `abort` step. The steps before such a step must still run, even in a role that is behind.
 */
const stopsActions: AbortFilter = (abort, role) =>
  stopsCompletion(abort, role) && abortCauseOf(abort)?.reason !== "AbortStep";

/**
 * Waits until an action may start: the device has received its pending events, which may include an
 * abort, and the host is not closing, unless the function is safe to repeat. The caller must start
 * the action before the task pauses again.
 * @param off the host's shutdown signal
 * @throws ProtocolError if the session has ended
 */
export function* mayAct(
  role: Finishing,
  label: string,
  kind: CallKind,
  off: AbortSignal | undefined,
): Task<void> {
  const { backlog, effects } = role.env;
  const check = (): ProtocolError | true | undefined => {
    const isHeld =
      backlog?.isUnread() === true || (kind !== "repeatable" && effects.host.holdsNewActions);
    const stops = kind === "once" ? anyAbort : stopsActions;
    return sessionEnd(role, label, stops) ?? (isHeld ? undefined : true);
  };
  // Yield after a shutdown, so that the action does not start. The scheduler can drop a task only
  // while the task is paused.
  if (off?.aborted === true) yield* settled(flushMicrotasks());
  const end = check() ?? (yield* waitFor({ ...abortWatch(role.abort.waitAt(label)), check }));
  if (end !== true) throw end;
}

/**
 * Runs a part of the role that may wait for a user's promise, and interrupts it once the session
 * has ended.
 * @param alwaysGetsGrace if true, the promise gets its grace period even if this device has ended
 * the role itself
 */
export function untilSessionEnd<Result>(
  role: Finishing,
  label: string,
  task: Task<Result>,
  alwaysGetsGrace: boolean,
): Task<Result> {
  const { abort, env } = role;
  // A server that has begun to save has decided the outcome. Its clients must not undo a result
  // that may yet be stored.
  const isServerSaving = (): boolean =>
    isServer(env) && env.effects.isSaving && abort.failure === undefined;
  return interruptible(task, {
    wait: () => abort.waitAt(label),
    end: () => sessionEnd(role, label, anyAbort),
    grace: () =>
      isServerSaving() || sessionEnd(role, label, stopsCompletion) === undefined
        ? LONG_GRACE
        : GRACE,
    isUrgent: () => !alwaysGetsGrace && abort.signals.some(({ aborted }) => aborted),
    abort: (error) =>
      abort.abort(isServerSaving() ? cancelled(SAVE_CUT_OFF, placeOf(env, label)) : error),
  });
}

/**
 * Returns the error if this device knows that the role's session or a calling one has ended.
 * @param stops selects the recorded aborts that count as an end
 */
export function sessionEnd(
  role: Finishing,
  label: string,
  stops = stopsActions,
): ProtocolError | undefined {
  for (let level: Finishing | undefined = role; level !== undefined; level = level.caller) {
    const each = level;
    const recorded = each.records.recorded((abort) => stops(abort, each));
    const aborts =
      recorded && hidesAborts(each.env, recorded)
        ? each.records.recorded((abort) => stops(abort, each) && stopsReplay(abort, each))
        : recorded;
    const error =
      each.abort.failure ??
      (aborts && abortedError(aborts, placeOf(role.env, label), role.notices.blamed())) ??
      expiryError(each.env);
    if (error !== undefined) return error;
  }
  return undefined;
}
