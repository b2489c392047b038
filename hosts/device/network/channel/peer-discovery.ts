/**
 * Peer discovery and presence over a relay topic (an unstored broadcast channel). Devices that are
 * online together find each other by *greetings*, messages without a payload, and each pair gets a
 * channel that the relay carries.
 *
 * A relay that *watches* its connections publishes a notice when one ends or goes silent, so its
 * devices send nothing while idle. Otherwise, each device broadcasts a periodic greeting as a
 * heartbeat.
 */
import type { RandomBytes } from "../../../../dsl/model/action.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { boolean, bytes, fits, optional, record, text } from "../../../../runtime/schema.ts";
import { MAX_FRAME_BYTES } from "../../../../runtime/ledger/sync/sync-frames.ts";
import { Inbox } from "../../../../runtime/ledger/sync/inbox.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { Presence, WatchedChannel } from "../device-connection.ts";
import type { Notices, RelayClient, RelayTopic } from "../../../wire/relay-client.ts";
import type { RelayChannel } from "./relay-channel.ts";
import { newerReporter } from "../../../../runtime/value/newer-message.ts";

export interface PeerDiscoveryOptions {
  readonly relay: RelayClient;
  readonly relayChannel: RelayChannel;
  readonly time: TimeSource;
  /** Called for the first message in a newer format. */
  readonly onError?: (error: unknown) => void;
  readonly random: RandomBytes;
  /** Receives a channel to each peer that is discovered. The peer is not authenticated yet. */
  readonly found: (channel: WatchedChannel) => void;
  /** Called after each reconnection to the relay. */
  readonly onConnect?: () => void;
}

/** The length of a round of peer discovery's greetings (presence messages), in epochs. */
const ROUND_EPOCHS = 5;
/**
 * A peer that stays silent for this many rounds is dropped. Counting rounds instead of time ignores
 * this device's own suspension.
 */
const GONE_AFTER_ROUNDS = 6;
/**
 * Epochs after which a peer that is reported silent counts as absent. Its channel stays open, as it
 * may only be delayed.
 */
const GRACE_EPOCHS = 4;
/**
 * The most peers tracked, so that an attacker with the channel key cannot exhaust this device's
 * memory.
 */
const MAX_PEERS = 128;
/**
 * The most channels opened to one peer in one round of greetings. Crossing open and close messages
 * would otherwise echo forever.
 */
const MAX_ATTEMPTS = 2;
const ADDRESS_BYTES = 16;

/**
 * A message on the topic: a greeting to all peers or to one, a payload for one peer, or the closing
 * of a channel.
 */
interface TopicMessage {
  /** The sender's random address, which lasts until it leaves the topic. */
  readonly from: Uint8Array;
  readonly to?: Uint8Array | undefined;
  readonly message?: Uint8Array | undefined;
  /**
   * A field with two uses. `true` closes the channel between sender and recipient. `false` says
   * that the relay watches the sender's connection. Peers drop a message with an unknown field.
   */
  readonly isOver?: boolean | undefined;
  /**
   * Present in a notice that the relay publishes for the sender: whether its connection is `closed`
   * or `silent`.
   */
  readonly lost?: string | undefined;
}

const topicMessage = record<TopicMessage>({
  from: bytes(ADDRESS_BYTES),
  to: optional(bytes(ADDRESS_BYTES)),
  message: optional(bytes({ max: 2 * MAX_FRAME_BYTES })),
  isOver: optional(boolean()),
  lost: optional(text()),
});
const LIMITS = { maxBytes: 3 * MAX_FRAME_BYTES, maxDepth: 1 };

interface Peer {
  readonly inbox: Inbox;
  /** Closes the channel and notifies the peer. */
  readonly close: () => void;
  /**
   * The number of rounds begun since the peer was heard. It stays at 1 while the relay watches both
   * devices. Above 2, this device greets again, and above `GONE_AFTER_ROUNDS` it drops the peer.
   */
  unheard: number;
  /** True if the relay would publish a notice when this peer disconnects. */
  isWatched: boolean;
  /** The epoch of the first message sent to the peer since it was last heard. */
  askedAt?: number | undefined;
  /** Cancels the timer of the grace period. Set while the peer is overdue or absent. */
  cancelGrace?: (() => void) | undefined;
  onPresence?: (presence: Presence) => void;
}

