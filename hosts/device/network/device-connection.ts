/**
 * One authenticated connection to another device. It multiplexes message kinds, cuts long messages
 * into pieces, and detects a half-open connection.
 */
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { Assembler, piecesOf } from "../../wire/pieces.ts";

/** The transport of a connection. A direct connection is preferred to one through the relay. @tier advanced */
export type Way = "direct" | "relayed";

/**
 * A peer's liveness on a relayed connection. An `absent` peer is reported offline, but its channel
 * stays open for a while, because its link may only have stalled.
 */
export type Presence = "present" | "overdue" | "absent";

export interface WatchedChannel extends Channel {
  readonly onPresence?: (handle: (presence: Presence) => void) => void;
}

/**
 * Message kinds, sent as a message's first byte.
 * `LEDGER` carries ledger synchronization.
 */
export const LEDGER = 0;
/** A message of the application, sent through `DeviceNetwork.connect`. */
export const APPLICATION = 1;
/** A message with the URL at which the sender accepts direct connections. */
export const ADDRESS = 2;
/** A message that negotiates a WebRTC connection. */
export const SIGNAL = 3;
/**
 * A message with the digest of the sender's ledger. The peer answers `SAME` if its own digest is
 * equal.
 */
export const DIGEST = 6;
export const SAME = 7;
/**
 * An application message with a random tag, sent over all connections to the peer and delivered
 * once.
 */
export const FLUSHED = 9;
const PING = 4;
const PONG = 5;
/** One part of a message that is longer than `PIECE_BYTES`. */
const PIECE = 8;
/** The request and reply of a round trip. Unlike a `PONG`, an `ECHOED` is never sent unasked. */
const ECHO = 10;
const ECHOED = 11;

/**
 * A direct connection is pinged at this interval, in epochs, and closed after `MAX_UNANSWERED`
 * pings. `PeerDiscovery` monitors relayed connections.
 */
const PING_EVERY = 2;
const MAX_UNANSWERED = 3;
/**
 * After this many epochs of silence, a direct connection is *stale*: it must answer a ping before
 * application messages are sent on it.
 */
const STALE_AFTER = 25;
/**
 * The size of a message piece, chosen so that once encrypted it fits one piece of the relay
 * protocol.
 */
const PIECE_BYTES = 7900;

interface DeviceConnectionOptions {
  readonly channel: Channel;
  readonly way: Way;
  readonly time: TimeSource;
  readonly onMessage: (kind: number | undefined, content: Uint8Array) => void;
  /**
   * Returns true if a relayed connection to the same peer would detect that it is gone. This
   * connection is then pinged only while it is in use.
   */
  readonly isBackedUp: () => boolean;
}

export class DeviceConnection {
  readonly way: Way;
  readonly channel: Channel;
  /**
   * Application messages held back until a stale connection answers. Nothing would retransmit them
   * if it were dead.
   */
  readonly held: Uint8Array[] = [];
  /**
   * True once the peer has sent a `DIGEST`. Every release that understands `SAME`, `PIECE` and
   * `FLUSHED` sends one first.
   */
  supportsExtensions = false;
  /** True while the peer is reported offline although this connection is still open. */
  isAbsent = false;
  readonly #options: DeviceConnectionOptions;
  readonly #assembler = new Assembler();
  #heardAt: number;
  /**
   * True if a message other than a reply has been sent since the peer was last heard. Pings
   * continue while it is set.
   */
  #awaitsAnswer = false;
  #unansweredPings = 0;
  #onEchoed: (() => void) | undefined;
  #cancelTimer: (() => void) | undefined;

  constructor(options: DeviceConnectionOptions) {
    this.#options = options;
    this.way = options.way;
    this.channel = options.channel;
    this.#heardAt = options.time.epoch();
  }

  start(): void {
    if (this.way === "direct") this.#pingOrClose();
    this.channel.onClose(() => this.#cancelTimer?.());
    this.channel.onMessage((message) => this.#receive(message));
  }

  send(kind: number, content: Uint8Array = new Uint8Array()): void {
    if (kind !== PONG && kind !== SAME && kind !== ECHOED) this.#awaitsAnswer = true;
    // If the connection is stale, find out whether it is still alive.
    if (kind !== PING) this.probe(2);
    if (kind === APPLICATION && this.supportsExtensions && this.#isStale())
      return void this.held.push(content.slice());
    const message = concatBytes(Uint8Array.of(kind), content);
    if (!this.supportsExtensions || content.length <= PIECE_BYTES)
      return this.channel.send(message);
    for (const piece of piecesOf(message, PIECE_BYTES))
      this.channel.send(concatBytes(Uint8Array.of(PIECE), piece));
  }

  get isInRoundTrip(): boolean {
    return this.#onEchoed !== undefined;
  }

  /**
   * Calls back once everything that the peer has sent so far has arrived. Only one round trip can
   * be in progress.
   */
  roundTrip(onAnswer: () => void): void {
    this.#onEchoed = onAnswer;
    this.send(ECHO);
  }

  /**
   * Starts pinging a stale connection, and closes it if `pings` pings go unanswered. Does nothing
   * if it is not stale, or a ping is already unanswered.
   */
  probe(pings: number): void {
    if (!this.#isStale() || this.#unansweredPings > 0) return;
    this.#cancelTimer?.();
    this.#unansweredPings = MAX_UNANSWERED - pings;
    this.#pingOrClose();
  }

  #isStale(): boolean {
    return this.way === "direct" && this.#options.time.epoch() >= this.#heardAt + STALE_AFTER;
  }

  /**
   * Sends the next ping, or closes the connection. It counts pings instead of time, so that a clock
   * jump closes nothing.
   */
  #pingOrClose(): void {
    const { time, isBackedUp } = this.#options;
    this.#cancelTimer = time.at(time.epoch() + PING_EVERY, () => this.#pingOrClose());
    if (!this.#awaitsAnswer && this.#unansweredPings === 0 && isBackedUp()) return;
    this.#unansweredPings += 1;
    if (this.#unansweredPings > MAX_UNANSWERED) this.channel.close();
    else this.send(PING);
  }

  #receive(bytes: Uint8Array): void {
    const now = this.#options.time.epoch();
    // Also send a pong for pieces, at most once per epoch, since the sender's pings are queued
    // behind them.
    const isPongDue = bytes[0] === PING || (bytes[0] === PIECE && now > this.#heardAt);
    this.#heardAt = now;
    this.#unansweredPings = 0;
    this.#awaitsAnswer = false;
    this.supportsExtensions ||= bytes[0] === DIGEST;
    if (isPongDue) this.send(PONG);
    for (const content of this.held.splice(0)) this.send(APPLICATION, content);
    if (bytes[0] === ECHO) return this.send(ECHOED);
    if (bytes[0] === ECHOED) {
      const onEchoed = this.#onEchoed;
      this.#onEchoed = undefined;
      return onEchoed?.();
    }
    const message = bytes[0] === PIECE ? this.#assembler.add(bytes.subarray(1)) : bytes;
    if (message !== undefined) this.#options.onMessage(message[0], message.subarray(1));
  }
}
