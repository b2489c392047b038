/**
 * Tracks the sessions that snapshots have closed, and which events each snapshot covers. A snapshot
 * holds only a Merkle root per session, so a replica has to work out the leaves, or learn them from
 * a peer, before it can drop the events.
 */
import type { AccountView } from "../account/state.ts";
import { equalBytes } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SessionIndex } from "./session-index.ts";
import { type ClosedSession, eventOfLeaf, keptOf, leafOf, rootOf } from "./snapshot.ts";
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
   * Sorted hex hashes of the events that no other author's event follows. An extra event is
   * probably one of these. If the snapshot covers them all, this replica lacks an event.
   */
  readonly loose: readonly string[];
}

/** A session that a snapshot has closed, and whose events this replica has not dropped yet. */
interface Due {
  readonly events: readonly SignedEvent[];
  readonly loose: readonly SignedEvent[];
  /**
   * Whether the leaves under the snapshot's root are known, and this replica has all their events.
   */
  readonly isWhole: boolean;
  /**
   * The events that survive compaction or are outside the snapshot. All events, if the snapshot's
   * leaves are unknown.
   */
  readonly kept: readonly SignedEvent[];
}

const LEAF = /^[0-9a-f]{128}$/;

/**
 * The hashing budget for guessing which events a root covers. Beyond it, the replica waits for a
 * peer to send the leaves.
 */
const MAX_HASHED = 20_000;

export class Closing {
  readonly #state: Pick<AccountView, "closedRoot">;
  /** Session id → its leaves, for sessions whose events were dropped. */
  readonly #closed = new Map<string, ReadonlySet<string>>();
  /** The event hashes of all compacted sessions. */
  readonly #dropped = new Set<string>();
  /**
   * Session id → its leaves, for closed sessions that are not compacted yet. They were computed
   * here or sent by a peer.
   */
  readonly #known = new Map<string, ReadonlySet<string>>();
  /** Event hash → the hash of its author's previous event, for every known leaf. */
  readonly #previous = new Map<string, string | undefined>();
  /** Caches the last analysis of each closed session that is not compacted yet. */
  readonly #due = new Map<string, Due>();

  constructor(state: Pick<AccountView, "closedRoot">) {
    this.#state = state;
  }

  isClosed(session: string): boolean {
    return this.#closed.has(session);
  }

  /** Whether the event belonged to a compacted session. */
  hasDropped(hash: string): boolean {
    return this.#dropped.has(hash);
  }

  /**
   * Returns an event's `previous` hash from its leaf, which survives when the event itself is
   * dropped.
   */
  before(hash: string): string | undefined | typeof unknown {
    return this.#previous.has(hash) ? this.#previous.get(hash) : unknown;
  }

  /** Whether the event's session is closed by a snapshot that is known not to cover the event. */
  isLate(event: SignedEvent): boolean {
    const leaves = this.#closed.get(event.session) ?? this.#known.get(event.session);
    return leaves !== undefined && !leaves.has(leafOf(event));
  }

  /** Returns the leaves of a session whose events were dropped. */
  closed(session: string): ClosedSession | undefined {
    return closedSession(session, this.#closed.get(session));
  }

  /** Returns the leaves that a closed session's snapshot covers, if this replica knows them. */
  leavesWhenClosed(session: string): ClosedSession | undefined {
    return closedSession(session, this.#closed.get(session) ?? this.#known.get(session));
  }

  close({ session, leaves }: ClosedSession): void {
    this.forget(session);
    this.#closed.set(session, new Set(leaves));
    for (const { hash, previous } of leaves.map(eventOfLeaf)) {
      this.#dropped.add(hash);
      this.#previous.set(hash, previous);
    }
  }

  /** Invalidates the cached analysis of a session after its events have changed. */
  invalidate(session: string): void {
    this.#due.delete(session);
  }

  /** Discards the leaves learned for a session, after the snapshots that close it have changed. */
  forget(session: string): void {
    this.#due.delete(session);
    for (const leaf of this.#known.get(session) ?? [])
      this.#previous.delete(eventOfLeaf(leaf).hash);
    this.#known.delete(session);
  }

  /**
   * Accepts a peer's list of a closed session's leaves, which {@link due} then uses. The peer need
   * not be trusted, because the list is checked against the root that a quorum voted for.
   * @returns whether the list matches that root
   */
  learn({ session, leaves }: ClosedSession): boolean {
    const root = this.#state.closedRoot(session);
    const isWell = leaves.every((leaf) => LEAF.test(leaf));
    if (root === undefined || !isWell || !equalBytes(rootOf(leaves), root)) return false;
    if (!this.isClosed(session)) this.#know(session, leaves);
    this.invalidate(session);
    return true;
  }

  /**
   * Compares a closed session's events with its snapshot. Returns `undefined` if the session is not
   * closed, or is already compacted.
   */
  due(id: string, session: SessionIndex): Due | undefined {
    const root = this.#state.closedRoot(id);
    if (root === undefined || this.isClosed(id)) return undefined;
    return getOrMake(this.#due, id, () => this.#analyse(id, session, root));
  }

  #know(session: string, leaves: readonly string[]): void {
    this.#known.set(session, new Set(leaves));
    for (const { hash, previous } of leaves.map(eventOfLeaf)) this.#previous.set(hash, previous);
  }

  #analyse(id: string, session: SessionIndex, root: Uint8Array): Due {
    const events = session.candidates({ session: id });
    const loose = events.filter((event) => !session.isFollowed(event));
    const found = this.#known.has(id) ? undefined : leavesUnder(events, loose, root);
    if (found !== undefined) this.#know(id, found);
    const known = this.#known.get(id);
    if (known === undefined) return { events, loose, isWhole: false, kept: events };
    const here = events.filter((event) => known.has(leafOf(event)));
    const late = events.filter((event) => !known.has(leafOf(event)));
    const isWhole = here.length === known.size;
    return { events, loose, isWhole, kept: [...keptOf(here), ...late] };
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
 * hold extra events that were written late and backdated, so this tries leaving out one loose
 * event, or an author's last loose events. The result depends only on the set of events, and is
 * `undefined` if no subset matches.
 * @param loose the events that no other author's event follows. The voters would have seen all the
 * others
 */
function leavesUnder(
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
 * Generates the candidate sets of late events lazily, because there are many.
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
