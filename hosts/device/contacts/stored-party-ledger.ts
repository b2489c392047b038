/**
 * The private ledger of one session with contacts (devices of other accounts), backed by the
 * session's file. The session's devices are its *parties*, and its *charter* has their cards and
 * the session's encryption key.
 */
import { isSignedBy } from "../../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { openedStep, readRecord, recordStep } from "../../../runtime/event/record.ts";
import { callerOf } from "../../../runtime/event/session.ts";
import type { Session } from "../../../runtime/event/session.ts";
import { sessionOn } from "../../../runtime/session/journal/opened-session.ts";
import { PartyLedger } from "../../wire/ledger.ts";
import { contactOf, parseCard } from "./card.ts";
import type { Card, FromContact } from "./card.ts";
import type { ContactsContext } from "./context.ts";
import type { StoredSession } from "./files.ts";
import { tagOf } from "./messages.ts";
import type { Charter } from "./messages.ts";

type Nested = Pick<Session, "origin" | "segment">;

export class StoredPartyLedger {
  /** The in-memory ledger. Every event that it admits is written to the file. */
  readonly party: PartyLedger;
  readonly charter: Charter;
  /** The time, in seconds, at which this device learned of the session. */
  readonly since: number;
  /** The hash of the session's id, which names the session's file. */
  readonly tag: string;
  /** The parties' cards, with the starter's first. */
  readonly cards: readonly Card[];
  readonly #context: ContactsContext;
  /** The total size of the stored events, by author. */
  readonly #bytesByAuthor = new Map<string, number>();
  #shelf: "open" | "archive";
  /**
   * False if the next write must replace the whole file: before the first write, after a failed
   * one, and after events were dropped.
   */
  #canAppend: boolean;

  constructor(
    context: ContactsContext,
    shelf: "open" | "archive",
    { charter, since, events, dropped }: StoredSession,
  ) {
    this.#context = context;
    this.#shelf = shelf;
    this.charter = charter;
    this.since = since;
    this.#canAppend = events.length > 0;
    this.tag = tagOf(charter.session);
    this.cards = charter.cards.map(parseCard);
    this.party = new PartyLedger(this.cards, context.device.id, (added) => this.#store(added));
    for (const bytes of events) this.party.restore(bytes);
    this.party.dropped = dropped;
    this.#addToSizes(this.party.events);
  }

  /** The session's devices, as the contacts that the application sees. */
  get parties(): FromContact {
    const all = this.cards.map(contactOf);
    const [starter] = all;
    const contacts = Object.fromEntries(all.map((each) => [each.id, each]));
    const isOwn = starter === undefined || starter.id === this.#context.device.id;
    return isOwn ? { contacts } : { contact: starter, contacts };
  }

  get isAborted(): boolean {
    const status = this.party.ledger.state.session(this.charter.session)?.status;
    return status === "Aborted" || status === "TimedOut";
  }

  /**
   * True if this device has written an event other than an abort. A device that has only declined,
   * which it does with an abort, has not taken part.
   */
  get hasTakenPart(): boolean {
    const { id } = this.#context.device;
    return this.party.events.some(
      ({ author, step }) => author === id && recordStep(step)?.kind !== "aborted",
    );
  }

  get size(): number {
    return [...this.#bytesByAuthor.values()].reduce((sum, bytes) => sum + bytes, 0);
  }

  /**
   * Admits events from an inbox. It silently drops those of an author whose stored events have
   * reached `limits.bytesPerParty`.
   */
  receive(events: readonly SignedEvent[]): void {
    const { bytesPerParty } = this.#context.limits;
    this.party.receive(
      events.filter(({ author }) => (this.#bytesByAuthor.get(author) ?? 0) < bytesPerParty),
    );
  }

  /**
   * Returns true if this device signed the event but does not have it. Unless it may have dropped
   * the event, the device was restored from a backup.
   */
  hasForgotten(event: SignedEvent): boolean {
    const { id, signing } = this.#context.device;
    if (event.author !== id || this.party.knows(event)) return false;
    // A party could also replay this device's events from other sessions.
    const sessions = [event.session, ...this.#nesting(event).map(({ origin }) => callerOf(origin))];
    return sessions.includes(this.charter.session) && isSignedBy(event, signing.publicKey);
  }

  /**
   * Returns true if a segment around the event may have been dropped too long ago to be remembered.
   * A loop's latest segment is never dropped.
   */
  mayHaveDropped(event: SignedEvent): boolean {
    if (this.party.dropped === undefined) return false;
    const segments = this.#nesting(event).flatMap(({ segment }) => segment ?? []);
    return this.party.events.some((each) => {
      const other = each.step === openedStep ? this.#nesting(each)[0]?.segment : undefined;
      return segments.some(({ loop, index }) => other?.loop === loop && other.index > index);
    });
  }

  /**
   * Deletes the delivered events of finished segments (the nested sessions in which an unbounded
   * loop runs), and returns their indexes. The next write then replaces the file.
   * @param delivered returns how many leading events need no further sending
   */
  dropPassed(delivered: () => number): readonly number[] {
    const gone = this.party.dropPassed(delivered);
    if (gone.length === 0) return gone;
    this.#canAppend = false;
    this.#bytesByAuthor.clear();
    this.#addToSizes(this.party.events);
    return gone;
  }

  archive(): void {
    this.#shelf = "archive";
    this.#store([]);
  }

  /** Returns the event's session and then its callers, as far as they are known. */
  #nesting(event: SignedEvent): readonly Nested[] {
    const { ledger } = this.party;
    const record = readRecord(event);
    const sessions: Nested[] = [];
    let next: Nested | undefined =
      record.kind === "opened"
        ? { ...record.session, origin: record.origin }
        : sessionOn(ledger, event.session);
    while (next !== undefined) {
      sessions.push(next);
      const caller = callerOf(next.origin);
      next = caller === undefined ? undefined : sessionOn(ledger, caller);
    }
    return sessions;
  }

  #store(added: readonly SignedEvent[]): void {
    const { files } = this.#context;
    const { charter, since } = this;
    const isAppend = this.#canAppend && this.#shelf === "open";
    const events = (isAppend ? added : [...this.party.events, ...added]).map(({ bytes }) => bytes);
    this.#canAppend = false;
    if (isAppend) files.append(this.tag, events);
    else files.write(this.#shelf, { charter, since, events, dropped: this.party.dropped });
    this.#canAppend = true;
    this.#addToSizes(added);
  }

  #addToSizes(events: readonly SignedEvent[]): void {
    for (const { author, bytes } of events)
      this.#bytesByAuthor.set(author, (this.#bytesByAuthor.get(author) ?? 0) + bytes.length);
  }
}
