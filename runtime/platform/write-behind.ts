/**
 * A write-behind queue. Changes are applied in memory first, and then written in order. Messages
 * that depend on them are held back until they are durable, so no peer learns anything that this
 * device could forget in a crash. They are also held back while the storage's `Fence` has a doubt.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { fileFault, remedyOf } from "../../dsl/errors/file-error.ts";
import type { Fence } from "./files.ts";

/** An outgoing message that waits for earlier changes to become durable. */
interface Held {
  readonly send: () => void;
  /** The number of changes that must be durable before the message is sent. */
  readonly after: number;
}

export class WriteBehind<Change> {
  /** The storage's fence, whose promises also wait for the changes so far. */
  readonly fence: Fence | undefined;
  readonly #doubt: Fence["doubt"];
  readonly #write: (changes: readonly Change[]) => Promise<void>;
  readonly #onError: (error: unknown) => void;
  readonly #unwritten: Change[] = [];
  readonly #held: Held[] = [];
  #addedCount = 0;
  #durableCount = 0;
  #writing: Promise<void> | undefined;
  #failure: ProtocolError | undefined;

  /**
   * @param write persists a batch of changes. If it fails, the unwritten ones are lost
   * @param onError called with a `Storage` error when a write fails or `fail` is called, after
   * which nothing is written or sent. Also called with any error that a held `send` throws, after
   * which the queue continues
   */
  constructor(
    write: (changes: readonly Change[]) => Promise<void>,
    onError: (error: unknown) => void,
    fence?: Fence,
  ) {
    this.fence = fence && {
      doubt: () => this.#doubt() && this.written(),
      // A full disk fails no check, since the caller may have to report an orphan because of it.
      check: () => this.written().then(fence.check, fence.check),
    };
    // The result resolves in any case, after a failed check has stopped the queue.
    this.#doubt = () => fence?.doubt()?.catch((cause: unknown) => this.fail(cause));
    this.#write = write;
    this.#onError = onError;
  }

  /**
   * Queues a change for writing.
   * @throws ProtocolError `Storage` if an earlier change could not be written
   */
  add(change: Change): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#unwritten.push(change);
    this.#addedCount += 1;
    this.#writing ??= this.#writeAll();
  }

  /**
   * Calls `send` once all changes so far are durable: at once if they already are, and never if a
   * write fails.
   */
  after(send: () => void): void {
    if (this.#failure !== undefined) return;
    const isIdle = this.#durableCount === this.#addedCount && this.#held.length === 0;
    if (isIdle && !this.#defersSending()) send();
    else this.#held.push({ send, after: this.#addedCount });
  }

  /**
   * Resolves when all changes are durable.
   * @throws ProtocolError `Storage` if a write has failed
   */
  async settle(): Promise<void> {
    await this.#writing;
    for (let doubt; this.#failure === undefined && (doubt = this.#doubt()) !== undefined;)
      await doubt;
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Like `settle`, but does not wait for changes made after this call. */
  written(): Promise<void> {
    return Promise.race([new Promise<void>((resolve) => this.after(resolve)), this.settle()]);
  }

  async #writeAll(): Promise<void> {
    // Wait one microtask, so that changes made synchronously are written in one batch.
    await Promise.resolve();
    while (this.#unwritten.length > 0 && this.#failure === undefined) {
      const changes = this.#unwritten.splice(0);
      try {
        await this.#write(changes);
        this.#durableCount += changes.length;
      } catch (cause) {
        this.fail(cause);
      }
      this.#sendHeld();
    }
    this.#writing = undefined;
  }

  /** Returns true if there is a doubt, and then sends the held messages once it is settled. */
  #defersSending(): boolean {
    const doubt = this.#doubt();
    void doubt?.then(() => this.#sendHeld());
    return doubt !== undefined;
  }

  #sendHeld(): void {
    if (this.#held.length === 0 || this.#defersSending()) return;
    for (let [next] = this.#held; next && next.after <= this.#durableCount; [next] = this.#held) {
      try {
        next.send();
      } catch (error) {
        this.#onError(error);
      }
      this.#held.shift();
    }
  }

  /** Stops writing and sending permanently, as after a failed write. */
  fail(cause: unknown): void {
    if (this.#failure !== undefined) return;
    const fault = fileFault(cause);
    this.#held.length = 0;
    const isTakenOver = cause instanceof ProtocolError && cause.reason === "TakenOver";
    this.#failure = new ProtocolError({
      code: "Storage",
      ...(isTakenOver && { reason: "TakenOver" }),
      what: `this device can no longer write to its storage (${fault.what})`,
      todo: `${remedyOf(fault)}. The device ${isTakenOver ? "" : "must be opened again, and "}has sent no unsaved data to its peers`,
      cause,
    });
    this.#onError(this.#failure);
  }
}
