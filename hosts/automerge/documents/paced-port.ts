/**
 * Spreads a burst of messages to a `Repo` over several ticks of the event loop, as a socket would.
 * A `Repo` answers in microtasks, and Automerge frees its WebAssembly objects in finalizers, which
 * run only between ticks. Without ticks that memory keeps growing, and above 64 MB each growth
 * makes V8 collect the whole heap.
 */
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";

/** The messages that can be sent to a `Repo`. */
export interface RepoPort {
  readonly sync: (id: string, message: Uint8Array) => void;
  readonly unavailable: (id: string) => void;
  readonly broadcast: (id: string, message: EphemeralMessage) => void;
  readonly close: () => void;
}

/** A message of `handle.broadcast`, with the fields by which a `Repo` recognises duplicates. */
export interface EphemeralMessage {
  readonly senderId: string;
  readonly sessionId: string;
  readonly count: number;
  readonly data: Uint8Array;
}

/**
 * The most messages sent per tick of the event loop. It cannot be much lower, because a hidden
 * tab's tick can take a second, and `find` times out after a minute.
 */
export const MESSAGES_PER_TURN = 256;

export class PacedPort implements RepoPort {
  readonly #port: RepoPort;
  readonly #clock: TimeSource;
  /** The delayed message of each document, by document id, oldest first. */
  readonly #waiting = new Map<string, () => void>();
  readonly #ticks = new Notifier();
  /** The number of messages sent in the current tick. */
  #sent = 0;
  /** True from when a message is delayed until the first tick that starts with none waiting. */
  #isBehind = false;
  #cancelTick: (() => void) | undefined;

  constructor(port: RepoPort, clock: TimeSource) {
    this.#port = port;
    this.#clock = clock;
  }

  sync(id: string, message: Uint8Array): void {
    this.#pace(id, () => this.#port.sync(id, message));
  }

  unavailable(id: string): void {
    this.#pace(id, () => this.#port.unavailable(id));
  }

  broadcast(id: string, message: EphemeralMessage): void {
    this.#port.broadcast(id, message);
  }

  close(): void {
    this.#cancelTick?.();
    this.#waiting.clear();
    this.#isBehind = false;
    this.#ticks.notify();
    this.#port.close();
  }

  get isBehind(): boolean {
    return this.#isBehind;
  }

  isDelayed(id: string): boolean {
    return this.#waiting.has(id);
  }

  /** Resolves once every delayed message has been sent, and the `Repo` has had a tick to answer. */
  async drained(): Promise<void> {
    await waitUntil(() => !this.#isBehind, { watch: this.#ticks.watch });
  }

  /**
   * Sends a message now, or delays it if this tick's budget is spent. If the document already has a
   * delayed message, both are sent at once, in order. So a document in active use is not held up
   * behind a burst.
   */
  #pace(id: string, send: () => void): void {
    this.#cancelTick ??= this.#clock.at(this.#clock.epoch(), () => this.#tick());
    const earlier = this.#waiting.get(id);
    if (earlier === undefined && this.#sent >= MESSAGES_PER_TURN) {
      this.#waiting.set(id, send);
      this.#isBehind = true;
      return;
    }
    this.#waiting.delete(id);
    this.#sent += 1;
    earlier?.();
    send();
  }

  #tick(): void {
    this.#cancelTick = undefined;
    this.#sent = 0;
    this.#isBehind = this.#waiting.size > 0;
    for (const [id, send] of this.#waiting) {
      if (this.#sent >= MESSAGES_PER_TURN) break;
      this.#waiting.delete(id);
      this.#pace(id, send);
    }
    this.#ticks.notify();
  }
}
