/**
 * The receiving side of a channel. It buffers incoming messages until a handler or reader takes
 * them.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Channel } from "./channel.ts";

/**
 * The limits on buffered messages, by count and total size. Further messages are dropped, as any
 * channel may do.
 */
const CAPACITY = 256;
const CAPACITY_BYTES = 4 * 1024 * 1024;

type Handler = (message: Uint8Array) => void;

export class Inbox {
  readonly #buffered: Uint8Array[] = [];
  readonly #closeHandlers = new Set<() => void>();
  #handlers: readonly { readonly handle: Handler }[] = [];
  /** Resolves the pending `next()` call, if there is one. */
  #waiting: Handler | undefined;
  #isClosed = false;

  /** Creates an inbox for reading a channel's messages one by one with `next()`. */
  static of(channel: Channel): Inbox {
    const inbox = new Inbox();
    channel.onMessage((message) => inbox.receive(message));
    channel.onClose(() => inbox.close());
    return inbox;
  }

  /**
   * Builds a `Channel` that receives from this inbox, and sends and closes with the given
   * functions. It sends nothing once the inbox is closed.
   */
  channel({ send, close }: Pick<Channel, "send" | "close">): Channel {
    return Object.freeze({
      send: (message: Uint8Array) => {
        if (!this.#isClosed) send(message);
      },
      onMessage: (handle: Handler) => this.onMessage(handle),
      close,
      onClose: (handle: () => void) => this.#onClose(handle),
    });
  }

  /**
   * Passes a message to the pending `next()` call, or else to the handlers. With neither, buffers
   * it if there is room.
   */
  receive(message: Uint8Array): void {
    if (this.#isClosed) return;
    const waiting = this.#waiting;
    this.#waiting = undefined;
    if (waiting !== undefined) return waiting(message);
    if (this.#handlers.length > 0) for (const { handle } of this.#handlers) handle(message);
    else if (this.#hasCapacity()) this.#buffered.push(message);
  }

  /**
   * Resolves with the next message.
   * @throws ProtocolError `Aborted` if the inbox is closed and no buffered message is left
   */
  next(): Promise<Uint8Array> {
    const message = this.#buffered.shift();
    if (message !== undefined) return Promise.resolve(message);
    return new Promise((resolve, reject) => {
      this.#onClose(() => reject(disconnectedError()));
      this.#waiting = resolve;
    });
  }

  close(): void {
    this.#isClosed = true;
    const closeHandlers = [...this.#closeHandlers];
    this.#closeHandlers.clear();
    for (const onClosed of closeHandlers) onClosed();
  }

  /** Like `Channel.onMessage`. The first handler also receives the buffered messages. */
  onMessage(handle: Handler): () => void {
    const entry = { handle };
    this.#handlers = [...this.#handlers, entry];
    for (const message of this.#buffered.splice(0)) handle(message);
    return () => void (this.#handlers = this.#handlers.filter((each) => each !== entry));
  }

  #hasCapacity(): boolean {
    const bytes = this.#buffered.reduce((sum, { length }) => sum + length, 0);
    return this.#buffered.length < CAPACITY && bytes < CAPACITY_BYTES;
  }

  #onClose(handle: () => void): void {
    if (this.#isClosed) handle();
    else this.#closeHandlers.add(handle);
  }
}

function disconnectedError(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Disconnected",
    what: "the connection has ended",
    todo: "Connect again",
  });
}
