/**
 * The WebSocket over which a device speaks the relay's log protocol. It greets the relay, pings it,
 * replaces a silent connection, and reports outages. A relay may *watch* (monitor) its clients: it
 * then tells a client's peers when the connection ends, and needs fewer pings.
 *
 * A connection can die without closing, but a slow link looks much the same, because a ping waits
 * behind the data that is already queued. So progress on a long transfer counts as a sign of life,
 * and an unanswered ping during such progress means that the link is *congested*, not dead. Silence
 * is counted in *intervals*, ticks of a timer that fires every `INTERVAL_MS`.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Assembler } from "../../wire/pieces.ts";
import { ReconnectingSocket } from "../../wire/reconnecting-socket.ts";
import type { ConnectionLoss } from "../../wire/reconnecting-socket.ts";
import { relayOutdated, relayRefusesToken, relayUnreachable } from "./relay-errors.ts";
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
  /** A clock that counts milliseconds, whatever the length of the account's epochs. */
  readonly clock: TimeSource;
  readonly random: RandomBytes;
  /**
   * Called once per outage: at once if the first attempt fails, and otherwise when the outage has
   * lasted 15 seconds.
   */
  readonly onError: (error: unknown) => void;
  /** Called if the server speaks only Automerge's sync protocol. The socket has then stopped. */
  readonly onAutomerge: () => void;
}

interface Listener {
  readonly onOpen: () => void;
  readonly onFrame: (frame: ServerFrame) => void;
  readonly onDrop: () => void;
  /**
   * Called when the relay has been silent for `ms` milliseconds despite
   * pings.
   */
  readonly onSilence: (ms: number) => void;
}

const INTERVAL_MS = 5000;
/**
 * The silent intervals before a ping, while a frame is unanswered. This and the next five constants are in units of
 * `INTERVAL_MS`.
 */
const PING_EVERY = 2;
/**
 * The silent intervals before a ping, on an idle connection.
 */
const WATCHED_PING_EVERY = 5;
/**
 * The intervals that the relay has to answer a ping. The limit is generous because a stalled link
 * loses nothing, whereas closing it loses the messages in flight.
 */
const ANSWER_WITHIN = 4;
const CONNECT_TIMEOUT = 4;
/**
 * The silent intervals after which a connection is replaced. The limit doubles with each such
 * timeout, up to the maximum, and shrinks again with each pong.
 */
const MIN_SILENCE_TIMEOUT = 6;
const MAX_SILENCE_TIMEOUT = 96;
const RETRY_MS = { first: 100, max: 4000 };
const REPORT_AFTER_MS = 15_000;
const SILENT_AFTER_MS = 1000;
const OPTIONS = { maxPayload: MAX_WIRE_BYTES, perMessageDeflate: false, closeTimeout: 1000 };

export class LogSocket {
  state: "connecting" | "open" | "down" = "connecting";
  readonly #options: LogSocketOptions;
  readonly #listener: Listener;
  #socket: ReconnectingSocket;
  /**
   * The times of the last sign of life from the relay, and (below) of the last sign that a long
   * transfer is moving.
   */
  #heardAt = -Infinity;
  #progressAt = -Infinity;
  #pingedAt = -Infinity;
  #unansweredPings = 0;
  /**
   * The number of intervals since the last frame was sent.
   */
  #quietIntervals = 0;
  /** True if a frame has been sent since the last one was received. */
  #awaitsReply = false;
  /**
   * The number of intervals for which the relay had been silent when it was first pinged, or
   * `Infinity` if it has not been pinged during this silence.
   */
  #firstPingInterval = Infinity;
  readonly #assembler = new Assembler();
  #isClosed = false;
  #silenceTimeout = MIN_SILENCE_TIMEOUT;
  /**
   * The time from which the current outage is to be reported, `Infinity` once it has been, or
   * `undefined` without an outage. It starts at 0, so that a failed first attempt is reported at
   * once.
   */
  #reportAt: number | undefined = 0;

  constructor(options: LogSocketOptions, listener: Listener) {
    this.#options = options;
    this.#listener = listener;
    this.#socket = this.#dial();
  }

  /** True if the connection is open. The relay then monitors it, and will tell this device's peers when it ends. */
  get isWatched(): boolean {
    return this.state === "open";
  }

  /**
   * True if data is moving but a ping is unanswered, which means that the ping is queued behind
   * that data.
   */
  get isCongested(): boolean {
    const isMoving = this.#options.clock.epoch() < this.#progressAt + INTERVAL_MS;
    return this.state === "open" && isMoving && this.#unansweredPings > 0;
  }

