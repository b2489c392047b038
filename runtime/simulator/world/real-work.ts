/** Work that takes real time, such as an action's `fetch`. Simulated time waits for it. */
import type { Duration } from "../../../dsl/model/duration.ts";
import { epochsOf } from "../../time/durations.ts";
import { soon, wallClock } from "../../time/wall-clock.ts";

/** Calls back when work has taken too long. Returns how to cancel. */
export type Patience = (isOver: () => void) => () => void;

/** Promises that only simulated time settles. */
export const simulatedWork: WeakSet<Promise<unknown>> = new WeakSet();

export class RealWork {
  readonly #seen = new WeakSet<Promise<unknown>>();
  readonly #running = new Map<
    Promise<unknown>,
    { readonly done: Promise<unknown>; readonly patience: Patience }
  >();

  get isRunning(): boolean {
    return this.#running.size > 0;
  }

  add(promises: readonly Promise<unknown>[], patience: Patience): void {
    for (const promise of promises) {
      if (this.#seen.has(promise) || simulatedWork.has(promise)) continue;
      this.#seen.add(promise);
      const done = Promise.allSettled([promise]).then(() => this.#running.delete(promise));
      this.#running.set(promise, { done, patience });
    }
  }

  /** Waits until one piece of work has ended. One that outlasts its patience is taken to wait for input, and holds up nothing more. */
  async next(): Promise<void> {
    const cancels: (() => void)[] = [];
    const ends = [...this.#running].map(
      ([promise, { done, patience }]) =>
        new Promise((resolve) => {
          cancels.push(patience(() => resolve(this.#running.delete(promise))));
          void done.then(resolve);
        }),
    );
    await Promise.race(ends);
    // Work whose patience ends in the same turn is given up together.
    await nextTurn();
    for (const cancel of cancels) cancel();
  }
}

/** Lets all promises that are ready run. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => soon(resolve));
}

/** Counts in short turns of the event loop: what was at work could have answered, even if the process was blocked. */
export function patienceOf(timeout: number | Duration): Patience {
  const seconds = epochsOf("actionTimeout", timeout, wallClock({ epochMs: 1000 }));
  return (isOver) => {
    const time = wallClock({ epochMs: 50 });
    let cancel = (): void => undefined;
    const wait = (turns: number): void => {
      cancel = time.at(time.epoch() + 1, () => (turns <= 0 ? isOver() : wait(turns - 1)));
    };
    wait(seconds * 20);
    return () => cancel();
  };
}
