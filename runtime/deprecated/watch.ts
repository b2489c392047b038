/**
 * The deprecated `watch` of the earliest releases (format 0): a live query over a ledger. A slot is
 * one author's place in one iteration of one step, and two different events in a slot are an
 * equivocation.
 */

import type { SignedEvent } from "../event/envelope.ts";
import { type EventFilter, matches } from "../ledger/filter.ts";
import type { Ledger } from "../ledger/ledger.ts";

/** @deprecated Use `ledger.events` and `ledger.subscribe`. @tier internal */
export interface Watcher {
  /** The number of distinct authors with a matching event and no equivocation in its slot. */
  readonly count: number;
  /** Returns each author's first matching event. Events are ordered causally, then by hash. */
  events(): readonly SignedEvent[];
  /** Returns this author's first matching event. */
  eventOf(author: string): SignedEvent | undefined;
  /**
   * Maps each equivocating author to the hashes of two events that fill one slot differently, at
   * least one of which matches the filter. Neither counts.
   */
  equivocations(): ReadonlyMap<string, readonly string[]>;
  /**
   * Calls back after each event that changes the query's results, with the event and whether it was
   * added or retracted. Returns a function that unsubscribes.
   */
  onChange(callback: (event: SignedEvent, isAdded: boolean) => void): () => void;
  /** Stops following the ledger. The results collected so far stay readable. */
  close(): void;
}

/**
 * Follows the ledger from now on, starting with what it holds. The filter's predicate sees each
 * event once, and the cost of a new event grows neither with the log nor with other watchers.
 *
 * @deprecated Use `ledger.events` and `ledger.subscribe`.
 * @tier internal
 */
export function watch(ledger: Ledger, filter: EventFilter): Watcher {
  return new LedgerWatcher(ledger, filter);
}

class LedgerWatcher implements Watcher {
  readonly #ledger: Ledger;
  readonly #filter: EventFilter;
  /** Author → slot → hash → matching event, for the slots without equivocation. */
  readonly #honest = new Map<string, Map<string, Map<string, SignedEvent>>>();
  /** Author → slot → one of its events, for the slots with an equivocation. */
  readonly #equivocal = new Map<string, Map<string, SignedEvent>>();
  readonly #callbacks = new Set<{
    readonly call: (event: SignedEvent, isAdded: boolean) => void;
  }>();
  readonly #stops: readonly (() => void)[];

  constructor(ledger: Ledger, filter: EventFilter) {
    this.#ledger = ledger;
    this.#filter = filter;
    for (const event of ledger.events(filter)) this.#collect(event);
    const { session, step } = filter;
    this.#stops = [
      ledger.subscribe((event) => this.#applyChange(event, true), { session, step }),
      ledger.onRetract((event) => this.#applyChange(event, false), { session, step }),
    ];
  }

  get count(): number {
    return this.#honest.size;
  }

  events(): readonly SignedEvent[] {
    const firsts = [...this.#honest.keys()].flatMap((author) => this.eventOf(author) ?? []);
    return this.#ledger.ordered(this.#filter.session, firsts);
  }

  eventOf(author: string): SignedEvent | undefined {
    const events = [...(this.#honest.get(author)?.values() ?? [])].flatMap(eventsOf);
    return this.#ledger.ordered(this.#filter.session, events)[0];
  }

  equivocations(): ReadonlyMap<string, readonly string[]> {
    const evidence = [...this.#equivocal].map(([author, slots]) => {
      const pairs = [...slots.values()].map((event) => this.#ledger.equivocation(event));
      return [author, pairs.sort(byFirstHash)[0] ?? []] as const;
    });
    return new Map(evidence.sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  onChange(callback: (event: SignedEvent, isAdded: boolean) => void): () => void {
    const entry = { call: callback };
    this.#callbacks.add(entry);
    return () => void this.#callbacks.delete(entry);
  }

  close(): void {
    for (const stop of this.#stops) stop();
    this.#callbacks.clear();
  }

  #applyChange(event: SignedEvent, isAdded: boolean): void {
    const hasChanged = isAdded ? this.#onAdmitted(event) : this.#onRetracted(event);
    if (!hasChanged) return;
    for (const { call } of [...this.#callbacks]) call(event, isAdded);
  }

  /**
   * Handles an admitted event, and returns whether the results changed. Even an event that does not
   * match can reveal an equivocation in a matching slot, or be better evidence of one.
   */
  #onAdmitted(event: SignedEvent): boolean {
    if (this.#equivocal.get(event.author)?.has(slotOf(event)) === true) return true;
    if (!matches(this.#filter, event)) return this.#markIfEquivocal(event);
    this.#collect(event);
    return true;
  }

  /** Handles a retracted event. Its slot may then be empty, or free of equivocation again. */
  #onRetracted(event: SignedEvent): boolean {
    const { author, step, iteration } = event;
    const slot = slotOf(event);
    const wasHonest = drop(this.#honest, author, slot);
    if (!drop(this.#equivocal, author, slot) && !wasHonest) return false;
    const rest = this.#ledger.events({ ...this.#filter, step, iteration, authors: [author] });
    for (const other of rest) this.#collect(other);
    return true;
  }

  #collect(event: SignedEvent): void {
    const slots = this.#honest.get(event.author) ?? new Map<string, Map<string, SignedEvent>>();
    this.#honest.set(event.author, slots);
    const slot = slotOf(event);
    const events = slots.get(slot) ?? new Map<string, SignedEvent>();
    slots.set(slot, events.set(event.hash, event));
    this.#markIfEquivocal(event);
  }

  /**
   * Marks the event's slot (its author, step and iteration) as equivocal if the ledger has
   * conflicting events in it.
   */
  #markIfEquivocal(event: SignedEvent): boolean {
    const { author } = event;
    const slot = slotOf(event);
    if (
      this.#honest.get(author)?.has(slot) !== true ||
      this.#ledger.equivocation(event).length === 0
    )
      return false;
    drop(this.#honest, author, slot);
    const equivocalSlots = this.#equivocal.get(author) ?? new Map<string, SignedEvent>();
    this.#equivocal.set(author, equivocalSlots.set(slot, event));
    return true;
  }
}

function drop<V>(authors: Map<string, Map<string, V>>, author: string, slot: string): boolean {
  const slots = authors.get(author);
  const existed = slots?.delete(slot) ?? false;
  if (slots?.size === 0) authors.delete(author);
  return existed;
}

function eventsOf(events: ReadonlyMap<string, SignedEvent>): readonly SignedEvent[] {
  return [...events.values()];
}

function slotOf(event: SignedEvent): string {
  return `${event.step} ${event.iteration}`;
}

function byFirstHash(a: readonly string[], b: readonly string[]): number {
  return (a[0] ?? "") < (b[0] ?? "") ? -1 : 1;
}
