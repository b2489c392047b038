/** A WebSocket to a relay that reconnects, detects half-open connections and reports outages. */
import WebSocket from "isomorphic-ws";
import type { RandomBytes } from "../../../dsl/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { relayUnreachable } from "../relay-errors.ts";
import { CLOSE, LOG_VERSION, MAX_WIRE_BYTES, encodeFrame, readServerFrame } from "./frames.ts";
import type { ClientFrame, ServerFrame } from "./frames.ts";

export interface LogSocketOptions {
  readonly url: string;
  /** In milliseconds, whatever the account's epochs are. */
  readonly clock: TimeSource;
  readonly random: RandomBytes;
  /** Called once per outage: at once if the first attempt fails, otherwise when it lasts. */
  readonly onError: (error: unknown) => void;
  /** The server speaks only Automerge's sync protocol. The socket has stopped. */
  readonly onAutomerge: () => void;
}

interface Listener {
  readonly onOpen: () => void;
  readonly onFrame: (frame: ServerFrame) => void;
  readonly onDrop: () => void;
}

const PING_MS = 10_000;
/** Silence is counted in pings, so a throttled or suspended timer closes nothing. */
const [MIN_PATIENCE, MAX_PATIENCE] = [3, 48];
const [MIN_RETRY_MS, MAX_RETRY_MS] = [100, 4000];
const REPORT_AFTER_MS = 15_000;
const OPTIONS = { maxPayload: MAX_WIRE_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class LogSocket {
  state: "connecting" | "open" | "down" = "connecting";
  readonly #options: LogSocketOptions;
  readonly #listener: Listener;
  #socket: WebSocket | undefined;
  #cancelTimer: () => void = () => undefined;
  #unanswered = 0;
  #patience = MIN_PATIENCE;
  #retryMs = MIN_RETRY_MS;
  /** When the current outage is to be reported; `Infinity` once it has been. */
  #reportAt: number | undefined = 0;

  constructor(options: LogSocketOptions, listener: Listener) {
    this.#options = options;
    this.#listener = listener;
    this.#connect();
  }

  get bufferedBytes(): number {
    return this.#socket?.bufferedAmount ?? 0;
  }

  /** The frame is dropped while there is no connection. */
  send(frame: ClientFrame): void {
    if (this.state === "open") this.#socket?.send(encodeFrame(frame));
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.state = "down";
    this.#cancelTimer();
    socket?.close();
    this.#listener.onDrop();
  }

  #connect(): void {
    const { url, random } = this.#options;
    const socket = new WebSocket(url, [], OPTIONS);
    let cause: string | undefined;
    this.#socket = socket;
    this.#unanswered = 0;
    socket.binaryType = "arraybuffer";
    socket.addEventListener("open", () =>
      socket.send(
        encodeFrame({ type: "join", senderId: toHex(random(8)), logVersion: LOG_VERSION }),
      ),
    );
    socket.addEventListener("message", ({ data }) => {
      if (this.#socket === socket && data instanceof ArrayBuffer)
        this.#receive(new Uint8Array(data));
    });
    socket.addEventListener("error", ({ message }) => (cause = message));
    socket.addEventListener("close", ({ code, reason }) => {
      if (this.#socket !== socket) return;
      const isRefused = code === CLOSE.revoked || code === CLOSE.subscriptions;
      if (isRefused) this.#reportAt ??= 0;
      this.#retry(relayUnreachable(url, isRefused ? reason : cause));
    });
    this.#watch();
  }

  #receive(bytes: Uint8Array): void {
    const frame = readServerFrame(bytes);
    if (frame === undefined) return;
    this.#unanswered = 0;
    if (this.state === "open") {
      // A greeting alone does not reset the back-off: the relay may close the connection right after it.
      if (frame.type === "pong" || frame.type === "result") this.#retryMs = MIN_RETRY_MS;
      if (frame.type === "pong") this.#patience = Math.max(MIN_PATIENCE, this.#patience - 1);
      this.#listener.onFrame(frame);
    } else if (frame.type === "peer") {
      this.close();
      this.#options.onAutomerge();
    } else if (frame.type === "welcome") {
      if (frame.version > LOG_VERSION)
        return this.#retry(newerFormat("the relay's greeting", frame.version));
      this.state = "open";
      this.#reportAt = undefined;
      this.#listener.onOpen();
    }
  }

  #watch(): void {
    const { clock, url } = this.#options;
    this.#cancelTimer = clock.at(clock.epoch() + PING_MS, () => {
      this.#watch();
      this.#unanswered += 1;
      if (this.#unanswered < (this.state === "open" ? this.#patience : 2))
        return this.send({ type: "ping" });
      // One large message on a slow link looks like silence, so the next connection waits longer.
      if (this.state === "open") this.#patience = Math.min(2 * this.#patience, MAX_PATIENCE);
      this.#retry(relayUnreachable(url, "it does not answer"));
    });
  }

  #retry(error: Error): void {
    const { clock, random, onError } = this.#options;
    const [now, [jitter = 0]] = [clock.epoch(), random(1)];
    this.close();
    this.#cancelTimer = clock.at(now + Math.ceil(this.#retryMs * (0.5 + jitter / 512)), () =>
      this.#connect(),
    );
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS);
    this.#reportAt ??= now + REPORT_AFTER_MS;
    if (now < this.#reportAt) return;
    this.#reportAt = Infinity;
    onError(error);
  }
}
