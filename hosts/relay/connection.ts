/**
 * One client's WebSocket, with back-pressure in both directions and a rate limit. Silence is
 * handled in two stages: `#watchForSilence` reports it after 30 seconds, so that the client's peers
 * can be notified, and `tick` disconnects the client after three minutes.
 */
import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import { isBytes } from "../../dsl/support/built-ins.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { CLOSE } from "../wire/log-frames.ts";

/** The handler of one protocol on a connection. */
export interface ProtocolHandler {
  readonly receive: (bytes: Uint8Array) => void;
  /** Sends any message, to show a client that is uploading that the relay is alive. */
  readonly heartbeat: () => void;
  /** Called every few seconds during a long upload from the client. */
  readonly onBusy?: () => void;
  /** Called when the client has sent nothing for 30 seconds, and has not answered a ping. */
  readonly onSilent?: () => void;
  /** Called every `TICK_SECONDS`, for the handler's periodic work. */
  readonly onTick?: () => void;
  readonly close: () => void;
}

const MIB = 1024 * 1024;
const BURST_BYTES = 32 * MIB;
const BYTES_PER_SECOND = 4 * MIB;
/**
 * The least that a message counts against the rate limit, in bytes, since a short one takes
 * processing time too.
 */
const MIN_COST = 1024;
/**
 * The size of a client's requests in progress above which the relay stops reading from its socket.
 */
const MAX_UNFINISHED_BYTES = 2 * MIB;
/**
 * Thresholds of a client's send buffer. Above this one, reads of stored messages wait. From
 * `LOSSY_BYTES`, topic messages are dropped. Above `MAX_BACKLOG_BYTES`, the client is disconnected.
 */
const CONGESTED_BYTES = MIB / 8;
const LOSSY_BYTES = 4 * MIB;
const MAX_BACKLOG_BYTES = 8 * MIB;
/** The interval at which the relay calls `tick` on every connection. */
export const TICK_SECONDS = 10;
/**
 * Seconds of client silence before the relay pings it. A client's own ping comes after 25, and a
 * browser answers pings even in a hidden tab.
 */
const PING_AFTER_SECONDS = 27;
/** The time that a client has to answer the relay's ping, before it is reported as silent. */
const PONG_WITHIN_SECONDS = 3;
/** The most consecutive ticks without a byte from the client before it is disconnected. */
const DROP_AFTER_TICKS = 18;
/**
 * The bytes and seconds of an upload between two heartbeats to the client, and (below) between two
 * `busy` notices to its peers.
 */
const HEARTBEAT = { bytes: 4096, seconds: 1 };
const BUSY = { bytes: 16_384, seconds: 3 };

