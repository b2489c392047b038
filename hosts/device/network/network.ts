/**
 * Connects a device with the other members of its account. On every connection, direct or relayed,
 * the peer first authenticates itself. Then the two ledgers are synchronized, and the application
 * can send messages of its own.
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
import {
  ADDRESS,
  APPLICATION,
  DIGEST,
  FLUSHED,
  LEDGER,
  DeviceConnection,
  SAME,
  SIGNAL,
} from "./device-connection.ts";
import type { WatchedChannel, Way } from "./device-connection.ts";

export type { Way };

/** Options of the `DeviceNetwork` constructor. */
export interface DeviceNetworkOptions {
  /** This device's id and keys, with which it authenticates itself. */
  readonly device: Device;
  /** The replica to synchronize. Its membership decides which peers are accepted. */
  readonly ledger: MemoryLedger;
  /** The clock for handshake timeouts, pings and periodic synchronization. */
  readonly time: TimeSource;
  /** Receives the reason when a connection fails or is refused, such as one from a stranger. */
  readonly onRefusal?: (error: unknown) => void;
  /** Called when the network's list of `connected` peers has changed. */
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

/** Epochs that a peer has to authenticate itself. */
const HANDSHAKE_TIMEOUT = 10;
/**
 * The interval, in epochs, at which two ledgers are compared until they are equal. This repairs
 * lost messages.
 */
const COMPARE_EVERY = 10;
/**
 * The pause between two announcements of this device's address doubles from `ANNOUNCE_AFTER` to
 * `ANNOUNCE_EVERY` epochs.
 */
const ANNOUNCE_AFTER = 10;
const ANNOUNCE_EVERY = 3600;
/** The most connections to one peer over each transport. Above it, the oldest is closed. */
const MAX_CONNECTIONS = 4;
/**
 * The length of the random tag on a message that `flush` sends. Such a message goes over every
 * connection, and the receiver drops the copies by that tag.
 */
const TAG_BYTES = 8;
const MAX_TAGS = 65_536;

/**
 * The size limit of an application message, chosen so that it fits one frame on every transport.
 */
const MAX_MESSAGE_BYTES = 500_000;

interface Replication {
  readonly connection: DeviceConnection;
  /** Receives the peer's ledger synchronization messages. */
  readonly inbox: Inbox;
  readonly close: () => void;
}

/** A device's authenticated, encrypted connections to the other members. It replicates the ledger over them. @tier advanced */
export class DeviceNetwork {
  readonly #options: DeviceNetworkOptions;
  /** The open connections by peer id, best first. */
  readonly #connections = new Map<string, readonly DeviceConnection[]>();
  /** The ledger replication with each peer, which runs over the best connection. */
  readonly #replicators = new Map<string, Replication>();
  /**
   * For each connection, the last digest of this ledger that the peer has confirmed as equal to its
   * own.
   */
  readonly #confirmedDigests = new WeakMap<DeviceConnection, Uint8Array>();
  readonly #inboxes = new Map<string, Inbox>();
  /**
   * The random tags of delivered messages that a peer's `flush` sent over every connection, by
   * which their copies are dropped.
   */
  readonly #flushedTags = new Set<string>();
  /** The ids of the peers that count as online, as last reported through `onChange`. */
  readonly #online = new Set<string>();
  /** Ids of the peers to which a direct connection is being opened. */
  readonly #dialled = new Set<string>();
  /** One abort controller for each connection whose handshake is still in progress. */
  readonly #handshakes = new Set<AbortController>();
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

  /**
   * Returns whether the connection to a device is direct or relayed, or `undefined` if there is
   * none.
   */
  wayTo(peer: string): Way | undefined {
    return this.#online.has(peer) ? this.#connections.get(peer)?.[0]?.way : undefined;
  }

