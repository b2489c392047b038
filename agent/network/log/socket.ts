/** The log protocol's connection to a relay: the greeting, the liveness policy and outage reports. */
import type { RandomBytes } from "../../../dsl/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { ReconnectingSocket } from "../reconnecting-socket.ts";
import type { ConnectionLoss } from "../reconnecting-socket.ts";
import { relayUnreachable } from "../relay-errors.ts";
import { CLOSE, LOG_VERSION, MAX_WIRE_BYTES, encodeFrame, readServerFrame } from "./log-frames.ts";
import type { ClientFrame, ServerFrame } from "./log-frames.ts";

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
/** In ping intervals. */
const [CONNECT_PATIENCE, MIN_PATIENCE, MAX_PATIENCE] = [2, 3, 48];
const [MIN_RETRY_MS, MAX_RETRY_MS] = [100, 4000];
const REPORT_AFTER_MS = 15_000;
const SILENT_AFTER_MS = 1000;
const OPTIONS = { maxPayload: MAX_WIRE_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class LogSocket {
  state: "connecting" | "open" | "down" = "connecting";
  readonly #options: LogSocketOptions;
  readonly #listener: Listener;
  #socket: ReconnectingSocket;
  #heardAt = -Infinity;
  #isClosed = false;
  #patience = MIN_PATIENCE;
  /** When the current outage is to be reported; `Infinity` once it has been. */
  #reportAt: number | undefined = 0;

  constructor(options: LogSocketOptions, listener: Listener) {
    this.#options = options;
    this.#listener = listener;
    this.#socket = this.#dial();
  }

  /** Connects again at once, unless the connection is being opened or is in use. */
  revive(): void {
    const isSilent = this.#options.clock.epoch() >= this.#heardAt + SILENT_AFTER_MS;
    const isDead = this.state === "open" && isSilent && this.bufferedBytes === 0;
    if (this.#isClosed || (this.state !== "down" && !isDead)) return;
    this.#socket.close();
    this.state = "connecting";
    this.#socket = this.#dial();
  }

  #dial(): ReconnectingSocket {
    const { url, clock, random } = this.#options;
    return new ReconnectingSocket({
      url,
      settings: OPTIONS,
      time: clock,
      pingInterval: PING_MS,
      patience: () => (this.state === "open" ? this.#patience : CONNECT_PATIENCE),
      backoff: (failures) => {
        const [jitter = 0] = random(1);
        return Math.ceil(
          Math.min(MIN_RETRY_MS * 2 ** failures, MAX_RETRY_MS) * (0.5 + jitter / 512),
        );
      },
      greeting: () =>
        encodeFrame({ type: "join", senderId: toHex(random(8)), logVersion: LOG_VERSION }),
      ping: () => this.send({ type: "ping" }),
      onMessage: (bytes) => {
        const frame = readServerFrame(bytes);
        if (frame !== undefined) this.#receive(frame);
        return frame !== undefined;
      },
      onLoss: (loss) => this.#lost(loss),
    });
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedBytes;
  }

  /** The frame is dropped while there is no connection. */
  send(frame: ClientFrame): void {
    if (this.state === "open") this.#socket.send(encodeFrame(frame));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.close();
    this.#down();
  }

  #receive(frame: ServerFrame): void {
    this.#heardAt = this.#options.clock.epoch();
    if (this.state === "open") {
      // A greeting alone does not reset the back-off: the relay may close the connection right after it.
      if (frame.type === "pong" || frame.type === "result") this.#socket.failures = 0;
      if (frame.type === "pong") this.#patience = Math.max(MIN_PATIENCE, this.#patience - 1);
      this.#listener.onFrame(frame);
    } else if (frame.type === "peer") {
      this.close();
      this.#options.onAutomerge();
    } else if (frame.type === "welcome") {
      if (frame.version > LOG_VERSION) {
        this.#socket.reconnect();
        return this.#fail(newerFormat("the relay's greeting", frame.version));
      }
      this.state = "open";
      this.#reportAt = undefined;
      this.#listener.onOpen();
    }
  }

  #lost({ cause, closed }: ConnectionLoss): void {
    // One large message on a slow link looks like silence, so the next connection waits longer.
    if (closed === undefined && this.state === "open")
      this.#patience = Math.min(2 * this.#patience, MAX_PATIENCE);
    const isRefused = closed?.code === CLOSE.revoked || closed?.code === CLOSE.subscriptions;
    if (isRefused) this.#reportAt ??= 0;
    this.#fail(relayUnreachable(this.#options.url, isRefused ? closed.reason : cause));
  }

  #fail(error: Error): void {
    const { clock, onError } = this.#options;
    const now = clock.epoch();
    this.#down();
    this.#reportAt ??= now + REPORT_AFTER_MS;
    if (now < this.#reportAt) return;
    this.#reportAt = Infinity;
    onError(error);
  }

  #down(): void {
    this.state = "down";
    this.#listener.onDrop();
  }
}
