/**
 * The core of a replica: admits, indexes and retracts events, and keeps the account's state up to
 * date. An offered event is in one of these states, or else refused for good:
 *
 * - admitted: it counts, and is in memory or in the archive on disk.
 * - pending (`waiting`): it is refused for now, but a membership change may admit it. A retracted
 *   event becomes pending.
 * - late: its session was closed without it, so it does not count.
 * - dropped (by compaction of its session) or expired (by age): it is deleted, and only its leaf
 *   remains, which is its hash and its predecessor's.
 *
 * A snapshot, a quorum's vote on the leaves of a finished session, closes that session. Each
 * replica can then compact it. Account events change the account's state, such as its locks or its
 * constitution (membership configuration). Their session id is the account's id, and their parsed
 * payload is called a `fact`. Events of protocol sessions have no `fact`.
 */

import type { AccountFact } from "../account/events.ts";
import type { AccountRoster } from "../account/authority.ts";
import { type AccountChange, AccountState } from "../account/state.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import {
  type Admission,
  type Candidate,
  DependentEvents,
  PendingEvents,
  authorRefusal,
  checkForm,
  dependenciesOf,
} from "./admission.ts";
import { Closing, type UnclosedSession } from "./closing.ts";
import type { HashTree } from "./hash-tree.ts";
import { Quarantine, type QuarantineReason } from "./quarantine.ts";
import { SessionIndex } from "./session-index.ts";
import { SharedSet } from "./shared-set.ts";
import { type ClosedSession, eventOfLeaf, survivingEvents, leafOf } from "./snapshot.ts";
import type { Change } from "./topics.ts";
import { type PredecessorLookup, AuthorChains, rankedEnds, unknown } from "./author-chains.ts";
import { History, type ChainLink } from "./archive/history.ts";
import { groupEvents } from "./grouped.ts";
import type { Checkpoint } from "./archive/checkpoint.ts";
import type { EventFilter } from "./filter.ts";
import type { FormerMember } from "../account/constitution.ts";
import { isNoteSession } from "./archive/finished.ts";

const EMPTY_SESSION = new SessionIndex();

/**
 * The admitted events of one replica. They depend only on the roster (trusted starting membership)
 * and the set of events offered, not on their order: an event of an unknown author stays pending,
 * and a removed author's invalid events are retracted. A missing parent does not delay admission.
 */
export class EventIndex {
  readonly quarantine = new Quarantine();
  readonly state: AccountState;
  readonly history: History;
  readonly #account: string;
  /** The events in memory, by hash. */
  readonly #inMemory = new Map<string, Candidate>();
  /**
   * Hashes of events that their session's snapshot does not cover. They do not count, and are kept
   * only for their `previous` link.
   */
  readonly #late = new Set<string>();
  readonly #dependents = new DependentEvents();
  /** The pending events, which may be admitted later. */
  readonly #pending = new PendingEvents((candidate) => this.#dependents.delete(candidate));
  readonly #chains: AuthorChains;
  readonly #sessions = new Map<string, SessionIndex>();
  readonly #closing: Closing;
  /** The admissions and retractions that {@link drain} has not returned yet. */
  readonly #changes: Change[] = [];
  /** The queue of events whose admission must be checked again. */
  readonly #recheckQueue: Candidate[] = [];
  /** The highest epoch of any admitted event, or `undefined` if it must be recomputed. */
  #epoch: number | undefined = 0;
  /**
   * The hashes that replicas compare when they synchronise. Built on first use, by {@link shared}.
   */
  #comparedSet: SharedSet | undefined;
  /**
   * Set when a removed member's hash chain may continue through archived or expired events to
   * pending ones. {@link expire} then checks those again.
   */
  #mustRecheckFormerMembers = false;
  /**
   * Set when a membership change has recounted the votes, so that archived votes may determine a
   * lock or counter again.
   */
  #isRecounted = false;

