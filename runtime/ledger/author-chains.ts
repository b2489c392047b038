/**
 * Tracks each author's hash chain, which links its events across all sessions through `previous`.
 * The chain's end is the event that the author's next one must name.
 * The chain also limits a removed member. Its removal names its last valid event, and only that
 * event and its predecessors count. Anything that its keys sign later is not among them.
 */
import type { FormerMember } from "../account/constitution.ts";
import { FORMAT_SESSION } from "../format.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SignedEvent } from "../event/envelope.ts";

/**
 * Returns the hash of an event's predecessor: `undefined` for the author's first event, and
 * `unknown` if the event is not on this replica.
 */
export type PredecessorLookup = (hash: string, author: string) => string | undefined | Unknown;
type Unknown = typeof unknown;
export const unknown = Symbol("unknown");

/**
 * The events of a removed member that still count, found by walking back from its last valid ones.
 */
interface ValidChain {
  readonly last: readonly string[];
  readonly hashes: Set<string>;
  /**
   * The earliest hashes reached in the removed member's hash chain, from which the walk back
   * continues when those events arrive.
   */
  readonly earliest: string[];
}

/**
 * The ends of an author's hash chain. There is one, unless the author forked, for example by
 * running from two copies of its state.
 */
interface Ends {
  /** Hashes of the author's events that have no known successor in its hash chain. */
  readonly open: Set<string>;
  /** Hashes that a known event names as `previous`, but that have not arrived yet. */
  readonly missingPredecessors: Set<string>;
}

export class AuthorChains {
  readonly #predecessorOf: PredecessorLookup;
  readonly #wasAdmitted: (hash: string) => boolean;
  readonly #eventsOf: (author: string) => readonly SignedEvent[];
  readonly #ends = new Map<string, Ends>();
  /**
   * Authors whose hash chains' ends must be recomputed after a retraction. That is done lazily,
   * because thousands of events may be retracted at once.
   */
  readonly #stale = new Set<string>();
  /** The valid part of each removed member's chain, as far as it has been walked. */
  readonly #former = new Map<string, ValidChain>();
  /** Returns the nearest event, going back from a hash, that compaction has not dropped. */
  readonly #nearestKept: (hash: string | undefined) => string | undefined;
  /**
   * Hashes of events whose successor in their author's hash chain has been evicted from memory
   * (archived or expired). They would otherwise be mistaken for chain ends.
   */
  readonly withEvictedSuccessor = new Set<string>();
  /**
   * For an author whose hash chain has several ends, caches the length at each, because counting it
   * reads the author's whole history.
   */
  readonly lengths = new Map<string, number>();

  /**
   * Takes lookups into the ledger that owns the events.
   * @param before returns the hash of an event's predecessor
   * @param wasAdmitted whether the event with this hash is admitted, or was before its session was
   * compacted
   * @param eventsOf returns an author's admitted events
   * @param undropped returns the nearest event, going back from a hash, that compaction has not
   * dropped
   */
  constructor(
    before: PredecessorLookup,
    wasAdmitted: (hash: string) => boolean,
    eventsOf: (author: string) => readonly SignedEvent[],
    undropped: (hash: string | undefined) => string | undefined = (hash) => hash,
  ) {
    this.#nearestKept = undropped;
    this.#predecessorOf = before;
    this.#wasAdmitted = wasAdmitted;
    this.#eventsOf = eventsOf;
  }

  /** Returns the author's events that have no successor in its chain, longest chain first. */
  endsLongestFirst(author: string): readonly string[] {
    const open = this.unsortedEnds(author).toSorted();
    if (open.length < 2) return open;
    const lengths = this.#lengthsOf(open, author);
    for (const end of open) this.lengths.set(end, lengths.get(end) ?? 0);
    return open.toSorted((a, b) => (lengths.get(b) ?? 0) - (lengths.get(a) ?? 0));
  }

