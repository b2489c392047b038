/** Schedules one task, coalescing a burst of requests into a single run. */
import type { DeviceContext } from "../context/device-context.ts";

export class Alarm {
  readonly #open: DeviceContext;
  readonly #task: () => void;
  #cancelSoon: (() => void) | undefined;
  #timer: { readonly epoch: number; readonly cancel: () => void } | undefined;
  #isClosed = false;

  constructor(open: DeviceContext, task: () => void) {
    this.#open = open;
    this.#task = task;
  }

  /**
   * Schedules the task for `epoch`, unless it is already scheduled for an earlier one. Without an
   * epoch, the task runs in the next tick of the event loop, even if the application's time stands
   * still.
   */
  set(epoch?: number): void {
    const { clock, time } = this.#open;
    if (this.#isClosed) return;
    if (epoch === undefined)
      this.#cancelSoon ??= clock.at(clock.epoch(), () => {
        this.#cancelSoon = undefined;
        this.#open.reporting(this.#task);
      });
    else if (epoch < (this.#timer?.epoch ?? Infinity)) {
      this.#timer?.cancel();
      const ring = (): void => {
        this.#timer = undefined;
        this.set();
      };
      this.#timer = { epoch, cancel: time.at(epoch, ring) };
    }
  }

  /**
   * Runs the task in a microtask, as soon as the caller has returned. Unlike `set`, it runs the
   * task once for each call.
   */
  ringNow(): void {
    void Promise.resolve().then(() => this.#isClosed || this.#open.reporting(this.#task));
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelSoon?.();
    this.#timer?.cancel();
  }
}
