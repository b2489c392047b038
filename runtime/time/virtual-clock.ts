/** A manually advanced clock, for tests and the simulator. */

import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { DueOrder, TimeSource } from "./time-source.ts";

/** A clock that moves only when it is advanced, as returned by `virtualClock`. @tier everyday */
export interface VirtualClock extends TimeSource {
  /** Returns the epoch of the next timer, or `undefined` if none is pending. */
  next(): number | undefined;
  /**
   * Advances by a number of epochs, and runs the timers that become due, by epoch and then in the
   * order in which they were set.
   */
  advance(epochs: number): void;
  /** Like `advance`, but to an absolute epoch. */
  advanceTo(epoch: number): void;
  /**
   * Advances to the next timer, and runs all timers of that epoch. Returns false if none is
   * pending.
   */
  jump(): boolean;
}

interface Timer {
  readonly epoch: number;
  /** Orders timers within an epoch: 0 for work, 1 for a deadline. */
  readonly rank: number;
  readonly callback: () => void;
}

/**
 * Creates a clock that moves only when it is advanced, for tests.
 * @param start the first epoch; defaults to 0
 * @tier everyday
 */
export function virtualClock({ start = 0 }: { readonly start?: number } = {}): VirtualClock {
  return new SimulatedTime(start);
}

class SimulatedTime implements VirtualClock {
  #now: number;
  /** The pending timers, sorted by epoch, then work before deadlines, then by creation. */
  readonly #timers: Timer[] = [];

  constructor(start: number) {
    requireEpoch(start);
    this.#now = start;
  }

  epoch(): number {
    return this.#now;
  }

  at(epoch: number, callback: () => void, order: DueOrder = "work"): () => void {
    const rank = order === "work" ? 0 : 1;
    const timer: Timer = { epoch: Math.max(epoch, this.#now), rank, callback };
    const after = this.#timers.findLastIndex((other) => isNotAfter(other, timer));
    this.#timers.splice(after + 1, 0, timer);
    return () => {
      const index = this.#timers.indexOf(timer);
      if (index >= 0) this.#timers.splice(index, 1);
    };
  }

  next(): number | undefined {
    return this.#timers[0]?.epoch;
  }

  advance(epochs: number): void {
    requireEpoch(epochs);
    this.advanceTo(this.#now + epochs);
  }

  advanceTo(epoch: number): void {
    requireEpoch(epoch);
    if (epoch < this.#now) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `epoch ${epoch} is before the current one, ${this.#now}`,
        todo: "advance to the current epoch or a later one",
      });
    }
    for (let timer = this.#takeDue(epoch); timer !== undefined; timer = this.#takeDue(epoch)) {
      this.#now = timer.epoch;
      timer.callback();
    }
    this.#now = Math.max(this.#now, epoch);
  }

  jump(): boolean {
    const next = this.next();
    if (next === undefined) return false;
    this.advanceTo(next);
    return true;
  }

  /** Removes and returns the first timer, if it is due by `epoch`. */
  #takeDue(epoch: number): Timer | undefined {
    const next = this.next();
    return next !== undefined && next <= epoch ? this.#timers.shift() : undefined;
  }
}

function isNotAfter(a: Timer, b: Timer): boolean {
  return a.epoch < b.epoch || (a.epoch === b.epoch && a.rank <= b.rank);
}

function requireEpoch(epoch: number): void {
  if (Number.isSafeInteger(epoch) && epoch >= 0) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${epoch} is not a number of epochs`,
    todo: "pass a whole number, 0 or more",
  });
}
