/** Virtual time for whole devices, whose heartbeats would make a simulated day cost 17,280 rounds of messages. */
import type { TimeSource } from "../../../../runtime/index.ts";

/** A timer that is set at most this far ahead may be a heartbeat. It can fire late while the world is idle. */
const HEARTBEAT = 10;

interface Timer {
  /** By the device's clock. */
  readonly epoch: number;
  readonly isDeadline: boolean;
  readonly isExact: boolean;
  readonly callback: () => void;
  readonly owner: ClockOwner;
}

export interface ClockOwner {
  /** Epochs by which the device's clock is ahead. */
  readonly skew: () => number;
  readonly isAlive: () => boolean;
  /** The timers of a suspended process fire when it continues. */
  readonly isSuspended?: () => boolean;
}

export class WorldClock {
  now = 1_800_000_000;
  readonly #timers = new Set<Timer>();
  #busyUntil = this.now;

  /** The clock of one process. Like the wall clock, it never goes back. */
  source(owner: ClockOwner): TimeSource {
    let latest = 0;
    const epoch = (): number => (latest = Math.max(latest, this.now + owner.skew()));
    return {
      epoch,
      at: (due, callback, order) => {
        const isDeadline = order === "deadline";
        const isExact = isDeadline || due - epoch() > HEARTBEAT;
        const timer = { epoch: due, isDeadline, isExact, callback, owner };
        this.#timers.add(timer);
        return () => void this.#timers.delete(timer);
      },
    };
  }

  get isIdle(): boolean {
    return this.now >= this.#busyUntil;
  }

  /** Every timer fires on time for this long. */
  markBusy(epochs = HEARTBEAT + 2): void {
    this.#busyUntil = Math.max(this.#busyUntil, this.now + epochs);
  }

  /** Fires the due timers, deadlines only if there is no other. Returns whether any was due. */
  fire(): boolean {
    const due = this.#live().filter((timer) => dueAt(timer) <= this.now);
    const work = due.filter(({ isDeadline }) => !isDeadline);
    for (const timer of (work.length > 0 ? work : due).toSorted((a, b) => dueAt(a) - dueAt(b)))
      if (this.#timers.delete(timer) && timer.owner.isAlive()) timer.callback();
    return due.length > 0;
  }

  /** Moves to the next timer. While the world is idle, heartbeats fire at growing intervals. */
  advance(limit: number): void {
    const earliest = this.now + 3 * Math.max(0, this.now - this.#busyUntil);
    const times = this.#live().map((timer) =>
      timer.isExact ? dueAt(timer) : Math.max(dueAt(timer), earliest),
    );
    this.now = Math.min(limit, this.isIdle ? limit : this.#busyUntil, ...times);
  }

  #live(): readonly Timer[] {
    for (const timer of this.#timers) if (!timer.owner.isAlive()) this.#timers.delete(timer);
    return [...this.#timers].filter(({ owner }) => owner.isSuspended?.() !== true);
  }
}

function dueAt({ epoch, owner }: Timer): number {
  return epoch - owner.skew();
}