  constructor(roster: AccountRoster) {
    this.#account = roster.account;
    this.state = new AccountState(roster, {
      ids: () => this.history.archive.sessions.keys(""),
      events: (session) => this.history.archive.session(session)?.candidates({ session }),
    });
    this.history = new History({
      state: this.state,
      events: () => this.inMemory(),
      get: (hash) => this.#inMemory.get(hash)?.event,
      ends: (author) => this.#chains.unsortedEnds(author),
      isLinked: (event) => this.#isLinked(event),
      load: (event) => {
        // The end of an author's hash chain is never archived, so this event has a successor.
        this.#chains.withEvictedSuccessor.add(event.hash);
        this.#load(event);
      },
      evict: (events) => this.#evict(events),
    });
    this.#closing = new Closing(this.state);
    this.#chains = new AuthorChains(
      this.#predecessorOf,
      (hash) => this.#has(hash),
      (author) => this.#dependents.on(author).flatMap(({ event }) => this.find(event.hash) ?? []),
      (hash) => this.#skipDropped(hash),
    );
  }

  get account(): string {
    return this.#account;
  }

  /** The highest epoch that an admitted event was written at. */
  get epoch(): number {
    this.#epoch ??= [...this.#inMemory.values()].reduce(
      (max, { event }) => (this.#late.has(event.hash) ? max : Math.max(max, event.epoch)),
      0,
    );
    return this.#epoch;
  }

  /** The number of admitted events, in memory or archived. */
  get size(): number {
    return this.#inMemory.size - this.#late.size + this.history.archive.events.size;
  }

  /** Ids of the sessions that have events in memory. */
  get sessions(): readonly string[] {
    return [...this.#sessions.keys()].sort();
  }

  /**
   * Admits the event if it passes all rules, and otherwise quarantines the bytes with the reason.
   */
  admit(bytes: Uint8Array): Admission {
    const hash = eventHash(bytes);
    if (this.#late.has(hash)) return this.#refuse(bytes, "Closed", hash);
    const admitted = this.#inMemory.get(hash)?.event;
    if (admitted !== undefined) return { status: "known", event: admitted };
    const waiting = this.#pending.get(hash)?.event;
    const reading = waiting === undefined ? readEvent(bytes, EVENT_LIMITS, hash) : undefined;
    if (reading?.ok === false) return this.#refuse(bytes, reading.fault, reading.detail);
    const event = reading?.event ?? waiting;
    if (event === undefined) throw new TypeError("a pending event was not decoded");
    if (this.#has(hash)) return { status: "known", event };
    return this.#admitDecoded(event);
  }

  /** Undoes the admission of an event, as if it had never been offered. */
  withdraw({ hash }: SignedEvent): void {
    const candidate = this.#inMemory.get(hash);
    if (candidate === undefined) return;
    this.#retract([candidate], (gone) => this.#untrack(gone));
  }

  /** Returns the hashes of an author's last events, ordered by {@link rankedEnds}. */
  ends(author: string): readonly string[] {
    return rankedEnds(this.#chains.endsLongestFirst(author), (hash) => this.find(hash));
  }

  hasWholeChain(author: string): boolean {
    return this.#chains.isWhole(author);
  }

  /** Whether the event is unknown here: it is not admitted, pending, dropped or expired. */
  lacks(hash: string): boolean {
    return !this.#has(hash) && !this.#pending.has(hash);
  }

  /** Whether the event is admitted, late, dropped or expired. */
  #has(hash: string): boolean {
    return this.#inMemory.has(hash) || this.#closing.hasDropped(hash) || this.history.has(hash);
  }

  get(hash: string): SignedEvent | undefined {
    return this.#late.has(hash) ? undefined : this.find(hash);
  }

  /**
   * Like {@link get}, but also finds late events: those whose session a snapshot has closed without
   * them.
   */
  find(hash: string): SignedEvent | undefined {
    return this.#inMemory.get(hash)?.event ?? this.history.archive.event(hash);
  }

  /**
   * The buffer of pending events, which are refused now but may be admitted after a membership
   * change. The caller of `drain` trims it once the changes are stored.
   */
  get waiting(): PendingEvents {
    return this.#pending;
  }

  /** The events of a session; an empty index for a session without events. */
  session(session: string): SessionIndex {
    return this.#sessions.get(session) ?? this.history.archive.session(session) ?? EMPTY_SESSION;
  }

  /** Like {@link session}, but includes the archived account events or notes that the filter may match. */
  sessionFor(filter: EventFilter): SessionIndex {
    const { session } = filter;
    const { history } = this;
    if (history.archive.segments.size === 0) return this.session(session);
    const notes = isNoteSession(session) ? history.notes(filter) : [];
    const archived = session === this.#account ? history.accountEvents(filter) : notes;
    if (archived.length === 0) return this.session(session);
    return new SessionIndex([...archived, ...this.session(session).candidates({ session })]);
  }

  /** Returns the events in memory, in order of admission. */
  inMemory(): readonly SignedEvent[] {
    return [...this.#inMemory.values()].map(({ event }) => event);
  }

  /**
   * Returns the data from which {@link resume} restores this index without verifying its events
   * again.
   */
  checkpoint(): Checkpoint {
    const tree = this.shared();
    tree.digest();
    // Save no digests if a session is closed. Which of its events are in the compared set depends
    // on knowing its snapshot's leaves, which a restart may forget.
    const hasClosed = this.sessions.some((id) => this.state.closedRoot(id) !== undefined);
    return {
      constitution: this.state.constitution.hash,
      admitted: [...this.#inMemory.keys()],
      waiting: this.#pending.events().map(({ hash }) => hash),
      succeeded: [...this.#chains.withEvictedSuccessor],
      lengths: [...this.#chains.lengths],
      depths: [...this.session(this.#account).depths()],
      digests: hasClosed ? [] : [...tree.digests].filter(([prefix]) => prefix.length <= 2),
      segments: [...this.history.archive.segments.values()],
      tables: this.history.tables.map(({ bytes }) => bytes),
    };
  }

  /**
   * Fills an empty index from a checkpoint.
   *
   * @returns false if an event is missing or the roster leads to another constitution; then discard the index
   */
  resume(checkpoint: Checkpoint, stored: (hash: string) => SignedEvent | undefined): boolean {
    const { history } = this;
    for (const [at, table] of history.tables.entries())
      table.bytes = checkpoint.tables[at] ?? table.bytes;
    for (const segment of checkpoint.segments) history.archive.segments.set(segment.id, segment);
    for (const hash of checkpoint.succeeded) this.#chains.withEvictedSuccessor.add(hash);
    if (checkpoint.depths.length > 0)
      this.#sessions.set(this.#account, new SessionIndex([], new Map(checkpoint.depths)));
    for (const event of checkpoint.admitted.map(stored)) {
      if (event === undefined) return false;
      this.#load(event);
      this.#chains.add(event);
    }
    for (const event of checkpoint.waiting.map(stored))
      if (event !== undefined) this.#addPending(this.#candidateOf(event));
    for (const [end, length] of checkpoint.lengths) this.#chains.lengths.set(end, length);
    for (const [prefix, digest] of checkpoint.digests) this.shared().digests.set(prefix, digest);
    return this.state.constitution.hash === checkpoint.constitution;
  }

  /**
   * Deletes the events that a quorum has voted to expire, with {@link History.expire}. Their leaves
   * fill gaps in hash chains, which may show that a removed member's pending events precede its
   * removal, so those are checked again. Returns whether any event may have been deleted or
   * admitted.
   */
  expire(): boolean {
    const hasChanged = this.history.expire() || this.#mustRecheckFormerMembers;
    if (hasChanged) this.#recheckFormerMembers();
    this.#mustRecheckFormerMembers = false;
    return hasChanged;
  }

  /** Pairs an event with its parsed payload (`fact`) if it is an account event. */
  #candidateOf(event: SignedEvent): Candidate {
    const form = checkForm(event, this.#account);
    return "reason" in form ? { event } : { event, ...form };
  }

  /** Loads a previously admitted event into memory, without checking it again. */
  #load(event: SignedEvent): void {
    const candidate = this.#candidateOf(event);
    this.#inMemory.set(event.hash, candidate);
    this.#dependents.add(candidate);
    this.#comparedSet?.add(event.hash);
    this.#index(event);
    this.#apply(candidate, true);
  }

  /**
   * Adds an event to the account's state or removes it, without checking other events again. For
   * events that only move into or out of memory.
   */
  #apply({ event, fact }: Candidate, isAdded: boolean): void {
    if (fact === undefined) this.state.changeSession(event, isAdded);
    else this.state.change(event, fact, isAdded);
  }

  /**
   * Removes archived or expired events from memory, without reporting a retraction. Records that
   * each predecessor has a successor, so that it is not mistaken for its author's last event.
   */
  #evict(links: readonly ChainLink[]): void {
    const counted: SignedEvent[] = [];
    const ends = new Set(
      [...groupEvents(this.inMemory(), ({ author }) => author).keys()].flatMap((id) =>
        this.#chains.unsortedEnds(id),
      ),
    );
    // The ends of the authors' hash chains can change only if one of them is removed, or an unseen
    // event fills a gap.
    if (links.some(({ hash }) => ends.has(hash) || !this.#inMemory.has(hash)))
      this.#chains.invalidateAllEnds();
    // Remove the newest first, because the state's ordered folds recompute everything after a
    // removed item.
    for (const { hash, previous } of links.toReversed()) {
      const before = this.#skipDropped(previous);
      if (before !== undefined && !this.history.has(before))
        this.#chains.withEvictedSuccessor.add(before);
      this.#chains.withEvictedSuccessor.delete(hash);
      this.#comparedSet?.delete(hash);
      const candidate = this.#inMemory.get(hash) ?? this.#pending.get(hash);
      if (candidate === undefined) continue;
      this.#untrack(candidate);
      if (!this.#inMemory.delete(hash) || this.#late.delete(hash)) continue;
      this.#apply(candidate, false);
      counted.push(candidate.event);
    }
    for (const [id, events] of groupEvents(counted, ({ session }) => session)) {
      this.#sessions.set(id, this.session(id).without(events));
      if (this.session(id).size === 0) this.#sessions.delete(id);
      this.#invalidateClosed(id);
    }
  }

  /**
   * Whether the author's previous event and, in a protocol session, all parents have arrived. Only
   * such an event may be archived.
   */
  #isLinked({ author, previous, parents, session }: SignedEvent): boolean {
    if (session !== this.#account && !parents.every((hash) => this.#has(hash))) return false;
    const before = this.#skipDropped(previous);
    return (
      before === undefined ||
      this.#inMemory.get(before)?.event.author === author ||
      this.history.has(before)
    );
  }

  /**
   * Follows an author's hash chain back from `from`, and returns the first event that compaction
   * has not dropped.
   */
  #skipDropped(from: string | undefined): string | undefined {
    let hash: string | undefined | typeof unknown = from;
    while (typeof hash === "string" && this.#closing.hasDropped(hash) && !this.#inMemory.has(hash))
      hash = this.#closing.before(hash);
    return hash === unknown ? undefined : hash;
  }

  /** Returns and clears the admissions and retractions since the last call, in order. */
  drain(): readonly Change[] {
    return this.#changes.splice(0);
  }

  /** Returns the set of event hashes that replicas compare. It is built on first use. */
  shared(): HashTree {
    this.#comparedSet ??= new SharedSet(
      {
        hashes: this.#inMemory.keys(),
        tables: [this.history.archive.events, this.history.expired],
        eventsOf: (id) => this.session(id).candidates({ session: id }),
        keptOf: (id) => this.#closing.due(id, this.session(id))?.kept,
      },
      this.sessions.filter((id) => this.state.closedRoot(id) !== undefined),
    );
    return this.#comparedSet.tree();
  }

  /** Returns the Merkle leaves of a session whose events compaction has dropped. */
  closed(session: string): ClosedSession | undefined {
    return this.#closing.compactedLeaves(session);
  }

  /**
   * Drops the events of sessions that snapshots have closed, except their end records and the
   * evidence that those cite. Events that a snapshot does not cover are refused. A session is left
   * alone while one of its events is missing, because it may still arrive.
   * @returns hex ids of the sessions that this call compacted
   */
  compact(): readonly string[] {
    const closed = this.sessions.filter((session) => this.#compactOne(session));
    this.#recheckFormerMembers();
    return closed;
  }

  /**
   * Compacts a session if the Merkle leaves of the snapshot that closed it are known, and all their
   * events have arrived. Returns whether it did.
   */
  #compactOne(session: string): boolean {
    const known = this.#closing.isCompacted(session) ? undefined : this.leavesWhenClosed(session);
    if (known === undefined) return false;
    this.#refuseLate(known);
    if (known.leaves.some((leaf) => !this.#inMemory.has(eventOfLeaf(leaf).hash))) return false;
    this.close(known);
    return true;
  }

  /**
   * Returns the closed sessions that cannot be compacted, because their events here do not match
   * the snapshot.
   */
  unclosed(): readonly UnclosedSession[] {
    return this.sessions.flatMap((session) => {
      const due = this.#closing.due(session, this.session(session));
      if (due === undefined || due.isWhole) return [];
      const loose = due.loose.map(({ hash }) => hash).sort();
      return [{ session, events: due.events.length, loose }];
    });
  }

  /**
   * Returns the leaves that a closed session's snapshot covers, whether or not the session is
   * compacted here.
   */
  leavesWhenClosed(session: string): ClosedSession | undefined {
    // Called for its side effect: it tries to work out the snapshot's Merkle leaves.
    this.#closing.due(session, this.session(session));
    return this.#closing.leavesWhenClosed(session);
  }

  /**
   * Accepts a peer's list of a closed session's Merkle leaves with {@link Closing.learn}, and
   * retracts the session's events that are not among them.
   */
  learnClosed(closed: ClosedSession): boolean {
    if (!this.#closing.learn(closed)) return false;
    this.#refuseLate(closed);
    this.#recheckFormerMembers();
    return true;
  }

  /**
   * Checks the pending events of removed members again, because newly known leaves can link them to
   * their last valid event.
   */
  #recheckFormerMembers(): void {
    for (const member of this.state.constitution.former) {
      const waiting = this.#dependents
        .on(member.id)
        .filter(({ event }) => this.#pending.has(event.hash));
      this.#recheck(
        waiting.filter(({ event }) => this.#chains.isValidAfterRemoval(member, event.hash)),
      );
    }
  }

  /**
   * Compacts a closed session: drops its events, and keeps them out if they arrive later. See
   * {@link compact}.
   */
  close({ session: id, leaves }: ClosedSession): void {
    this.#closing.markCompacted({ session: id, leaves });
    this.#refuseLate({ session: id, leaves });
    this.#dropCompactedEvents(id);
  }

  /** Deletes a closed session's events, except those that survive compaction. */
  #dropCompactedEvents(id: string): void {
    this.#chains.invalidateAllEnds();
    const events = this.session(id).candidates({ session: id });
    const kept = new Set(survivingEvents(events));
    const session = new SessionIndex();
    for (const event of kept) session.add(event);
    this.#sessions.set(id, session);
    for (const { hash } of events.filter((event) => !kept.has(event))) {
      const candidate = this.#inMemory.get(hash);
      this.#inMemory.delete(hash);
      this.#comparedSet?.delete(hash);
      if (candidate !== undefined) this.#dependents.delete(candidate);
    }
  }

  /**
   * Marks as late the session's events that its snapshot does not cover. They are retracted and
   * quarantined, and then added again so that their `previous` links stay known.
   */
  #refuseLate({ session: id, leaves }: ClosedSession): void {
    const counted = new Set(leaves);
    const events = this.session(id).candidates({ session: id });
    const late = events
      .filter((event) => !counted.has(leafOf(event)))
      .flatMap(({ hash }) => this.#inMemory.get(hash) ?? []);
    if (late.length > 0) this.#retract(late, (gone) => this.#untrack(gone));
    for (const candidate of late) {
      this.#add(candidate);
      this.quarantine.add("Closed", candidate.event.hash, candidate.event.bytes);
    }
    this.#invalidateClosed(id);
  }

  /**
   * Applies the admission rules to a new or pending event. An event that a membership change could
   * make valid is quarantined and also kept pending.
   */
  #admitDecoded(event: SignedEvent): Admission {
    const { bytes } = event;
    const form = checkForm(event, this.#account);
    if ("reason" in form) return this.#refuse(bytes, form.reason, form.detail);
    const candidate: Candidate = { event, ...form };
    const refusal = this.#refusalOf(candidate);
    if (refusal !== undefined) {
      if (refusal.mayChange) this.#addPending(candidate);
      return this.#refuse(bytes, refusal.reason, refusal.detail);
    }
    this.#add(candidate);
    if (this.#late.has(event.hash)) return this.#refuse(bytes, "Closed", event.hash);
    return { status: "admitted", event };
  }

  #refusalOf(candidate: Candidate) {
    const { authority } = this.state;
    return authorRefusal(candidate, authority, (member) =>
      this.#countsAfterRemoval(member, candidate.event),
    );
  }

  /**
   * Whether an event of a removed member still counts: it precedes the removal, or is part of an
   * irreversible expiry.
   */
  #countsAfterRemoval(member: FormerMember, event: SignedEvent): boolean {
    return this.history.isPermanent(event) || this.#chains.isValidAfterRemoval(member, event.hash);
  }

  /**
   * Looks up an event's `previous` hash, in the event itself or in the leaf (pair of hashes) that
   * remains of a deleted event.
   */
  readonly #predecessorOf: PredecessorLookup = (hash, author) => {
    const event = this.find(hash) ?? this.#pending.get(hash)?.event;
    if (event === undefined)
      return this.history.expired.has(hash)
        ? this.history.before(hash)
        : this.#closing.before(hash);
    // A chain that leads to another author's event ends there.
    return event.author === author ? event.previous : undefined;
  };

  #addPending(candidate: Candidate): void {
    this.#dependents.add(candidate);
    this.#pending.add(candidate);
  }

  /**
   * Removes an event from the pending buffer and the dependency index, so that it is never
   * readmitted automatically.
   */
  #untrack(candidate: Candidate): void {
    this.#pending.delete(candidate.event.hash);
    this.#dependents.delete(candidate);
  }

  /**
   * Stores an event that has passed admission, as admitted or late, and checks its pending
   * predecessor again.
   */
  #add(candidate: Candidate): void {
    const { event } = candidate;
    this.history.unarchiveFor(event);
    this.#inMemory.set(event.hash, candidate);
    this.#pending.delete(event.hash);
    this.#dependents.add(candidate);
    this.#comparedSet?.add(event.hash);
    this.#chains.add(event);
    if (this.#closing.isLate(event)) {
      this.#late.add(event.hash);
      this.#changes.push({ kind: "late", event });
    } else this.#takeEffect(candidate);
    // A removed member's events count only if a hash chain links them to its last valid one. This
    // event may be the missing link for its pending predecessor.
    const before = event.previous === undefined ? undefined : this.#pending.get(event.previous);
    if (before !== undefined) this.#recheck([before]);
    else if (this.history.bridges(event.previous) && this.state.member(event.author) === undefined)
      this.#mustRecheckFormerMembers = true;
  }

  /**
   * Adds an event to its session's index, and updates the highest epoch and the tracked expiry
   * lists.
   */
  #index(event: SignedEvent): void {
    getOrMake(this.#sessions, event.session, () => new SessionIndex()).add(event);
    this.#invalidateClosed(event.session);
    if (this.#epoch !== undefined) this.#epoch = Math.max(this.#epoch, event.epoch);
    this.history.note(event);
  }

  /**
   * Makes an event take effect: indexes it, reports its admission and updates the account's state.
   */
  #takeEffect({ event, fact }: Candidate): void {
    this.#index(event);
    this.#changes.push({ kind: "admitted", event });
    if (fact === undefined) this.state.changeSession(event, true);
    else this.#changeAccount(event, fact, true);
    // The event was pending when its session was compacted, so compact again to decide whether it
    // stays.
    if (this.#closing.isCompacted(event.session)) this.#dropCompactedEvents(event.session);
  }

  /**
   * Retracts admitted events.
   * @param dispose makes each event pending or forgets it. It runs before other events are checked
   * again, since that could readmit the event
   */
  #retract(candidates: readonly Candidate[], dispose: (candidate: Candidate) => void): void {
    for (const candidate of candidates) {
      const { event, fact } = candidate;
      this.#inMemory.delete(event.hash);
      dispose(candidate);
      this.#comparedSet?.delete(event.hash);
      this.#chains.invalidateEnds(event.author);
      if (this.#late.delete(event.hash)) continue;
      const session = this.session(event.session);
      session.remove(event);
      if (session.size === 0) this.#sessions.delete(event.session);
      this.#invalidateClosed(event.session);
      if (event.epoch === this.#epoch) this.#epoch = undefined;
      this.#changes.push({ kind: "retracted", event });
      if (fact === undefined) this.state.changeSession(event, false);
    }
    for (const { event, fact } of candidates) {
      if (fact !== undefined) this.#changeAccount(event, fact, false);
    }
  }

  /**
   * Invalidates the cached results for a closed session, because the events that survive compaction
   * may have changed.
   */
  #invalidateClosed(session: string): void {
    if (this.state.closedRoot(session) === undefined) return;
    this.#closing.invalidate(session);
    this.#comparedSet?.invalidate(session);
  }

  #changeAccount(event: SignedEvent, fact: AccountFact, isAdded: boolean): void {
    this.#recheckAffected(this.state.change(event, fact, isAdded));
  }

  /**
   * Continues as if the index had been created with this roster (trusted starting membership) of
   * the same account. Events are admitted or retracted to match it.
   */
  adopt(roster: AccountRoster): void {
    const before = this.state.constitution.members;
    const change = this.state.adopt(roster);
    // A roster from a conflicting membership history can give a member's id to another key, so that
    // member's archived events must be checked again.
    const replaced = before
      .map(({ id }) => id)
      .filter(
        (id) => change.changedDependencies.includes(id) && this.state.member(id) !== undefined,
      );
    if (replaced.length > 0) this.history.unarchiveWhere(({ author }) => replaced.includes(author));
    this.#recheckAffected(change);
  }

  /**
   * Unarchives the events that a membership change has invalidated, so that they are retracted like
   * any other.
   */
  #unarchiveRefused(changedDependencies: readonly string[]): void {
    const { state } = this;
    const gone = changedDependencies.filter(
      (id) => (state.member(id) ?? state.authority.known(id)) === undefined,
    );
    if (gone.length === 0) return;
    this.history.unarchiveWhere((event) =>
      dependenciesOf(event)
        .filter((id) => gone.includes(id))
        .some((id) => {
          const former = state.constitution.former.find((member) => member.id === id);
          return former === undefined || !this.#countsAfterRemoval(former, event);
        }),
    );
  }

  /**
   * Handles the consequences of an account change: checks again the events that depend on a changed
   * member or constitution, and the late events of sessions whose snapshot has changed.
   */
  #recheckAffected({ changedDependencies, closed, isRecounted }: AccountChange): void {
    this.#unarchiveRefused(changedDependencies);
    if (isRecounted === true) this.#isRecounted = true;
    // Check again every event that depends on a member or constitution whose status has changed.
    this.#recheck(changedDependencies.flatMap((dependency) => this.#dependents.on(dependency)));
    for (const session of closed) {
      this.history.unarchive(this.history.archive.segmentOf("sessions", session));
      // A vote for an expiry list has the list's hash in place of a session id. An approved list is
      // valid even if its author was removed.
      const expiryList = this.#pending.get(session);
      if (expiryList !== undefined) this.#recheck([expiryList]);
      this.#closing.forget(session);
      this.#comparedSet?.invalidate(session);
      const late = [...this.#late].flatMap((hash) => this.#inMemory.get(hash) ?? []);
      const again = late.filter((each) => each.event.session === session);
      this.#retract(again, (taken) => this.#addPending(taken));
      this.#recheck(again);
    }
  }

  /**
   * Checks the admission of events again. It uses a queue instead of recursion, because each event
   * may admit another, through thousands.
   */
  #recheck(candidates: Iterable<Candidate>): void {
    const isAlreadyRunning = this.#recheckQueue.length > 0;
    for (const candidate of candidates) this.#recheckQueue.push(candidate);
    if (isAlreadyRunning) return;
    for (const candidate of this.#recheckQueue) this.#recheckOne(candidate);
    this.#recheckQueue.length = 0;
    if (this.#isRecounted) this.history.unarchiveNeededVotes();
    this.#isRecounted = false;
  }

  /**
   * Admits a pending event that has become valid, or retracts an admitted one that has become
   * invalid.
   */
  #recheckOne(candidate: Candidate): void {
    const { hash } = candidate.event;
    // An earlier check in the queue may already have admitted or dropped this event.
    const isAdmitted = this.#inMemory.has(hash);
    if (!isAdmitted && !this.#pending.has(hash)) return;
    const isValid = this.#refusalOf(candidate) === undefined;
    if (isValid && !isAdmitted) this.#add(candidate);
    if (!isValid && isAdmitted) this.#retract([candidate], (taken) => this.#addPending(taken));
  }

  #refuse(bytes: Uint8Array, reason: QuarantineReason, detail: string): Admission {
    this.quarantine.add(reason, detail, bytes);
    return { status: "quarantined", reason };
  }
}
