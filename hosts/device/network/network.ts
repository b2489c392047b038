/**
 * Connects a device with the others of its account. Whatever way a connection came about, the other end proves first
 * which device it is; then the two ledgers are kept equal, and the application can send messages of its own.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, equalBytes, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { atOnce } from "../../../runtime/platform/files.ts";
import type { AfterWriting } from "../../../runtime/platform/files.ts";
import type { Channel } from "../../../runtime/ledger/sync/channel.ts";
import { Inbox } from "../../../runtime/ledger/sync/inbox.ts";
import { replicate } from "../../../runtime/ledger/sync/replicator.ts";
import { secureChannel } from "../../../runtime/ledger/sync/secure-channel.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Signals } from "./data-channel.ts";
import { ADDRESS, APPLICATION, DIGEST, FLUSHED, LEDGER, Line, SAME, SIGNAL } from "./line.ts";
import type { WatchedChannel, Way } from "./line.ts";

export type { Way };

/** Options of the `DeviceNetwork` constructor. @tier advanced */
export interface DeviceNetworkOptions {
  /** This device's id and keys, with which it authenticates itself. */
  readonly device: Device;
  /** The replica to synchronize. Its membership decides which peers are accepted. */
  readonly ledger: MemoryLedger;
  /** The clock for handshake timeouts, pings and periodic synchronization. */
  readonly time: TimeSource;
  /** Receives the reason when a connection fails or is refused, such as one from a stranger. */
  readonly onRefusal?: (error: unknown) => void;
  /** Called when `connected` has changed. */
  readonly onChange?: () => void;
  /** The address at which this device accepts direct connections. It is sent to connected peers. */
  readonly address?: string;
  /** Opens a direct connection to a peer's `address`. `Home` uses a WebSocket. */
  readonly dial?: (address: string) => Promise<Channel>;
  /**
   * Negotiates a direct connection to a peer without an address, as `Home` does with WebRTC in browsers. `signals`
   * carries the negotiation, and `calls` is true on exactly one side.
   */
  readonly findLine?: (signals: Signals, calls: boolean) => Promise<Channel>;
  /** Holds outgoing messages back until earlier writes are durable. By default, they are sent at once. */
  readonly afterWriting?: AfterWriting;
}

/** So long the other end has to prove who it is, in epochs. */
const PROOF_WITHIN = 10;
/** Ledgers are compared so often, in epochs, until they are equal: that finds what was lost on the way. */
const COMPARE_EVERY = 10;
/** The pause between two announcements of the address doubles from the first number of epochs to the second. */
const ANNOUNCE_AFTER = 10;
const ANNOUNCE_EVERY = 3600;
/** Of each way to one device; the oldest makes space. */
const MOST_LINES = 4;
/** A flushed message comes on each line, with a random tag that tells its copies from other messages. */
const TAG_BYTES = 8;
const MOST_TAGS = 65_536;

/** Of one message of the application: it fits a frame on every kind of line. */
const MAX_MESSAGE_BYTES = 500_000;

interface Replication {
  readonly line: Line;
  /** What the other device says of the ledger. */
  readonly inbox: Inbox;
  readonly close: () => void;
}

/** A device's authenticated, encrypted connections to the other members. It replicates the ledger over them. @tier advanced */
export class DeviceNetwork {
  readonly #options: DeviceNetworkOptions;
  /** By the peers' ids, the best line first. */
  readonly #lines = new Map<string, readonly Line[]>();
  /** What runs over the best line to a peer. */
  readonly #replicators = new Map<string, Replication>();
  /** The last digest of this ledger that the peer on a line has confirmed to be that of its own. */
  readonly #agreed = new WeakMap<Line, Uint8Array>();
  readonly #inboxes = new Map<string, Inbox>();
  /** Of the flushed messages that have been delivered. */
  readonly #tags = new Set<string>();
  /** The peers that `onChange` has announced. */
  readonly #online = new Set<string>();
  /** Ids of the devices that it is about to reach directly. */
  readonly #dialled = new Set<string>();
  /** Gives up the connections whose other end is still to prove who it is. */
  readonly #unproved = new Set<AbortController>();
  readonly #unsubscribe: () => void;
  #isClosed = false;

