/**
 * Ends a task that is waiting for a user's promise, such as an `accept` check, an asynchronous
 * schema or `save`, once its session has ended. Otherwise a promise that never settles would keep
 * the role running. The promise first gets a grace period.
 */
import type { ProtocolError } from "../../dsl/errors/errors.ts";
import type { Pause, Task } from "../task.ts";
import { nowOf } from "../time/time-source.ts";
import { abortWatch } from "./aborts.ts";
import type { SessionWait } from "./aborts.ts";
import { waitFor } from "./watch.ts";

/** The hooks through which `interruptible` learns of the session's end and aborts the role. */
export interface Interruption {
  /** Returns the context for waiting in the role's session. */
  readonly wait: () => SessionWait;
  /** Returns the session's error, if it has ended. */
  readonly end: () => ProtocolError | undefined;
  /**
   * Returns the grace period, in epochs, that a pending promise of the application gets after the
   * session's end.
   */
  readonly grace: () => number;
  /**
   * Returns true to skip the rest of the grace period. That is the case once this device has
   * aborted the role itself, except while the role completes, where a `save` that succeeds in time
   * still counts.
   */
  readonly isUrgent: () => boolean;
  /** Aborts the role, and returns its first error. */
  readonly abort: (error: ProtocolError) => ProtocolError;
}

/**
 * Runs a task, and interrupts its waits for user promises if the session ends. Other pauses pass
 * through: waits for events (`wake`) and for actions (`acting`) end by themselves, and storage
 * writes (`isWriting`) must finish.
 * @throws ProtocolError the session's error, after closing the task
 */
export function* interruptible<Result>(task: Task<Result>, by: Interruption): Task<Result> {
  const running: Iterator<Pause, Result, void> = task;
  try {
    for (;;) {
      const next = running.next();
      if (next.done === true) return next.value;
      const { wake, acting, isWriting } = next.value;
      if (wake === undefined && acting === undefined && isWriting === undefined)
        yield* awaitPromise(next.value, by);
      else yield next.value;
    }
  } finally {
    running.return?.();
  }
}

/**
 * Waits until the paused task can continue. If the session ends first and the grace period passes,
 * aborts the role and throws.
 */
function* awaitPromise(
  { until }: Pause,
  { wait, end, grace, isUrgent, abort }: Interruption,
): Task<void> {
  let isSettled = false;
  let wake = (): void => undefined;
  until(() => {
    isSettled = true;
    wake();
  });
  const watch = {
    ...abortWatch(wait()),
    listen: (listener: () => void) => {
      wake = listener;
      return () => undefined;
    },
    // The promise is local work, so observers must see the device as busy, and not as waiting for a
    // peer or a person.
    isBusy: () => true,
  };
  const error = yield* waitFor({ ...watch, check: () => isSettled || end() });
  // The promise has settled before the session ended.
  if (error === true) return;
  // Loop, because another abort, such as this device's own, can shorten the grace period.
  for (let deadline = Infinity; ;) {
    const epochs = grace();
    deadline = Math.min(deadline, nowOf(watch.time) + epochs);
    const state = yield* waitFor({
      ...watch,
      check: () => {
        if (isSettled) return "settled";
        return isUrgent() ? "over" : grace() < epochs ? "shortened" : undefined;
      },
      deadline,
      atDeadline: () => "over",
    });
    if (state === "settled") return;
    if (state === "over") throw abort(error);
  }
}
