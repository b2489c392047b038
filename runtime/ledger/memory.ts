/**
 * The standard `Ledger` implementation. It holds events in memory, and persists them through an
 * optional callback.
 */

import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { AccountView } from "../account/state.ts";
import { EVENT_LIMITS, type SignedEvent, readEvent } from "../event/envelope.ts";
import type { AccountRoster } from "../account/authority.ts";
import type { Constitution } from "../account/constitution.ts";
import type { Fork, Slot } from "./session-index.ts";
import type { UnclosedSession } from "./closing.ts";
import type { Admission } from "./admission.ts";
import { EventIndex } from "./event-index.ts";
import { type EventFilter, checkFilter } from "./filter.ts";
import type { HashTree } from "./hash-tree.ts";
import type { Ledger } from "./ledger.ts";
import type { QuarantineReason, Quarantined } from "./quarantine.ts";
import { SessionKeys } from "./session-keys.ts";
import type { ClosedSession } from "./snapshot.ts";
import { type Change, type EventListener, EventTopics, type Scope } from "./topics.ts";
import { notStoredError } from "./unstored.ts";
import type { History } from "./archive/history.ts";
import type { SessionState } from "../account/sessions.ts";

/** Stores events durably before it returns. If it throws, the events are not admitted. */
export type WriteEvents = (events: readonly SignedEvent[]) => void;

/** Another replica to which this one forwards new events. */
export interface Peer {
  /**
   * The peer's device id. A peer without one receives all events, and is never listed in `sentTo`.
   */
  readonly id?: string;
  /** Sends new events, in order of admission, with the ids of all peers that receive them. */
  readonly send: (events: readonly SignedEvent[], sentTo: readonly string[]) => void;
}

/**
 * Hooks by which a device notices that it runs from an old copy of its state, such as a restored
 * backup, and stops writing.
 */
export interface WriteGuard {
  /** Throws to refuse a local write. */
  readonly beforeAppend: () => void;
  /** Called for each new event from a peer, before any subscriber. */
  readonly onReceive: (event: SignedEvent) => void;
}

/** @tier advanced */
export class MemoryLedger implements Ledger {
  /** @internal */
  syncDeferred: (() => void) | undefined;
  /** @internal */
  readonly sessionKeys: SessionKeys = new SessionKeys((session, step) =>
    this.index.session(session).select({ session, step }),
  );
  protected readonly index: EventIndex;
  #guard: WriteGuard | undefined;
  #assumesCurrentFormat = false;
  readonly #store: WriteEvents | undefined;
  readonly #topics = new EventTopics();
  readonly #peers = new Set<Peer>();
  readonly #notStoredListeners = new Set<(error: ProtocolError) => void>();
  /**
   * Events that became admissible through another change, but could not be stored. They are retried
   * with the next change.
   */
  readonly #unstored: SignedEvent[] = [];

  /** @param store persists admitted events. Without it, they exist only in memory */
  constructor(roster: AccountRoster, store?: WriteEvents) {
    this.index = new EventIndex(roster);
    this.index.state.decrypt = this.sessionKeys.decrypt;
    this.#store = store;
  }

  get account(): string {
    return this.index.account;
  }

  get epoch(): number {
    return this.index.epoch;
  }

  get state(): AccountView {
    return this.index.state;
  }

  /** The number of admitted events, including archived ones. */
  get size(): number {
    return this.index.size;
  }

  /** Ids of the sessions that have events. */
  sessions(): readonly string[] {
    return [...this.index.sessions, ...this.history.archive.sessions.keys("")].sort();
  }

  /** @internal The archived and expired events. */
  get history(): History {
    return this.index.history;
  }

  /** @internal Like `state.sessions`, but may omit finished sessions. */
  recentSessions(): readonly SessionState[] {
    return this.index.state.recentSessions().filter(({ id }) => !this.hasExpired(id));
  }

  /** @internal */
  isArchived(session: string): boolean {
    return this.history.archive.sessions.has(session);
  }

  /** @internal */
  archivedOpenings(): readonly SignedEvent[] {
    return this.history.archive.openings();
  }

  /**
   * @internal Whether the session with this id, or the event with this hash, was deleted by age.
   */
  hasExpired(id: string): boolean {
    return this.history.expiredIds.has(id) || this.history.expired.has(id);
  }

  /** @internal */
  get assumesCurrentFormat(): boolean {
    return this.#assumesCurrentFormat;
  }

  /** @internal Declares that every device of the account runs in this process. */
  assumeCurrentFormat(): this {
    this.#assumesCurrentFormat = true;
    return this;
  }

  /** @internal */
  guardWith(guard: WriteGuard): void {
    this.#guard = guard;
  }

