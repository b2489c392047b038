/**
 * Where devices that are there at the same time find each other. Each has a channel to each other one, which the relay
 * carries.
 *
 * A relay that watches its connections publishes a notice when one ends or goes silent, so its devices say nothing while
 * they are idle. Any other device says regularly that it is there, and is answered.
 */
import type { RandomBytes } from "../../../../dsl/model/action.ts";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { boolean, bytes, fits, optional, record, text } from "../../../../runtime/schema.ts";
import { MAX_FRAME_BYTES } from "../../../../runtime/ledger/sync/sync-frames.ts";
import { Inbox } from "../../../../runtime/ledger/sync/inbox.ts";
import type { TimeSource } from "../../../../runtime/time/time-source.ts";
import type { Presence, WatchedChannel } from "../line.ts";
import type { Notices, RelayClient, RelayTopic } from "../../../wire/relay-client.ts";
import type { RelayChannel } from "./relay-channel.ts";
import { newerReporter } from "../../../../runtime/value/newer-message.ts";

export interface MeetingOptions {
  readonly relay: RelayClient;
  readonly relayChannel: RelayChannel;
  readonly time: TimeSource;
  /** Told of the first message in a newer format. */
  readonly onError?: (error: unknown) => void;
  readonly random: RandomBytes;
  /** Is given a channel to each device that comes. Nobody has proved yet who that is. */
  readonly found: (channel: WatchedChannel) => void;
  /** Called after each reconnection to the relay. */
  readonly onConnect?: () => void;
}

/** A device says so often, in epochs, that it is there. */
const EVERY = 5;
/** Who has said nothing while this device said so often that it is there is gone: its own sleep does not count. */
const GONE_AFTER = 6;
/** Epochs after which a device that is reported silent counts as absent. Its channel stays, as it may only be delayed. */
const GRACE = 4;
/** Nobody who has got hold of the relay channel's secret is to fill this device's memory. */
const MOST = 128;
/** Channels to one peer between two announcements. Crossing open and close messages would otherwise echo for ever. */
const MOST_ATTEMPTS = 2;
const NAME_BYTES = 16;

/** What is said: that the sender is there, to all or to one; a message to one; or that there come no more. */
interface Call {
  /** Names a device from its start to its end. */
  readonly from: Uint8Array;
  readonly to?: Uint8Array | undefined;
  readonly message?: Uint8Array | undefined;
  /** `false` says that the relay watches the sender. Version 0.2 and earlier would drop a message with a new field for that. */
  readonly isOver?: boolean | undefined;
  /** In a notice: what has become of the sender's connection. */
  readonly lost?: string | undefined;
}

const call = record<Call>({
  from: bytes(NAME_BYTES),
  to: optional(bytes(NAME_BYTES)),
  message: optional(bytes({ max: 2 * MAX_FRAME_BYTES })),
  isOver: optional(boolean()),
  lost: optional(text()),
});
const LIMITS = { maxBytes: 3 * MAX_FRAME_BYTES, maxDepth: 1 };

interface Other {
  readonly inbox: Inbox;
  /** Tells it, too. */
  readonly close: () => void;
  /** Rounds since the other was heard, or was last known to be watched. */
  unheard: number;
  /** Whether a notice would come if it were gone. */
  isWatched: boolean;
  /** When the first message was sent to it since it was heard. */
  askedAt?: number | undefined;
  /** Set while it is overdue or absent. */
  cancelGrace?: (() => void) | undefined;
  onPresence?: (presence: Presence) => void;
}

