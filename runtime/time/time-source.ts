/**
 * The interface of a device's clock, which is either the wall clock or a simulated one. It counts
 * epochs: units of time that last one second by default.
 */

/**
 * The order of callbacks within one epoch. A `deadline` runs after all `work`, so an event that
 * arrives at the deadline is still in time.
 */
export type DueOrder = "work" | "deadline";

/** A clock that counts epochs, such as `wallClock` or `virtualClock`. @tier everyday */
export interface TimeSource {
  /**
   * The length of an epoch in milliseconds, used to convert durations such as `"30s"`. Defaults to
   * 1000.
   */
  readonly epochMs?: number;
  /** The current epoch: a whole number that never decreases. */
  epoch(): number;
  /**
   * Returns the elapsed part of the current epoch, in [0, 1). If defined, waits last their full
   * length, and `at` is also called with fractional epochs. Omit it for a clock that moves in whole
   * epochs.
   */
  fraction?(): number;
  /**
   * Calls `callback` once `epoch()` has reached the given epoch, never synchronously. Returns a
   * function that cancels the timer.
   */
  at(epoch: number, callback: () => void, order?: DueOrder): () => void;
}

/**
 * Functions that read a clock's exact time in one call, for {@link nowOf}. They are kept here
 * because the clock objects are frozen.
 */
export const exactReadings = new WeakMap<TimeSource, () => number>();

/** Returns the time in epochs, including the elapsed fraction of the current epoch. */
export function nowOf(time: TimeSource): number {
  const read = exactReadings.get(time);
  if (read !== undefined) return read();
  const epoch = time.epoch();
  const fraction = time.fraction?.() ?? 0;
  // Read the epoch again, because a new one may have begun between the two readings.
  return fraction === 0 ? epoch : Math.max(epoch + fraction, time.epoch());
}
