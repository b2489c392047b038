/** One client's WebSocket, with back-pressure in both directions, a rate limit and a liveness check. */
import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import { isBytes } from "../../dsl/support/built-ins.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { CLOSE } from "../wire/log-frames.ts";

/** The protocol spoken on a connection. */
export interface Session {
  readonly receive: (bytes: Uint8Array) => void;
  /** Sends any message, to show that the relay is alive. */
  readonly heartbeat: () => void;
  /** Called every few seconds while the client sends much. */
  readonly onBusy?: () => void;
  /** Called when the client has sent nothing for 30 seconds, and has not answered a ping. */
  readonly onSilent?: () => void;
  /** Called with each liveness check. */
  readonly check?: () => void;
  readonly close: () => void;
}

const MIB = 1024 * 1024;
const BURST_BYTES = 32 * MIB;
const BYTES_PER_SECOND = 4 * MIB;
/** A short message takes time too. */
const MIN_COST = 1024;
const MAX_UNFINISHED_BYTES = 2 * MIB;
/** As a client's backlog grows, its pages wait, then its topic messages are dropped, then it is disconnected. */
const CONGESTED_BYTES = MIB / 8;
const LOSSY_BYTES = 4 * MIB;
const MAX_BACKLOG_BYTES = 8 * MIB;
export const CHECK_SECONDS = 10;
/** In seconds without a byte from the client, whose own ping comes after 25. A browser answers even in a hidden tab. */
const PING_AFTER = 27;
const ANSWER_WITHIN = 3;
/** In checks without a byte from the client. */
const DROP_AFTER = 18;
/** An upload is acknowledged, and then announced, after so many bytes and so many seconds. */
const HEARTBEAT = { bytes: 4096, seconds: 1 };
const BUSY = { bytes: 16_384, seconds: 3 };

export class Connection {
  readonly #socket: WebSocket;
  readonly #time: TimeSource;
  readonly #onError: (error: unknown) => void;
  #session: Session | undefined;
  #tasks: Promise<void> = Promise.resolve();
  #onDrain: (() => void) | undefined;
  #unfinishedBytes = 0;
  #allowance = BURST_BYTES;
  #refilledAt: number;
  #cancelRefill: (() => void) | undefined;
  #heardAt: number;
  #cancelWatch: (() => void) | undefined;
  #silentChecks = 0;
  #isReceiving = true;

  constructor(
    socket: WebSocket,
    stream: Socket,
    time: TimeSource,
    onError: (error: unknown) => void,
  ) {
    this.#socket = socket;
    this.#time = time;
    this.#onError = onError;
    this.#refilledAt = this.#heardAt = time.epoch();
    // The client's own pings and greetings are stuck behind its upload.
    const heartbeat = metered(HEARTBEAT, time, () => this.#session?.heartbeat());
    const announce = metered(BUSY, time, () => this.#session?.onBusy?.());
    // Bytes count, not messages, so a slow link is not taken for a dead one.
    stream.on("data", ({ length }: Buffer) => {
      this.#heardAt = time.epoch();
      this.#silentChecks = 0;
      heartbeat(length);
      announce(length);
    });
    this.#watch(this.#heardAt);
    stream.on("drain", () => this.#onDrain?.());
    socket.on("error", () => socket.terminate());
    socket.on("ping", () => this.#charge(MIN_COST));
    socket.on("message", (data) => isBytes(data) && this.#receive(data));
    socket.on("close", () => {
      this.#cancelRefill?.();
      this.#cancelWatch?.();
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
    if (this.isOpen) this.#socket.send(bytes);
  }

  /** Whether the client's backlog is so long that messages which are not stored are dropped. */
  get isLossy(): boolean {
    return this.#socket.bufferedAmount >= LOSSY_BYTES;
  }

  sendOrDrop(bytes: Uint8Array): void {
    if (!this.isLossy) this.send(bytes);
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

  /** Call it every `CHECK_SECONDS`. */
  check(): void {
    this.#session?.check?.();
    if ((this.#silentChecks += 1) > DROP_AFTER) this.#socket.terminate();
  }

  stopReceiving(): void {
    this.#isReceiving = false;
  }

  close(code: number = CLOSE.invalid, reason: string = "invalid message"): void {
    this.stopReceiving();
    this.#socket.close(code, reason);
  }

  #watch(since: number): void {
    const time = this.#time;
    const ask = (): void => {
      if (this.#heardAt > since) return this.#watch(this.#heardAt);
      const askedAt = time.epoch();
      const judge = (): void => {
        // A paused socket is not being read.
        if (this.#heardAt < askedAt && !this.#socket.isPaused) this.#session?.onSilent?.();
        this.#watch(askedAt);
      };
      this.#socket.ping();
      this.#cancelWatch = time.at(askedAt + ANSWER_WITHIN, judge, "deadline");
    };
    this.#cancelWatch = time.at(since + PING_AFTER, ask);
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

/** Returns a function that counts bytes, and runs the task whenever enough of them have come and enough time has passed. */
function metered(
  every: { readonly bytes: number; readonly seconds: number },
  time: TimeSource,
  task: () => void,
): (bytes: number) => void {
  let count = 0;
  let ranAt = -Infinity;
  let countedAt = -Infinity;
  return (bytes) => {
    const now = time.epoch();
    // The pings of an idle client do not add up.
    count = now > countedAt + CHECK_SECONDS ? bytes : count + bytes;
    countedAt = now;
    if (count < every.bytes || now < ranAt + every.seconds) return;
    count = 0;
    ranAt = now;
    task();
  };
}