export class Meeting {
  readonly #options: MeetingOptions;
  readonly #reportNewer = newerReporter("a message from another device", (error) =>
    this.#options.onError?.(error),
  );
  readonly #own: Uint8Array;
  readonly #topic: RelayTopic;
  readonly #others = new Map<string, Other>();
  readonly #attempts = new Map<string, number>();
  #greetedAt = 0;
  #owesGreeting = true;
  #cancelTimer: () => void = () => undefined;

  constructor(options: MeetingOptions) {
    this.#options = options;
    this.#own = options.random(NAME_BYTES);
    this.#topic = options.relay.topic(options.relayChannel.document("meeting"), {
      address: toHex(this.#own),
      onMessage: this.#hear,
      onConnect: this.#arrive,
      notices: this.#notices(),
      onSilence: (ms) => {
        const left = GONE_AFTER * EVERY - Math.ceil(ms / (options.time.epochMs ?? 1000));
        for (const other of this.#others.values()) this.#miss(other, Math.max(0, left) + GRACE);
        // The answers come as soon as a stalled connection moves again.
        this.#greet();
      },
    });
    this.#sayHello();
  }

  close(): void {
    this.#cancelTimer();
    for (const { close } of this.#others.values()) close();
    this.#topic.close();
  }

  /** With short epochs, greetings show sooner than the relay that a device is gone. */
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

  /** Behind a queue, this device hears greetings too late to answer them. */
  #mustGreet(): boolean {
    return !this.#isWatched() || this.#topic.isCongested?.() === true;
  }

  readonly #arrive = (): void => {
    this.#options.onConnect?.();
    this.#callRoll();
  };

  /** Greetings and notices may have been lost, in both directions. */
  #callRoll(): void {
    for (const other of this.#others.values()) {
      // A relay takes a round to notice that one of its processes has died.
      if (other.isWatched) other.unheard = 2;
      other.isWatched = false;
    }
    this.#greet();
  }

  /** One round: now, and again from time to time. */
  #sayHello(): void {
    const { time } = this.#options;
    const isWatched = this.#isWatched();
    const isCongested = this.#topic.isCongested?.() === true;
    this.#attempts.clear();
    for (const other of this.#others.values()) {
      if (other.isWatched && isWatched) other.unheard = 1;
      else if (!isCongested && (other.unheard += 1) > GONE_AFTER) other.inbox.close();
      this.#owesGreeting ||= other.unheard > 2;
    }
    if (this.#owesGreeting || this.#mustGreet()) this.#greet();
    this.#cancelTimer = time.at(time.epoch() + EVERY, () => this.#sayHello());
  }

  #greet(): void {
    this.#greetedAt = this.#options.time.epoch();
    this.#owesGreeting = false;
    this.#say({});
  }

  #seal(said: Omit<Call, "from">): Uint8Array {
    return this.#options.relayChannel.seal(encode({ from: this.#own, ...said }));
  }

  #say(said: Omit<Call, "from">): void {
    const sealed = this.#seal(this.#isWatched() ? { isOver: false, ...said } : said);
    this.#topic.publish(sealed, said.to && toHex(said.to));
  }

  readonly #hear = (sealed: Uint8Array): void => {
    if (sealed.length === 0) return this.#callRoll();
    const opened = this.#options.relayChannel.open(sealed);
    const reading = opened && readCbor(opened, LIMITS);
    if (reading?.ok !== true || !fits(call, reading.value)) return this.#reportNewer(opened);
    const { from, to, message, isOver, lost } = reading.value;
    const own = toHex(this.#own);
    if (toHex(from) === own && lost !== undefined) return this.#callRoll();
    if (toHex(from) === own || (to !== undefined && toHex(to) !== own)) return;
    const known = this.#others.get(toHex(from));
    if (lost !== undefined)
      return known && this.#miss(known, lost === "silent" ? GRACE : undefined);
    // A hidden tab's timers fire once a minute, but its messages arrive on time.
    const isLate = this.#options.time.epoch() >= this.#greetedAt + 2 * EVERY;
    if (isLate && this.#mustGreet()) this.#greet();
    else if (this.#isWatched() && to === undefined && known !== undefined) this.#say({ to: from });
    if (isOver === true) return known?.inbox.close();
    // What was said to a channel that is closed is not for the next one.
    const other = known ?? (message === undefined ? this.#meet(from) : undefined);
    this.#owesGreeting ||= other === undefined;
    if (other === undefined) return;
    other.cancelGrace?.();
    other.cancelGrace = other.askedAt = undefined;
    other.unheard = 0;
    other.isWatched = isOver === false;
    other.onPresence?.("present");
    if (message !== undefined) other.inbox.receive(message);
  };

  /** Starts to count its rounds. Unless it is heard, it is absent after the epochs of `grace`. */
  #miss(other: Other, grace: number | undefined): void {
    const { time } = this.#options;
    other.isWatched = false;
    other.unheard ||= 1;
    if (grace === undefined || other.cancelGrace !== undefined) return;
    const onAbsent = (): void => other.onPresence?.("absent");
    other.cancelGrace = time.at(time.epoch() + grace, onAbsent, "deadline");
    other.onPresence?.("overdue");
  }

  #meet(to: Uint8Array): Other | undefined {
    const attempts = this.#attempts.get(toHex(to)) ?? 0;
    if (this.#others.size >= MOST || attempts >= MOST_ATTEMPTS) return undefined;
    this.#attempts.set(toHex(to), attempts + 1);
    const inbox = new Inbox();
    const close = (): void => {
      // Once this channel is closed, the message would close the next one.
      if (this.#others.get(toHex(to)) === other) this.#say({ to, isOver: true });
      inbox.close();
    };
    const other: Other = { inbox, close, unheard: 0, isWatched: false };
    this.#others.set(toHex(to), other);
    // So that it knows of this device before it hears more.
    this.#say({ to });
    const send = (message: Uint8Array): void => {
      const now = this.#options.time.epoch();
      // Its notice may have been lost.
      if (now >= (other.askedAt ??= now) + EVERY) other.isWatched = false;
      this.#say({ to, message });
    };
    const channel = inbox.channel({ send, close });
    channel.onClose(() => {
      other.cancelGrace?.();
      this.#others.delete(toHex(to));
      // It may still be there, as after a handshake that came before its admission.
      this.#owesGreeting = true;
    });
    this.#options.found({ ...channel, onPresence: (handle) => void (other.onPresence = handle) });
    return other;
  }
}
