/**
 * Presents a ledger as the key-value entries that `replicateWith` stores in an Automerge document.
 * Each event is an entry, under its hash. A session is *closed* once a snapshot of the account has
 * fixed its events by their Merkle root. Each closed session has one more entry, its *list*: the
 * hashes of those events, which the receiving ledger checks against that root.
 */

import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { CLOSED_PREFIX, type Entry, valueAt } from "../../../runtime/ledger/automerge/entries.ts";
import { sha256Hex } from "../../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { FORMAT_SESSION } from "../../../runtime/format.ts";
import type { Ledger } from "../../../runtime/ledger/ledger.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import type { ClosedSession } from "../../../runtime/ledger/snapshot.ts";
import {
  MAX_CLOSED_EVENTS,
  encodeFrame,
  packHashes,
  readFrame,
  unpackLeaves,
} from "../../../runtime/ledger/sync/sync-frames.ts";

/**
 * Throws `InvalidInput` unless the first argument of `replicateWith` is a ledger. The advice names
 * the likely mistake.
 */
export function checkLedger(ledger: Ledger): void {
  const has = (method: string): boolean => typeof valueAt(ledger, method) === "function";
  if (["append", "get", "events", "subscribe"].every(has)) return;
  let todo = "Pass a Ledger, such as openLedger(folder, options).ledger";
  if (valueAt(ledger, "ledger") !== undefined) todo = "Pass this object's `ledger` property";
  if (has("isReadOnly")) todo = "Swap the arguments: replicateWith(ledger, handle)";
  if (has("then")) todo = "Await the promise, and pass the ledger first and the handle second";
  const what = "replicateWith takes a Ledger as its first argument";
  throw new ProtocolError({ code: "InvalidInput", what, todo });
}

export class LedgerEntries {
  readonly #ledger: Ledger;
  /**
   * The ledger as a `MemoryLedger`, or `undefined` if it is an application's own implementation.
   */
  readonly #memory: MemoryLedger | undefined;
  /** Maps the key of each closed-session list returned so far to its session id. */
  readonly #sessionByListKey = new Map<string, string>();
  /**
   * The Merkle root that each closed session had when its list of event hashes was returned, by
   * session id.
   */
  readonly #listedRoots = new Map<string, Uint8Array>();

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
    this.#memory = ledger instanceof MemoryLedger ? ledger : undefined;
  }

  /**
   * Returns true if the ledger needs the entry. It does not need a pending event, which it holds
   * but cannot accept yet, or one that it has compacted or let expire.
   */
  lacks(key: string): boolean {
    if (key.startsWith(CLOSED_PREFIX)) return !this.#sessionByListKey.has(key);
    return this.#ledger.lacks?.(key) ?? this.#ledger.get(key) === undefined;
  }

  /** Returns the ledger's entry for a key, if the ledger has accepted and stored it. */
  find(key: string): Entry | undefined {
    const session = this.#sessionByListKey.get(key);
    if (session !== undefined) return this.#listOf(session);
    const event = this.#memory === undefined ? this.#ledger.get(key) : this.#memory.find(key);
    return event && { key, bytes: event.bytes };
  }

  /**
   * Returns the keys of all entries. It goes session by session, so that events archived on disk
   * are read only once.
   */
  keys(): ReadonlySet<string> {
    const sessions = this.#sessions();
    const events = sessions.flatMap((session) => this.#ledger.events({ session }));
    // Add every hash that replicas compare (the empty prefix matches all). They include events that
    // came too late for their session, which are still links in their author's hash chain.
    const shared = this.#memory?.shared().below("") ?? [];
    this.newLists(sessions);
    return new Set([
      ...events.map(({ hash }) => hash),
      ...shared,
      ...this.#sessionByListKey.keys(),
    ]);
  }

  /** Calls back with events once they are stored. Returns a function that unsubscribes. */
  onEvents(listener: (events: readonly SignedEvent[]) => void): () => void {
    return (
      this.#memory?.connect({ send: listener }) ??
      this.#ledger.subscribe((event) => listener([event]))
    );
  }

  /**
   * Returns true if this event may make the ledger accept entries that it has refused before: a
   * change of membership, a snapshot that may close sessions, or an event whose author is not a
   * member.
   */
  mayAdmitOthers({ type, author }: SignedEvent): boolean {
    const isNotMember = this.#ledger.state.member(author) === undefined;
    return isNotMember || type === "AdoptConstitution" || type === "CommitSnapshot";
  }

  /**
   * Returns the entry keys of these closed sessions' lists of event hashes, except those returned
   * before, and remembers them for `find` and `lacks`.
   */
  newLists(sessions: Iterable<string> = this.#sessions()): readonly string[] {
    return [...sessions].flatMap((session) => {
      const root = this.#ledger.state.closedRoot(session);
      if (root === undefined || this.#listedRoots.get(session) === root) return [];
      const list = this.#listOf(session);
      if (list === undefined) return [];
      this.#listedRoots.set(session, root);
      this.#sessionByListKey.set(list.key, session);
      return [list.key];
    });
  }

  /**
   * Offers the events and the closed sessions' hash lists from the Automerge document to the
   * ledger.
   * @returns the sessions whose lists the ledger has accepted
   * @throws ProtocolError `Storage` if the ledger cannot store the events
   */
  take(entries: readonly Entry[]): readonly string[] {
    const events = entries.flatMap(({ key, bytes }) =>
      key.startsWith(CLOSED_PREFIX) ? [] : [bytes],
    );
    if (this.#memory !== undefined) this.#memory.receive(events, []);
    else for (const bytes of events) this.#ledger.append(bytes);
    return entries.flatMap(({ key, bytes }) =>
      key.startsWith(CLOSED_PREFIX) ? this.#offerClosedList(bytes) : [],
    );
  }

  /** Records in the ledger's refusals that entries could not be stored. */
  noteUnstored(detail: string): void {
    this.#memory?.refuse("NotStored", detail);
  }

  /**
   * Offers the list of a closed session's event hashes to the ledger. Returns that session's id if
   * the ledger accepts the list, and otherwise nothing.
   */
  #offerClosedList(bytes: Uint8Array): readonly string[] {
    const reading = readFrame(bytes);
    if (!reading.ok || reading.frame.kind !== "closed") return [];
    const { session, leaves } = reading.frame;
    return this.#ledger.learnClosed({ session, leaves: unpackLeaves(leaves) }) ? [session] : [];
  }

  /**
   * Returns the ids of all sessions, including the account's own and the one in which devices
   * advertise their format.
   */
  #sessions(): readonly string[] {
    const { account, state } = this.#ledger;
    const others = this.#memory?.sessions() ?? state.sessions().map(({ id }) => id);
    return [...new Set([account, FORMAT_SESSION, ...others])];
  }

  /**
   * Returns the entry that lists a closed session's event hashes, or `undefined` if they are not
   * known or are too many for one frame.
   */
  #listOf(session: string): Entry | undefined {
    const closed: ClosedSession | undefined =
      this.#memory?.leavesWhenClosed(session) ?? this.#ledger.closed(session);
    if (closed === undefined || closed.leaves.length > MAX_CLOSED_EVENTS) return undefined;
    const bytes = encodeFrame({ kind: "closed", session, leaves: packHashes(closed.leaves) });
    return { key: CLOSED_PREFIX + sha256Hex(bytes), bytes };
  }
}
