/**
 * The simulator's discrete-event scheduler. Work runs in the order of its epochs, and a strategy
 * orders the work within an epoch.
 */
import type { DueOrder, TimeSource } from "../../time/time-source.ts";

/** A piece of work that the scheduler can run next. */
export interface Happening {
  /**
   * What the work does: continue a role, deliver a message, fire a timer, or start or end a fault.
   */
  readonly kind: "resume" | "deliver" | "timer" | "fault";
  /** The device, or the link between two devices, that the work belongs to. */
  readonly actor: string;
}

/**
 * A scheduling strategy. `pick` gets at least two choices, oldest first, and returns the index of
 * the one to run.
 */
export interface Strategy {
  pick(choices: readonly Happening[]): number;
}

interface Planned extends Happening {
  readonly run: () => void;
  /**
   * Marks background work, such as a heartbeat. The simulation is idle when only such work is left.
   */
  readonly isIdle: boolean;
}

interface EpochQueue {
  readonly epoch: number;
  /** The epoch's ordinary work, which all runs before its `deadlines`. */
  readonly work: Planned[];
  /**
   * The epoch's timeouts. They run last, so that a message that arrives at a deadline is in time.
   */
  readonly deadlines: Planned[];
}

/** @tier advanced */
export class SimulationScheduler {
  readonly #strategy: Strategy;
  /** The pending work, grouped and sorted by epoch. */
  readonly #queues: EpochQueue[] = [];
  #epoch = 0;
  #steps = 0;
  /** The number of pending items that are not background work. */
  #foregroundCount = 0;

  constructor(strategy: Strategy) {
    this.#strategy = strategy;
  }

  /** The simulation's true time. A device's clock may differ from it. */
  get epoch(): number {
    return this.#epoch;
  }

  /** The number of pieces of work that have run. */
  get steps(): number {
    return this.#steps;
  }

  /** True if only background work, such as heartbeats, is pending. */
  get isIdle(): boolean {
    return this.#foregroundCount === 0;
  }

  /**
   * Schedules work for an epoch, by default the current one. Returns a function that cancels it.
   */
  plan(
    happening: Happening,
    run: () => void,
    { epoch = this.#epoch, order = "work", isIdle = false }: Planning = {},
  ): () => void {
    const { kind, actor } = happening;
    const planned: Planned = { kind, actor, run, isIdle };
    const queue = this.#queueAt(Math.max(epoch, this.#epoch));
    const list = order === "work" ? queue.work : queue.deadlines;
    list.push(planned);
    if (!isIdle) this.#foregroundCount += 1;
    return () => {
      const index = list.indexOf(planned);
      if (index < 0) return;
      list.splice(index, 1);
      if (!isIdle) this.#foregroundCount -= 1;
    };
  }

  /** Runs the next piece of work. Returns false if none is due by the epoch `until`. */
  step(until = Number.POSITIVE_INFINITY): boolean {
    for (let [queue] = this.#queues; queue !== undefined; [queue] = this.#queues) {
      if (queue.epoch > until) break;
      const list = queue.work.length > 0 ? queue.work : queue.deadlines;
      if (list.length === 0) {
        this.#queues.shift();
        continue;
      }
      const index = list.length === 1 ? 0 : this.#strategy.pick(list);
      const [next] = list.splice(index, 1);
      if (next === undefined) throw new RangeError(`a strategy picked ${index} of ${list.length}`);
      this.#epoch = queue.epoch;
      this.#steps += 1;
      if (!next.isIdle) this.#foregroundCount -= 1;
      next.run();
      return true;
    }
    return false;
  }

  /** Moves time forward to `epoch` without running anything. No work may be due before it. */
  advanceTo(epoch: number): void {
    this.#epoch = Math.max(this.#epoch, epoch);
  }

  #queueAt(epoch: number): EpochQueue {
    const index = this.#queues.findLastIndex((queue) => queue.epoch <= epoch);
    const found = this.#queues[index];
    if (found?.epoch === epoch) return found;
    const queue = { epoch, work: [], deadlines: [] };
    this.#queues.splice(index + 1, 0, queue);
    return queue;
  }
}

interface Planning {
  readonly epoch?: number;
  readonly order?: DueOrder;
  /** If true, the work is background work, which does not keep the simulation running. */
  readonly isIdle?: boolean;
}

/** One device's clock: the simulation's time plus an adjustable offset. @tier advanced */
export class SimulatedTimeSource implements TimeSource {
  readonly #scheduler: SimulationScheduler;
  readonly #device: string;
  #ahead = 0;
  #latest = 0;
  readonly #timers = new Set<{ rearm: () => void }>();

  constructor(scheduler: SimulationScheduler, device: string) {
    this.#scheduler = scheduler;
    this.#device = device;
  }

  /**
   * Returns the device's time, which is monotonic: a clock that is set back stands still until it
   * has caught up.
   */
  epoch(): number {
    this.#latest = Math.max(this.#latest, this.#scheduler.epoch + this.#ahead);
    return this.#latest;
  }

  /**
   * Sets the clock's offset from the simulation's time, in epochs. A negative offset sets it back.
   */
  set(ahead: number): void {
    this.epoch();
    this.#ahead = ahead;
    for (const timer of this.#timers) timer.rearm();
  }

  at(epoch: number, callback: () => void, order: DueOrder = "work"): () => void {
    return this.#plan(epoch, callback, { order, isIdle: false });
  }

  /**
   * Returns a view of this clock for background timers, which do not keep the simulation running.
   */
  idle(): TimeSource {
    return {
      epoch: () => this.epoch(),
      at: (epoch, callback, order = "work") => this.#plan(epoch, callback, { order, isIdle: true }),
    };
  }

  #plan(
    target: number,
    callback: () => void,
    { order, isIdle }: Required<Omit<Planning, "epoch">>,
  ): () => void {
    const happening = { kind: "timer", actor: this.#device } as const;
    const fire = (): void => {
      this.#timers.delete(timer);
      callback();
    };
    const arm = () =>
      this.#scheduler.plan(happening, fire, { epoch: target - this.#ahead, order, isIdle });
    let cancel = arm();
    const timer = {
      rearm: () => {
        cancel();
        cancel = arm();
      },
    };
    this.#timers.add(timer);
    return () => {
      this.#timers.delete(timer);
      cancel();
    };
  }
}
