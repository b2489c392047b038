/**
 * Tracks finished sessions through two stages. A session is closed once a snapshot covers it, and
 * compacted once this replica has dropped its events. A snapshot is a quorum's vote for one Merkle
 * root per finished session, over leaves that each hold an event's hash and its predecessor's. A
 * replica may hold more or fewer events than the voters did, so before it compacts it must work out
 * the leaves, or learn them from a peer.
 */
import type { AccountView } from "../account/state.ts";
import { equalBytes } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SessionIndex } from "./session-index.ts";
import { type ClosedSession, eventOfLeaf, survivingEvents, leafOf, rootOf } from "./snapshot.ts";
import { unknown } from "./author-chains.ts";

/**
 * A session that a snapshot has closed, but whose events on this replica do not match the
 * snapshot's root.
 * @tier advanced
 */
export interface UnclosedSession {
  /** The session id, in hex. */
  readonly session: string;
  /** The number of the session's events on this replica. */
  readonly events: number;
  /**
   * Sorted hex hashes of the events that have no descendant by another author. If this replica has
   * an event that the voters lacked, it is probably one of these. If the snapshot covers them all,
   * this replica lacks an event instead.
   */
  readonly loose: readonly string[];
}

/** The result of comparing a closed session's events with its snapshot, before compaction. */
interface SnapshotComparison {
  readonly events: readonly SignedEvent[];
  /**
   * The events that have no descendant by another author. Only these can be late: written after the
   * snapshot, or unseen by its voters.
   */
  readonly loose: readonly SignedEvent[];
  /**
   * Whether the Merkle leaves under the snapshot's root are known, and this replica has all their
   * events.
   */
  readonly isWhole: boolean;
  /**
   * The session's events that replicas still compare when they sync: those that survive compaction
   * or are outside the snapshot. All events, if the snapshot's leaves are unknown.
   */
  readonly kept: readonly SignedEvent[];
}

const LEAF = /^[0-9a-f]{128}$/;

/**
 * The hashing budget for guessing which events a closed session's Merkle root covers. Beyond it,
 * the replica waits for a peer to send the leaves.
 */
const MAX_HASHED = 20_000;

/**
 * A replica's knowledge of closed sessions, those that a snapshot covers: which are compacted, and
 * which Merkle leaves each snapshot has.
 */
export class Closing {
  readonly #state: Pick<AccountView, "closedRoot">;
  /** Session id → its Merkle leaves, for sessions whose events compaction has dropped. */
  readonly #compacted = new Map<string, ReadonlySet<string>>();
  /** The event hashes of all compacted sessions. */
  readonly #dropped = new Set<string>();
  /**
   * Session id → its leaves, for closed sessions that are not compacted yet. They were computed
   * here or sent by a peer.
   */
  readonly #knownLeaves = new Map<string, ReadonlySet<string>>();
  /**
   * Event hash → the hash of its author's previous event, for every known Merkle leaf of a
   * snapshot.
   */
  readonly #previous = new Map<string, string | undefined>();
  /**
   * Caches the last comparison of a session's events with its snapshot, for each closed session
   * that is not compacted yet.
   */
  readonly #analyses = new Map<string, SnapshotComparison>();

  constructor(state: Pick<AccountView, "closedRoot">) {
    this.#state = state;
  }

  /** Whether the session is compacted on this replica. A snapshot alone does not make this true. */
  isCompacted(session: string): boolean {
    return this.#compacted.has(session);
  }

  /** Whether the event belonged to a compacted session. */
  hasDropped(hash: string): boolean {
    return this.#dropped.has(hash);
  }

  /**
   * Returns an event's `previous` hash from its Merkle leaf, which survives when compaction drops
   * the event.
   */
  before(hash: string): string | undefined | typeof unknown {
    return this.#previous.has(hash) ? this.#previous.get(hash) : unknown;
  }

  /** Whether the event's session is closed by a snapshot that is known not to cover the event. */
  isLate(event: SignedEvent): boolean {
    const leaves = this.#compacted.get(event.session) ?? this.#knownLeaves.get(event.session);
    return leaves !== undefined && !leaves.has(leafOf(event));
  }

