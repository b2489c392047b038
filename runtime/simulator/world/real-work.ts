/**
 * Tracks work that takes real time, such as an action's `fetch`, so that simulated time does not
 * pass while it runs. Each piece has a real-time timeout, its `patience`.
 */
import type { Duration } from "../../../dsl/model/duration.ts";
import { epochsOf } from "../../time/durations.ts";
import { soon, wallClock } from "../../time/wall-clock.ts";

/**
 * Starts a real-time timer that calls `onTimeout` when work has taken too long. Returns a function
 * that cancels it.
 */
export type Patience = (onTimeout: () => void) => () => void;

/** Promises that only simulated time can settle, so simulated time must not wait for them. */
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

  /**
   * Starts tracking the promises. It skips those that were added before, even if they have timed
   * out, and those in `simulatedWork`.
   */
  add(promises: readonly Promise<unknown>[], patience: Patience): void {
    for (const promise of promises) {
      if (this.#seen.has(promise) || simulatedWork.has(promise)) continue;
      this.#seen.add(promise);
      const done = Promise.allSettled([promise]).then(() => this.#running.delete(promise));
      this.#running.set(promise, { done, patience });
    }
  }

  /**
   * Waits until one piece of real-time work has ended or timed out. Work that times out is assumed
   * to wait for input, and no longer holds up simulated time.
   */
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
    // Let other timeouts of the same event-loop iteration fire before they are cancelled.
    await nextTurn();
    for (const cancel of cancels) cancel();
  }
}

/** Yields to the event loop, so that all ready promise callbacks run. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => soon(resolve));
}

/**
 * Returns a timeout that counts 50 ms ticks instead of elapsed time, so that it does not expire
 * merely because the process was blocked.
 */
export function patienceOf(timeout: number | Duration): Patience {
  const seconds = epochsOf("actionTimeout", timeout, wallClock({ epochMs: 1000 }));
  return (onTimeout) => {
    const time = wallClock({ epochMs: 50 });
    let cancel = (): void => undefined;
    const wait = (turns: number): void => {
      cancel = time.at(time.epoch() + 1, () => (turns <= 0 ? onTimeout() : wait(turns - 1)));
    };
    wait(seconds * 20);
    return () => cancel();
  };
}
