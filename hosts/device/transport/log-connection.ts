/**
 * The client of the relay's log protocol, over a WebSocket. In that protocol, a client appends to
 * and reads *logs*, whose messages the relay stores, and publishes and listens on *topics*, whose
 * messages it only forwards. Subscriptions and unacknowledged requests survive reconnections: their
 * frames are sent again, and a read continues from the cursor of its last page.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { atOnce } from "../../../runtime/platform/files.ts";
import type { AfterWriting } from "../../../runtime/platform/files.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import type { RelayTopic, TopicListener } from "../../wire/relay-client.ts";
import { relayCannotStore } from "./relay-errors.ts";
import { MAX_MESSAGE_BYTES, isValidFrame } from "../../wire/log-frames.ts";
import type { ClientFrame, Outcome, ServerFrame } from "../../wire/log-frames.ts";
import type { Budget, Lifetime, LogClient, LogPage, LogRange } from "../../wire/log-client.ts";
import { LogSocket } from "./log-socket.ts";
import type { LogSocketOptions } from "./log-socket.ts";

interface LogClientOptions extends LogSocketOptions {
  /** Holds each outgoing message back until the device's earlier writes are on disk. */
  readonly afterWriting?: AfterWriting | undefined;
}

interface Request {
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
  failures: number;
  cancelRetry?: () => void;
}

const RETRY_MS = 1000;
const REPORT_AFTER_FAILURES = 15;
const CLOSE_WAIT_MS = 3000;
/** Topic messages are dropped while the socket has this many bytes buffered. */
const MAX_BUFFERED_BYTES = 8 * 1024 * 1024;

export class WebSocketLogClient implements LogClient {
  readonly #options: LogClientOptions;
  readonly #afterWriting: AfterWriting;
  readonly #socket: LogSocket;
  /**
   * The active subscriptions and unacknowledged requests by id, which are sent again on each new
   * connection.
   */
  readonly #framesToResend = new Map<number, ClientFrame>();
  readonly #requests = new Map<number, Request>();
  readonly #readers = new Map<number, (page: LogPage) => void>();
  readonly #topics = new Map<number, TopicListener>();
  readonly #connectNotifier = new Notifier();
  readonly onConnect: Notifier["watch"] = this.#connectNotifier.watch;
  #lastId = 0;
  #isFailureReported = false;
  /**
   * Ends the wait in `close`. Called when the last request is answered, or the connection drops.
   */
  #onIdle: () => void = () => undefined;
  #closing: Promise<void> | undefined;

