/** The network between simulated devices: each pair has a link, over which its two ledgers are replicated. */
import { EVENT_LIMITS, readEvent } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import type { Channel } from "../../ledger/sync/channel.ts";
import { Inbox } from "../../ledger/sync/inbox.ts";
import { encodeFrame, readFrame } from "../../ledger/sync/sync-frames.ts";
import { Chance } from "./chance.ts";
import type { Happening, SimulationScheduler } from "./scheduler.ts";

export interface NetworkOptions {
  /** Epochs that a message takes: the least and the most. None where not given. */
  readonly latency?: readonly [number, number];
  /** Which part of the messages is lost, from 0 to 1. */
  readonly loss?: number;
  /** Which part arrives twice. */
  readonly duplicates?: number;
  /** Messages under way on a link in one direction; more are dropped. */
  readonly capacity?: number;
}

export interface NetworkStats {
  readonly sent: number;
  readonly delivered: number;
  /** Lost by chance, for lack of space, or to a partition. */
  readonly lost: number;
  readonly duplicated: number;
  readonly bytes: number;
}

/** Nothing arrives from the ones at the others. */
interface Cut {
  readonly from: readonly string[];
  readonly to: readonly string[];
}

/** Some events do not arrive at these devices. */
interface Filter {
  readonly to: readonly string[];
  readonly isHeld: (event: SignedEvent) => boolean;
}

interface Direction {
  readonly from: string;
  readonly to: string;
  readonly happening: Happening;
  readonly chance: Chance;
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

  /** @param copies whether what arrives is a copy, which has to be read as on a real device */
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

  /** From now on, the network behaves like this. */
  set(options: NetworkOptions): void {
    this.#options = options;
  }

  /** Lets nothing through from the ones to the others. Returns how to end that. */
  cut(from: readonly string[], to: readonly string[]): () => void {
    const cut = { from, to };
    this.#cuts.add(cut);
    return () => void this.#cuts.delete(cut);
  }

  /** Keeps some events from these devices, until they next compare replicas after its end. Returns how to end that. */
  withhold(to: readonly string[], isHeld: (event: SignedEvent) => boolean): () => void {
    const filter = { to, isHeld };
    this.#filters.add(filter);
    return () => void this.#filters.delete(filter);
  }

  /** Lets everything through again, between all. */
  heal(): void {
    this.#cuts.clear();
    this.#filters.clear();
  }

  /** The two ends of a new connection. */
  connect(left: string, right: string): readonly [Channel, Channel] {
    const inboxes = [new Inbox(), new Inbox()] as const;
    const close = (): void => {
      for (const inbox of inboxes) inbox.close();
    };
    const end = (from: string, to: string, own: Inbox, other: Inbox): Channel => {
      const happening = { kind: "deliver", actor: nameOf(from, to) } as const;
      const direction = { from, to, happening, chance: this.#chanceOf(from, to), underWay: 0 };
      const deliver = (bytes: Uint8Array): void => other.receive(this.#filtered(bytes, to));
      return own.channel({ send: (bytes) => this.#send(direction, bytes, deliver), close });
    };
    return [end(left, right, ...inboxes), end(right, left, inboxes[1], inboxes[0])];
  }

  /** A link that is made again goes on with its stream: else, what was lost first would be lost each time. */
  #chanceOf(from: string, to: string): Chance {
    const name = nameOf(from, to);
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
      this.#carry(direction, chance.between(least, most), () =>
        deliver(this.#copies ? bytes.slice() : bytes),
      );
    }
  }

  #carry(direction: Direction, latency: number, deliver: () => void): void {
    direction.underWay += 1;
    const arrive = (): void => {
      direction.underWay -= 1;
      this.#stats[this.#isCut(direction) ? "lost" : "delivered"] += 1;
      if (!this.#isCut(direction)) deliver();
    };
    this.#scheduler.plan(direction.happening, arrive, { epoch: this.#scheduler.epoch + latency });
  }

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

function nameOf(from: string, to: string): string {
  return `${from} to ${to}`;
}
