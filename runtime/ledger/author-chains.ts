/**
 * Each author's events follow one another over all sessions. So one hash says what counts of somebody who has left the
 * account: its last event, with all that came before. Whatever its keys sign later does not follow from there.
 */
import type { FormerMember } from "../account/constitution.ts";
import { FORMAT_SESSION } from "../format.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SignedEvent } from "../event/envelope.ts";

/** What came before an event: nothing, or its hash; `unknown` where the event is not here. */
export type Before = (hash: string, author: string) => string | undefined | Unknown;
type Unknown = typeof unknown;
export const unknown = Symbol("unknown");

interface Trail {
  readonly last: readonly string[];
  readonly hashes: Set<string>;
  /** Those to go back to. */
  readonly next: string[];
}

/** The ends of an author's events: one, unless it ran from two states. */
interface Ends {
  readonly open: Set<string>;
  /** Those that are followed, and not here yet. */
  readonly followed: Set<string>;
}

export class Trails {
  readonly #before: Before;
  readonly #isHere: (hash: string) => boolean;
  readonly #eventsOf: (author: string) => readonly SignedEvent[];
  readonly #ends = new Map<string, Ends>();
  /** Authors of events that were taken back: thousands may go at once, and nobody asks meanwhile. */
  readonly #stale = new Set<string>();
  readonly #former = new Map<string, Trail>();
  readonly #undropped: (hash: string | undefined) => string | undefined;
  /** Events whose successor is archived or expired: they are not ends. */
  readonly succeeded = new Set<string>();
  /** The chain length at the ends of an author that has several. Counting it reads the author's whole history. */
  readonly lengths = new Map<string, number>();

  /**
   * @param isHere whether the event of a hash counts here, or did before its session was closed
   * @param eventsOf those of an author's events that are here
   * @param undropped the nearest event, going back from a hash, that no snapshot has dropped
   */
  constructor(
    before: Before,
    isHere: (hash: string) => boolean,
    eventsOf: (author: string) => readonly SignedEvent[],
    undropped: (hash: string | undefined) => string | undefined = (hash) => hash,
  ) {
    this.#undropped = undropped;
    this.#before = before;
    this.#isHere = isHere;
    this.#eventsOf = eventsOf;
  }

  /** The author's events that none of its own follows: the one that most came before is the first. */
  ends(author: string): readonly string[] {
    const open = this.endsOf(author).toSorted();
    if (open.length < 2) return open;
    const lengths = this.#lengthsOf(open, author);
    for (const end of open) this.lengths.set(end, lengths.get(end) ?? 0);
    return open.toSorted((a, b) => (lengths.get(b) ?? 0) - (lengths.get(a) ?? 0));
  }

  /** As {@link ends}, in no order. */
  endsOf(author: string): readonly string[] {
    this.#settle();
    return [...(this.#ends.get(author)?.open ?? [])];
  }

  /** How many events lead to each, itself among them. Where two ways meet, the rest is counted once. */
  #lengthsOf(ends: readonly string[], author: string): ReadonlyMap<string, number> {
    const lengths = new Map(this.lengths);
    for (const end of ends) {
      const way: string[] = [];
      let hash: string | undefined | Unknown = end;
      for (; typeof hash === "string" && !lengths.has(hash); hash = this.#before(hash, author)) {
        way.push(hash);
      }
      let length = typeof hash === "string" ? (lengths.get(hash) ?? 0) : 0;
      for (const each of way.toReversed()) lengths.set(each, (length += 1));
    }
    return lengths;
  }

  add(event: SignedEvent): void {
    const { author, hash, previous } = event;
    if (standsApart(event)) return;
    if (this.#stale.has(author)) return this.lengths.clear();
    const { open, followed } = getOrMake(this.#ends, author, newEnds);
    if (!followed.delete(hash) && !this.succeeded.has(hash)) open.add(hash);
    // It fills a gap, so the chain beyond it is longer than was counted.
    else for (const end of open) this.lengths.delete(end);
    const before = this.#undropped(previous);
    if (before === undefined) return;
    if (open.delete(before)) {
      const length = this.lengths.get(before);
      this.lengths.delete(before);
      if (length !== undefined && before === previous && open.has(hash))
        this.lengths.set(hash, length + 1);
    } else if (!this.#isHere(before)) followed.add(before);
  }

  /** Links are known that no event in memory has brought. */
  relink(): void {
    for (const author of this.#ends.keys()) this.takeBack(author);
  }

  /** An event of the author was taken back. */
  takeBack(author: string): void {
    this.#stale.add(author);
    this.lengths.clear();
  }

  /** Finds anew what was taken back from. */
  #settle(): void {
    for (const author of this.#stale) {
      const own = this.#eventsOf(author).filter((event) => !standsApart(event));
      const followed = new Set(own.flatMap(({ previous }) => this.#undropped(previous) ?? []));
      const hashes = own.map(({ hash }) => hash);
      const open = new Set(
        hashes.filter((hash) => !followed.has(hash) && !this.succeeded.has(hash)),
      );
      for (const hash of [...followed]) if (this.#isHere(hash)) followed.delete(hash);
      this.#ends.set(author, { open, followed });
    }
    this.#stale.clear();
  }

  /** Whether the event is a last one that counts of the member, or came before one. */
  counts({ id, last }: FormerMember, hash: string): boolean {
    let trail = this.#former.get(id);
    if (trail === undefined || trail.last.join() !== last.join()) {
      trail = { last, hashes: new Set(last), next: [...last] };
      this.#former.set(id, trail);
    }
    const { hashes, next } = trail;
    for (let at = next.length - 1; at >= 0; at -= 1) {
      let before = this.#before(next[at] ?? "", id);
      while (typeof before === "string" && !hashes.has(before)) {
        hashes.add(before);
        next[at] = before;
        before = this.#before(before, id);
      }
      // At its beginning, or where another has been.
      if (before !== unknown) next.splice(at, 1);
    }
    return hashes.has(hash);
  }
}

/** What made the account what it is counts whoever has left since. */
export function standsApart({ type }: SignedEvent): boolean {
  return type === "AdoptConstitution";
}

/**
 * Reorders {@link Trails.ends}. A format advertisement comes last: it may have been written before catching up. After
 * the first, the newest come first, because a removal names only a few and a replica with gaps has many.
 */
export function rankedEnds(
  hashes: readonly string[],
  find: (hash: string) => SignedEvent | undefined,
): readonly string[] {
  const rank = (hash: string): number => (find(hash)?.session === FORMAT_SESSION ? 1 : 0);
  const epoch = (hash: string): number => find(hash)?.epoch ?? 0;
  const ends = hashes.toSorted((a, b) => rank(a) - rank(b));
  return [...ends.slice(0, 1), ...ends.slice(1).toSorted((a, b) => epoch(b) - epoch(a))];
}

function newEnds(): Ends {
  return { open: new Set(), followed: new Set() };
}
