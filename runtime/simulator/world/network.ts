/** The network between simulated devices: each pair has a link, over which its two ledgers are replicated. */
import { EVENT_LIMITS, readEvent } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Channel } from "../../ledger/sync/channel.ts";
import { Inbox } from "../../ledger/sync/inbox.ts";
import { encodeFrame, readFrame } from "../../ledger/sync/sync-frames.ts";
import { Chance } from "./chance.ts";
import type { Happening, SimulationScheduler } from "./scheduler.ts";

/** @tier advanced */
export interface NetworkOptions {
  /** The minimum and maximum delay of a message, in epochs. Defaults to no delay. */
  readonly latency?: readonly [number, number];
  /** The probability that a message is lost, from 0 to 1. */
  readonly loss?: number;
  /** The probability that a message arrives twice, from 0 to 1. */
  readonly duplicates?: number;
  /**
   * The maximum number of messages in flight on a link in one direction. Further messages are
   * dropped.
   */
  readonly capacity?: number;
}

export interface NetworkStats {
  readonly sent: number;
  readonly delivered: number;
  /** The number of messages lost at random, to a full link, or to a partition. */
  readonly lost: number;
  readonly duplicated: number;
  readonly bytes: number;
}

/** A one-way partition, which drops all messages from the devices in `from` to those in `to`. */
interface Cut {
  readonly from: readonly string[];
  readonly to: readonly string[];
}

/** Withholds the events that match `isHeld` from the devices in `to`. */
interface Filter {
  readonly to: readonly string[];
  readonly isHeld: (event: SignedEvent) => boolean;
}

/** One direction of a connection between two devices. */
interface Direction {
  readonly from: string;
  readonly to: string;
  /** Identifies this direction's deliveries to the scheduler. */
  readonly happening: Happening;
  readonly chance: Chance;
  /** The number of messages in flight. */
  underWay: number;
}

type Handler = (bytes: Uint8Array) => void;

export class SimulatedNetwork {
  readonly #seed: number | string;
  readonly #scheduler: SimulationScheduler;
  readonly #chances = new Map<string, Chance>();
  readonly #cuts = new Set<Cut>();
  readonly #filters = new Set<Filter>();
  readonly #stats = { sent: 0, delivered: 0, lost: 0, duplicated: 0, bytes: 0 };
  readonly #copies: boolean;
  #options: NetworkOptions;

  /**
   * Creates a network without any links.
   * @param copies if true, delivers copies of the bytes, so that receivers must decode them as real
   * devices do
   */
  constructor(
    seed: number | string,
    scheduler: SimulationScheduler,
    options: NetworkOptions,
    copies = true,
  ) {
    this.#seed = seed;
    this.#scheduler = scheduler;
    this.#options = options;
    this.#copies = copies;
  }

  get stats(): NetworkStats {
    return { ...this.#stats };
  }

  /** Replaces the network's latency, loss and other options for all later messages. */
  set(options: NetworkOptions): void {
    this.#options = options;
  }

  /**
   * Drops all messages from the devices in `from` to those in `to`. Returns a function that
   * restores the links.
   */
  cut(from: readonly string[], to: readonly string[]): () => void {
    const cut = { from, to };
    this.#cuts.add(cut);
    return () => void this.#cuts.delete(cut);
  }

  /**
   * Withholds matching events from the devices in `to`. Returns a function that ends this, after
   * which the next sync delivers them.
   */
  withhold(to: readonly string[], isHeld: (event: SignedEvent) => boolean): () => void {
    const filter = { to, isHeld };
    this.#filters.add(filter);
    return () => void this.#filters.delete(filter);
  }

  /** Removes all partitions and filters. */
  heal(): void {
    this.#cuts.clear();
    this.#filters.clear();
  }

  /** Opens a connection between two devices, and returns its two ends. */
  connect(left: string, right: string): readonly [Channel, Channel] {
    const inboxes = [new Inbox(), new Inbox()] as const;
    const close = (): void => {
      for (const inbox of inboxes) inbox.close();
    };
    const end = (from: string, to: string, own: Inbox, other: Inbox): Channel => {
      const happening = { kind: "deliver", actor: linkName(from, to) } as const;
      const direction = { from, to, happening, chance: this.#chanceOf(from, to), underWay: 0 };
      const deliver = (bytes: Uint8Array): void => other.receive(this.#filtered(bytes, to));
      return own.channel({ send: (bytes) => this.#send(direction, bytes, deliver), close });
    };
    return [end(left, right, ...inboxes), end(right, left, inboxes[1], inboxes[0])];
  }

  /**
   * Returns a link's random stream. It survives reconnection, or else the same first messages would
   * be lost every time.
   */
  #chanceOf(from: string, to: string): Chance {
    const name = linkName(from, to);
    const chance = this.#chances.get(name) ?? new Chance(this.#seed, "network", name);
    this.#chances.set(name, chance);
    return chance;
  }

  #send(direction: Direction, bytes: Uint8Array, deliver: Handler): void {
    const { latency: [least, most] = [0, 0], loss = 0, duplicates = 0, capacity } = this.#options;
    const { chance, underWay } = direction;
    this.#stats.sent += 1;
    this.#stats.bytes += bytes.length;
    const isFull = capacity !== undefined && underWay >= capacity;
    if (isFull || this.#isCut(direction) || chance.happens(loss)) {
      this.#stats.lost += 1;
      return;
    }
    const isDoubled = chance.happens(duplicates);
    if (isDoubled) this.#stats.duplicated += 1;
    for (let copy = isDoubled ? 2 : 1; copy > 0; copy -= 1) {
      this.#scheduleDelivery(direction, chance.between(least, most), () =>
        deliver(this.#copies ? bytes.slice() : bytes),
      );
    }
  }

  #scheduleDelivery(direction: Direction, latency: number, deliver: () => void): void {
    direction.underWay += 1;
    const arrive = (): void => {
      direction.underWay -= 1;
      this.#stats[this.#isCut(direction) ? "lost" : "delivered"] += 1;
      if (!this.#isCut(direction)) deliver();
    };
    this.#scheduler.plan(direction.happening, arrive, { epoch: this.#scheduler.epoch + latency });
  }

  /**
   * Returns a replication message without the events that are being withheld from the device `to`.
   */
  #filtered(bytes: Uint8Array, to: string): Uint8Array {
    if (this.#filters.size === 0) return bytes;
    const filters = [...this.#filters].filter((each) => each.to.includes(to));
    const reading = filters.length === 0 ? undefined : readFrame(bytes);
    if (reading?.ok !== true || reading.frame.kind !== "events") return bytes;
    const events = reading.frame.events.filter((each) => {
      const read = readEvent(each, EVENT_LIMITS);
      return !read.ok || !filters.some(({ isHeld }) => isHeld(read.event));
    });
    return encodeFrame({ ...reading.frame, events });
  }

  #isCut({ from, to }: Direction): boolean {
    for (const cut of this.#cuts) if (cut.from.includes(from) && cut.to.includes(to)) return true;
    return false;
  }
}

function linkName(from: string, to: string): string {
  return `${from} to ${to}`;
}
