/**
 * Queries the causal past of events: the events that their authors had seen. An event can arrive
 * before its parents, and a Byzantine author can name a parent that does not exist.
 */
import { boundedCache } from "../../bounded-cache.ts";
import { MAX_PARENTS } from "../../event/envelope.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import type { Ledger } from "../../ledger/ledger.ts";

/** A breadth-first search of one event's ancestors. `at` is the next index of `queue` to visit. */
interface Search {
  readonly found: Set<string>;
  readonly queue: string[];
  at: number;
}

export class CausalPast {
  /**
   * Resumable ancestor searches, cached only for events whose past is complete and therefore
   * immutable.
   */
  readonly #searches = boundedCache<Search>(32);
  readonly #ledger: Ledger;
  /** The hashes of the events that the ledger has together with all their ancestors. */
  readonly #complete = new Set<string>();
  /** The pending callbacks, by the hash of the missing event that they wait for. */
  readonly #awaited = new Map<string, (() => void)[]>();
  /** The function that ends the ledger subscription for each watched session. */
  readonly #stops = new Map<string, () => void>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /**
   * Checks that the ledger has all ancestors of the event. A parent in another session counts as
   * missing, because honest devices name none.
   */
  isComplete(event: SignedEvent): boolean {
    return this.#missingAncestor(event) === undefined;
  }

  /** Calls back once the event's past is complete, immediately if it already is. */
  whenComplete(event: SignedEvent, callback: () => void): void {
    const missing = this.#missingAncestor(event);
    if (missing === undefined) {
      callback();
      return;
    }
    const retry = (): void => this.whenComplete(event, callback);
    getOrMake(this.#awaited, missing, () => []).push(retry);
    const { session } = event;
    getOrMake(this.#stops, session, () =>
      this.#ledger.subscribe(({ hash }) => this.#arrived(hash), { session }),
    );
  }

  /** Unsubscribes. Pending callbacks are dropped. */
  close(): void {
    for (const stop of this.#stops.values()) stop();
  }

  /** Returns the hash of an ancestor that the ledger lacks, if there is one. */
  #missingAncestor(event: SignedEvent): string | undefined {
    if (this.#complete.has(event.hash)) return undefined;
    const open = [event];
    const seen = new Map<string, SignedEvent>();
    for (let next = open.pop(); next !== undefined; next = open.pop()) {
      for (const hash of next.parents) {
        if (this.#complete.has(hash) || seen.has(hash)) continue;
        const parent = this.#ledger.get(hash);
        if (parent?.session !== event.session) return hash;
        seen.set(hash, parent);
        open.push(parent);
      }
    }
    if (this.#ledger.get(event.hash) !== undefined) seen.set(event.hash, event);
    for (const { hash } of seen.values()) this.#complete.add(hash);
    return undefined;
  }

  #arrived(hash: string): void {
    const waiting = this.#awaited.get(hash) ?? [];
    this.#awaited.delete(hash);
    for (const retry of waiting) retry();
  }

  /**
   * Clears the cache of complete causal pasts after an event is retracted, if a cached result
   * depended on that event. Returns true in that case.
   */
  forget(hash: string): boolean {
    const wasComplete = this.#complete.has(hash);
    if (wasComplete) this.#complete.clear();
    return wasComplete;
  }

  /**
   * Checks whether `first` is an ancestor of `second`, as far as the ledger has the events between
   * them.
   */
  isBefore(first: string, second: string): boolean {
    const one = this.#ledger.get(first);
    const other = this.#ledger.get(second);
    if (other === undefined) return false;
    // Try the likelier direction first: a search that succeeds stops early, and the order has no
    // cycles.
    if (one !== undefined && one.nonce > other.nonce && this.#follows(one, second)) return false;
    return this.#follows(other, first);
  }

  /**
   * Searches an event's ancestors breadth first. The search is resumable, because a loop's exit is
   * compared with each of its iterations.
   */
  #follows(event: SignedEvent, ancestor: string): boolean {
    const start = (): Search => ({ found: new Set(), queue: [event.hash], at: 0 });
    const search = this.isComplete(event) ? this.#searches.getOrMake(event.hash, start) : start();
    const { found, queue } = search;
    for (; !found.has(ancestor) && search.at < queue.length; search.at += 1) {
      for (const parent of this.#ledger.get(queue[search.at] ?? "")?.parents ?? []) {
        if (!found.has(parent)) queue.push(parent);
        found.add(parent);
      }
    }
    return found.has(ancestor);
  }

  /**
   * Returns the parents for the author's next event: the session's latest events whose past is
   * complete. An event inherits any gap in its parents' past and could then never be judged, so one
   * invented parent would stall everyone.
   * @param counted returns the hashes of the events that the author has acted on
   * @returns at most as many hashes as an envelope holds. So that a flood of events cannot crowd
   * out the ones that matter, the author's own last event comes first, then each device's latest
   * event that it acted on, then the rest
   */
  parentsFor(
    author: string,
    session: string,
    counted: () => readonly string[] = () => [],
  ): readonly string[] {
    const parents = new Set<string>();
    const open = [...this.#ledger.heads(session)];
    const seen = new Set(open);
    for (let hash = open.pop(); hash !== undefined; hash = open.pop()) {
      const event = this.#ledger.get(hash);
      if (event?.session !== session) continue;
      if (this.isComplete(event)) {
        parents.add(hash);
        // There are too many parents to name, so the priorities below select them.
        if (parents.size > MAX_PARENTS) break;
        continue;
      }
      const unseen = event.parents.filter((parent) => !seen.has(parent));
      for (const parent of unseen) seen.add(parent);
      open.push(...unseen);
    }
    if (parents.size <= MAX_PARENTS) return [...parents];
    const last = this.#ledger.events({ session, authors: [author] }).slice(-1);
    const acted = counted().flatMap((hash) => this.#ledger.get(hash) ?? []);
    acted.sort((a, b) => b.nonce - a.nonce);
    const latest = new Map(acted.toReversed().map((event) => [event.author, event]));
    const first = [...last, ...latest.values(), ...acted].map(({ hash }) => hash);
    return [...new Set([...first, ...parents])].slice(0, MAX_PARENTS);
  }
}
