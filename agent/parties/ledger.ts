/** The private ledger of one session between parties. Its roster is fixed, and it holds no account events. */
import { EVENT_LIMITS, readEvent } from "../../runtime/event/envelope.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { openedStep, readRecord } from "../../runtime/event/record.ts";
import type { Session } from "../../runtime/event/session.ts";
import { FixedLedger } from "../../runtime/ledger/fixed.ts";
import { assumeCurrentFormat } from "../../runtime/ledger/format-support.ts";
import type { WriteEvents } from "../../runtime/ledger/memory.ts";
import { fixSealingKeys } from "../../runtime/parties/sealing.ts";
import { rosterOf } from "../../runtime/parties/roster.ts";
import type { Party } from "../../runtime/parties/roster.ts";

export class PartyLedger {
  readonly ledger: FixedLedger;
  /** In the order of admission. */
  readonly events: SignedEvent[] = [];
  /** Set by the first opening event. */
  session: Omit<Session, "account" | "origin"> | undefined;
  /** If set, no other session can be opened. */
  expected: string | undefined;
  readonly #parties: readonly Party[];
  readonly #self: string;

  /** @param store makes events durable before anything acts on them */
  constructor(parties: readonly Party[], self: string, store?: WriteEvents) {
    [this.#parties, this.#self] = [parties, self];
    this.ledger = assumeCurrentFormat(
      new FixedLedger(rosterOf(parties), (events) => {
        store?.(events);
        for (const event of events) this.#add(event);
      }),
    );
    fixSealingKeys(this.ledger, parties);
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
    const opening = this.session === undefined ? 1 : 0;
    for (const batch of [events.slice(0, opening), events.slice(opening)])
      this.ledger.receive(batch.filter((event) => this.#belongs(event)).map(({ bytes }) => bytes));
    return events.every(({ hash }) => this.ledger.get(hash) !== undefined);
  }

  #add(event: SignedEvent): void {
    this.events.push(event);
    this.session ??= openedBy(event);
  }

  #belongs(event: SignedEvent): boolean {
    const { author, session, authorization } = event;
    const ids = this.#parties.map(({ id }) => id);
    if (author === this.#self || !ids.includes(author)) return false;
    if (session === this.ledger.account || authorization.kind !== "device") return false;
    const opened = openedBy(event);
    if (this.session !== undefined) return opened === undefined || session === this.session.id;
    if (session !== (this.expected ?? session)) return false;
    // No member of the roster may read along without a role.
    const players = new Set(Object.values(opened?.participants ?? {}).flat());
    return players.size === ids.length && ids.every((id) => players.has(id));
  }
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

function openedBy(event: SignedEvent): PartyLedger["session"] {
  const record = event.step === openedStep ? readRecord(event) : undefined;
  return record?.kind === "opened" && record.origin.kind === "opened" ? record.session : undefined;
}
