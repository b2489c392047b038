/** Which sessions the account has closed, and what they had: of those that were dropped, and of those to be. */
import type { AccountView } from "../account/state.ts";
import { equalBytes } from "../crypto/hash.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { SessionIndex } from "./session-index.ts";
import { type ClosedSession, eventOfLeaf, keptOf, leafOf, rootOf } from "./snapshot.ts";
import { unknown } from "./author-chains.ts";

/** A session that the account has closed, and of which this replica holds other events than it says. @tier advanced */
export interface UnclosedSession {
  /** Hex id. */
  readonly session: string;
  /** How many events of it are here. */
  readonly events: number;
  /**
   * Hex hashes, ascending: of the events here that nobody else has followed. If one too many is here, it
   * is likely one of these; if the closed session had them all, something is missing here.
   */
  readonly loose: readonly string[];
}

/** A session that the account has closed and whose events are still here. */
interface Due {
  readonly events: readonly SignedEvent[];
  readonly loose: readonly SignedEvent[];
  /** Whether all that the account's root covers is known, and here. */
  readonly isWhole: boolean;
  /** Those that stay when it is closed, or came too late; all where this replica cannot tell what it had. */
  readonly kept: readonly SignedEvent[];
}

const LEAF = /^[0-9a-f]{128}$/;

/** So many hashes are computed, and then no other set is tried: another replica may tell which it is. */
const MAX_HASHED = 20_000;

export class Closing {
  readonly #state: Pick<AccountView, "closedRoot">;
  /** Sessions whose events were dropped: what they had. */
  readonly #closed = new Map<string, ReadonlySet<string>>();
  /** All hashes of these. */
  readonly #dropped = new Set<string>();
  /** Sessions to be closed: what they had, as another replica has told or was once found out here. */
  readonly #known = new Map<string, ReadonlySet<string>>();
  /** All hashes of both, each with that of its author's event before. */
  readonly #previous = new Map<string, string | undefined>();
  /** Sessions to be closed, as they were last looked at. */
  readonly #due = new Map<string, Due>();

  constructor(state: Pick<AccountView, "closedRoot">) {
    this.#state = state;
  }

  isClosed(session: string): boolean {
    return this.#closed.has(session);
  }

  /** Whether the event is one that a closed session had. */
  hasDropped(hash: string): boolean {
    return this.#dropped.has(hash);
  }

  /** What the author of an event wrote before it, as its closed session tells: nobody may have it any more. */
  before(hash: string): string | undefined | typeof unknown {
    return this.#previous.has(hash) ? this.#previous.get(hash) : unknown;
  }

  /** Whether the account has closed the event's session without it, as far as is known here. */
  isLate(event: SignedEvent): boolean {
    const leaves = this.#closed.get(event.session) ?? this.#known.get(event.session);
    return leaves !== undefined && !leaves.has(leafOf(event));
  }

  /** What is left of a session whose events were dropped. */
  closed(session: string): ClosedSession | undefined {
    return closedSession(session, this.#closed.get(session));
  }

  /** What a session had when the account closed it, where that is known here. */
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

  /** The session has other events than before. */
  lookAnew(session: string): void {
    this.#due.delete(session);
  }

  /** The account may say something else of the session than before. */
  forget(session: string): void {
    this.#due.delete(session);
    for (const leaf of this.#known.get(session) ?? [])
      this.#previous.delete(eventOfLeaf(leaf).hash);
    this.#known.delete(session);
  }

  /**
   * Takes in what another replica says that a session had when it was closed: {@link due} goes by it. It
   * can come from anyone, for the account has signed the root.
   *
   * @returns whether it is what the account has signed
   */
  learn({ session, leaves }: ClosedSession): boolean {
    const root = this.#state.closedRoot(session);
    const isWell = leaves.every((leaf) => LEAF.test(leaf));
    if (root === undefined || !isWell || !equalBytes(rootOf(leaves), root)) return false;
    if (!this.isClosed(session)) this.#know(session, leaves);
    this.lookAnew(session);
    return true;
  }

  /** Nothing where the account has not closed the session, or where it is closed here. */
  due(id: string, session: SessionIndex): Due | undefined {
    const root = this.#state.closedRoot(id);
    if (root === undefined || this.isClosed(id)) return undefined;
    return getOrMake(this.#due, id, () => this.#lookAt(id, session, root));
  }

  #know(session: string, leaves: readonly string[]): void {
    this.#known.set(session, new Set(leaves));
    for (const { hash, previous } of leaves.map(eventOfLeaf)) this.#previous.set(hash, previous);
  }

  #lookAt(id: string, session: SessionIndex, root: Uint8Array): Due {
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
 * The leaves that the root covers, out of those of these events: without one that is loose, or without
 * the last loose ones of an author. Depends on the set of events only; `undefined` where the root covers
 * others. A snapshot says no more than a root over the hashes; whoever holds another event besides, one
 * that was written late and dated back, has to find out which it is.
 *
 * @param loose events that nobody else has followed: those who signed would have seen others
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
    // A tree has about as many nodes as leaves.
    hashed += 2 * rest.length;
    if (hashed >= MAX_HASHED) return undefined;
  }
  return undefined;
}

/**
 * What may have come late, one set at a time, since all of them together are large.
 *
 * @yields no hash at all, then that of what each author wrote last, then those of what it wrote before
 *   that, alone and with all that came after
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
