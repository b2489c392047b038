/** One client's WebSocket, with back-pressure in both directions, a rate limit and a liveness check. */
import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { CLOSE } from "../network/log/log-frames.ts";

/** The protocol spoken on a connection. */
export interface Session {
  readonly receive: (bytes: Uint8Array) => void;
  /** Sends any message, to show that the relay is alive. */
  readonly heartbeat: () => void;
  /** Called with each liveness check. */
  readonly check?: () => void;
  readonly close: () => void;
}

const MIB = 1024 * 1024;
const [BURST_BYTES, BYTES_PER_SECOND] = [32 * MIB, 4 * MIB];
/** A short message takes time too. */
const MIN_COST = 1024;
const MAX_UNFINISHED_BYTES = 2 * MIB;
/** As a client's backlog grows, its pages wait, then its topic messages are dropped, then it is disconnected. */
const [CONGESTED_BYTES, LOSSY_BYTES, MAX_BACKLOG_BYTES] = [MIB / 8, 4 * MIB, 8 * MIB];
export const CHECK_SECONDS = 10;
/** In checks without a single byte from the client. A browser answers pings even in a hidden tab. */
const [PING_EVERY, DROP_AFTER] = [3, 18];

export class Connection {
  readonly #socket: WebSocket;
  readonly #stream: Socket;
  readonly #time: TimeSource;
  readonly #onError: (error: unknown) => void;
  #session: Session | undefined;
  #tasks: Promise<void> = Promise.resolve();
  #onDrain: (() => void) | undefined;
  #unfinishedBytes = 0;
  #allowance = BURST_BYTES;
  #refilledAt: number;
  #cancelRefill: (() => void) | undefined;
  #bytesRead = 0;
  #hasSent = false;
  #silentChecks = 0;
  #isReceiving = true;

  constructor(
    socket: WebSocket,
    stream: Socket,
    time: TimeSource,
    onError: (error: unknown) => void,
  ) {
    this.#socket = socket;
    this.#stream = stream;
    this.#time = time;
    this.#onError = onError;
    this.#refilledAt = time.epoch();
    stream.on("drain", () => this.#onDrain?.());
    socket.on("error", () => socket.terminate());
    socket.on("ping", () => this.#charge(MIN_COST));
    socket.on("message", (data) => data instanceof Uint8Array && this.#receive(data));
    socket.on("close", () => {
      this.#cancelRefill?.();
      this.#session?.close();
    });
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  get isCongested(): boolean {
    return this.#socket.bufferedAmount > CONGESTED_BYTES;
  }

  serve(session: Session): void {
    this.#session = session;
  }

  send(bytes: Uint8Array): void {
    this.#hasSent = true;
    if (this.isOpen) this.#socket.send(bytes);
  }

  sendOrDrop(bytes: Uint8Array): void {
    if (this.#socket.bufferedAmount < LOSSY_BYTES) this.send(bytes);
  }

  /** Runs the connection's reads one at a time, each once the client has taken most of its backlog. */
  whenWritable(task: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      if (this.isCongested) await new Promise<void>((resolve) => (this.#onDrain = resolve));
      if (this.isOpen) await task();
    };
    this.#tasks = this.#tasks.then(run).catch((error: unknown) => this.#fail(error));
    this.track(0, this.#tasks);
  }

  /** Stops reading from a client that has too much work in progress. */
  track(bytes: number, work: Promise<unknown>): void {
    const cost = Math.max(bytes, MIN_COST);
    this.#unfinishedBytes += cost;
    void work
      .catch((error: unknown) => this.#fail(error))
      .finally(() => {
        this.#unfinishedBytes -= cost;
        if (this.#socket.isPaused) this.#charge(0);
      });
  }

  /** Call it every `CHECK_SECONDS`. It counts bytes, not messages, so a slow link is not taken for a dead one. */
  check(): void {
    const received = this.#stream.bytesRead - this.#bytesRead;
    this.#bytesRead += received;
    this.#silentChecks = received > 0 ? 0 : this.#silentChecks + 1;
    // The client's own ping is stuck behind its upload.
    if (received > 4 * MIN_COST && !this.#hasSent) this.#session?.heartbeat();
    this.#hasSent = false;
    this.#session?.check?.();
    if (this.#silentChecks >= DROP_AFTER) this.#socket.terminate();
    else if (received === 0 && this.#silentChecks % PING_EVERY === 0) this.#socket.ping();
  }

  stopReceiving(): void {
    this.#isReceiving = false;
  }

  close(code: number = CLOSE.invalid, reason: string = "invalid message"): void {
    this.stopReceiving();
    this.#socket.close(code, reason);
  }

  #receive(bytes: Uint8Array): void {
    try {
      if (this.#isReceiving) this.#session?.receive(bytes);
      this.#charge(Math.max(bytes.length, MIN_COST));
    } catch (error) {
      this.#fail(error);
    }
  }

  #charge(bytes: number): void {
    if (!this.isOpen) return;
    if (this.#socket.bufferedAmount > MAX_BACKLOG_BYTES) return this.#socket.terminate();
    const now = this.#time.epoch();
    this.#allowance =
      Math.min(BURST_BYTES, this.#allowance + (now - this.#refilledAt) * BYTES_PER_SECOND) - bytes;
    this.#refilledAt = now;
    this.#cancelRefill?.();
    this.#cancelRefill =
      this.#allowance < 0 ? this.#time.at(now + 1, () => this.#charge(0)) : undefined;
    if (this.#allowance < 0 || this.#unfinishedBytes > MAX_UNFINISHED_BYTES) this.#socket.pause();
    else if (this.#socket.isPaused) this.#socket.resume();
  }

  #fail(error: unknown): void {
    this.#socket.terminate();
    this.#onError(error);
  }
}