  /** Authenticates a new connection and uses it. It is closed if the other end is not a member of the account. */
  add(channel: WatchedChannel, way: Way): void {
    const { device, ledger, time, onRefusal, afterWriting } = this.#options;
    if (this.#isClosed) return channel.close();
    const handshake = new AbortController();
    this.#handshakes.add(handshake);
    const cancel = time.at(time.epoch() + HANDSHAKE_TIMEOUT, () => handshake.abort());
    secureChannel(delayedUntilWritten(channel, afterWriting), {
      device,
      ledger,
      signal: handshake.signal,
    })
      .then(({ peer, channel: secure }) =>
        this.#addConnection(peer, { ...channel, ...secure }, way),
      )
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => {
        cancel();
        this.#handshakes.delete(handshake);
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
        this.#connections.get(peer)?.[0]?.send(APPLICATION, message);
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
    for (const connections of this.#connections.values())
      for (const message of connections.flatMap(({ held }) => held.splice(0))) {
        const tagged = concatBytes(this.#options.device.random(TAG_BYTES), message);
        for (const connection of connections) connection.send(FLUSHED, tagged);
      }
  }

  /**
   * Calls `onRead` if a round trip on a direct connection shows that this ledger has all events
   * that the peer has written so far. A connection carries new events in order, so it is enough
   * that the two ledgers were equal once. Does nothing without a direct connection, or while a
   * round trip is in progress.
   * @internal
   */
  readFrom(peer: string, onRead: () => void): void {
    const connection = this.#connections.get(peer)?.[0];
    if (connection === undefined || !isDirect(connection) || connection.isInRoundTrip) return;
    if (!this.#confirmedDigests.has(connection)) connection.send(DIGEST, this.#digest());
    connection.roundTrip(() => {
      if (this.#confirmedDigests.has(connection)) onRead();
    });
  }

  /**
   * Returns true if this ledger has been equal to the peer's on their current connection. Otherwise
   * asks the peer whether it is now.
   * @internal
   */
  hasSyncedWith(peer: string): boolean {
    const connection = this.#connections.get(peer)?.[0];
    if (connection === undefined) return false;
    if (this.#confirmedDigests.has(connection)) return true;
    if (connection.supportsExtensions) connection.send(DIGEST, this.#digest());
    return false;
  }

  /** Closes all connections and accepts no new ones. */
  close(): void {
    this.#isClosed = true;
    for (const handshake of this.#handshakes) handshake.abort();
    this.#unsubscribe();
    this.flush();
    for (const { channel } of [...this.#connections.values()].flat()) channel.close();
  }

  #inboxOf(peer: string): Inbox {
    const inbox = this.#inboxes.get(peer) ?? new Inbox();
    this.#inboxes.set(peer, inbox);
    return inbox;
  }

  /**
   * Starts using an authenticated connection: dispatches its messages by kind, and ranks it among
   * the peer's connections. On a relayed one, it also tries to set up a direct connection.
   */
  #addConnection(peer: string, channel: WatchedChannel, way: Way): void {
    const signals = new Inbox();
    const connections = (): readonly DeviceConnection[] => this.#connections.get(peer) ?? [];
    const onMessage = (kind: number | undefined, content: Uint8Array): void => {
      // Accept ledger messages on any connection, since the peer may consider a different one the
      // best.
      if (kind === LEDGER) this.#replicators.get(peer)?.inbox.receive(content);
      else if (kind === APPLICATION) this.#inboxOf(peer).receive(content);
      else if (kind === FLUSHED) this.#receiveFlushed(peer, content);
      else if (kind === ADDRESS) this.#dial(peer, content);
      else if (kind === SIGNAL) signals.receive(content);
      else if (kind === SAME) this.#confirmedDigests.set(connection, content);
      else if (kind === DIGEST && equalBytes(content, this.#digest()))
        connection.send(SAME, content);
    };
    const isBackedUp = (): boolean =>
      connections().some((each) => !isDirect(each) && !each.isAbsent);
    const connection = new DeviceConnection({
      way,
      channel,
      time: this.#options.time,
      onMessage,
      isBackedUp,
    });
    connection.send(DIGEST, this.#digest());
    // Prefer the newest connection, since the peer may have reconnected before the loss of the old
    // one was noticed.
    const all = [connection, ...connections()];
    const direct = all.filter(isDirect);
    const relayed = all.filter((each) => !isDirect(each));
    this.#setConnections(peer, [...direct, ...relayed]);
    for (const some of [direct, relayed]) some[MAX_CONNECTIONS]?.channel.close();
    connection.start();
    if (way === "relayed") {
      this.#announceAddress(peer, connection);
      this.#negotiateDirect(peer, {
        send: (sdp) => connection.send(SIGNAL, sdp),
        next: () => signals.next(),
      });
    }
    channel.onPresence?.((presence) => {
      connection.isAbsent = presence === "absent";
      if (presence === "overdue") for (const each of connections()) each.probe(2);
      this.#notePresence(peer);
    });
    channel.onClose(() => {
      signals.close();
      this.#setConnections(
        peer,
        connections().filter((each) => each !== connection),
      );
      for (const each of connections()) each.probe(1);
      for (const message of connection.held) connections()[0]?.send(APPLICATION, message);
    });
  }

  #receiveFlushed(peer: string, content: Uint8Array): void {
    const tags = this.#flushedTags;
    const tag = content.subarray(0, TAG_BYTES).join();
    if (tags.has(tag)) return;
    if (tags.size >= MAX_TAGS) tags.clear();
    tags.add(tag);
    this.#inboxOf(peer).receive(content.subarray(TAG_BYTES));
  }

  #notePresence(peer: string): void {
    const isOnline = this.#connections.get(peer)?.some(({ isAbsent }) => !isAbsent) === true;
    if (isOnline === this.#online.has(peer)) return;
    this.#online[isOnline ? "add" : "delete"](peer);
    this.#options.onChange?.();
  }

  #digest(): Uint8Array {
    return this.#options.ledger.shared().digest("");
  }

  /**
   * Sends this device's address to the peer, with backoff, for as long as there is no direct
   * connection. Both the message and the connection can be lost.
   */
  #announceAddress(peer: string, connection: DeviceConnection): void {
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
        connection.send(ADDRESS, utf8ToBytes(address));
      }
    };
    run();
    connection.channel.onClose(() => cancel());
  }

  /**
   * Negotiates a direct connection through `findLine`, and again whenever that connection is lost.
   */
  #negotiateDirect(peer: string, signals: Signals): void {
    const { findLine, device, onRefusal } = this.#options;
    findLine?.(signals, device.id < peer)
      .then((channel) => {
        channel.onClose(() => this.#negotiateDirect(peer, signals));
        return this.add(channel, "direct");
      })
      .catch((error: unknown) => onRefusal?.(error));
  }

  /**
   * Connects to the address that a peer has announced. If both devices listen, only the one with
   * the lower id dials.
   */
  #dial(peer: string, theirs: Uint8Array): void {
    const { dial, device, address, onRefusal } = this.#options;
    const isConnected = this.#connections.get(peer)?.some(isDirect) === true;
    const peerDials = address !== undefined && device.id > peer;
    if (dial === undefined || isConnected || peerDials) return;
    // Allow one attempt at a time, so that a peer cannot make this device connect to thousands of
    // addresses at once.
    if (this.#dialled.has(peer)) return;
    this.#dialled.add(peer);
    dial(new TextDecoder().decode(theirs))
      .then((channel) => this.add(channel, "direct"))
      .catch((error: unknown) => onRefusal?.(error))
      .finally(() => this.#dialled.delete(peer));
  }

  /** Sets a peer's connections, and moves ledger replication to the best of them. */
  #setConnections(peer: string, connections: readonly DeviceConnection[]): void {
    const [best] = connections;
    if (best === undefined) this.#connections.delete(peer);
    else this.#connections.set(peer, connections);
    const before = this.#replicators.get(peer);
    this.#notePresence(peer);
    if (before?.connection === best) return;
    before?.close();
    this.#replicators.delete(peer);
    if (best === undefined) return;
    const { ledger, time } = this.#options;
    const every = { time, epochs: COMPARE_EVERY, isDue: () => this.#mayDiffer(best) };
    const inbox = new Inbox();
    const send = (message: Uint8Array): void => best.send(LEDGER, message);
    const channel = inbox.channel({ send, close: () => best.channel.close() });
    const replicator = replicate(ledger, channel, peer, { every });
    this.#replicators.set(peer, { connection: best, inbox, close: () => replicator.close() });
  }

  /**
   * Returns false if the peer has confirmed that its ledger has this ledger's current digest.
   * Otherwise sends the digest for confirmation, and returns true. A peer whose own ledger changes
   * sends its digest in the same way.
   */
  #mayDiffer(connection: DeviceConnection): boolean {
    const digest = this.#digest();
    if (equalBytes(digest, this.#confirmedDigests.get(connection) ?? new Uint8Array()))
      return false;
    if (connection.supportsExtensions) connection.send(DIGEST, digest);
    return true;
  }

  /** Closes the connections to devices that have been removed from the account. */
  disconnectFormer(): void {
    for (const [peer, connections] of this.#connections)
      if (this.#options.ledger.state.member(peer) === undefined)
        for (const { channel } of connections) channel.close();
  }
}

function isDirect({ way }: DeviceConnection): boolean {
  return way === "direct";
}

function delayedUntilWritten(channel: Channel, afterWriting: AfterWriting = atOnce): Channel {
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
