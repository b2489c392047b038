/** Waiting for a condition, with an optional deadline and abort signal. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { TimeSource } from "./time-source.ts";

export interface WaitOptions {
  /** Subscribes to everything that can change the condition. Returns how to unsubscribe. */
  readonly watch: (wake: () => void) => () => void;
  /** The wait ends with its first check in this epoch. `Infinity` sets no timer. */
  readonly deadline?: { readonly time: TimeSource; readonly epoch: number } | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Checks the condition at once, after each `wake`, and a last time at the deadline or the abort. A check never runs
 * inside `wake` or beside another check, so a burst of changes costs one check and sees only the final state.
 *
 * @returns whether the condition held
 * @throws the error of a condition that throws
 */
export async function waitUntil(
  condition: () => Awaitable<boolean>,
  { watch, deadline, signal }: WaitOptions,
): Promise<boolean> {
  let resume: (() => void) | undefined;
  let cancelTimer: (() => void) | undefined;
  const wake = (): void => resume?.();
  const isDue = (): boolean => deadline !== undefined && deadline.time.epoch() >= deadline.epoch;
  const unwatch = watch(wake);
  signal?.addEventListener("abort", wake);
  try {
    for (;;) {
      const woken = new Promise<void>((resolve) => (resume = resolve));
      // Sampled first, so that a check that spans the end is followed by a last one.
      const isLast = signal?.aborted === true || isDue();
      if (await condition()) return true;
      if (isLast) return false;
      if (isDue()) continue;
      if (deadline !== undefined && deadline.epoch !== Infinity)
        cancelTimer ??= deadline.time.at(deadline.epoch, wake, "deadline");
      await woken;
    }
  } finally {
    unwatch();
    cancelTimer?.();
    signal?.removeEventListener("abort", wake);
  }
}
