/**
 * What is to happen in a simulated world, and when. Time decides first: nothing happens before what is due
 * earlier. Among all that can happen at the same time, a strategy decides.
 */
import type { DueOrder, TimeSource } from "../../time/time-source.ts";

/** Something that can happen now. */
export interface Happening {
  readonly kind: "resume" | "deliver" | "timer" | "fault";
  /** Who it happens to: a device, or a link between two. */
  readonly actor: string;
}

/** Decides what happens next; gets at least two, in the order in which they came up. */
export interface Strategy {
  pick(choices: readonly Happening[]): number;
}

interface Planned extends Happening {
  readonly run: () => void;
  /** Nobody waits for it: where only such things are left, the world is idle. */
  readonly isIdle: boolean;
}

interface Moment {
  readonly epoch: number;
  /** Deadlines come after all other work. */
  readonly work: Planned[];
  readonly deadlines: Planned[];
}

export class SimulationScheduler {
  readonly #strategy: Strategy;
  /** Sorted by epoch; the first is the present where something is left to do in it. */
  readonly #moments: Moment[] = [];
  #epoch = 0;
  #steps = 0;
  /** How many things are planned that somebody waits for. */
  #open = 0;

  constructor(strategy: Strategy) {
    this.#strategy = strategy;
  }

  /** The world's own time, which no device need have. */
  get epoch(): number {
    return this.#epoch;
  }

  /** How many things have happened. */
  get steps(): number {
    return this.#steps;
  }

  /** Whether nothing is left that anybody waits for. */
  get isIdle(): boolean {
    return this.#open === 0;
  }

  /** Plans what is to happen at an epoch, or now. Returns how to cancel. */
  plan(
    happening: Happening,
    run: () => void,
    { epoch = this.#epoch, order = "work", isIdle = false }: Planning = {},
  ): () => void {
    const { kind, actor } = happening;
    const planned: Planned = { kind, actor, run, isIdle };
    const moment = this.#momentAt(Math.max(epoch, this.#epoch));
    const list = order === "work" ? moment.work : moment.deadlines;
    list.push(planned);
    if (!isIdle) this.#open += 1;
    return () => {
      const index = list.indexOf(planned);
      if (index < 0) return;
      list.splice(index, 1);
      if (!isIdle) this.#open -= 1;
    };
  }

  /** Lets the next thing happen. False where nothing is planned up to the given epoch. */
  step(until = Number.POSITIVE_INFINITY): boolean {
    for (let [moment] = this.#moments; moment !== undefined; [moment] = this.#moments) {
      if (moment.epoch > until) break;
      const list = moment.work.length > 0 ? moment.work : moment.deadlines;
      if (list.length === 0) {
        this.#moments.shift();
        continue;
      }
      const index = list.length === 1 ? 0 : this.#strategy.pick(list);
      const [next] = list.splice(index, 1);
      if (next === undefined) throw new RangeError(`a strategy picked ${index} of ${list.length}`);
      this.#epoch = moment.epoch;
      this.#steps += 1;
      if (!next.isIdle) this.#open -= 1;
      next.run();
      return true;
    }
    return false;
  }

  /** Lets time pass to the given epoch, where nothing is left to happen before. */
  advanceTo(epoch: number): void {
    this.#epoch = Math.max(this.#epoch, epoch);
  }

  #momentAt(epoch: number): Moment {
    const index = this.#moments.findLastIndex((moment) => moment.epoch <= epoch);
    const found = this.#moments[index];
    if (found?.epoch === epoch) return found;
    const moment = { epoch, work: [], deadlines: [] };
    this.#moments.splice(index + 1, 0, moment);
    return moment;
  }
}

interface Planning {
  readonly epoch?: number;
  readonly order?: DueOrder;
  readonly isIdle?: boolean;
}

/** The time of one device: that of the world, and as much ahead or behind as its clock is set. */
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

  /** Never goes back: a clock that is set back stands still until it has caught up. */
  epoch(): number {
    this.#latest = Math.max(this.#latest, this.#scheduler.epoch + this.#ahead);
    return this.#latest;
  }

  /** Sets the clock so far ahead of the world's time, or behind. */
  set(ahead: number): void {
    this.epoch();
    this.#ahead = ahead;
    for (const timer of this.#timers) timer.rearm();
  }

  at(epoch: number, callback: () => void, order: DueOrder = "work"): () => void {
    return this.#plan(epoch, callback, { order, isIdle: false });
  }

  /** The same time for work that nobody waits for. */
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