export class PeerDiscovery {
  readonly #options: PeerDiscoveryOptions;
  readonly #reportNewer = newerReporter("a message from another device", (error) =>
    this.#options.onError?.(error),
  );
  readonly #ownAddress: Uint8Array;
  readonly #topic: RelayTopic;
  readonly #peers = new Map<string, Peer>();
  /** The number of channels opened to each peer in the current round of discovery. */
  readonly #attempts = new Map<string, number>();
  #greetedAt = 0;
  /** True if the next round must greet all peers, even if the relay watches this device. */
  #owesGreeting = true;
  #cancelTimer: () => void = () => undefined;

  constructor(options: PeerDiscoveryOptions) {
    this.#options = options;
    this.#ownAddress = options.random(ADDRESS_BYTES);
    this.#topic = options.relay.topic(options.relayChannel.document("meeting"), {
      address: toHex(this.#ownAddress),
      onMessage: this.#receive,
      onConnect: this.#onConnect,
      notices: this.#notices(),
      // The relay itself has gone silent, so no notice about a peer can arrive.
      onSilence: (ms) => {
        const epochsUntilDrop =
          GONE_AFTER_ROUNDS * ROUND_EPOCHS - Math.ceil(ms / (options.time.epochMs ?? 1000));
        for (const peer of this.#peers.values())
          this.#suspect(peer, Math.max(0, epochsUntilDrop) + GRACE_EPOCHS);
        // Greet now, so that the peers' answers arrive as soon as the stalled connection recovers.
        this.#greet();
      },
    });
    this.#runRound();
  }

  close(): void {
    this.#cancelTimer();
    for (const { close } of this.#peers.values()) close();
    this.#topic.close();
  }

  /**
   * Returns the notices for the relay to publish on this device's behalf. `busy` is a greeting, for
   * when the device's own are queued behind an upload. There are none with epochs under a second,
   * where greetings detect a lost peer sooner than the relay.
   */
  #notices(): Notices | undefined {
    if ((this.#options.time.epochMs ?? 1000) < 1000) return undefined;
    return {
      busy: this.#seal({ isOver: false }),
      closed: this.#seal({ lost: "closed" }),
      silent: this.#seal({ lost: "silent" }),
    };
  }

  #isWatched(): boolean {
    return this.#topic.isWatched?.() === true;
  }

  /**
   * Returns true if this device must send periodic greetings: the relay does not watch it, or
   * congestion makes it hear others' greetings too late to answer.
   */
  #mustGreet(): boolean {
    return !this.#isWatched() || this.#topic.isCongested?.() === true;
  }

  readonly #onConnect = (): void => {
    this.#options.onConnect?.();
    this.#recheckPeers();
  };

  /**
   * Greets all peers and requires each to be heard again, since greetings and the relay's
   * disconnection notices may have been lost in both directions.
   */
  #recheckPeers(): void {
    for (const peer of this.#peers.values()) {
      // Count two silent rounds already, so that the next round greets again unless the peer has
      // answered. A relay takes a round to notice that one of its processes has died.
      if (peer.isWatched) peer.unheard = 2;
      peer.isWatched = false;
    }
    this.#greet();
  }

  /**
   * Runs one round of peer discovery, which drops silent peers and broadcasts a greeting if needed,
   * and schedules the next.
   */
  #runRound(): void {
    const { time } = this.#options;
    const isWatched = this.#isWatched();
    const isCongested = this.#topic.isCongested?.() === true;
    this.#attempts.clear();
    for (const peer of this.#peers.values()) {
      if (peer.isWatched && isWatched) peer.unheard = 1;
      else if (!isCongested && (peer.unheard += 1) > GONE_AFTER_ROUNDS) peer.inbox.close();
      this.#owesGreeting ||= peer.unheard > 2;
    }
    if (this.#owesGreeting || this.#mustGreet()) this.#greet();
    this.#cancelTimer = time.at(time.epoch() + ROUND_EPOCHS, () => this.#runRound());
  }

  #greet(): void {
    this.#greetedAt = this.#options.time.epoch();
    this.#owesGreeting = false;
    this.#publish({});
  }

  #seal(fields: Omit<TopicMessage, "from">): Uint8Array {
    return this.#options.relayChannel.seal(encode({ from: this.#ownAddress, ...fields }));
  }

  #publish(fields: Omit<TopicMessage, "from">): void {
    const sealed = this.#seal(this.#isWatched() ? { isOver: false, ...fields } : fields);
    const isGreeting = fields.message === undefined && fields.isOver !== true;
    this.#topic.publish(sealed, fields.to && toHex(fields.to), isGreeting ? "presence" : "data");
  }

  /**
   * Handles a message on the topic: a relay's notice about a peer, a greeting, which opens a
   * channel, a payload, or the closing of a channel. An empty message means that the relay has
   * dropped some.
   */
  readonly #receive = (sealed: Uint8Array): void => {
    if (sealed.length === 0) return this.#recheckPeers();
    const opened = this.#options.relayChannel.open(sealed);
    const reading = opened && readCbor(opened, LIMITS);
    if (reading?.ok !== true || !fits(topicMessage, reading.value))
      return this.#reportNewer(opened);
    const { from, to, message, isOver, lost } = reading.value;
    const own = toHex(this.#ownAddress);
    // The relay has reported this device as lost, so the peers may have dropped it.
    if (toHex(from) === own && lost !== undefined) return this.#recheckPeers();
    if (toHex(from) === own || (to !== undefined && toHex(to) !== own)) return;
    const known = this.#peers.get(toHex(from));
    if (lost !== undefined)
      return known && this.#suspect(known, lost === "silent" ? GRACE_EPOCHS : undefined);
    // Greet from here if the timer is late. A hidden tab's timers fire only once a minute, but its
    // messages arrive on time.
    const isGreetingOverdue = this.#options.time.epoch() >= this.#greetedAt + 2 * ROUND_EPOCHS;
    if (isGreetingOverdue && this.#mustGreet()) this.#greet();
    else if (this.#isWatched() && to === undefined && known !== undefined)
      this.#publish({ to: from });
    if (isOver === true) return known?.inbox.close();
    // Only a greeting opens a channel. A payload from an unknown peer was meant for an earlier,
    // closed channel.
    const peer = known ?? (message === undefined ? this.#addPeer(from) : undefined);
    this.#owesGreeting ||= peer === undefined;
    if (peer === undefined) return;
    peer.cancelGrace?.();
    peer.cancelGrace = peer.askedAt = undefined;
    peer.unheard = 0;
    peer.isWatched = isOver === false;
    peer.onPresence?.("present");
    if (message !== undefined) peer.inbox.receive(message);
  };

  /**
   * Treats a peer as possibly gone, and starts counting its silent rounds. Unless it is heard, it
   * is reported absent after `grace` epochs.
   */
  #suspect(peer: Peer, grace: number | undefined): void {
    const { time } = this.#options;
    peer.isWatched = false;
    peer.unheard ||= 1;
    if (grace === undefined || peer.cancelGrace !== undefined) return;
    const onAbsent = (): void => peer.onPresence?.("absent");
    peer.cancelGrace = time.at(time.epoch() + grace, onAbsent, "deadline");
    peer.onPresence?.("overdue");
  }

  /**
   * Opens a channel to a newly heard peer and passes it to `found`. Returns `undefined` if a limit
   * forbids that.
   */
  #addPeer(to: Uint8Array): Peer | undefined {
    const attempts = this.#attempts.get(toHex(to)) ?? 0;
    if (this.#peers.size >= MAX_PEERS || attempts >= MAX_ATTEMPTS) return undefined;
    this.#attempts.set(toHex(to), attempts + 1);
    const inbox = new Inbox();
    const close = (): void => {
      // Notify the peer only if this channel is still the current one, or the message would close
      // its successor.
      if (this.#peers.get(toHex(to)) === peer) this.#publish({ to, isOver: true });
      inbox.close();
    };
    const peer: Peer = { inbox, close, unheard: 0, isWatched: false };
    this.#peers.set(toHex(to), peer);
    // Greet the peer first, so that it has a channel before any payload arrives.
    this.#publish({ to });
    const send = (message: Uint8Array): void => {
      const now = this.#options.time.epoch();
      // The peer has not answered for a whole round, so the relay's notice about it may have been
      // lost.
      if (now >= (peer.askedAt ??= now) + ROUND_EPOCHS) peer.isWatched = false;
      this.#publish({ to, message });
    };
    const channel = inbox.channel({ send, close });
    channel.onClose(() => {
      peer.cancelGrace?.();
      this.#peers.delete(toHex(to));
      // Greet again, since the peer may still be there, as after a handshake that failed because it
      // was not yet a member.
      this.#owesGreeting = true;
    });
    this.#options.found({ ...channel, onPresence: (handle) => void (peer.onPresence = handle) });
    return peer;
  }
}
