/**
 * The private ledger of one session between parties that share no account, such as a client and a
 * server. Its parties are fixed, and it holds no account events. A *stream* (an unbounded loop)
 * runs as a series of *segments*, each a session of its own, and the events of finished segments
 * are dropped to bound the ledger's size.
 */
import * as v from "valibot";
import { byName } from "../../runtime/event/by-name.ts";
import { CONTINUED } from "../../runtime/event/continued.ts";
import { EVENT_LIMITS, readEvent } from "../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import type { OpenedSession } from "../../runtime/event/session.ts";
import { FixedLedger } from "../../runtime/ledger/fixed.ts";
import type { WriteEvents } from "../../runtime/ledger/memory.ts";
import { obsoleteSessions } from "../../runtime/ledger/obsolete-segments.ts";
import { fixSealingKeys } from "../../runtime/session/parties/sealing.ts";
import { rosterOf } from "../../runtime/session/parties/roster.ts";
import type { Party } from "../../runtime/session/parties/roster.ts";

/** The summary that a ledger keeps of the stream segments that it has dropped. */
export const droppedShape = v.object({
  /**
   * The number of dropped events by author. `last` has the hash of each author's last dropped
   * event.
   */
  counts: byName(v.number()),
  last: byName(v.string()),
  /**
   * The ids of the dropped sessions, in one list for each of the most recent drops. They are kept
   * to recognise those sessions' events if a peer sends them again.
   */
  sessions: v.array(v.array(v.string())),
});

export type Dropped = v.InferOutput<typeof droppedShape>;

/**
 * The number of recent drops whose session ids are remembered. It exceeds the number of segments
 * that a peer keeps, and so could send again.
 */
const REMEMBERED_DROPS = 40;

export class PartyLedger {
  readonly ledger: FixedLedger;
  /** The ledger's events, in the order of admission. */
  readonly events: SignedEvent[] = [];
  /** The root session, set by its opening event. */
  session: OpenedSession | undefined;
  /** The id of the only session that may be opened, if it is known in advance. */
  expected: string | undefined;
  readonly #parties: readonly Party[];
  readonly #self: string;
  #dropped: Dropped | undefined;
  /**
   * True if a role has finished a segment of an unbounded loop since the last `dropPassed`.
   * Otherwise that method skips its search for events to drop.
   */
  #mayDrop = false;

  /**
   * @param self the id of the local party, whose events are never accepted from a peer
   * @param store makes events durable before anything acts on them
   */
  constructor(parties: readonly Party[], self: string, store?: WriteEvents) {
    this.#parties = parties;
    this.#self = self;
    this.ledger = new FixedLedger(rosterOf(parties), (events) => {
      store?.(events);
      for (const event of events) this.#add(event);
    });
    fixSealingKeys(this.ledger, parties);
  }

  get dropped(): Dropped | undefined {
    return this.#dropped;
  }

  set dropped(dropped: Dropped | undefined) {
    this.#dropped = dropped;
    this.ledger.expired = new Set(dropped?.sessions.flat());
    this.ledger.hasGaps = dropped !== undefined;
  }

