/**
 * The real clock. With the system entropy, it is the only place where the runtime reads the outside
 * environment.
 */

import { ProtocolError } from "../../dsl/errors/errors.ts";
import { exactReadings } from "./time-source.ts";
import type { DueOrder, TimeSource } from "./time-source.ts";

export interface WallClockOptions {
  /** The length of an epoch, in milliseconds. */
  readonly epochMs: number;
}

/**
 * The longest single `setTimeout`. Longer waits are split, to notice a changed clock or a suspended
 * machine, and because delays above 2^31 - 1 ms fire at once.
 */
const LONGEST_TIMER_MS = 60_000;

/** The rate at which this clock runs while it is ahead of the system clock. */
const PACE_AHEAD = 0.99;

/**
 * A clock that counts epochs since the start of 1970. It follows the system clock forward at once, and never goes back:
 * if the system clock is set back, it runs slightly slower until that has caught up. A pending callback keeps the
 * process alive unless it is cancelled.
 *
 * @throws ProtocolError `InvalidInput` unless `epochMs` is a positive whole number
 * @tier everyday
 */
export function wallClock({ epochMs }: WallClockOptions): TimeSource {
  if (!Number.isSafeInteger(epochMs) || epochMs < 1) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `epochMs cannot be ${epochMs}`,
      todo: "pass a whole number of milliseconds, at least 1",
    });
  }
  let latest = Date.now();
  let lastMonotonic = performance.now();
  const now = (): number => {
    const monotonic = performance.now();
    latest = Math.max(Date.now(), latest + (monotonic - lastMonotonic) * PACE_AHEAD);
    lastMonotonic = monotonic;
    return latest;
  };
  const epoch = (): number => Math.floor(now() / epochMs);
  const at = (target: number, callback: () => void, order: DueOrder = "work"): (() => void) => {
    let timer: ReturnType<typeof setTimeout>;
    const arm = (delay: number): void => {
      timer = setTimeout(fire, Math.min(Math.max(delay, 0), LONGEST_TIMER_MS));
    };
    let mayFire = order === "work";
    const fire = (): void => {
      if (now() / epochMs < target) {
        arm(target * epochMs - now());
      } else if (mayFire) {
        callback();
      } else {
        // A deadline waits one more event-loop iteration, so that input that arrived with it is
        // handled first.
        mayFire = true;
        arm(0);
      }
    };
    arm(target * epochMs - now());
    return () => clearTimeout(timer);
  };
  const clock = Object.freeze({ epochMs, epoch, fraction: () => (now() / epochMs) % 1, at });
  exactReadings.set(clock, () => now() / epochMs);
  return clock;
}

/** Queues a macrotask. Tasks run in the order of the calls, and timers can fire between them. */
export function soon(task: () => void): void {
  if (typeof setImmediate === "function") setImmediate(task);
  else setTimeout(task, 0);
}
