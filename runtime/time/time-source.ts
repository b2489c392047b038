/** Where a device's time comes from: the wall clock, or a simulation. */

/**
 * In which order callbacks of one epoch run. A deadline runs after everything else that is due in its
 * epoch, so that what happens at the deadline happens before it.
 */
export type DueOrder = "work" | "deadline";

/** A clock that counts epochs, such as `wallClock` or `virtualClock`. @tier everyday */
export interface TimeSource {
  /** The length of an epoch, which converts durations such as `"30s"`. Defaults to 1000. */
  readonly epochMs?: number;
  /** The current epoch: a whole number that never decreases. */
  epoch(): number;
  /**
   * The elapsed part of the current epoch, from 0 to less than 1. With it, waits last their full length, and `at` is
   * also called with fractional epochs. A clock that moves in whole epochs leaves it out.
   */
  fraction?(): number;
  /**
   * Calls back once, as soon as `epoch()` has reached the given epoch, and never from within this
   * call. Returns how to cancel.
   */
  at(epoch: number, callback: () => void, order?: DueOrder): () => void;
}

/** For frozen clocks that can give {@link nowOf} in one reading. */
export const exactReadings = new WeakMap<TimeSource, () => number>();

/** The time in epochs, with the elapsed part of the current one. */
export function nowOf(time: TimeSource): number {
  const read = exactReadings.get(time);
  if (read !== undefined) return read();
  const epoch = time.epoch();
  const fraction = time.fraction?.() ?? 0;
  // An epoch can begin between the readings.
  return fraction === 0 ? epoch : Math.max(epoch + fraction, time.epoch());
}