  constructor(options: DeviceNetworkOptions) {
    this.#options = options;
    const { ledger } = options;
    this.#unsubscribe = ledger.subscribe(() => this.disconnectFormer(), {
      session: ledger.account,
    });
  }

  /** Ids of the devices that this one is connected with. */
  get connected(): readonly string[] {
    return [...this.#online];
  }

  /** Whether the connection to a device is direct or relayed; `undefined` if there is none. */
  wayTo(peer: string): Way | undefined {
    return this.#online.has(peer) ? this.#lines.get(peer)?.[0]?.way : undefined;
  }

  /** Authenticates a new connection and uses it. It is closed if the other end is not a member of the account. */
  add(channel: WatchedChannel, way: Way): void {
    const { device, ledger, time, onRefusal, afterWriting } = this.#options;
    if (this.#isClosed) return channel.close();
    const giving = new AbortController();
    this.#unproved.add(giving);
    const cancel = time.at(time.epoch() + PROOF_WITHIN, () => giving.abort());
    secureChannel(heldBack(channel, afterWriting), { device, ledger, signal: giving.signal })
      .then(({ peer, channel: secure }) => this.#addLine(peer, { ...channel, ...secure }, way))
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => {
        cancel();
        this.#unproved.delete(giving);
      });
  }

  /**
   * An end-to-end encrypted channel for the application's messages to and from another device. Messages are dropped
   * while the two are not connected.
   *
   * @throws ProtocolError `InvalidInput` if the account has no such device. `send` throws it for more than 500,000
   *   bytes
   */
  connect(peer: string): Channel {
    if (this.#options.ledger.state.member(peer) === undefined) {
      throw new ProtocolError({
        code: "InvalidInput",
        what: `the account has no device '${peer}'`,
        todo: "Connect to one of its members",
      });
    }
    return this.#inboxOf(peer).channel({
      send: (message) => {
        requireShort(message, peer);
        this.#lines.get(peer)?.[0]?.send(APPLICATION, message);
      },
      close: () => {
        this.#inboxOf(peer).close();
        this.#inboxes.delete(peer);
      },
    });
  }

  /**
   * Sends the messages that wait for an idle direct connection to answer, over every connection to their peer. They arrive
   * once. `Home` calls it before it leaves the relay.
   *
   * @internal
   */
  flush(): void {
    for (const lines of this.#lines.values())
      for (const message of lines.flatMap(({ held }) => held.splice(0))) {
        const tagged = concatBytes(this.#options.device.random(TAG_BYTES), message);
        for (const line of lines) line.send(FLUSHED, tagged);
      }
  }

  /**
   * Calls back if a round trip shows that this ledger has the events that the peer has written until now. A line carries new
   * events in order, so it is enough that the two ledgers were equal once.
   *
   * @internal
   */
  readFrom(peer: string, onRead: () => void): void {
    const line = this.#lines.get(peer)?.[0];
    if (line === undefined || !isDirect(line) || line.isInRoundTrip) return;
    if (!this.#agreed.has(line)) line.send(DIGEST, this.#digest());
    line.roundTrip(() => {
      if (this.#agreed.has(line)) onRead();
    });
  }

  /** Closes all connections and accepts no new ones. */
  close(): void {
    this.#isClosed = true;
    for (const giving of this.#unproved) giving.abort();
    this.#unsubscribe();
    this.flush();
    for (const { channel } of [...this.#lines.values()].flat()) channel.close();
  }

  #inboxOf(peer: string): Inbox {
    const inbox = this.#inboxes.get(peer) ?? new Inbox();
    this.#inboxes.set(peer, inbox);
    return inbox;
  }

  #addLine(peer: string, channel: WatchedChannel, way: Way): void {
    const signals = new Inbox();
    const lines = (): readonly Line[] => this.#lines.get(peer) ?? [];
    const onMessage = (kind: number | undefined, content: Uint8Array): void => {
      // The other device may take another line for the best.
      if (kind === LEDGER) this.#replicators.get(peer)?.inbox.receive(content);
      else if (kind === APPLICATION) this.#inboxOf(peer).receive(content);
      else if (kind === FLUSHED) this.#receiveFlushed(peer, content);
      else if (kind === ADDRESS) this.#dial(peer, content);
      else if (kind === SIGNAL) signals.receive(content);
      else if (kind === SAME) this.#agreed.set(line, content);
      else if (kind === DIGEST && equalBytes(content, this.#digest())) line.send(SAME, content);
    };
    const isBackedUp = (): boolean => lines().some((each) => !isDirect(each) && !each.isAbsent);
    const line = new Line({ way, channel, time: this.#options.time, onMessage, isBackedUp });
    line.send(DIGEST, this.#digest());
    // The newest first: the other device may have gone and come back before anybody noticed.
    const all = [line, ...lines()];
    const direct = all.filter(isDirect);
    const relayed = all.filter((each) => !isDirect(each));
    this.#use(peer, [...direct, ...relayed]);
    for (const some of [direct, relayed]) some[MOST_LINES]?.channel.close();
    line.start();
    if (way === "relayed") {
      this.#announce(peer, line);
      this.#findLine(peer, { send: (sdp) => line.send(SIGNAL, sdp), next: () => signals.next() });
    }
    channel.onPresence?.((presence) => {
      line.isAbsent = presence === "absent";
      if (presence === "overdue") for (const each of lines()) each.probe(2);
      this.#notePresence(peer);
    });
    channel.onClose(() => {
      signals.close();
      this.#use(
        peer,
        lines().filter((each) => each !== line),
      );
      for (const each of lines()) each.probe(1);
      for (const message of line.held) lines()[0]?.send(APPLICATION, message);
    });
  }

  #receiveFlushed(peer: string, content: Uint8Array): void {
    const tags = this.#tags;
    const tag = content.subarray(0, TAG_BYTES).join();
    if (tags.has(tag)) return;
    if (tags.size >= MOST_TAGS) tags.clear();
    tags.add(tag);
    this.#inboxOf(peer).receive(content.subarray(TAG_BYTES));
  }

  #notePresence(peer: string): void {
    const isOnline = this.#lines.get(peer)?.some(({ isAbsent }) => !isAbsent) === true;
    if (isOnline === this.#online.has(peer)) return;
    this.#online[isOnline ? "add" : "delete"](peer);
    this.#options.onChange?.();
  }

  #digest(): Uint8Array {
    return this.#options.ledger.shared().digest("");
  }

  /** Says where this device is while there is no direct line: that can be lost on the way, and so can the line. */
  #announce(peer: string, line: Line): void {
    const { address, time } = this.#options;
    if (address === undefined) return;
    let sent = 0;
    let dueAt = 0;
    let cancel: () => void;
    const run = (): void => {
      cancel = time.at(time.epoch() + ANNOUNCE_AFTER, run);
      if (this.wayTo(peer) === "direct") sent = 0;
      else if (sent === 0 || time.epoch() >= dueAt) {
        dueAt = time.epoch() + backoff(sent++, { first: ANNOUNCE_AFTER, max: ANNOUNCE_EVERY });
        line.send(ADDRESS, utf8ToBytes(address));
      }
    };
    run();
    line.channel.onClose(() => cancel());
  }

  /** Has the two speak without anybody in between, and again when that line is lost. */
  #findLine(peer: string, signals: Signals): void {
    const { findLine, device, onRefusal } = this.#options;
    findLine?.(signals, device.id < peer)
      .then((channel) => {
        channel.onClose(() => this.#findLine(peer, signals));
        return this.add(channel, "direct");
      })
      .catch((error: unknown) => onRefusal?.(error));
  }

  /** Of two devices that others can reach, one connects to the other. */
  #dial(peer: string, theirs: Uint8Array): void {
    const { dial, device, address, onRefusal } = this.#options;
    const isConnected = this.#lines.get(peer)?.some(isDirect) === true;
    const isCalled = address !== undefined && device.id > peer;
    if (dial === undefined || isConnected || isCalled) return;
    // A device that says thousands is not to have this one call at thousands of doors.
    if (this.#dialled.has(peer)) return;
    this.#dialled.add(peer);
    dial(new TextDecoder().decode(theirs))
      .then((channel) => this.add(channel, "direct"))
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => this.#dialled.delete(peer));
  }

  /** Keeps the two ledgers equal over the best of these. */
  #use(peer: string, lines: readonly Line[]): void {
    const [best] = lines;
    if (best === undefined) this.#lines.delete(peer);
    else this.#lines.set(peer, lines);
    const before = this.#replicators.get(peer);
    this.#notePresence(peer);
    if (before?.line === best) return;
    before?.close();
    this.#replicators.delete(peer);
    if (best === undefined) return;
    const { ledger, time } = this.#options;
    const every = { time, epochs: COMPARE_EVERY, isDue: () => this.#mayDiffer(best) };
    const inbox = new Inbox();
    const send = (message: Uint8Array): void => best.send(LEDGER, message);
    const channel = inbox.channel({ send, close: () => best.channel.close() });
    const replicator = replicate(ledger, channel, peer, { every });
    this.#replicators.set(peer, { line: best, inbox, close: () => replicator.close() });
  }

  /** Asks the peer to confirm this ledger's digest, unless it has. A peer whose own ledger changes asks in turn. */
  #mayDiffer(line: Line): boolean {
    const digest = this.#digest();
    if (equalBytes(digest, this.#agreed.get(line) ?? new Uint8Array())) return false;
    if (line.isModern) line.send(DIGEST, digest);
    return true;
  }

  /** Closes the connections to devices that have been removed from the account. */
  disconnectFormer(): void {
    for (const [peer, lines] of this.#lines)
      if (this.#options.ledger.state.member(peer) === undefined)
        for (const { channel } of lines) channel.close();
  }
}

function isDirect({ way }: Line): boolean {
  return way === "direct";
}

function heldBack(channel: Channel, afterWriting: AfterWriting = atOnce): Channel {
  return { ...channel, send: (message) => afterWriting(() => channel.send(message)) };
}

function requireShort({ length }: Uint8Array, peer: string): void {
  if (length <= MAX_MESSAGE_BYTES) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `a message to ${peer} has ${length} bytes`,
    todo: `Send it in pieces of at most ${MAX_MESSAGE_BYTES}`,
  });
}