  /**
   * Drops the events of the finished segments of unbounded loops, once no party needs them any
   * more. A segment with an undelivered event is kept.
   * @param delivered returns how many of `events`, counted from the start, need not be sent any
   * more
   * @returns the indexes that the dropped events had in `events`
   */
  dropPassed(delivered: () => number = () => Infinity): readonly number[] {
    if (!this.#mayDrop) return [];
    this.#mayDrop = false;
    const { events } = this;
    const obsolete = new Set(obsoleteSessions(events));
    for (const { session } of events.slice(delivered())) obsolete.delete(session);
    const droppedEvents = events.filter(({ session }) => obsolete.has(session));
    const positions = events.flatMap(({ session }, at) => (obsolete.has(session) ? at : []));
    if (droppedEvents.length === 0) return positions;
    const { counts = {}, last = {}, sessions = [] } = this.#dropped ?? {};
    this.dropped = {
      counts: countsOf(droppedEvents, counts),
      last: {
        ...last,
        ...Object.fromEntries(droppedEvents.map(({ author, hash }) => [author, hash])),
      },
      sessions: [...sessions, [...obsolete]].slice(-REMEMBERED_DROPS),
    };
    this.ledger.drop(droppedEvents);
    for (const event of events.splice(0)) if (!obsolete.has(event.session)) events.push(event);
    return positions;
  }

  /** Returns true if the ledger has the event, or has dropped its session. */
  knows({ hash, session }: SignedEvent): boolean {
    return this.ledger.get(hash) !== undefined || this.ledger.hasExpired(session);
  }

  /** Adds an event that was stored earlier, without storing it again. */
  restore(bytes: Uint8Array): void {
    const admission = this.ledger.restore(bytes);
    if (admission.status === "admitted") this.#add(admission.event);
  }

  /** Like `receive`, for encoded events. Returns false, admitting none, if any is malformed. */
  receiveBytes(encoded: readonly Uint8Array[]): boolean {
    const read = readEvents(encoded);
    return read.length === encoded.length && this.receive(read);
  }

  /**
   * Admits the other parties' events of this session and its nested sessions. Returns true if the
   * ledger now has them all.
   */
  receive(events: readonly SignedEvent[]): boolean {
    // Admit the opening event alone first, since `#mayAdmit` accepts other events only once the
    // session is known.
    const batches = this.session === undefined ? [events.slice(0, 1), events.slice(1)] : [events];
    for (const batch of batches)
      this.ledger.receive(batch.filter((event) => this.#mayAdmit(event)));
    return events.every((event) => this.knows(event));
  }

  #add(event: SignedEvent): void {
    this.events.push(event);
    this.#mayDrop ||= event.type === CONTINUED;
    this.session ??= rootOpenedBy(event);
  }

  /**
   * Returns true if a received event may be admitted: another party of this ledger wrote it, and it
   * opens no second root session. The first event must be a valid opening.
   */
  #mayAdmit(event: SignedEvent): boolean {
    const { author, session, authorization } = event;
    const ids = this.#parties.map(({ id }) => id);
    if (author === this.#self || !ids.includes(author)) return false;
    // Refuse account events, and events signed with a voting or guardian key, since the parties
    // share no account.
    if (session === this.ledger.account || authorization.kind !== "device") return false;
    const opened = rootOpenedBy(event);
    if (this.session !== undefined) return opened === undefined || session === this.session.id;
    if (session !== (this.expected ?? session)) return false;
    // The opening must give every member of the roster a role, so that nobody can read the session
    // without taking part.
    const players = new Set(Object.values(opened?.participants ?? {}).flat());
    return players.size === ids.length && ids.every((id) => players.has(id));
  }
}

/** Counts the events of each author, adding to earlier counts. */
export function countsOf(
  events: readonly SignedEvent[],
  earlier: Readonly<Record<string, number>> = {},
): Record<string, number> {
  const counts = new Map(Object.entries(earlier));
  for (const { author } of events) counts.set(author, (counts.get(author) ?? 0) + 1);
  return Object.fromEntries(counts);
}

/** Decodes events, omitting malformed ones. */
export function readEvents(encoded: readonly Uint8Array[]): readonly SignedEvent[] {
  return encoded.flatMap((bytes) => {
    const reading = readEvent(bytes, EVENT_LIMITS);
    return reading.ok ? [reading.event] : [];
  });
}

/** Returns the bytes of as many leading events as fit in one message. */
export function firstBatch(
  events: readonly Pick<SignedEvent, "bytes">[],
  maxBytes: number = 2 * EVENT_LIMITS.maxBytes,
): Uint8Array[] {
  let size = 0;
  const end = events.findIndex(({ bytes }) => (size += bytes.length) > maxBytes);
  return events.slice(0, end < 0 ? undefined : end).map(({ bytes }) => bytes);
}

/**
 * Returns the session that an event opens, unless it is a nested session or the event is no
 * opening.
 */
export function rootOpenedBy(event: SignedEvent): OpenedSession | undefined {
  const record = event.step === openedStep ? readRecord(event) : undefined;
  return record?.kind === "opened" && record.origin.kind === "opened" ? record.session : undefined;
}
