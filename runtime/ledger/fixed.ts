/**
 * An in-memory ledger for a fixed set of members, none of whom has a vote. Nobody can join or leave
 * and no session can be compacted, so admission is final and the compaction methods do nothing. It
 * refuses account events (membership changes, locks, counters and snapshots), and otherwise behaves
 * like a `MemoryLedger`, in far less code for a browser bundle.
 */
import { accountEvents } from "../../dsl/model/event.ts";
import type { AccountRoster } from "../account/authority.ts";
import { FixedState } from "../account/fixed-state.ts";
import { EVENT_LIMITS, type SignedEvent, eventHash, readEvent } from "../event/envelope.ts";
import { getOrMake } from "../get-or-make.ts";
import type { Admission, Refusal } from "./admission.ts";
import { type EventFilter, checkFilter } from "./filter.ts";
import type { Ledger } from "./ledger.ts";
import type { WriteEvents } from "./memory.ts";
import { Quarantine, type QuarantineReason, type Quarantined } from "./quarantine.ts";
import { envelopeRefusal, memberRefusal, stepRefusal } from "./refusals.ts";
import { type Fork, SessionIndex, type Slot } from "./session-index.ts";
import { type EventListener, EventTopics, type Scope } from "./topics.ts";
import { AuthorChains, rankedEnds } from "./author-chains.ts";
import { notStoredError } from "./unstored.ts";

export class FixedLedger implements Ledger {
  readonly account: string;
  readonly state: FixedState;
  /** Parties compare their versions when they connect. */
  readonly assumesCurrentFormat: boolean = true;
  /** The ids of recently dropped sessions, whose events are refused. */
  expired: ReadonlySet<string> = new Set();
  /**
   * Set once events have been dropped, now or before a restart, which leaves gaps in the authors'
   * hash chains.
   */
  hasGaps = false;
  readonly #writeEvents: WriteEvents;
  readonly #events = new Map<string, SignedEvent>();
  readonly #sessions = new Map<string, SessionIndex>();
  readonly #quarantine = new Quarantine();
  readonly #topics = new EventTopics();
  readonly #chains = new AuthorChains(
    (hash, author) => (this.get(hash)?.author === author ? this.get(hash)?.previous : undefined),
    (hash) => this.#events.has(hash),
    (author) => [...this.#events.values()].filter((event) => event.author === author),
  );

  constructor(roster: AccountRoster, store: WriteEvents) {
    this.account = roster.account;
    this.state = new FixedState(roster);
    this.#writeEvents = store;
  }

