/** Waiting for a condition, with an optional deadline and abort signal. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { TimeSource } from "./time-source.ts";

export interface WaitOptions {
  /**
   * Subscribes to everything that can change the condition. Returns a function that unsubscribes.
   */
  readonly watch: (wake: () => void) => () => void;
  /** The wait ends after its first check in or after this epoch. `Infinity` sets no timer. */
  readonly deadline?: { readonly time: TimeSource; readonly epoch: number } | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Waits for a condition. It is checked at once, after each `wake`, and a last time at the deadline
 * or the abort. Checks never run inside `wake` or concurrently, so a burst of changes costs one
 * check and sees only the final state.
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
      // Read this before the check, so that a check that spans the deadline or abort is followed by
      // a last one.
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
