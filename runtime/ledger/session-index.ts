/**
 * Indexes the admitted events of one session by author, step, type and slot (one author's place in
 * one iteration of one step). It also detects forks, where an author uses a nonce twice, and
 * equivocation, where it fills a slot with different content.
 */
import { getOrMake } from "../get-or-make.ts";
import { CausalGraph } from "./causal-graph.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { type EventFilter, matches } from "./filter.ts";
import { equalBytes } from "../crypto/hash.ts";
import { encode } from "../value/cbor.ts";
import { isOutsideChain } from "./author-chains.ts";

type Events = readonly SignedEvent[];

/** Up to this many events, filtering a list costs less than looking for a narrower index. */
const FEW = 16;

/**
 * The index of one session. Every query depends only on the set of events, not on the order of
 * additions and removals. The lookup tables are built on first use, because most sessions of a
 * ledger are never queried.
 */
export class SessionIndex {
  readonly #events: SignedEvent[] = [];
  readonly #authors = new Map<string, AuthorLog>();
  #builtTables: SessionTables | undefined;
  readonly #minimumDepths: ReadonlyMap<string, number> | undefined;

  /** @param floors the causal depths that events had before their ancestors were archived */
  constructor(events: Events = [], floors?: ReadonlyMap<string, number>) {
    this.#minimumDepths = floors;
    for (const event of events) this.add(event);
  }