  get epoch(): number {
    return [...this.#events.values()].reduce((max, { epoch }) => Math.max(max, epoch), 0);
  }

  /** @throws ProtocolError `Storage` if the event cannot be stored, and then nothing has changed */
  append(bytes: Uint8Array): Admission {
    const added: SignedEvent[] = [];
    const admission = this.#admit(bytes, added);
    this.#commit(added);
    return admission;
  }

  /** Like {@link append}, for several decoded events that are stored in one write. */
  receive(events: readonly SignedEvent[]): void {
    const added: SignedEvent[] = [];
    for (const event of events) this.#admit(event.bytes, added, event);
    this.#commit(added);
  }

  /** Loads a stored event. No subscriber is notified. */
  restore(bytes: Uint8Array): Admission {
    return this.#admit(bytes, []);
  }

  /** Forgets whole sessions. No subscriber is notified. */
  drop(events: readonly SignedEvent[]): void {
    for (const event of events) {
      this.#events.delete(event.hash);
      this.#sessions.delete(event.session);
      this.state.change(event, false);
    }
    this.#chains.invalidateAllEnds();
  }

  hasExpired(session: string): boolean {
    return this.expired.has(session);
  }

  get(hash: string): SignedEvent | undefined {
    return this.#events.get(hash);
  }

  lacks(hash: string): boolean {
    return !this.#events.has(hash);
  }

  events(filter: EventFilter): readonly SignedEvent[] {
    checkFilter(filter);
    return this.recentEvents(filter);
  }

  recentEvents(filter: EventFilter): readonly SignedEvent[] {
    return this.#session(filter.session).select(filter);
  }

  ordered(session: string, events: readonly SignedEvent[]): readonly SignedEvent[] {
    return this.#session(session).ordered(events);
  }

  heads(session: string): readonly string[] {
    return this.#session(session).heads();
  }

  nextNonce(author: string, session: string): number {
    return this.#session(session).nextNonce(author);
  }

  /**
   * Returns the author's last events. With gaps its chain cannot be followed, so the event admitted
   * last is taken as the only end.
   */
  ends(author: string): readonly string[] {
    if (this.hasGaps)
      return [...this.#events.values()]
        .filter((each) => each.author === author)
        .slice(-1)
        .map(({ hash }) => hash);
    return rankedEnds(this.#chains.endsLongestFirst(author), (hash) => this.get(hash));
  }

  equivocation(slot: Slot): readonly string[] {
    return this.#session(slot.session).equivocation(slot);
  }

  forks(session: string): readonly Fork[] {
    return this.#session(session).forks();
  }

  closed(): undefined {
    return undefined;
  }

  compact(): readonly never[] {
    return [];
  }

  unclosed(): readonly never[] {
    return [];
  }

  learnClosed(): boolean {
    return false;
  }

  quarantined(): readonly Quarantined[] {
    return this.#quarantine.list();
  }

  subscribe(listener: EventListener, scope?: Scope): () => void {
    return this.#topics.subscribe("admitted", listener, scope);
  }

  /** Does nothing, because this ledger never retracts an event. */
  onRetract(): () => void {
    return () => undefined;
  }

  #session(id: string): SessionIndex {
    return this.#sessions.get(id) ?? new SessionIndex();
  }

  /**
   * Checks an event, and if it is new and valid indexes it and pushes it onto `added`. It is not
   * stored or published yet.
   * @param decoded the event in `bytes`, if the caller has already decoded it
   */
  #admit(bytes: Uint8Array, added: SignedEvent[], decoded?: SignedEvent): Admission {
    const refuse = (reason: QuarantineReason, detail: string): Admission => {
      this.#quarantine.add(reason, detail, bytes);
      return { status: "quarantined", reason };
    };
    const hash = decoded?.hash ?? eventHash(bytes);
    const known = this.get(hash);
    if (known !== undefined) return { status: "known", event: known };
    const reading = decoded
      ? ({ ok: true, event: decoded } as const)
      : readEvent(bytes, EVENT_LIMITS, hash);
    if (!reading.ok) return refuse(reading.fault, reading.detail);
    const { event } = reading;
    if (this.hasExpired(event.session)) return refuse("Closed", hash);
    const refusal = this.#refusal(event);
    if (refusal !== undefined) return refuse(refusal.reason, refusal.detail);
    this.#events.set(hash, event);
    this.#chains.add(event);
    getOrMake(this.#sessions, event.session, () => new SessionIndex()).add(event);
    this.state.change(event, true);
    added.push(event);
    return { status: "admitted", event };
  }

  #refusal(event: SignedEvent): Refusal | undefined {
    const { type, author } = event;
    if (accountEvents.has(type))
      return { reason: "NotAuthorized", detail: `${type} needs an account` };
    const member = this.state.member(author);
    return (
      envelopeRefusal(event, this.account) ??
      stepRefusal(event) ??
      (member ? memberRefusal(event, member) : { reason: "UnknownAuthor", detail: author })
    );
  }

  /** Stores the events before any subscriber sees them, or else withdraws them. */
  #commit(events: readonly SignedEvent[]): void {
    try {
      if (events.length > 0) this.#writeEvents(events);
    } catch (cause) {
      for (const event of events.toReversed()) {
        this.#events.delete(event.hash);
        this.#chains.invalidateEnds(event.author);
        this.#session(event.session).remove(event);
        this.state.change(event, false);
      }
      throw notStoredError(cause);
    }
    this.#topics.publish(events.map((event) => ({ kind: "admitted", event })));
  }
}
