/**
 * Changes that are made in memory first, and written after that, in their order. Whatever rests on them is held back until
 * they are on the disk: nobody else knows more of this device than it will know itself after a crash.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileFault, remedyOf } from "../../dsl/errors/file-error.ts";

interface Held {
  readonly send: () => void;
  /** So many changes come before it. */
  readonly after: number;
}

export class WriteBehind<Change> {
  readonly #write: (changes: readonly Change[]) => Promise<void>;
  readonly #onError: (error: unknown) => void;
  readonly #waiting: Change[] = [];
  readonly #held: Held[] = [];
  #made = 0;
  #written = 0;
  #writing: Promise<void> | undefined;
  #failure: ProtocolError | undefined;

  /**
   * @param write writes these changes; what it has not written when it fails is lost
   * @param onError hears it, once: after that nothing is written, and nothing let out
   */
  constructor(
    write: (changes: readonly Change[]) => Promise<void>,
    onError: (error: unknown) => void,
  ) {
    this.#write = write;
    this.#onError = onError;
  }

  /** @throws ProtocolError `Storage` where an earlier change could not be written */
  add(change: Change): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#waiting.push(change);
    this.#made += 1;
    this.#writing ??= this.#writeAll();
  }

  /** Calls `send` when all changes until now are written: at once where they are, and never where that fails. */
  after(send: () => void): void {
    if (this.#failure !== undefined) return;
    if (this.#written === this.#made && this.#held.length === 0) send();
    else this.#held.push({ send, after: this.#made });
  }

  /**
   * Resolves when all is written.
   *
   * @throws ProtocolError `Storage` where it could not be
   */
  async settle(): Promise<void> {
    await this.#writing;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** As `settle`, without waiting for later changes. */
  written(): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => this.after(resolve)), this.settle()]);
  }

  async #writeAll(): Promise<void> {
    // What is changed in one go is written in one.
    await Promise.resolve();
    while (this.#waiting.length > 0 && this.#failure === undefined) {
      const changes = this.#waiting.splice(0);
      try {
        await this.#write(changes);
        this.#written += changes.length;
      } catch (cause) {
        this.fail(cause);
      }
      this.#letOut();
    }
    this.#writing = undefined;
  }

  #letOut(): void {
    for (let [next] = this.#held; next && next.after <= this.#written; [next] = this.#held) {
      try {
        next.send();
      } catch (error) {
        this.#onError(error);
      }
      this.#held.shift();
    }
  }

  /** Stops for good, as after a failed write. */
  fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const fault = fileFault(cause);
    this.#held.length = 0;
    this.#failure = new ProtocolError({
      code: "Storage",
      what: `this device can no longer write to its storage (${fault.what})`,
      todo: `${remedyOf(fault)}. The device must be opened again, and has sent no unsaved data to its peers`,
      cause,
    });
    this.#onError(this.#failure);
  }
}
