/** The log protocol's connection to a relay: the greeting, the liveness policy and outage reports. */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Assembler } from "../../wire/pieces.ts";
import { ReconnectingSocket } from "../../wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../../wire/reconnecting-socket.ts";
import { relayUnreachable } from "./relay-errors.ts";
import {
  CLOSE,
  LOG_VERSION,
  MAX_WIRE_BYTES,
  encodeFrame,
  readServerFrame,
} from "../../wire/log-frames.ts";
import type { ClientFrame, ServerFrame } from "../../wire/log-frames.ts";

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
  /** A relay that watches has been silent for so long, although it was asked. */
  readonly onSilence: (ms: number) => void;
}

const INTERVAL_MS = 5000;
/** In intervals. A link may stall for `ANSWER_WITHIN` and lose nothing, whereas closing it loses the messages on their way. */
const PING_EVERY = 2;
const WATCHED_PING_EVERY = 5;
const ANSWER_WITHIN = 4;
const CONNECT_PATIENCE = 4;
const MIN_PATIENCE = 6;
const MAX_PATIENCE = 96;
const RETRY_MS = { first: 100, max: 4000 };
const REPORT_AFTER_MS = 15_000;
const SILENT_AFTER_MS = 1000;
const OPTIONS = { maxPayload: MAX_WIRE_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class LogSocket {
  state: "connecting" | "open" | "down" = "connecting";
  readonly #options: LogSocketOptions;
  readonly #listener: Listener;
  #socket: ReconnectingSocket;
  #heardAt = -Infinity;
  #progressAt = -Infinity;
  #pingedAt = -Infinity;
  #unansweredPings = 0;
  /** Since the last frame was sent; with a relay that does not watch, since the last ping. */
  #quietIntervals = 0;
  /** Whether a frame has been sent since the last one came. */
  #hasSpoken = false;
  /** The silent interval in which the relay was first pinged. */
  #askedIn = Infinity;
  #watches = false;
  readonly #assembler = new Assembler();
  #isClosed = false;
  #patience = MIN_PATIENCE;
  /** When the current outage is to be reported; `Infinity` once it has been. */
  #reportAt: number | undefined = 0;

  constructor(options: LogSocketOptions, listener: Listener) {
    this.#options = options;
    this.#listener = listener;
    this.#socket = this.#dial();
  }

  get isWatched(): boolean {
    return this.state === "open" && this.#watches;
  }

  /** Data is moving in one direction or the other, and a ping waits behind it. */
  get isCongested(): boolean {
    const isMoving = this.#options.clock.epoch() < this.#progressAt + INTERVAL_MS;
    return this.state === "open" && isMoving && this.#unansweredPings > 0;
  }

  /** Connects again at once, unless the connection is being opened or is in use. */
  revive(): void {
    const silence = this.#options.clock.epoch() - this.#heardAt;
    const isInUse = silence < SILENT_AFTER_MS || this.bufferedBytes > 0 || this.isCongested;
    if (this.#isClosed || this.state === "connecting" || (this.state === "open" && isInUse)) return;
    if (this.isWatched) this.#listener.onSilence(silence);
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
      pingInterval: INTERVAL_MS,
      patience: () =>
        this.state === "open"
          ? Math.max(this.#patience, this.#askedIn + ANSWER_WITHIN)
          : CONNECT_PATIENCE,
      backoff: (failures) => backoff(failures, { ...RETRY_MS, jitter: random }),
      greeting: () =>
        encodeFrame({
          type: "join",
          senderId: toHex(random(8)),
          logVersion: LOG_VERSION,
          takesPieces: true,
        }),
      ping: (silentIntervals) => this.#keepAlive(silentIntervals),
      onProgress: () => this.#noteProgress(),
      onMessage: (bytes) => this.#read(bytes),
      onLoss: (loss) => this.#lost(loss),
    });
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedBytes;
  }

  /** The frame is dropped while there is no connection. */
  send(frame: ClientFrame): void {
    if (this.#watches) this.#quietIntervals = 0;
    this.#hasSpoken = true;
    if (this.state === "open") this.#socket.send(encodeFrame(frame));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.close();
    this.#down();
  }

  /** Each end must hear from the other. Any frame will do, so a connection in use needs no pings. */
  #keepAlive(silentIntervals: number): void {
    this.#quietIntervals += 1;
    if (silentIntervals === 1) this.#askedIn = Infinity;
    // A connection in use is asked early, so that a dead one is replaced early.
    const limit = this.#hasSpoken || this.#unansweredPings > 0 ? PING_EVERY : WATCHED_PING_EVERY;
    const isOverdue = silentIntervals >= limit && this.#askedIn === Infinity;
    if (isOverdue || this.#quietIntervals >= this.#pingEvery()) {
      this.#askedIn = Math.min(this.#askedIn, silentIntervals);
      this.#ping();
    }
    if (silentIntervals === MIN_PATIENCE) this.#noteSilence();
  }

  #pingEvery(): number {
    return this.#watches ? WATCHED_PING_EVERY : PING_EVERY;
  }

  #ping(): void {
    this.#pingedAt = this.#options.clock.epoch();
    this.#quietIntervals = 0;
    this.#unansweredPings += 1;
    this.send({ type: "ping" });
  }

  /** The ping shows whether there is a queue. It also keeps a hidden tab heard, which the relay's pings cannot reach now. */
  #noteProgress(): void {
    const now = (this.#progressAt = this.#heardAt = this.#options.clock.epoch());
    const pause = this.#unansweredPings > 0 ? PING_EVERY * INTERVAL_MS : SILENT_AFTER_MS;
    if (now >= this.#pingedAt + pause) this.#ping();
  }

  #noteSilence(): void {
    if (this.isWatched) this.#listener.onSilence(MIN_PATIENCE * INTERVAL_MS);
  }

  /** Returns whether the frame was valid. */
  #read(bytes: Uint8Array): boolean {
    const frame = readServerFrame(bytes);
    if (frame?.type === "piece") {
      const whole = this.#assembler.add(frame.message);
      return whole === undefined || this.#read(whole);
    }
    if (frame !== undefined) this.#receive(frame);
    return frame !== undefined;
  }

  #receive(frame: ServerFrame): void {
    this.#heardAt = this.#options.clock.epoch();
    this.#hasSpoken = false;
    if (this.state === "open") {
      // A greeting alone does not reset the back-off: the relay may close the connection right after it.
      if (frame.type === "pong" || frame.type === "result") this.#socket.failures = 0;
      if (frame.type !== "pong") return this.#listener.onFrame(frame);
      if (frame.isUnasked === true) return this.#noteProgress();
      this.#unansweredPings = Math.max(0, this.#unansweredPings - 1);
      this.#patience = Math.max(MIN_PATIENCE, this.#patience - this.#pingEvery());
    } else if (frame.type === "peer") {
      this.close();
      this.#options.onAutomerge();
    } else if (frame.type === "welcome") {
      if (frame.version > LOG_VERSION) {
        this.#socket.reconnect();
        return this.#fail(newerFormat("the relay's greeting", frame.version));
      }
      this.state = "open";
      this.#watches = frame.watches === true;
      this.#unansweredPings = 0;
      this.#reportAt = undefined;
      this.#listener.onOpen();
    }
  }

  #lost({ cause, closed }: ConnectionLoss): void {
    if (closed === undefined && this.state === "open") {
      this.#noteSilence();
      // The link may only be very slow, so the next connection waits longer.
      this.#patience = Math.min(2 * this.#patience, MAX_PATIENCE);
    }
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