  /**
   * Returns the leaves (each event's hash and its predecessor's) of a session whose events were
   * dropped.
   */
  compactedLeaves(session: string): ClosedSession | undefined {
    return closedSession(session, this.#compacted.get(session));
  }

  /** Returns the leaves that a closed session's snapshot covers, if this replica knows them. */
  leavesWhenClosed(session: string): ClosedSession | undefined {
    return closedSession(session, this.#compacted.get(session) ?? this.#knownLeaves.get(session));
  }

  /** Records that a session is compacted, and keeps its leaves. */
  markCompacted({ session, leaves }: ClosedSession): void {
    this.forget(session);
    this.#compacted.set(session, new Set(leaves));
    for (const { hash, previous } of leaves.map(eventOfLeaf)) {
      this.#dropped.add(hash);
      this.#previous.set(hash, previous);
    }
  }

  /** Invalidates the cached analysis of a session after its events have changed. */
  invalidate(session: string): void {
    this.#analyses.delete(session);
  }

  /**
   * Discards the Merkle leaves learned for a session, after the snapshots that close it have
   * changed.
   */
  forget(session: string): void {
    this.#analyses.delete(session);
    for (const leaf of this.#knownLeaves.get(session) ?? [])
      this.#previous.delete(eventOfLeaf(leaf).hash);
    this.#knownLeaves.delete(session);
  }

  /**
   * Accepts a peer's list of a closed session's leaves, which {@link due} then uses. The peer need
   * not be trusted, because the list is checked against the root that a quorum voted for.
   * @returns whether the list matches that root
   */
  learn({ session, leaves }: ClosedSession): boolean {
    const root = this.#state.closedRoot(session);
    const areWellFormed = leaves.every((leaf) => LEAF.test(leaf));
    if (root === undefined || !areWellFormed || !equalBytes(rootOf(leaves), root)) return false;
    if (!this.isCompacted(session)) this.#rememberLeaves(session, leaves);
    this.invalidate(session);
    return true;
  }

  /**
   * Compares the events of a session that is due for compaction with its snapshot, and remembers
   * the snapshot's leaves if it can work them out. Returns `undefined` if the session is not
   * closed, or is already compacted.
   */
  due(id: string, session: SessionIndex): SnapshotComparison | undefined {
    const root = this.#state.closedRoot(id);
    if (root === undefined || this.isCompacted(id)) return undefined;
    return getOrMake(this.#analyses, id, () => this.#analyse(id, session, root));
  }

  #rememberLeaves(session: string, leaves: readonly string[]): void {
    this.#knownLeaves.set(session, new Set(leaves));
    for (const { hash, previous } of leaves.map(eventOfLeaf)) this.#previous.set(hash, previous);
  }

  #analyse(id: string, session: SessionIndex, root: Uint8Array): SnapshotComparison {
    const events = session.candidates({ session: id });
    const loose = events.filter((event) => !session.isFollowed(event));
    const found = this.#knownLeaves.has(id) ? undefined : guessCoveredLeaves(events, loose, root);
    if (found !== undefined) this.#rememberLeaves(id, found);
    const known = this.#knownLeaves.get(id);
    if (known === undefined) return { events, loose, isWhole: false, kept: events };
    const covered = events.filter((event) => known.has(leafOf(event)));
    const late = events.filter((event) => !known.has(leafOf(event)));
    const isWhole = covered.length === known.size;
    return { events, loose, isWhole, kept: [...survivingEvents(covered), ...late] };
  }
}

function closedSession(
  session: string,
  leaves: ReadonlySet<string> | undefined,
): ClosedSession | undefined {
  return leaves === undefined ? undefined : { session, leaves: [...leaves].sort() };
}

/**
 * Finds the subset of `events` that a snapshot's root covers, and returns its leaves. A replica may
 * hold extra events that were written late and backdated, so this tries leaving out one event of
 * `loose`, or an author's last few. The result depends only on the set of events, and is
 * `undefined` if no subset matches within the hashing budget.
 * @param loose the events that no other author's event follows. The voters would have seen all the
 * others
 */
function guessCoveredLeaves(
  events: readonly SignedEvent[],
  loose: readonly SignedEvent[],
  root: Uint8Array,
): readonly string[] | undefined {
  let hashed = 0;
  for (const late of lateSets(loose)) {
    const rest = events.filter(({ hash }) => !late.has(hash)).map(leafOf);
    if (equalBytes(rootOf(rest), root)) return rest;
    // A Merkle tree has about as many inner nodes as leaves.
    hashed += 2 * rest.length;
    if (hashed >= MAX_HASHED) return undefined;
  }
  return undefined;
}

/**
 * Lazily generates the many guesses at which of a closed session's events are late, that is,
 * missing from its snapshot.
 * @yields the empty set, then each author's last event, then each earlier event, both alone and
 * with the author's later ones
 */
function* lateSets(loose: readonly SignedEvent[]): Generator<ReadonlySet<string>> {
  yield new Set();
  const byAuthor = new Map<string, string[]>();
  for (const { author, hash } of loose.toSorted(latestFirst)) {
    getOrMake(byAuthor, author, () => []).push(hash);
  }
  const authors = [...byAuthor.values()];
  const longest = Math.max(0, ...authors.map(({ length }) => length));
  for (let at = 0; at < longest; at += 1) {
    for (const hashes of authors.filter(({ length }) => length > at)) {
      yield new Set(hashes.slice(at, at + 1));
      if (at > 0) yield new Set(hashes.slice(0, at + 1));
    }
  }
}

function latestFirst(a: SignedEvent, b: SignedEvent): number {
  return b.nonce - a.nonce || (a.hash < b.hash ? -1 : 1);
}
