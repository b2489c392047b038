/** The truth of a replica: every event that passed admission, and nothing else. */

import type { AccountFact } from "../account/events.ts";
import type { AccountRoster } from "../account/authority.ts";
import { type AccountChange, AccountState } from "../account/state.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../event/envelope.ts";
import { getOrMake } from "../event/get-or-make.ts";
import {
  type Admission,
  type Candidate,
  Resting,
  Waiting,
  authorRefusal,
  objectionTo,
} from "./admission.ts";
import { Closing, type UnclosedSession } from "./closing.ts";
import type { HashTree } from "./hash-tree.ts";
import { Quarantine, type QuarantineReason } from "./quarantine.ts";
import { SessionIndex } from "./session-index.ts";
import { SharedSet } from "./shared-set.ts";
import { type ClosedSession, eventOfLeaf, keptOf, leafOf } from "./snapshot.ts";
import type { Change } from "./topics.ts";
import { type Before, Trails } from "./trails.ts";
import { FORMAT_SESSION } from "../format/version.ts";

const EMPTY_SESSION = new SessionIndex();

/**
 * Which of the events that it was offered are in the index depends on the set of them and on where the
 * replica starts, not on the order: an event whose author is not known yet waits, and one that does not
 * count of an author who has left is taken back. A missing parent is no reason to wait.
 */
export class EventIndex {
  readonly quarantine = new Quarantine();
  readonly state: AccountState;
  readonly #account: string;
  /** All that are here, by hash. */
  readonly #here = new Map<string, Candidate>();
  /** Those that their closed session did not have: they only tell what their author wrote before. */
  readonly #late = new Set<string>();
  readonly #resting = new Resting();
  /** Those that may yet be admitted. */
  readonly #waiting = new Waiting((candidate) => this.#resting.delete(candidate));
  readonly #trails: Trails;
  readonly #sessions = new Map<string, SessionIndex>();
  readonly #closing: Closing;
  readonly #changes: Change[] = [];
  /** Those to be weighed again. */
  readonly #open: Candidate[] = [];
  /** To be found out anew where absent. */
  #epoch: number | undefined = 0;
  #shared: SharedSet | undefined;