  /** Returns the author's events that have no successor in its chain, in no particular order. */
  unsortedEnds(author: string): readonly string[] {
    this.#recomputeStale();
    return [...(this.#ends.get(author)?.open ?? [])];
  }

  /** Whether the author has events, and the predecessor of each has arrived. */
  isWhole(author: string): boolean {
    this.#recomputeStale();
    const ends = this.#ends.get(author);
    return ends !== undefined && ends.open.size > 0 && ends.missingPredecessors.size === 0;
  }

  /**
   * Returns the length of the chain that ends at each hash. A shared prefix is walked only once.
   */
  #lengthsOf(ends: readonly string[], author: string): ReadonlyMap<string, number> {
    const lengths = new Map(this.lengths);
    for (const end of ends) {
      const path: string[] = [];
      let hash: string | undefined | Unknown = end;
      for (
        ;
        typeof hash === "string" && !lengths.has(hash);
        hash = this.#predecessorOf(hash, author)
      ) {
        path.push(hash);
      }
      let length = typeof hash === "string" ? (lengths.get(hash) ?? 0) : 0;
      for (const each of path.toReversed()) lengths.set(each, (length += 1));
    }
    return lengths;
  }

  /**
   * Updates the author's chain ends for a newly admitted event, which may arrive before or after
   * its neighbours.
   */
  add(event: SignedEvent): void {
    const { author, hash, previous } = event;
    if (isOutsideChain(event)) return;
    // The ends of the author's hash chain will be recomputed from all of its events anyway.
    if (this.#stale.has(author)) return this.lengths.clear();
    const { open, missingPredecessors } = getOrMake(this.#ends, author, newEnds);
    if (!missingPredecessors.delete(hash) && !this.withEvictedSuccessor.has(hash)) open.add(hash);
    // The event fills a gap, so the cached lengths of the chains through it are too short.
    else for (const end of open) this.lengths.delete(end);
    const before = this.#nearestKept(previous);
    if (before === undefined) return;
    if (open.delete(before)) {
      const length = this.lengths.get(before);
      this.lengths.delete(before);
      if (length !== undefined && before === previous && open.has(hash))
        this.lengths.set(hash, length + 1);
    } else if (!this.#wasAdmitted(before)) missingPredecessors.add(before);
  }

  /**
   * Marks the ends of all authors' hash chains for recomputation. Call it after events have been
   * deleted in bulk, as by compaction or expiry.
   */
  invalidateAllEnds(): void {
    for (const author of this.#ends.keys()) this.invalidateEnds(author);
  }

  /**
   * Marks the ends of an author's hash chain for recomputation, after one of its events was
   * retracted.
   */
  invalidateEnds(author: string): void {
    this.#stale.add(author);
    this.lengths.clear();
  }

  /** Recomputes the ends of the hash chains of all authors that have had an event retracted. */
  #recomputeStale(): void {
    for (const author of this.#stale) {
      const own = this.#eventsOf(author).filter((event) => !isOutsideChain(event));
      const predecessors = new Set(
        own.flatMap(({ previous }) => this.#nearestKept(previous) ?? []),
      );
      const hashes = own.map(({ hash }) => hash);
      const open = new Set(
        hashes.filter((hash) => !predecessors.has(hash) && !this.withEvictedSuccessor.has(hash)),
      );
      const missingPredecessors = new Set(
        [...predecessors].filter((hash) => !this.#wasAdmitted(hash)),
      );
      this.#ends.set(author, { open, missingPredecessors });
    }
    this.#stale.clear();
  }

  /**
   * Returns whether a removed member's event stays valid: the removal names it as one of the
   * member's last events, or it precedes such an event in the member's chain.
   */
  isValidAfterRemoval({ id, last }: FormerMember, hash: string): boolean {
    let validChain = this.#former.get(id);
    if (validChain === undefined || validChain.last.join() !== last.join()) {
      validChain = { last, hashes: new Set(last), earliest: [...last] };
      this.#former.set(id, validChain);
    }
    const { hashes, earliest } = validChain;
    for (let at = earliest.length - 1; at >= 0; at -= 1) {
      let before = this.#predecessorOf(earliest[at] ?? "", id);
      while (typeof before === "string" && !hashes.has(before)) {
        hashes.add(before);
        earliest[at] = before;
        before = this.#predecessorOf(before, id);
      }
      // Stop this walk: it has reached the start of the chain, or a hash that was already visited.
      if (before !== unknown) earliest.splice(at, 1);
    }
    return hashes.has(hash);
  }
}

/**
 * Whether an event is outside its author's chain. Votes for a constitution (membership
 * configuration) are, because they stay valid after their author is removed.
 */
export function isOutsideChain({ type }: SignedEvent): boolean {
  return type === "AdoptConstitution";
}

/**
 * Reorders the result of {@link AuthorChains.endsLongestFirst}. An event that only advertises the
 * device's format version ranks lowest, because the device may have written it before catching up
 * with its own chain. The best end stays first. The others are sorted newest first, because a
 * removal can name only a few ends, and a replica with gaps has many.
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
  return { open: new Set(), missingPredecessors: new Set() };
}
