/** A client WebSocket that reconnects with backoff, and replaces a connection that is silent or never opens. */
import type { Readable } from "node:stream";
import WebSocket from "isomorphic-ws";
import { isArrayBuffer } from "../../dsl/support/built-ins.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";

export interface ConnectionLoss {
  /** The socket's error message. Browsers give none. */
  readonly cause: string | undefined;
  /** The close event. Absent if the connection timed out. */
  readonly closed?: { readonly code: number; readonly reason: string };
}

/**
 * This many bytes within one ping interval count as progress. Keep-alive frames alone add up to
 * less.
 */
const PROGRESS_BYTES = 2048;

type Send = (bytes: Uint8Array) => void;

/** Options of `ReconnectingSocket`. Durations are in epochs of `time`. */
export interface ReconnectingSocketOptions {
  readonly url: string;
  readonly subprotocols?: string[];
  /** Options for Node's `ws` client, which browsers ignore. */
  readonly settings?: WebSocket.ClientOptions;
  readonly time: TimeSource;
  readonly pingInterval: number;
  /**
   * Returns how many silent ping intervals in a row end a connection, or an attempt to open one. An
   * interval is silent if it brings no valid message and fewer than `PROGRESS_BYTES`. Intervals are
   * counted instead of time, so a throttled or suspended timer closes nothing.
   */
  readonly patience: () => number;
  /**
   * Returns the delay before the next attempt, given the value of `failures` before this failure.
   */
  readonly backoff: (failures: number) => number;
  /**
   * Returns the first message on each connection. It can instead return `undefined`, and send it
   * later with `reply`.
   */
  readonly greeting: (reply: Send) => Uint8Array | undefined;
  /** Called once per ping interval, with the number of consecutive silent intervals. */
  readonly ping: (silentIntervals: number) => void;
  /** Called for every few kilobytes that arrive within an interval. */
  readonly onProgress?: () => void;
  /**
   * Handles a message, and returns whether it was valid. `reply` writes only to the connection that
   * the message came on.
   */
  readonly onMessage: (bytes: Uint8Array, reply: Send) => boolean;
  /**
   * Called when a connection is lost. The next attempt is already scheduled, so call `close` to
   * stop reconnecting.
   */
  readonly onLoss: (loss: ConnectionLoss) => void;
}

export class ReconnectingSocket {
  /**
   * The number of connections lost in a row. The owner resets it once a connection has proved
   * useful, since a server may accept one and then close it.
   */
  failures = 0;
  readonly #options: ReconnectingSocketOptions;
  #socket: WebSocket | undefined;
  #cancelTimer: (() => void) | undefined;
  #silentIntervals = 0;
  #bytesThisInterval = 0;

  constructor(options: ReconnectingSocketOptions) {
    this.#options = options;
    this.#connect();
  }

  get isOpen(): boolean {
    return this.#socket?.readyState === WebSocket.OPEN;
  }

  get bufferedBytes(): number {
    return this.#socket?.bufferedAmount ?? 0;
  }

  /** Sends a message, or drops it if no connection is open. */
  send(bytes: Uint8Array): void {
    if (this.isOpen) this.#socket?.send(bytes);
  }

  /** Closes the connection and stops reconnecting. No callback follows. */
  close(code?: number): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#cancelTimer?.();
    socket?.close(code);
  }

  /** Closes the connection and schedules the next attempt, without calling `onLoss`. */
  reconnect(): void {
    this.close();
    this.#after(this.#options.backoff(this.failures), () => this.#connect());
    this.failures += 1;
  }

  #connect(): void {
    const { url, subprotocols = [], settings, greeting, onMessage } = this.#options;
    const socket = new WebSocket(url, subprotocols, settings);
    const isCurrent = (): boolean => this.#socket === socket;
    const reply: Send = (bytes) => void (isCurrent() && this.send(bytes));
    let cause: string | undefined;
    this.#socket = socket;
    this.#silentIntervals = 0;
    socket.binaryType = "arraybuffer";
    // In Node, count the raw bytes of incomplete messages as progress. A browser's WebSocket has no
    // `once`, and Bun's has no stream.
    if ("once" in socket)
      socket.once("upgrade", ({ socket: stream }: { socket: Readable | null }) =>
        socket.once("open", () =>
          stream?.on(
            "data",
            ({ length }: Uint8Array) => isCurrent() && this.#recordProgress(length),
          ),
        ),
      );
    socket.addEventListener("open", () => {
      const first = isCurrent() ? greeting(reply) : undefined;
      if (first !== undefined) reply(first);
    });
    socket.addEventListener("message", ({ data }) => {
      if (!isCurrent() || !isArrayBuffer(data)) return;
      if (onMessage(new Uint8Array(data), reply)) this.#silentIntervals = 0;
      this.#recordProgress(data.byteLength);
    });
    socket.addEventListener("error", ({ message }) => (cause = message));
    socket.addEventListener("close", (closed) => isCurrent() && this.#lose({ cause, closed }));
    this.#checkLiveness();
  }

  #recordProgress(bytes: number): void {
    if ((this.#bytesThisInterval += bytes) < PROGRESS_BYTES) return;
    this.#bytesThisInterval = this.#silentIntervals = 0;
    this.#options.onProgress?.();
  }

  #checkLiveness(): void {
    const { pingInterval, patience, ping } = this.#options;
    this.#after(pingInterval, () => {
      this.#bytesThisInterval = 0;
      this.#silentIntervals += 1;
      if (this.#silentIntervals >= patience()) return this.#lose({ cause: "it does not answer" });
      this.#checkLiveness();
      ping(this.#silentIntervals);
    });
  }

  #lose(loss: ConnectionLoss): void {
    this.reconnect();
    this.#options.onLoss(loss);
  }

  #after(delay: number, callback: () => void): void {
    const { time } = this.#options;
    this.#cancelTimer = time.at(time.epoch() + delay, callback);
  }
}
