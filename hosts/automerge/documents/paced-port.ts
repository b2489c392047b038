/**
 * Spreads a burst of messages to a `Repo` over turns of the event loop, as a socket would. A `Repo` answers in
 * microtasks, and Automerge frees its WebAssembly objects in finalizers, which run only between turns. Without turns,
 * that memory keeps growing, and above 64 MB each growth makes V8 collect the whole heap.
 */
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";

/** Messages to the `Repo`. */
export interface RepoPort {
  readonly sync: (id: string, message: Uint8Array) => void;
  readonly unavailable: (id: string) => void;
  readonly broadcast: (id: string, message: EphemeralMessage) => void;
  readonly close: () => void;
}

/** A message of `handle.broadcast`, with the fields by which a `Repo` recognises a repetition. */
export interface EphemeralMessage {
  readonly senderId: string;
  readonly sessionId: string;
  readonly count: number;
  readonly data: Uint8Array;
}

/** No fewer, because a hidden tab's turn can take a second, and `find` gives up after a minute. */
export const MESSAGES_PER_TURN = 256;

export class PacedPort implements RepoPort {
  readonly #port: RepoPort;
  readonly #clock: TimeSource;
  /** By document, oldest first. */
  readonly #waiting = new Map<string, () => void>();
  readonly #turns = new Notifier();
  #sent = 0;
  #isBehind = false;
  #cancelTurn: (() => void) | undefined;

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
    this.#cancelTurn?.();
    this.#waiting.clear();
    this.#isBehind = false;
    this.#turns.notify();
    this.#port.close();
  }

  /** Resolves once the `Repo` has had a turn to answer the last message that had to wait. */
  async drained(): Promise<void> {
    await waitUntil(() => !this.#isBehind, { watch: this.#turns.watch });
  }

  /** A document's second message releases its first, so that one in use neither waits nor seems to stall. */
  #pace(id: string, send: () => void): void {
    this.#cancelTurn ??= this.#clock.at(this.#clock.epoch(), () => this.#turn());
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

  #turn(): void {
    this.#cancelTurn = undefined;
    this.#sent = 0;
    this.#isBehind = this.#waiting.size > 0;
    for (const [id, send] of this.#waiting) {
      if (this.#sent >= MESSAGES_PER_TURN) break;
      this.#waiting.delete(id);
      this.#pace(id, send);
    }
    this.#turns.notify();
  }
}