  constructor(options: LogClientOptions) {
    this.#options = options;
    this.#afterWriting = options.afterWriting ?? atOnce;
    this.#socket = new LogSocket(options, {
      onOpen: () => {
        for (const frame of this.#framesToResend.values()) this.#socket.send(frame);
        for (const { onConnect } of this.#topics.values()) onConnect();
        this.#connectNotifier.notify();
      },
      onFrame: (frame) => {
        try {
          this.#receive(frame);
        } catch (error) {
          options.onError(error);
        }
      },
      onDrop: () => this.#onIdle(),
      onSilence: (ms) => {
        for (const { onSilence } of this.#topics.values()) onSilence?.(ms);
      },
    });
  }

  isConnected(): boolean {
    return this.#socket.state === "open";
  }

  isCongested(): boolean {
    return this.#socket.isCongested;
  }

  revive(): void {
    this.#socket.revive();
  }

  append(
    channel: string,
    message: Uint8Array,
    lifetime: Lifetime = "retention",
    budget?: Budget,
  ): Promise<void> {
    const id = (this.#lastId += 1);
    return this.#request({ type: "append", id, channel, message, lifetime, budget });
  }

  truncate(channel: string, cursor: string): Promise<void> {
    return this.#request({ type: "truncate", id: (this.#lastId += 1), channel, cursor });
  }

  /** Deletes a range of a channel's messages, whereas `truncate` deletes from its start. */
  erase(channel: string, range: LogRange): Promise<void> {
    return this.#request({ type: "truncate", id: (this.#lastId += 1), channel, cursor: "", range });
  }

  read(channel: string, cursor: string, onPage: (page: LogPage) => void): () => void {
    const id = (this.#lastId += 1);
    this.#start(id, requireValidFrame({ type: "read", id, channel, cursor }));
    this.#readers.set(id, (page) => {
      this.#framesToResend.set(id, { type: "read", id, channel, cursor: page.cursor });
      if (!page.isCurrent) this.#socket.send({ type: "more", id });
      onPage(page);
    });
    return () => {
      this.#readers.delete(id);
      this.#stop(id);
    };
  }

  topic(channel: string, listener: TopicListener): RelayTopic {
    const id = (this.#lastId += 1);
    const { address, notices } = listener;
    this.#start(id, requireValidFrame({ type: "listen", id, channel, address, notices }));
    this.#topics.set(id, listener);
    return {
      publish: (message, to, content) => {
        const frame = requireValidFrame({ type: "publish", id, message, to });
        if (this.#socket.bufferedBytes < MAX_BUFFERED_BYTES)
          this.#afterWriting(() => this.#socket.send(frame), content);
      },
      isWatched: () => notices !== undefined && this.#socket.isWatched,
      isCongested: () => this.isCongested(),
      close: () => {
        this.#topics.delete(id);
        this.#afterWriting(() => this.#stop(id));
      },
    };
  }

  /**
   * Closes after waiting briefly for outstanding acknowledgements, on a new connection if this one
   * is down or dead.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    const { clock } = this.#options;
    this.#readers.clear();
    this.#topics.clear();
    if (this.#requests.size > 0 && this.#socket.state === "down") this.revive();
    if (this.#socket.state !== "down")
      await new Promise<void>((resolve) => {
        const cancel = clock.at(clock.epoch() + CLOSE_WAIT_MS, resolve);
        const cancelRevival = clock.at(clock.epoch() + CLOSE_WAIT_MS / 2, () => this.revive());
        this.#onIdle = () => {
          cancel();
          cancelRevival();
          resolve();
        };
        this.#afterWriting(() => this.#requests.size === 0 && this.#onIdle());
      });
    this.#socket.close();
    for (const { reject, cancelRetry } of this.#requests.values()) {
      cancelRetry?.();
      reject(connectionClosedError());
    }
    this.#requests.clear();
    this.#framesToResend.clear();
  }

  #start(id: number, frame: ClientFrame): void {
    this.#framesToResend.set(id, frame);
    this.#socket.send(frame);
  }

  #stop(id: number): void {
    if (this.#framesToResend.delete(id)) this.#socket.send({ type: "stop", id });
  }

  #request(frame: ClientFrame & { readonly id: number }): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#closing !== undefined) throw connectionClosedError();
      requireValidFrame(frame);
      this.#requests.set(frame.id, { resolve, reject, failures: 0 });
      this.#afterWriting(() => this.#start(frame.id, frame));
    });
  }

  #receive(frame: ServerFrame): void {
    if (frame.type === "page") this.#readers.get(frame.id)?.(frame);
    else if (frame.type === "message") this.#topics.get(frame.id)?.onMessage(frame.message);
    else if (frame.type === "result") this.#settle(frame.id, frame.outcome);
  }

  /**
   * Resolves or rejects a request with the relay's outcome. An `unavailable` outcome is retried
   * instead, and reported if it persists.
   */
  #settle(id: number, outcome: Outcome): void {
    const { url, clock } = this.#options;
    const request = this.#requests.get(id);
    const frame = this.#framesToResend.get(id);
    if (request === undefined || frame === undefined) return;
    request.cancelRetry?.();
    if (outcome === "unavailable") {
      request.cancelRetry = clock.at(clock.epoch() + RETRY_MS, () => this.#socket.send(frame));
      request.failures += 1;
      if (request.failures < REPORT_AFTER_FAILURES || this.#isFailureReported) return;
      this.#isFailureReported = true;
      return this.#options.onError(relayCannotStore(url, outcome));
    }
    this.#isFailureReported = false;
    this.#requests.delete(id);
    this.#framesToResend.delete(id);
    if (outcome === "done") request.resolve();
    else request.reject(relayCannotStore(url, outcome));
    if (this.#requests.size === 0) this.#onIdle();
  }
}

/**
 * Throws for an invalid frame before it is queued. The relay would close the connection on it, and
 * it would be sent again forever.
 */
function requireValidFrame(frame: ClientFrame): ClientFrame {
  if (isValidFrame(frame)) return frame;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `invalid ${frame.type} request for the relay`,
    todo: `Use ids of up to 64 letters, digits, - and _, messages of up to ${MAX_MESSAGE_BYTES} bytes, and a cursor from a page`,
  });
}

function connectionClosedError(): ProtocolError {
  return new ProtocolError({
    code: "Aborted",
    reason: "Disconnected",
    what: "the connection was closed before the relay acknowledged the request",
    todo: "Send it again on a new connection",
  });
}
