/**
 * Where devices that are there at the same time find each other: each says now and then that it is there, and has a
 * channel to each other one, which the relay carries.
 */
import type { RandomBytes } from "../../../dsl/action.ts";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { encode, readCbor } from "../../../runtime/value/cbor.ts";
import { boolean, bytes, fits, optional, record } from "../../../runtime/schema.ts";
import type { Channel } from "../../../runtime/sync/channel.ts";
import { MAX_FRAME_BYTES } from "../../../runtime/sync/sync-frames.ts";
import { Inbox } from "../../../runtime/sync/inbox.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { RelayClient, RelayTopic } from "../relay-client.ts";
import type { Room } from "./room.ts";
import { newerReporter } from "../../../runtime/value/newer-message.ts";

export interface MeetingOptions {
  readonly relay: RelayClient;
  readonly room: Room;
  readonly time: TimeSource;
  /** Told of the first message in a newer format. */
  readonly onError?: (error: unknown) => void;
  readonly random: RandomBytes;
  /** Is given a channel to each device that comes. Nobody has proved yet who that is. */
  readonly found: (channel: Channel) => void;
  /** Called after each reconnection to the relay. */
  readonly onConnect?: () => void;
}

/** A device says so often, in epochs, that it is there. */
const EVERY = 5;
/** Who has said nothing while this device said so often that it is there is gone: its own sleep does not count. */
const GONE_AFTER = 6;
/** Nobody who has got hold of the room's secret is to fill this device's memory. */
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
  readonly isOver?: boolean | undefined;
}

const call = record<Call>({
  from: bytes(NAME_BYTES),
  to: optional(bytes(NAME_BYTES)),
  message: optional(bytes({ max: 2 * MAX_FRAME_BYTES })),
  isOver: optional(boolean()),
});
const LIMITS = { maxBytes: 3 * MAX_FRAME_BYTES, maxDepth: 1 };

interface Other {
  readonly inbox: Inbox;
  /** Tells it, too. */
  readonly close: () => void;
  /** How often this device has said that it is there since the other was heard. */
  unheard: number;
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
  #cancelTimer: () => void = () => undefined;

  constructor(options: MeetingOptions) {
    this.#options = options;
    this.#own = options.random(NAME_BYTES);
    this.#topic = options.relay.topic(options.room.document("meeting"), {
      address: toHex(this.#own),
      onMessage: this.#hear,
      onConnect: this.#arrive,
    });
    this.#sayHello();
  }

  close(): void {
    this.#cancelTimer();
    for (const { close } of this.#others.values()) close();
    this.#topic.close();
  }

  /** What was said before there was a relay to carry it, nobody has heard. */
  readonly #arrive = (): void => {
    this.#options.onConnect?.();
    this.#say({});
  };

  /** Now, and again from time to time. */
  #sayHello(): void {
    const { time } = this.#options;
    this.#attempts.clear();
    for (const other of this.#others.values())
      if ((other.unheard += 1) > GONE_AFTER) other.inbox.close();
    this.#greet();
    this.#cancelTimer = time.at(time.epoch() + EVERY, () => this.#sayHello());
  }

  #greet(): void {
    this.#greetedAt = this.#options.time.epoch();
    this.#say({});
  }

  #say(said: Omit<Call, "from">): void {
    this.#topic.publish(
      this.#options.room.seal(encode({ from: this.#own, ...said })),
      said.to && toHex(said.to),
    );
  }

  readonly #hear = (sealed: Uint8Array): void => {
    const opened = this.#options.room.open(sealed);
    const reading = opened && readCbor(opened, LIMITS);
    if (reading?.ok !== true || !fits(call, reading.value)) return this.#reportNewer(opened);
    const { from, to, message, isOver } = reading.value;
    const own = toHex(this.#own);
    if (toHex(from) === own || (to !== undefined && toHex(to) !== own)) return;
    // A hidden tab's timers fire once a minute, but its messages arrive on time.
    if (this.#options.time.epoch() >= this.#greetedAt + 2 * EVERY) this.#greet();
    const known = this.#others.get(toHex(from));
    if (isOver === true) return known?.inbox.close();
    // What was said to a channel that is closed is not for the next one.
    const other = known ?? (message === undefined ? this.#meet(from) : undefined);
    if (other === undefined) return;
    other.unheard = 0;
    if (message !== undefined) other.inbox.receive(message);
  };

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
    const other: Other = { inbox, close, unheard: 0 };
    this.#others.set(toHex(to), other);
    // So that it knows of this device before it hears more.
    this.#say({ to });
    const channel = inbox.channel({ send: (message) => this.#say({ to, message }), close });
    channel.onClose(() => this.#others.delete(toHex(to)));
    this.#options.found(channel);
    return other;
  }
}
