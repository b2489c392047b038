/** The truth of a replica: every event that passed admission, and nothing else. */

import type { AccountFact } from "../account/events.ts";
import type { AccountRoster } from "../account/authority.ts";
import { type AccountChange, AccountState } from "../account/state.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import {
  type Admission,
  type Candidate,
  DependentEvents,
  Waiting,
  authorRefusal,
  objectionTo,
  dependenciesOf,
} from "./admission.ts";
import { Closing, type UnclosedSession } from "./closing.ts";
import type { HashTree } from "./hash-tree.ts";
import { Quarantine, type QuarantineReason } from "./quarantine.ts";
import { SessionIndex } from "./session-index.ts";
import { SharedSet } from "./shared-set.ts";
import { type ClosedSession, eventOfLeaf, keptOf, leafOf } from "./snapshot.ts";
import type { Change } from "./topics.ts";
import { type Before, AuthorChains, rankedEnds, unknown } from "./author-chains.ts";
import { History, type Link } from "./archive/history.ts";
import { grouped } from "./grouped.ts";
import type { Checkpoint } from "./archive/checkpoint.ts";
import type { EventFilter } from "./filter.ts";
import type { FormerMember } from "../account/constitution.ts";

const EMPTY_SESSION = new SessionIndex();

/**
 * Which of the events that it was offered are in the index depends on the set of them and on where the
 * replica starts, not on the order: an event whose author is not known yet waits, and one that does not
 * count of an author who has left is taken back. A missing parent is no reason to wait.
 */