  /** @throws ProtocolError `Storage` if the event cannot be stored; the ledger is then unchanged */
  append(bytes: Uint8Array): Admission {
    this.#guard?.beforeAppend();
    if (this.#continuesExpired(bytes)) return { status: "quarantined", reason: "Closed" };
    const admission = this.index.admit(bytes);
    this.#commit([admission], []);
    return admission;
  }

  /**
   * Admits a batch of events from a peer, and stores them in one write.
   * @param sentTo ids of the peers that have them already
   * @throws ProtocolError `Storage` if they cannot be stored; the ledger is then unchanged
   */
  receive(events: readonly Uint8Array[], sentTo: readonly string[]): void {
    const admissions = events.map((bytes) => this.index.admit(bytes));
    for (const each of admissions)
      if (each.status === "admitted") this.#guard?.onReceive(each.event);
    try {
      this.#commit(admissions, sentTo);
    } catch (error) {
      if (error instanceof ProtocolError && error.code === "Storage")
        for (const listener of this.#notStoredListeners) listener(error);
      throw error;
    }
  }

  /** @internal Calls back whenever `receive` cannot store a peer's events. Returns a function that unsubscribes. */
  onNotStored(listener: (error: ProtocolError) => void): () => void {
    this.#notStoredListeners.add(listener);
    return () => void this.#notStoredListeners.delete(listener);
  }

  /**
   * Continues as if the ledger had been opened with this roster.
   *
   * @internal
   */
  adopt(roster: AccountRoster): void {
    this.index.adopt(roster);
    this.#commit([], []);
  }

  /**
   * Returns the rival constitutions (membership configurations): those that also won a quorum, in
   * place of one that this replica has adopted.
   */
  rivals(): readonly Constitution[] {
    return this.index.state.authority.rivals;
  }

  /** Loads a stored event, without storing it again or notifying subscribers. */
  restore(bytes: Uint8Array): Admission {
    const admission = this.index.admit(bytes);
    this.index.expire();
    this.index.drain();
    this.index.waiting.trim();
    return admission;
  }

  /** Marks a session as compacted when the ledger is reopened. */
  restoreClosed(closed: ClosedSession): void {
    this.index.close(closed);
    this.index.drain();
    this.index.waiting.trim();
  }

  get(hash: string): SignedEvent | undefined {
    const event = this.index.get(hash);
    return event && this.sessionKeys.decrypt(event);
  }

  /** Like `get`, but also finds events that their session's snapshot does not cover. */
  find(hash: string): SignedEvent | undefined {
    return this.index.find(hash);
  }

  events(filter: EventFilter): readonly SignedEvent[] {
    checkFilter(filter);
    return this.index.sessionFor(filter).select(filter, this.sessionKeys.decrypt);
  }

  /** @internal Like `events`, but omits archived notes and account events, such as superseded lock votes. */
  recentEvents(filter: EventFilter): readonly SignedEvent[] {
    return this.index.session(filter.session).select(filter, this.sessionKeys.decrypt);
  }

  ordered(session: string, events: readonly SignedEvent[]): readonly SignedEvent[] {
    return this.index.session(session).ordered(events);
  }

  heads(session: string): readonly string[] {
    return this.index.session(session).heads();
  }

  nextNonce(author: string, session: string): number {
    return this.index.session(session).nextNonce(author);
  }

  ends(author: string): readonly string[] {
    return this.index.ends(author);
  }

  /** @internal */
  hasWholeChain(author: string): boolean {
    return this.index.hasWholeChain(author);
  }

  equivocation(slot: Slot): readonly string[] {
    return this.index
      .sessionFor({ session: slot.session, step: slot.step, iteration: slot.iteration })
      .equivocation(slot);
  }

  forks(session: string): readonly Fork[] {
    return this.index.sessionFor({ session }).forks();
  }

  closed(session: string): ClosedSession | undefined {
    return this.index.closed(session);
  }

  compact(): readonly string[] {
    const closed = this.index.compact();
    this.#commit([], []);
    return closed;
  }

  unclosed(): readonly UnclosedSession[] {
    return this.index.unclosed();
  }

  learnClosed(closed: ClosedSession): boolean {
    const matchesRoot = this.index.learnClosed(closed);
    this.#commit([], []);
    return matchesRoot;
  }

  /**
   * Returns the Merkle leaves of the events that a closed session's snapshot covers, whether or not
   * the session is compacted here.
   */
  leavesWhenClosed(session: string): ClosedSession | undefined {
    return this.index.leavesWhenClosed(session);
  }

  /** Returns the set of event hashes that replicas compare. */
  shared(): HashTree {
    return this.index.shared();
  }

  /** Whether the event is unknown here: it is not admitted, pending, dropped or expired. */
  lacks(hash: string): boolean {
    return this.index.lacks(hash);
  }

  /** Returns the pending events, which may be admitted later. */
  waiting(): readonly SignedEvent[] {
    return [...this.index.waiting.events(), ...this.#unstored];
  }

  quarantined(): readonly Quarantined[] {
    return this.index.quarantine.list();
  }

  /** Adds unusable input to the quarantine list. */
  refuse(reason: QuarantineReason, detail: string, bytes?: Uint8Array): void {
    this.index.quarantine.add(reason, detail, bytes);
  }

  subscribe(listener: EventListener, scope?: Scope): () => void {
    return this.#topics.subscribe("admitted", listener, scope);
  }

  onRetract(listener: EventListener, scope?: Scope): () => void {
    return this.#topics.subscribe("retracted", listener, scope);
  }

  /**
   * Forwards each new event to the peer, unless it is known to have it. Returns a function that
   * disconnects.
   */
  connect(peer: Peer): () => void {
    this.#peers.add(peer);
    return () => void this.#peers.delete(peer);
  }

  /**
   * Commits the index's pending changes: stores the new events, forwards them and notifies
   * subscribers. If storing fails, the events are withdrawn unseen.
   */
  #commit(admissions: readonly Admission[], sentTo: readonly string[]): void {
    for (const { bytes } of this.#unstored.splice(0)) this.index.admit(bytes);
    const changes = this.index.drain();
    const events = changes.filter(({ kind }) => kind !== "retracted").map(({ event }) => event);
    if (events.length > 0) {
      this.#storeOrWithdraw(events, changes, admissions);
      // Forward the events before any subscriber can write events that follow them.
      this.#forward(events, sentTo);
    }
    this.index.waiting.trim();
    this.publish(changes);
    // Events may expire only after the votes for their expiry are stored. An expiry can admit
    // pending events, which need a commit of their own.
    if (this.index.expire()) this.#commit([], []);
  }

  /**
   * Whether the bytes are a new event in an expired session, one whose events were deleted by age.
   * `append` refuses those: the device no longer knows what it signed there, so it could
   * equivocate.
   */
  #continuesExpired(bytes: Uint8Array): boolean {
    if (this.history.expiredIds.size === 0) return false;
    const reading = readEvent(bytes, EVENT_LIMITS);
    return reading.ok && this.hasExpired(reading.event.session) && this.lacks(reading.event.hash);
  }

  /** Notifies the subscribers, in the order of the changes. */
  protected publish(changes: readonly Change[]): void {
    const { decrypt } = this.sessionKeys;
    this.#topics.publish(changes.map(({ kind, event }) => ({ kind, event: decrypt(event) })));
  }

  /** Stores new events. If the write fails, undoes their admission and throws a `Storage` error. */
  #storeOrWithdraw(
    events: readonly SignedEvent[],
    changes: readonly Change[],
    admissions: readonly Admission[],
  ): void {
    try {
      this.#store?.(events);
    } catch (cause) {
      for (const admission of admissions.toReversed()) {
        if (admission.status === "admitted") this.index.withdraw(admission.event);
      }
      this.#withdrawIndirectAdmissions(changes);
      throw notStoredError(cause);
    }
  }

  /**
   * Completes the rollback of a failed write. The failed events may have admitted pending ones, for
   * example by adding their author. Those are withdrawn too, and queued in `#unstored`. An event
   * that was admitted before the write and is not readmitted by the rollback is published as
   * retracted.
   */
  #withdrawIndirectAdmissions(changes: readonly Change[]): void {
    const wasAdmittedBefore = new Map<SignedEvent, boolean>();
    let latest = [...changes, ...this.index.drain()];
    while (latest.length > 0) {
      for (const { kind, event } of latest) {
        if (!wasAdmittedBefore.has(event)) wasAdmittedBefore.set(event, kind === "retracted");
      }
      for (const { event } of latest) {
        if (wasAdmittedBefore.get(event) === true || this.index.find(event.hash) === undefined)
          continue;
        this.index.withdraw(event);
        this.#unstored.push(event);
      }
      latest = [...this.index.drain()];
    }
    this.index.waiting.trim();
    const gone = [...wasAdmittedBefore].filter(
      ([{ hash }, was]) => was && this.index.get(hash) === undefined,
    );
    this.publish(gone.map(([event]) => ({ kind: "retracted", event })));
  }

  /**
   * Forwards events to the peers not listed in `sentTo`. In a full mesh each peer then gets an
   * event once, from its author, and in a sparser network events are relayed.
   */
  #forward(events: readonly SignedEvent[], sentTo: readonly string[]): void {
    const unsent: Peer[] = [];
    for (const peer of this.#peers)
      if (peer.id === undefined || !sentTo.includes(peer.id)) unsent.push(peer);
    if (unsent.length === 0) return;
    const ids = [...this.#peers].map(({ id }) => id).filter((id) => id !== undefined);
    const all = [...new Set(ids.concat(sentTo))];
    for (const { send } of unsent) send(events, all);
  }
}