export class Connection {
  readonly #socket: WebSocket;
  readonly #time: TimeSource;
  readonly #onError: (error: unknown) => void;
  #handler: ProtocolHandler | undefined;
  #tasks: Promise<void> = Promise.resolve();
  #onDrain: (() => void) | undefined;
  #unfinishedBytes = 0;
  #bucketBytes = BURST_BYTES;
  #refilledAt: number;
  #cancelRefill: (() => void) | undefined;
  #heardAt: number;
  #cancelWatch: (() => void) | undefined;
  #silentTicks = 0;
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
    // During a long upload, the client's pings to the relay and its presence messages to its peers
    // are queued behind the data. So the relay shows the client unasked that the connection works,
    // and notifies the peers that the client is busy.
    const heartbeat = metered(HEARTBEAT, time, () => this.#handler?.heartbeat());
    const announce = metered(BUSY, time, () => this.#handler?.onBusy?.());
    // Watch raw bytes instead of whole messages, so that a slow link is not mistaken for a dead
    // one.
    stream.on("data", ({ length }: Buffer) => {
      this.#heardAt = time.epoch();
      this.#silentTicks = 0;
      heartbeat(length);
      announce(length);
    });
    this.#watchForSilence(this.#heardAt);
    stream.on("drain", () => this.#onDrain?.());
    socket.on("error", () => socket.terminate());
    socket.on("ping", () => this.#charge(MIN_COST));
    socket.on("message", (data) => isBytes(data) && this.#receive(data));
    socket.on("close", () => {
      this.#cancelRefill?.();
      this.#cancelWatch?.();
      this.#handler?.close();
    });
  }

  get isOpen(): boolean {
    return this.#socket.readyState === this.#socket.OPEN;
  }

  get isCongested(): boolean {
    return this.#socket.bufferedAmount > CONGESTED_BYTES;
  }

  serve(handler: ProtocolHandler): void {
    this.#handler = handler;
  }

  send(bytes: Uint8Array): void {
    if (this.isOpen) this.#socket.send(bytes);
  }

  /** True if the send buffer is so full that topic messages, which are not stored, are dropped. */
  get isLossy(): boolean {
    return this.#socket.bufferedAmount >= LOSSY_BYTES;
  }

  sendOrDrop(bytes: Uint8Array): void {
    if (!this.isLossy) this.send(bytes);
  }

  /**
   * Queues a task, such as a read. The connection's tasks run one at a time, each once the send
   * buffer is not congested, and not at all after it has closed.
   */
  whenWritable(task: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      if (this.isCongested) await new Promise<void>((resolve) => (this.#onDrain = resolve));
      if (this.isOpen) await task();
    };
    this.#tasks = this.#tasks.then(run).catch((error: unknown) => this.#fail(error));
    this.track(0, this.#tasks);
  }

  /**
   * Accounts for work in progress on behalf of the client. The socket is paused while there is too
   * much.
   */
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

  /**
   * Runs the protocol handler's periodic work, and disconnects a client that has been silent for
   * more than `DROP_AFTER_TICKS`. Call it every `TICK_SECONDS`.
   */
  tick(): void {
    this.#handler?.onTick?.();
    if ((this.#silentTicks += 1) > DROP_AFTER_TICKS) this.#socket.terminate();
  }

  stopReceiving(): void {
    this.#isReceiving = false;
  }

  close(code: number = CLOSE.invalid, reason: string = "invalid message"): void {
    this.stopReceiving();
    this.#socket.close(code, reason);
  }

  /**
   * Pings a client that sends nothing for `PING_AFTER_SECONDS` after `since`, and calls the
   * handler's `onSilent` if no answer comes. The connection stays open, and the watch starts again.
   */
  #watchForSilence(since: number): void {
    const time = this.#time;
    const pingIfSilent = (): void => {
      if (this.#heardAt > since) return this.#watchForSilence(this.#heardAt);
      const askedAt = time.epoch();
      const checkAnswer = (): void => {
        // Silence proves nothing while the relay itself has paused reading from the socket.
        if (this.#heardAt < askedAt && !this.#socket.isPaused) this.#handler?.onSilent?.();
        this.#watchForSilence(askedAt);
      };
      this.#socket.ping();
      this.#cancelWatch = time.at(askedAt + PONG_WITHIN_SECONDS, checkAnswer, "deadline");
    };
    this.#cancelWatch = time.at(since + PING_AFTER_SECONDS, pingIfSilent);
  }

  #receive(bytes: Uint8Array): void {
    try {
      if (this.#isReceiving) this.#handler?.receive(bytes);
      this.#charge(Math.max(bytes.length, MIN_COST));
    } catch (error) {
      this.#fail(error);
    }
  }

  /**
   * Deducts bytes from the rate limit's token bucket, and pauses or resumes reading from the
   * socket. Drops a client whose send buffer is over the limit.
   */
  #charge(bytes: number): void {
    if (!this.isOpen) return;
    if (this.#socket.bufferedAmount > MAX_BACKLOG_BYTES) return this.#socket.terminate();
    const now = this.#time.epoch();
    this.#bucketBytes =
      Math.min(BURST_BYTES, this.#bucketBytes + (now - this.#refilledAt) * BYTES_PER_SECOND) -
      bytes;
    this.#refilledAt = now;
    this.#cancelRefill?.();
    this.#cancelRefill =
      this.#bucketBytes < 0 ? this.#time.at(now + 1, () => this.#charge(0)) : undefined;
    if (this.#bucketBytes < 0 || this.#unfinishedBytes > MAX_UNFINISHED_BYTES) this.#socket.pause();
    else if (this.#socket.isPaused) this.#socket.resume();
  }

  #fail(error: unknown): void {
    this.#socket.terminate();
    this.#onError(error);
  }
}

/**
 * Returns a function that counts bytes, and runs the task whenever enough bytes have arrived and
 * enough time has passed.
 */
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
    // Restart the count after a pause, so that an idle client's pings do not add up to an upload.
    count = now > countedAt + TICK_SECONDS ? bytes : count + bytes;
    countedAt = now;
    if (count < every.bytes || now < ranAt + every.seconds) return;
    count = 0;
    ranAt = now;
    task();
  };
}
