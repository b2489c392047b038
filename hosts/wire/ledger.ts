/** The private ledger of one session between parties. Its roster is fixed, and it holds no account events. */
import * as v from "valibot";
import { byName } from "../../runtime/event/by-name.ts";
import { CONTINUED } from "../../runtime/event/continued.ts";
import { EVENT_LIMITS, readEvent } from "../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import type { OpenedSession } from "../../runtime/event/session.ts";
import { FixedLedger } from "../../runtime/ledger/fixed.ts";
import { assumeCurrentFormat } from "../../runtime/ledger/format-support.ts";
import type { WriteEvents } from "../../runtime/ledger/memory.ts";
import { obsoleteSessions } from "../../runtime/ledger/obsolete-segments.ts";
import { fixSealingKeys } from "../../runtime/session/parties/sealing.ts";
import { rosterOf } from "../../runtime/session/parties/roster.ts";
import type { Party } from "../../runtime/session/parties/roster.ts";

/** What a ledger knows of the stream segments that it has dropped. */
export const droppedShape = v.object({
  /** By author: how many events, and the hash of the last. */
  counts: byName(v.number()),
  last: byName(v.string()),
  /** The sessions of the latest drops. A peer may send their events again. */
  sessions: v.array(v.array(v.string())),
});

export type Dropped = v.InferOutput<typeof droppedShape>;

/** More than a peer keeps. */
const REMEMBERED_DROPS = 40;

export class PartyLedger {
  readonly ledger: FixedLedger;
  /** In the order of admission. */
  readonly events: SignedEvent[] = [];
  /** Set by the first opening event. */
  session: OpenedSession | undefined;
  /** If set, no other session can be opened. */
  expected: string | undefined;
  readonly #parties: readonly Party[];
  readonly #self: string;
  #dropped: Dropped | undefined;
  /** A role has left a segment since the last look. */
  #mayDrop = false;

  /** @param store makes events durable before anything acts on them */
  constructor(parties: readonly Party[], self: string, store?: WriteEvents) {
    this.#parties = parties;
    this.#self = self;
    this.ledger = assumeCurrentFormat(
      new FixedLedger(rosterOf(parties), (events) => {
        store?.(events);
        for (const event of events) this.#add(event);
      }),
    );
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
   * Drops the segments of streams that no party needs any more.
   *
   * @param delivered the number of events, from the first, that need not be sent any more
   * @returns the positions that the dropped events had
   */
  dropPassed(delivered: () => number = () => Infinity): readonly number[] {
    if (!this.#mayDrop) return [];
    this.#mayDrop = false;
    const { events } = this;
    const passed = new Set(obsoleteSessions(events));
    for (const { session } of events.slice(delivered())) passed.delete(session);
    const gone = events.filter(({ session }) => passed.has(session));
    const positions = events.flatMap(({ session }, at) => (passed.has(session) ? at : []));
    if (gone.length === 0) return positions;
    const { counts = {}, last = {}, sessions = [] } = this.#dropped ?? {};
    this.dropped = {
      counts: countsOf(gone, counts),
      last: { ...last, ...Object.fromEntries(gone.map(({ author, hash }) => [author, hash])) },
      sessions: [...sessions, [...passed]].slice(-REMEMBERED_DROPS),
    };
    this.ledger.drop(gone);
    for (const event of events.splice(0)) if (!passed.has(event.session)) events.push(event);
    return positions;
  }

  /** Whether the event is here, or no longer needed. */
  knows({ hash, session }: SignedEvent): boolean {
    return this.ledger.get(hash) !== undefined || this.ledger.hasExpired(session);
  }

  restore(bytes: Uint8Array): void {
    const admission = this.ledger.restore(bytes);
    if (admission.status === "admitted") this.#add(admission.event);
  }

  /** Like `receive`, for events that may be malformed. */
  receiveBytes(encoded: readonly Uint8Array[]): boolean {
    const read = readEvents(encoded);
    return read.length === encoded.length && this.receive(read);
  }

  /** Admits the other parties' events of this session and its calls. Returns whether the ledger now has them all. */
  receive(events: readonly SignedEvent[]): boolean {
    const batches = this.session === undefined ? [events.slice(0, 1), events.slice(1)] : [events];
    for (const batch of batches) this.ledger.receive(batch.filter((event) => this.#belongs(event)));
    return events.every((event) => this.knows(event));
  }

  #add(event: SignedEvent): void {
    this.events.push(event);
    this.#mayDrop ||= event.type === CONTINUED;
    this.session ??= rootOpenedBy(event);
  }

  #belongs(event: SignedEvent): boolean {
    const { author, session, authorization } = event;
    const ids = this.#parties.map(({ id }) => id);
    if (author === this.#self || !ids.includes(author)) return false;
    if (session === this.ledger.account || authorization.kind !== "device") return false;
    const opened = rootOpenedBy(event);
    if (this.session !== undefined) return opened === undefined || session === this.session.id;
    if (session !== (this.expected ?? session)) return false;
    // No member of the roster may read along without a role.
    const players = new Set(Object.values(opened?.participants ?? {}).flat());
    return players.size === ids.length && ids.every((id) => players.has(id));
  }
}

/** The number of events of each author, added to earlier counts. */
export function countsOf(
  events: readonly SignedEvent[],
  earlier: Readonly<Record<string, number>> = {},
): Record<string, number> {
  const counts = new Map(Object.entries(earlier));
  for (const { author } of events) counts.set(author, (counts.get(author) ?? 0) + 1);
  return Object.fromEntries(counts);
}

/** Leaves out malformed events. */
export function readEvents(encoded: readonly Uint8Array[]): readonly SignedEvent[] {
  return encoded.flatMap((bytes) => {
    const reading = readEvent(bytes, EVENT_LIMITS);
    return reading.ok ? [reading.event] : [];
  });
}

/** The bytes of the first events that fit into one message. */
export function firstBatch(
  events: readonly Pick<SignedEvent, "bytes">[],
  maxBytes: number = 2 * EVENT_LIMITS.maxBytes,
): Uint8Array[] {
  let size = 0;
  const end = events.findIndex(({ bytes }) => (size += bytes.length) > maxBytes);
  return events.slice(0, end < 0 ? undefined : end).map(({ bytes }) => bytes);
}

function rootOpenedBy(event: SignedEvent): OpenedSession | undefined {
  const record = event.step === openedStep ? readRecord(event) : undefined;
  return record?.kind === "opened" && record.origin.kind === "opened" ? record.session : undefined;
}
