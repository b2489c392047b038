/** Keeps a role from starting an action, or from waiting for a user's promise, once its session has ended. */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recordStep } from "../../event/record.ts";
import { flushMicrotasks, settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortWatch, abortedError } from "../../wait/aborts.ts";
import { interruptible } from "../../wait/interrupt.ts";
import { waitFor } from "../../wait/watch.ts";
import { abortCauseOf } from "../role/abort-record.ts";
import type { Finishing } from "../finish/complete.ts";
import { isServer } from "../finish/server-rule.ts";
import { isDispensableRole, isOptionalRole } from "../role/required-roles.ts";
import { placeOf } from "../role/role-env.ts";
import { hidesAborts } from "../role/catch-up.ts";
import { Cancellation, cancelled } from "./cancel.ts";
import { expiryError } from "./expiry.ts";

/**
 * The epochs that a user's promise still gets after the session's end, so that a check about to
 * finish can name the culprit of a peer's abort. `LONG_GRACE` applies if the role could complete
 * without that peer.
 */
const GRACE = 2;
const LONG_GRACE = 60;

const SAVE_CUT_OFF = new Cancellation(
  "OutcomeUnknown",
  "the session has ended, and save has not returned",
);

/** Returns true if a single-device role's abort stops this role. */
type Stops = (abort: SignedEvent, role: Finishing) => boolean;

const always: Stops = () => true;

/**
 * An abort stops a role's completion unless its author is dispensable, or it came after the last
 * step.
 */
const stopsCompletion: Stops = (abort, { env, records }) =>
  !isDispensableRole(env, recordStep(abort.step)?.role ?? "") && !records.isLate(abort);

/**
 * An abort stops a replay if its author has no optional steps, because no session survives that.
 */
const stopsReplay: Stops = (abort, { env }) =>
  !isOptionalRole(env, recordStep(abort.step)?.role ?? "");

/**
 * An `abort` step does not stop actions, because the steps before it must still run, even in a role
 * that is behind.
 */
const stopsActions: Stops = (abort, role) =>
  stopsCompletion(abort, role) && abortCauseOf(abort)?.reason !== "AbortStep";

/**
 * Waits until an action may start, which needs the device's backlog to be read. The action must
 * start before the task pauses again.
 * @throws ProtocolError if the session has ended
 */
export function* mayAct(
  role: Finishing,
  label: string,
  once: boolean,
  off: AbortSignal | undefined,
): Task<void> {
  const { backlog, effects } = role.env;
  const check = (): ProtocolError | true | undefined => {
    const isHeld = backlog?.isUnread() === true || (once && effects.device.isHeld);
    return sessionEnd(role, label, once ? always : stopsActions) ?? (isHeld ? undefined : true);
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
 * @param isPatient if true, the promise gets its grace period even if this device has ended the
 * role itself
 */
export function untilSessionEnd<Result>(
  role: Finishing,
  label: string,
  task: Task<Result>,
  isPatient: boolean,
): Task<Result> {
  const { abort, env } = role;
  // A server that has begun to save has decided the outcome. Its clients must not undo a result
  // that may yet be stored.
  const isDeciding = (): boolean =>
    isServer(env) && env.effects.isSaving && abort.failure === undefined;
  return interruptible(task, {
    wait: () => abort.waitAt(label),
    end: () => sessionEnd(role, label, always),
    grace: () =>
      isDeciding() || sessionEnd(role, label, stopsCompletion) === undefined ? LONG_GRACE : GRACE,
    isUrgent: () => !isPatient && abort.signals.some(({ aborted }) => aborted),
    abort: (error) =>
      abort.abort(isDeciding() ? cancelled(SAVE_CUT_OFF, placeOf(env, label)) : error),
  });
}

/** Returns the error if this device knows that the role's session or a calling one has ended. */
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