export class EventIndex {
  readonly quarantine = new Quarantine();
  readonly state: AccountState;
  readonly history: History;
  readonly #account: string;
  /** The events in memory, by hash. */
  readonly #here = new Map<string, Candidate>();
  /** Those that their closed session did not have: they only tell what their author wrote before. */
  readonly #late = new Set<string>();
  readonly #resting = new DependentEvents();
  /** Those that may yet be admitted. */
  readonly #waiting = new Waiting((candidate) => this.#resting.delete(candidate));
  readonly #trails: AuthorChains;
  readonly #sessions = new Map<string, SessionIndex>();
  readonly #closing: Closing;
  readonly #changes: Change[] = [];
  /** Those to be weighed again. */
  readonly #open: Candidate[] = [];
  /** To be found out anew where absent. */
  #epoch: number | undefined = 0;
  #shared: SharedSet | undefined;
  #mayAdmitFormer = false;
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
      get: (hash) => this.#here.get(hash)?.event,
      ends: (author) => this.#trails.endsOf(author),
      isLinked: (event) => this.#isLinked(event),
      load: (event) => {
        this.#trails.succeeded.add(event.hash);
        this.#load(event);
      },
      evict: (events) => this.#evict(events),
    });
    this.#closing = new Closing(this.state);
    this.#trails = new AuthorChains(
      this.#before,
      (hash) => this.#has(hash),
      (author) => this.#resting.on(author).flatMap(({ event }) => this.find(event.hash) ?? []),
      (hash) => this.#undropped(hash),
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
    return this.#here.size - this.#late.size + this.history.archive.events.size;
  }

  /** Ids of the sessions that have events in memory. */
  get sessions(): readonly string[] {
    return [...this.#sessions.keys()].sort();
  }

  /** Adds the event if it passes; quarantines the bytes with the reason if it does not. */
  admit(bytes: Uint8Array): Admission {
    const hash = eventHash(bytes);
    if (this.#late.has(hash)) return this.#refuse(bytes, "Closed", hash);
    const admitted = this.#here.get(hash)?.event;
    if (admitted !== undefined) return { status: "known", event: admitted };
    const waiting = this.#waiting.get(hash)?.event;
    const reading = waiting === undefined ? readEvent(bytes, EVENT_LIMITS, hash) : undefined;
    if (reading?.ok === false) return this.#refuse(bytes, reading.fault, reading.detail);
    const event = reading?.event ?? waiting;
    if (event === undefined) throw new TypeError("an event that waits was not read");
    if (this.#has(hash)) return { status: "known", event };
    return this.#weigh(event);
  }

  /** Forgets an event that was admitted last, as if nobody had offered it. */
  withdraw({ hash }: SignedEvent): void {
    const candidate = this.#here.get(hash);
    if (candidate === undefined) return;
    this.#retract([candidate], (gone) => this.#drop(gone));
  }

  /** As {@link rankedEnds}. */
  ends(author: string): readonly string[] {
    return rankedEnds(this.#trails.ends(author), (hash) => this.find(hash));
  }

  /** Whether the event would be news: it is neither here, nor does it wait, nor was it dropped. */
  lacks(hash: string): boolean {
    return !this.#has(hash) && !this.#waiting.has(hash);
  }

  #has(hash: string): boolean {
    return this.#here.has(hash) || this.#closing.hasDropped(hash) || this.history.has(hash);
  }

  get(hash: string): SignedEvent | undefined {
    return this.#late.has(hash) ? undefined : this.find(hash);
  }

  /** As {@link get}, and those that came too late for their session. */
  find(hash: string): SignedEvent | undefined {
    return this.#here.get(hash)?.event ?? this.history.archive.event(hash);
  }

  /** Those that may yet be admitted. Whoever drains the changes trims it when they are stored. */
  get waiting(): Waiting {
    return this.#waiting;
  }

  /** The events of a session; an empty index for a session without events. */
  session(session: string): SessionIndex {
    return this.#sessions.get(session) ?? this.history.archive.session(session) ?? EMPTY_SESSION;
  }

  /** As {@link session}, with the archived account events that the filter may match. */
  sessionFor(filter: EventFilter): SessionIndex {
    const { session } = filter;
    const archived = session === this.#account ? this.history.accountEvents(filter) : [];
    if (archived.length === 0) return this.session(session);
    return new SessionIndex([...archived, ...this.session(session).candidates({ session })]);
  }

  /** In order of admission. */
  inMemory(): readonly SignedEvent[] {
    return [...this.#here.values()].map(({ event }) => event);
  }

  checkpoint(): Checkpoint {
    const tree = this.shared();
    tree.digest();
    // What is shared of a closed session depends on leaves that a restart may forget.
    const hasClosed = this.sessions.some((id) => this.state.closedRoot(id) !== undefined);
    return {
      constitution: this.state.constitution.hash,
      admitted: [...this.#here.keys()],
      waiting: this.#waiting.events().map(({ hash }) => hash),
      succeeded: [...this.#trails.succeeded],
      lengths: [...this.#trails.lengths],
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
    for (const hash of checkpoint.succeeded) this.#trails.succeeded.add(hash);
    if (checkpoint.depths.length > 0)
      this.#sessions.set(this.#account, new SessionIndex([], new Map(checkpoint.depths)));
    for (const event of checkpoint.admitted.map(stored)) {
      if (event === undefined) return false;
      this.#load(event);
      this.#trails.add(event);
    }
    for (const event of checkpoint.waiting.map(stored))
      if (event !== undefined) this.#wait(this.#candidateOf(event));
    for (const [end, length] of checkpoint.lengths) this.#trails.lengths.set(end, length);
    for (const [prefix, digest] of checkpoint.digests) this.shared().digests.set(prefix, digest);
    return this.state.constitution.hash === checkpoint.constitution;
  }

  /** As {@link History.expire}. The new links may admit events of former members. */
  expire(): boolean {
    const hasChanged = this.history.expire() || this.#mayAdmitFormer;
    if (hasChanged) this.#weighFormer();
    this.#mayAdmitFormer = false;
    return hasChanged;
  }

  #candidateOf(event: SignedEvent): Candidate {
    const objection = objectionTo(event, this.#account);
    return "reason" in objection ? { event } : { event, ...objection };
  }

  /** Puts an event into memory that was admitted before. */
  #load(event: SignedEvent): void {
    const candidate = this.#candidateOf(event);
    this.#here.set(event.hash, candidate);
    this.#resting.add(candidate);
    this.#shared?.add(event.hash);
    this.#index(event);
    this.#apply(candidate, true);
  }

  #apply({ event, fact }: Candidate, isHere: boolean): void {
    if (fact === undefined) this.state.changeSession(event, isHere);
    else this.state.change(event, fact, isHere);
  }

  #evict(links: readonly Link[]): void {
    const counted: SignedEvent[] = [];
    const ends = new Set(
      [...grouped(this.inMemory(), ({ author }) => author).keys()].flatMap((id) =>
        this.#trails.endsOf(id),
      ),
    );
    if (links.some(({ hash }) => ends.has(hash) || !this.#here.has(hash))) this.#trails.relink();
    // Newest first: the folds of the state remove from their end cheaply.
    for (const { hash, previous } of links.toReversed()) {
      const before = this.#undropped(previous);
      if (before !== undefined && !this.history.has(before)) this.#trails.succeeded.add(before);
      this.#trails.succeeded.delete(hash);
      this.#shared?.delete(hash);
      const candidate = this.#here.get(hash) ?? this.#waiting.get(hash);
      if (candidate === undefined) continue;
      this.#drop(candidate);
      if (!this.#here.delete(hash) || this.#late.delete(hash)) continue;
      this.#apply(candidate, false);
      counted.push(candidate.event);
    }
    for (const [id, events] of grouped(counted, ({ session }) => session)) {
      this.#sessions.set(id, this.session(id).without(events));
      if (this.session(id).size === 0) this.#sessions.delete(id);
      this.#lookAnew(id);
    }
  }

  #isLinked({ author, previous, parents, session }: SignedEvent): boolean {
    if (session !== this.#account && !parents.every((hash) => this.#has(hash))) return false;
    const before = this.#undropped(previous);
    return (
      before === undefined ||
      this.#here.get(before)?.event.author === author ||
      this.history.has(before)
    );
  }

  #undropped(from: string | undefined): string | undefined {
    let hash: string | undefined | typeof unknown = from;
    while (typeof hash === "string" && this.#closing.hasDropped(hash) && !this.#here.has(hash))
      hash = this.#closing.before(hash);
    return hash === unknown ? undefined : hash;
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
        tables: [this.history.archive.events, this.history.expired],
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
    this.#trails.relink();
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
    return authorRefusal(candidate, authority, (member) => this.#counts(member, candidate.event));
  }

  #counts(member: FormerMember, event: SignedEvent): boolean {
    return this.history.isPermanent(event) || this.#trails.counts(member, event.hash);
  }

  /** What the author of an event wrote before it. */
  readonly #before: Before = (hash, author) => {
    const event = this.find(hash) ?? this.#waiting.get(hash)?.event;
    if (event === undefined)
      return this.history.expired.has(hash)
        ? this.history.before(hash)
        : this.#closing.before(hash);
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
    this.history.unarchiveFor(event);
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
    else if (this.history.bridges(event.previous) && this.state.member(event.author) === undefined)
      this.#mayAdmitFormer = true;
  }

  #index(event: SignedEvent): void {
    getOrMake(this.#sessions, event.session, () => new SessionIndex()).add(event);
    this.#lookAnew(event.session);
    if (this.#epoch !== undefined) this.#epoch = Math.max(this.#epoch, event.epoch);
    this.history.note(event);
  }

  #count({ event, fact }: Candidate): void {
    this.#index(event);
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
    const before = this.state.constitution.members;
    const change = this.state.adopt(roster);
    // A roster from another branch can give a member's id to another key.
    const replaced = before
      .map(({ id }) => id)
      .filter((id) => change.vouchers.includes(id) && this.state.member(id) !== undefined);
    if (replaced.length > 0) this.history.unarchiveWhere(({ author }) => replaced.includes(author));
    this.#reconsider(change);
  }

  /** Brings back the archived events that no longer count, so that they are retracted like any other. */
  #unarchiveRefused(vouchers: readonly string[]): void {
    const { state } = this;
    const gone = vouchers.filter(
      (id) => (state.member(id) ?? state.authority.known(id)) === undefined,
    );
    if (gone.length === 0) return;
    this.history.unarchiveWhere((event) =>
      dependenciesOf(event)
        .filter((id) => gone.includes(id))
        .some((id) => {
          const former = state.constitution.former.find((member) => member.id === id);
          return former === undefined || !this.#counts(former, event);
        }),
    );
  }

  #reconsider({ vouchers, closed, isRecounted }: AccountChange): void {
    this.#unarchiveRefused(vouchers);
    if (isRecounted === true) this.#isRecounted = true;
    // The word of these counts otherwise than before: so does what rests on it.
    this.#weighAgain(vouchers.flatMap((voucher) => this.#resting.on(voucher)));
    for (const session of closed) {
      this.history.unarchive(this.history.archive.segmentOf("sessions", session));
      const manifest = this.#waiting.get(session);
      if (manifest !== undefined) this.#weighAgain([manifest]);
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
    for (const candidate of candidates) this.#open.push(candidate);
    if (isBusy) return;
    for (const candidate of this.#open) this.#weighOne(candidate);
    this.#open.length = 0;
    if (this.#isRecounted) this.history.unarchiveNeededVotes();
    this.#isRecounted = false;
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