  constructor(roster: AccountRoster) {
    this.#account = roster.account;
    this.state = new AccountState(roster);
    this.#closing = new Closing(this.state);
    this.#trails = new Trails(
      this.#before,
      (hash) => this.#here.has(hash) || this.#closing.hasDropped(hash),
      (author) => this.#resting.on(author).flatMap(({ event }) => this.find(event.hash) ?? []),
    );
  }

  get account(): string {
    return this.#account;
  }

  /** The highest epoch that an admitted event was written at. */
  get epoch(): number {
    this.#epoch ??= [...this.#here.values()].reduce(
      (max, { event }) => (this.#late.has(event.hash) ? max : Math.max(max, event.epoch)),
      0,
    );
    return this.#epoch;
  }

  /** How many events there are. */
  get size(): number {
    return this.#here.size - this.#late.size;
  }

  /** Ids of the sessions that have events. */
  get sessions(): readonly string[] {
    return [...this.#sessions.keys()].sort();
  }

  /** Adds the event if it passes; quarantines the bytes with the reason if it does not. */
  admit(bytes: Uint8Array): Admission {
    const hash = eventHash(bytes);
    if (this.#late.has(hash)) return this.#refuse(bytes, "Closed", hash);
    const admitted = this.get(hash);
    if (admitted !== undefined) return { status: "known", event: admitted };
    const waiting = this.#waiting.get(hash)?.event;
    const reading = waiting === undefined ? readEvent(bytes, EVENT_LIMITS, hash) : undefined;
    if (reading?.ok === false) return this.#refuse(bytes, reading.fault, reading.detail);
    const event = reading?.event ?? waiting;
    if (event === undefined) throw new TypeError("an event that waits was not read");
    if (this.#closing.hasDropped(hash)) return { status: "known", event };
    return this.#weigh(event);
  }

  /** Forgets an event that was admitted last, as if nobody had offered it. */
  withdraw({ hash }: SignedEvent): void {
    const candidate = this.#here.get(hash);
    if (candidate === undefined) return;
    this.#retract([candidate], (gone) => this.#drop(gone));
  }

  /** As {@link Trails.ends}. A format advertisement comes last: it may have been written before catching up. */
  ends(author: string): readonly string[] {
    const rank = (hash: string): number => (this.find(hash)?.session === FORMAT_SESSION ? 1 : 0);
    return this.#trails.ends(author).toSorted((a, b) => rank(a) - rank(b));
  }

  /** Whether the event would be news: it is neither here, nor does it wait, nor was it dropped. */
  lacks(hash: string): boolean {
    return !this.#here.has(hash) && !this.#waiting.has(hash) && !this.#closing.hasDropped(hash);
  }

  get(hash: string): SignedEvent | undefined {
    return this.#late.has(hash) ? undefined : this.find(hash);
  }

  /** As {@link get}, and those that came too late for their session. */
  find(hash: string): SignedEvent | undefined {
    return this.#here.get(hash)?.event;
  }

  /** Those that may yet be admitted. Whoever drains the changes trims it when they are stored. */
  get waiting(): Waiting {
    return this.#waiting;
  }

  /** The events of a session; an empty index for a session without events. */
  session(session: string): SessionIndex {
    return this.#sessions.get(session) ?? EMPTY_SESSION;
  }

  /** What changed since this was last asked, in the order in which it did. */
  drain(): readonly Change[] {
    return this.#changes.splice(0);
  }

  /** The hashes of what other replicas should have too; made when the first of them asks. */
  shared(): HashTree {
    this.#shared ??= new SharedSet(
      {
        hashes: this.#here.keys(),
        eventsOf: (id) => this.session(id).candidates({ session: id }),
        keptOf: (id) => this.#closing.due(id, this.session(id))?.kept,
      },
      this.sessions.filter((id) => this.state.closedRoot(id) !== undefined),
    );
    return this.#shared.tree();
  }

  /** As {@link Closing.closed}. */
  closed(session: string): ClosedSession | undefined {
    return this.#closing.closed(session);
  }

  /**
   * Drops the events of sessions that the account's snapshots have closed, but for how they ended and the
   * evidence for that. An event that the snapshot does not cover is refused. A session of which this
   * replica lacks an event is left alone: it may be on its way.
   *
   * @returns hex ids of the sessions that were closed now
   */
  compact(): readonly string[] {
    const closed = this.sessions.filter((session) => this.#compactOne(session));
    this.#weighFormer();
    return closed;
  }

  #compactOne(session: string): boolean {
    const known = this.#closing.isClosed(session) ? undefined : this.leavesWhenClosed(session);
    if (known === undefined) return false;
    this.#refuseLate(known);
    if (known.leaves.some((leaf) => !this.#here.has(eventOfLeaf(leaf).hash))) return false;
    this.close(known);
    return true;
  }

  /** Sessions that the account has closed, and that cannot be dropped here. */
  unclosed(): readonly UnclosedSession[] {
    return this.sessions.flatMap((session) => {
      const due = this.#closing.due(session, this.session(session));
      if (due === undefined || due.isWhole) return [];
      const loose = due.loose.map(({ hash }) => hash).sort();
      return [{ session, events: due.events.length, loose }];
    });
  }

  /** What a session had when the account closed it, whether it is dropped here yet or not. */
  leavesWhenClosed(session: string): ClosedSession | undefined {
    this.#closing.due(session, this.session(session));
    return this.#closing.leavesWhenClosed(session);
  }

  /** As {@link Closing.learn}; what the session did not have is taken back. */
  learnClosed(closed: ClosedSession): boolean {
    if (!this.#closing.learn(closed)) return false;
    this.#refuseLate(closed);
    this.#weighFormer();
    return true;
  }

  /** Of somebody who has left, more may count once it is known what a closed session had. */
  #weighFormer(): void {
    for (const member of this.state.constitution.former) {
      const waiting = this.#resting
        .on(member.id)
        .filter(({ event }) => this.#waiting.has(event.hash));
      this.#weighAgain(waiting.filter(({ event }) => this.#trails.counts(member, event.hash)));
    }
  }

  /** Drops a session's events, or keeps them out if they are yet to come; see {@link compact}. */
  close({ session: id, leaves }: ClosedSession): void {
    this.#closing.close({ session: id, leaves });
    this.#refuseLate({ session: id, leaves });
    this.#dropRest(id);
  }

  #dropRest(id: string): void {
    this.#trails.settle();
    const events = this.session(id).candidates({ session: id });
    const kept = new Set(keptOf(events));
    const session = new SessionIndex();
    for (const event of kept) session.add(event);
    this.#sessions.set(id, session);
    for (const { hash } of events.filter((event) => !kept.has(event))) {
      const candidate = this.#here.get(hash);
      this.#here.delete(hash);
      this.#shared?.delete(hash);
      if (candidate !== undefined) this.#resting.delete(candidate);
    }
  }

  /** What a session did not have when the account closed it does not count. */
  #refuseLate({ session: id, leaves }: ClosedSession): void {
    const counted = new Set(leaves);
    const events = this.session(id).candidates({ session: id });
    const late = events
      .filter((event) => !counted.has(leafOf(event)))
      .flatMap(({ hash }) => this.#here.get(hash) ?? []);
    if (late.length > 0) this.#retract(late, (gone) => this.#drop(gone));
    for (const candidate of late) {
      this.#add(candidate);
      this.quarantine.add("Closed", candidate.event.hash, candidate.event.bytes);
    }
    this.#lookAnew(id);
  }

  #weigh(event: SignedEvent): Admission {
    const { bytes } = event;
    const objection = objectionTo(event, this.#account);
    if ("reason" in objection) return this.#refuse(bytes, objection.reason, objection.detail);
    const candidate: Candidate = { event, ...objection };
    const refusal = this.#refusalOf(candidate);
    if (refusal !== undefined) {
      if (refusal.mayChange) this.#wait(candidate);
      return this.#refuse(bytes, refusal.reason, refusal.detail);
    }
    this.#add(candidate);
    if (this.#late.has(event.hash)) return this.#refuse(bytes, "Closed", event.hash);
    return { status: "admitted", event };
  }

  #refusalOf(candidate: Candidate) {
    const { authority } = this.state;
    return authorRefusal(candidate, authority, (member, hash) => this.#trails.counts(member, hash));
  }

  /** What the author of an event wrote before it. */
  readonly #before: Before = (hash, author) => {
    const event = this.find(hash) ?? this.#waiting.get(hash)?.event;
    if (event === undefined) return this.#closing.before(hash);
    // A trail that leads to another author's event ends there.
    return event.author === author ? event.previous : undefined;
  };

  #wait(candidate: Candidate): void {
    this.#resting.add(candidate);
    this.#waiting.add(candidate);
  }

  /** It will not come back by itself. */
  #drop(candidate: Candidate): void {
    this.#waiting.delete(candidate.event.hash);
    this.#resting.delete(candidate);
  }

  #add(candidate: Candidate): void {
    const { event } = candidate;
    this.#here.set(event.hash, candidate);
    this.#waiting.delete(event.hash);
    this.#resting.add(candidate);
    this.#shared?.add(event.hash);
    this.#trails.add(event);
    if (this.#closing.isLate(event)) {
      this.#late.add(event.hash);
      this.#changes.push({ kind: "late", event });
    } else this.#count(candidate);
    // Of somebody who has left, what came before this one counts too.
    const before = event.previous === undefined ? undefined : this.#waiting.get(event.previous);
    if (before !== undefined) this.#weighAgain([before]);
  }

  #count({ event, fact }: Candidate): void {
    getOrMake(this.#sessions, event.session, () => new SessionIndex()).add(event);
    this.#lookAnew(event.session);
    if (this.#epoch !== undefined) this.#epoch = Math.max(this.#epoch, event.epoch);
    this.#changes.push({ kind: "admitted", event });
    if (fact === undefined) this.state.changeSession(event, true);
    else this.#changeAccount(event, fact, true);
    // It waited while its session was closed, and may be one of those that stay.
    if (this.#closing.isClosed(event.session)) this.#dropRest(event.session);
  }

  /**
   * Takes events back.
   *
   * @param leave what becomes of each: before others are looked at, which could let it in again
   */
  #retract(candidates: readonly Candidate[], leave: (candidate: Candidate) => void): void {
    for (const candidate of candidates) {
      const { event, fact } = candidate;
      this.#here.delete(event.hash);
      leave(candidate);
      this.#shared?.delete(event.hash);
      this.#trails.takeBack(event.author);
      if (this.#late.delete(event.hash)) continue;
      const session = this.session(event.session);
      session.remove(event);
      if (session.size === 0) this.#sessions.delete(event.session);
      this.#lookAnew(event.session);
      if (event.epoch === this.#epoch) this.#epoch = undefined;
      this.#changes.push({ kind: "retracted", event });
      if (fact === undefined) this.state.changeSession(event, false);
    }
    for (const { event, fact } of candidates) {
      if (fact !== undefined) this.#changeAccount(event, fact, false);
    }
  }

  /** Of a session that the account has closed, other events may stay than before. */
  #lookAnew(session: string): void {
    if (this.state.closedRoot(session) === undefined) return;
    this.#closing.lookAnew(session);
    this.#shared?.lookAnew(session);
  }

  #changeAccount(event: SignedEvent, fact: AccountFact, isHere: boolean): void {
    this.#reconsider(this.state.change(event, fact, isHere));
  }

  /** Starts from another roster of the same account. */
  adopt(roster: AccountRoster): void {
    this.#reconsider(this.state.adopt(roster));
  }

  #reconsider({ vouchers, closed }: AccountChange): void {
    // The word of these counts otherwise than before: so does what rests on it.
    this.#weighAgain(vouchers.flatMap((voucher) => this.#resting.on(voucher)));
    for (const session of closed) {
      this.#closing.forget(session);
      this.#shared?.lookAnew(session);
      const late = [...this.#late].flatMap((hash) => this.#here.get(hash) ?? []);
      const again = late.filter((each) => each.event.session === session);
      this.#retract(again, (taken) => this.#wait(taken));
      this.#weighAgain(again);
    }
  }

  /** One after the other: each may let another in, and so on through thousands. */
  #weighAgain(candidates: Iterable<Candidate>): void {
    const isBusy = this.#open.length > 0;
    this.#open.push(...candidates);
    if (isBusy) return;
    for (const candidate of this.#open) this.#weighOne(candidate);
    this.#open.length = 0;
  }

  #weighOne(candidate: Candidate): void {
    const { hash } = candidate.event;
    // Another, of which this one's change was the cause, may have seen to it.
    const isHere = this.#here.has(hash);
    if (!isHere && !this.#waiting.has(hash)) return;
    const isGood = this.#refusalOf(candidate) === undefined;
    if (isGood && !isHere) this.#add(candidate);
    if (!isGood && isHere) this.#retract([candidate], (taken) => this.#wait(taken));
  }

  #refuse(bytes: Uint8Array, reason: QuarantineReason, detail: string): Admission {
    this.quarantine.add(reason, detail, bytes);
    return { status: "quarantined", reason };
  }
}