  /** The causal depth of each event. */
  depths(events: Events = this.#events): ReadonlyMap<string, number> {
    return new Map(events.map(({ hash }) => [hash, this.#tables.graph.depthOf(hash)]));
  }

  /** Returns a copy without these events, in which the others keep their causal order. */
  without(events: Events): SessionIndex {
    const gone = new Set(events);
    const rest = this.#events.filter((event) => !gone.has(event));
    return new SessionIndex(rest, this.depths(rest));
  }

  get size(): number {
    return this.#events.length;
  }

  /** Adds an event that is not in the index yet. Its cost does not grow with the index. */
  add(event: SignedEvent): void {
    getOrMake(this.#authors, event.author, () => new AuthorLog()).add(event);
    this.#events.push(event);
    this.#builtTables?.add(event);
  }

  /** Removes an event, if it is in the index. */
  remove(event: SignedEvent): void {
    const at = this.#events.lastIndexOf(event);
    if (at < 0) return;
    this.#events.splice(at, 1);
    const log = this.#authors.get(event.author);
    log?.remove(event);
    if (log?.events.length === 0) this.#authors.delete(event.author);
    this.#builtTables?.remove(event);
  }

  /**
   * The events that pass the filter: in causal order, then by hash.
   * @param read gives the form in which an event is tested and returned
   */
  select(filter: EventFilter, read?: (event: SignedEvent) => SignedEvent): Events {
    const found: SignedEvent[] = [];
    for (const stored of this.candidates(filter)) {
      const event = read?.(stored) ?? stored;
      if (matches(filter, event)) found.push(event);
    }
    return found.length < 2 ? found : this.ordered(found);
  }

  /** Returns a superset of the events that pass the filter, from the narrowest applicable index. */
  candidates(filter: EventFilter): Events {
    const slots = filter.step === undefined ? undefined : this.#tables.atStep(filter);
    const inSlot = slots === undefined || slots.length > 1 ? undefined : (slots[0] ?? []);
    if (inSlot !== undefined && inSlot.length <= FEW) return inSlot;
    let narrowest: readonly Events[] = [this.#events];
    let size = this.#events.length;
    for (const lists of this.#listsOf(filter)) {
      const total = lists?.reduce((sum, { length }) => sum + length, 0) ?? size;
      if (lists === undefined || total >= size) continue;
      narrowest = lists;
      size = total;
    }
    return narrowest.length === 1 ? (narrowest[0] ?? []) : narrowest.flat();
  }

  /** Hex hashes of the events that no event of the session names as a parent, ascending. */
  heads(): readonly string[] {
    return this.#tables.graph.heads();
  }

  /** Whether the event has a descendant by another author. */
  isFollowed(event: SignedEvent): boolean {
    return this.#tables.graph.isFollowed(event);
  }

  /** One above the highest nonce that the author used here; 0 for an author that wrote nothing. */
  nextNonce(author: string): number {
    return this.#authors.get(author)?.next ?? 0;
  }

  /** Every nonce that an author used twice. */
  forks(): readonly Fork[] {
    return [...this.#authors.values()].flatMap((log) => log.forks()).sort(byAuthorAndNonce);
  }

  /**
   * Returns the hashes of two events that fill the slot with different content, or an empty list.
   */
  equivocation(slot: Slot): readonly string[] {
    return this.#tables.slots.equivocation(slot);
  }

  /** Sorts events in causal order, and then by hash. */
  ordered(events: Events): Events {
    return this.#tables.graph.ordered(events);
  }

  get #tables(): SessionTables {
    this.#builtTables ??= new SessionTables(this.#events, new CausalGraph(this.#minimumDepths));
    return this.#builtTables;
  }

  #listsOf(filter: EventFilter): readonly (readonly Events[] | undefined)[] {
    const { step, type } = filter;
    const byAuthors = this.#byAuthors(filter);
    if (step === undefined && type === undefined) return [byAuthors];
    return [this.#tables.atStep(filter), this.#tables.ofTypes(filter), byAuthors];
  }

  #byAuthors({ authors }: EventFilter): readonly Events[] | undefined {
    if (authors === undefined) return undefined;
    return [...new Set(authors)].map((author) => this.#authors.get(author)?.events ?? []);
  }
}

/** A session's lookup tables by step, type and slot, and its causal graph. */
class SessionTables {
  readonly #steps = new Map<string, Map<number, SignedEvent[]>>();
  readonly #types = new Map<string, SignedEvent[]>();
  readonly slots = new Slots();
  readonly graph: CausalGraph;

  constructor(events: Events, graph: CausalGraph) {
    this.graph = graph;
    for (const event of events) this.add(event);
  }

  add(event: SignedEvent): void {
    const { iteration, step, type } = event;
    const iterations = getOrMake(this.#steps, step, () => new Map<number, SignedEvent[]>());
    getOrMake(iterations, iteration, () => []).push(event);
    getOrMake(this.#types, type, () => []).push(event);
    this.slots.add(event);
    this.graph.add(event);
  }

  remove(event: SignedEvent): void {
    const { iteration, step, type } = event;
    const iterations = this.#steps.get(step);
    const sameIteration = iterations?.get(iteration) ?? [];
    const sameType = this.#types.get(type) ?? [];
    for (const list of [sameIteration, sameType]) list.splice(list.indexOf(event), 1);
    if (sameIteration.length === 0) iterations?.delete(iteration);
    if (iterations?.size === 0) this.#steps.delete(step);
    if (sameType.length === 0) this.#types.delete(type);
    this.slots.remove(event, sameIteration);
    this.graph.remove(event);
  }

  /**
   * Returns the lists of events at the filter's step and iteration, or `undefined` if the filter
   * names no step.
   */
  atStep({ step, iteration }: EventFilter): readonly Events[] | undefined {
    if (step === undefined) return undefined;
    const iterations = this.#steps.get(step);
    if (iteration === undefined) return [...(iterations?.values() ?? [])];
    return [iterations?.get(iteration) ?? []];
  }

  /**
   * Returns the lists of events of the filter's types, or `undefined` if the filter names no type.
   */
  ofTypes({ type }: EventFilter): readonly Events[] | undefined {
    if (type === undefined) return undefined;
    const types = typeof type === "string" ? [type] : [...new Set(type)];
    return types.map((each) => this.#types.get(each) ?? []);
  }
}

function byAuthorAndNonce(a: Fork, b: Fork): number {
  if (a.author !== b.author) return a.author < b.author ? -1 : 1;
  return a.nonce - b.nonce;
}

/**
 * Evidence that an author signed several events with one nonce, for example by running from two
 * copies of its state.
 * @tier advanced
 */
export interface Fork {
  readonly author: string;
  readonly nonce: number;
  /** The events' hex hashes, in ascending order. */
  readonly hashes: readonly string[];
}

/** One author's events in a session, indexed by nonce. */
export class AuthorLog {
  readonly events: SignedEvent[] = [];
  readonly #byNonce = new Map<number, SignedEvent>();
  /** All of the author's events for each nonce that it used more than once. */
  readonly #forked = new Map<number, SignedEvent[]>();
  #next = 0;

  /**
   * The nonce (sequence number) for the author's next event in this session: one above its highest.
   */
  get next(): number {
    return this.#next;
  }

  add(event: SignedEvent): void {
    const { nonce } = event;
    const first = this.#byNonce.get(nonce);
    if (first === undefined) this.#byNonce.set(nonce, event);
    else getOrMake(this.#forked, nonce, () => [first]).push(event);
    this.events.push(event);
    this.#next = Math.max(this.#next, nonce + 1);
  }

  remove(event: SignedEvent): void {
    const { nonce } = event;
    this.events.splice(this.events.indexOf(event), 1);
    const rest = (this.#forked.get(nonce) ?? []).filter((other) => other !== event);
    const [first, second] = rest;
    if (first === undefined) this.#byNonce.delete(nonce);
    else this.#byNonce.set(nonce, first);
    if (second === undefined) this.#forked.delete(nonce);
    else this.#forked.set(nonce, rest);
    if (first === undefined && nonce + 1 === this.#next) {
      this.#next = this.events.reduce((next, each) => Math.max(next, each.nonce + 1), 0);
    }
  }

  /**
   * Returns every nonce that was used twice. Votes for a membership change are exempt: a device
   * signs and saves such a vote before appending it, and may honestly use the same nonce for
   * another event in between.
   */
  forks(): readonly Fork[] {
    return [...this.#forked].flatMap(([nonce, all]) => {
      const events = all.filter((event) => !isOutsideChain(event));
      if (events.length < 2) return [];
      const hashes = Object.freeze(events.map(({ hash }) => hash).sort());
      return Object.freeze({ author: events[0]?.author ?? "", nonce, hashes });
    });
  }
}

/** One author's place in one iteration of one step. An honest author fills each slot once. */
export interface Slot {
  readonly session: string;
  readonly step: string;
  readonly iteration: number;
  readonly author: string;
}

/**
 * A constant-size summary of a slot for detecting equivocation: its event with the lowest hash, and
 * the lowest among those with different content.
 */
interface Content {
  readonly lowest: SignedEvent;
  readonly other?: SignedEvent | undefined;
}

/** Detects equivocation, with a summary of each slot's events. */
class Slots {
  readonly #contents = new Map<string, Content>();

  add(event: SignedEvent): void {
    const key = slotKey(event);
    this.#contents.set(key, withEvent(this.#contents.get(key), event));
  }

  /** @param rest the remaining events of the same step and iteration */
  remove(event: SignedEvent, rest: readonly SignedEvent[]): void {
    const content = this.#contents.get(slotKey(event));
    if (event !== content?.lowest && event !== content?.other) return;
    this.#contents.delete(slotKey(event));
    for (const other of rest) if (other.author === event.author) this.add(other);
  }

  /**
   * Hashes of two events that fill one slot with different types or payloads; empty for an honest
   * slot. The same content signed twice is no equivocation.
   */
  equivocation(slot: Slot): readonly string[] {
    const content = this.#contents.get(slotKey(slot));
    return content?.other === undefined ? [] : [content.lowest.hash, content.other.hash];
  }
}

function withEvent(content: Content | undefined, event: SignedEvent): Content {
  if (content === undefined) return { lowest: event };
  const { lowest, other } = content;
  const same = sameContent(lowest, event);
  if (event.hash < lowest.hash) return { lowest: event, other: same ? other : lowest };
  if (same || (other !== undefined && other.hash < event.hash)) return content;
  return { lowest, other: event };
}

function sameContent(a: SignedEvent, b: SignedEvent): boolean {
  return a.type === b.type && equalBytes(encodedPayload(a), encodedPayload(b));
}

/**
 * Caches the encoded payloads of events that share a slot, because each is compared with every
 * later arrival.
 */
const payloads = new WeakMap<SignedEvent, Uint8Array>();

function encodedPayload(event: SignedEvent): Uint8Array {
  const bytes = payloads.get(event) ?? encode(event.payload);
  payloads.set(event, bytes);
  return bytes;
}

function slotKey(slot: Slot): string {
  return `${slot.step} ${slot.iteration} ${slot.author}`;
}
