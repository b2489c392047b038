/** Calls the application's callbacks for a server. None of them can crash it. */
import { inspect } from "node:util";
import { aMoment } from "../../runtime/task.ts";
import type { ServedSession, Settings } from "./serve-options.ts";

type Client = ServedSession<unknown, unknown>;

export class Reporter {
  readonly #onError: Settings["onError"];
  /** The callbacks that have not returned. */
  readonly #running = new Set<Promise<unknown>>();

  readonly #onReturn: (() => void) | undefined;

  /** @param onReturn called when a callback has returned */
  constructor({ onError }: Settings, onReturn?: () => void) {
    [this.#onError, this.#onReturn] = [onError, onReturn];
  }

  get isBusy(): boolean {
    return this.#running.size > 0;
  }

  /** @param isRoutine a client's doing, which is worth no warning */
  error(failure: unknown, client?: Client, isRoutine = false): void {
    const onError = this.#onError;
    if (onError !== undefined) this.track(() => onError(failure, client)).catch(warn);
    else if (!isRoutine) warn(failure);
  }

  /** Never rejects: the callback's error is reported. */
  call(callback: () => unknown, client: Client | undefined): Promise<void> {
    return this.track(callback).catch((error: unknown) => this.error(error, client));
  }

  async idle(): Promise<void> {
    // A callback that fails is followed by a call of onError.
    while (this.#running.size > 0) await Promise.allSettled(this.#running).then(aMoment);
  }

  /** Rejects with the callback's error. */
  async track(callback: () => unknown): Promise<void> {
    const running = new Promise((resolve) => resolve(callback()));
    this.#running.add(running);
    await running.finally(() => (this.#running.delete(running), this.#onReturn?.()));
  }
}

function warn(error: unknown): void {
  process.emitWarning(error instanceof Error ? error : inspect(error));
}