  /** Reconnects at once, unless the connection is being opened or is in use. */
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
      // The silent intervals after which the socket is replaced. A ping always gets time for its
      // answer.
      patience: () =>
        this.state === "open"
          ? Math.max(this.#silenceTimeout, this.#firstPingInterval + ANSWER_WITHIN)
          : CONNECT_TIMEOUT,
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
      onLoss: (loss) => this.#handleLoss(loss),
    });
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedBytes;
  }

  /** Sends a frame, or drops it if there is no connection. */
  send(frame: ClientFrame): void {
    this.#quietIntervals = 0;
    this.#awaitsReply = true;
    if (this.state === "open") this.#socket.send(encodeFrame(frame));
  }

  close(): void {
    this.#isClosed = true;
    this.#socket.close();
    this.#markDown();
  }

  /**
   * Sends a ping when one is due. Each end must hear from the other, but any frame will do, so a
   * busy connection needs no pings.
   */
  #keepAlive(silentIntervals: number): void {
    this.#quietIntervals += 1;
    if (silentIntervals === 1) this.#firstPingInterval = Infinity;
    // Ping sooner if a frame is unanswered, so that a dead connection is replaced sooner when it is
    // in use.
    const limit = this.#awaitsReply || this.#unansweredPings > 0 ? PING_EVERY : WATCHED_PING_EVERY;
    const isOverdue = silentIntervals >= limit && this.#firstPingInterval === Infinity;
    if (isOverdue || this.#quietIntervals >= WATCHED_PING_EVERY) {
      this.#firstPingInterval = Math.min(this.#firstPingInterval, silentIntervals);
      this.#ping();
    }
    if (silentIntervals === MIN_SILENCE_TIMEOUT) this.#noteSilence();
  }

  #ping(): void {
    this.#pingedAt = this.#options.clock.epoch();
    this.#quietIntervals = 0;
    this.#unansweredPings += 1;
    this.send({ type: "ping" });
  }

  /**
   * Records that data is moving, and pings to find out whether it is queued. The ping also keeps a
   * hidden tab's connection alive while the relay's own pings are stuck in the queue.
   */
  #noteProgress(): void {
    const now = (this.#progressAt = this.#heardAt = this.#options.clock.epoch());
    const pause = this.#unansweredPings > 0 ? PING_EVERY * INTERVAL_MS : SILENT_AFTER_MS;
    if (now >= this.#pingedAt + pause) this.#ping();
  }

  #noteSilence(): void {
    if (this.isWatched) this.#listener.onSilence(MIN_SILENCE_TIMEOUT * INTERVAL_MS);
  }

  /** Handles one frame, reassembling pieces. Returns false if the frame is invalid. */
  #read(bytes: Uint8Array): boolean {
    const frame = readServerFrame(bytes);
    if (frame?.type === "piece") {
      const whole = this.#assembler.add(frame.message);
      return whole === undefined || this.#read(whole);
    }
    if (frame !== undefined) this.#receive(frame);
    return frame !== undefined;
  }

  /**
   * Handles a valid frame. The first answers the greeting: `welcome` comes from a relay with the
   * log protocol, and `peer` from an Automerge sync server.
   */
  #receive(frame: ServerFrame): void {
    this.#heardAt = this.#options.clock.epoch();
    this.#awaitsReply = false;
    if (this.state === "open") {
      // Reset the backoff only on a real answer, since the relay may close the connection right
      // after its greeting.
      if (frame.type === "pong" || frame.type === "result") this.#socket.failures = 0;
      if (frame.type !== "pong") return this.#listener.onFrame(frame);
      // An unasked pong is the relay's heartbeat during an upload, and answers no ping.
      if (frame.isUnasked === true) return this.#noteProgress();
      this.#unansweredPings = Math.max(0, this.#unansweredPings - 1);
      this.#silenceTimeout = Math.max(
        MIN_SILENCE_TIMEOUT,
        this.#silenceTimeout - WATCHED_PING_EVERY,
      );
    } else if (frame.type === "peer") {
      this.close();
      this.#options.onAutomerge();
    } else if (frame.type === "welcome") {
      if (frame.version > LOG_VERSION) {
        this.#socket.reconnect();
        return this.#fail(newerFormat("the relay's greeting", frame.version));
      }
      if (frame.watches !== true) {
        this.#socket.reconnect();
        return this.#fail(relayOutdated(this.#options.url));
      }
      this.state = "open";
      this.#unansweredPings = 0;
      this.#reportAt = undefined;
      this.#listener.onOpen();
    }
  }

  #handleLoss({ cause, closed }: ConnectionLoss): void {
    if (closed === undefined && this.state === "open") {
      this.#noteSilence();
      // The link may only be very slow, so double the timeout for the next connection.
      this.#silenceTimeout = Math.min(2 * this.#silenceTimeout, MAX_SILENCE_TIMEOUT);
    }
    const isRefused = closed?.code === CLOSE.revoked || closed?.code === CLOSE.subscriptions;
    // Report at once if the relay has closed the connection over a revoked token or too many
    // subscriptions.
    if (isRefused) this.#reportAt ??= 0;
    const { url } = this.#options;
    if (closed?.code === CLOSE.revoked) this.#fail(relayRefusesToken(url));
    else this.#fail(relayUnreachable(url, isRefused ? closed.reason : cause));
  }

  /** Marks the connection as down, and reports the error if the outage is due to be reported. */
  #fail(error: Error): void {
    const { clock, onError } = this.#options;
    const now = clock.epoch();
    this.#markDown();
    this.#reportAt ??= now + REPORT_AFTER_MS;
    if (now < this.#reportAt) return;
    this.#reportAt = Infinity;
    onError(error);
  }

  #markDown(): void {
    this.state = "down";
    this.#listener.onDrop();
  }
}
