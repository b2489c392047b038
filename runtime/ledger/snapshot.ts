/**
 * Snapshots for compaction. A quorum votes for the account's state hash and, for each finished
 * session, a Merkle root of its events. Every device may then drop those events, and anyone who
 * kept one can still prove that it was there.
 */
import { type AccountPayload, MAX_CLOSED, isPayloadOf } from "../account/events.ts";
import { isOver } from "../account/sessions.ts";
import { fromHex } from "../crypto/hash.ts";
import { type InclusionProof, inclusionProof, isIncluded, merkleRoot } from "../crypto/merkle.ts";
import { readRecord } from "../event/record.ts";
import type { SignedEvent } from "../event/envelope.ts";
import { EVENT_LIMITS, readEvent } from "../event/envelope.ts";
import type { Constitution } from "../account/constitution.ts";
import { voteFault } from "./admission.ts";
import type { Ledger } from "./ledger.ts";

/** The record that remains of a closed session after its events are dropped. @tier advanced */
export interface ClosedSession {
  /** The session id, in hex. */
  readonly session: string;
  /** The {@link leafOf} each of the session's events, in ascending order. */
  readonly leaves: readonly string[];
}

const NO_PREVIOUS = "0".repeat(64);

/**
 * Returns an event's Merkle leaf: its hex hash, followed by that of its author's previous event.
 */
export function leafOf({ hash, previous }: Pick<SignedEvent, "hash" | "previous">): string {
  return `${hash}${previous ?? NO_PREVIOUS}`;
}

/** Splits a leaf into the event's hash and its `previous` hash. */
export function eventOfLeaf(leaf: string): Pick<SignedEvent, "hash" | "previous"> {
  const hash = leaf.slice(0, 64);
  const previous = leaf.slice(64);
  return { hash, ...(previous === NO_PREVIOUS ? {} : { previous }) };
}

/** Proof that an event was part of a session when it was closed. */
export interface ClosedProof {
  /** The event's bytes. */
  readonly event: Uint8Array;
  readonly session: string;
  readonly inclusion: InclusionProof;
}

/**
 * Builds the payload of a snapshot vote, which closes the finished sessions that were last written
 * to before the epoch. Sessions that are already closed are left out, because a second root would
 * reopen them. Devices with the same events compute the same payload, and must sign no other.
 * @param before an epoch
 * @tier advanced
 */
export function snapshotOf(ledger: Ledger, before: number): AccountPayload<"CommitSnapshot"> {
  const closed = ledger.state
    .sessions()
    .filter(isOver)
    .map(({ id }) => ({ id, events: ledger.events({ session: id }) }))
    .filter(
      ({ id, events }) =>
        ledger.closed(id) === undefined &&
        ledger.state.closedRoot(id) === undefined &&
        events.every(({ epoch }) => epoch < before),
    )
    .slice(0, MAX_CLOSED)
    .map(({ id, events }) => ({ session: id, events: rootOf(events.map(leafOf)) }));
  return { before, stateHash: ledger.state.hash(), closed };
}

/** The root of the tree over a session's events, given by their leaves in any order. */
export function rootOf(leaves: readonly string[]): Uint8Array {
  return merkleRoot(leaves.toSorted().map(fromHex));
}

/**
 * Returns the events of a session that survive compaction: its opening and end records and all
 * others that are not protocol steps, the evidence that its aborts cite, and each author's last
 * event, on which the account's epoch depends. At least one step is kept if there was any, so that
 * the session still counts as begun.
 */
export function survivingEvents(events: readonly SignedEvent[]): readonly SignedEvent[] {
  const read = events.map((event) => ({ event, record: readRecord(event) }));
  const latest = new Map<string, SignedEvent>();
  for (const event of events) {
    const other = latest.get(event.author);
    if (other === undefined || isLater(event, other)) latest.set(event.author, event);
  }
  const evidence = new Set(
    read.flatMap(({ record }) =>
      record.kind === "aborted" ? record.blamed.flatMap((blame) => blame.evidence) : [],
    ),
  );
  const stays = ({ event, record }: (typeof read)[number]): boolean =>
    record.kind !== "step" || evidence.has(event.hash) || latest.get(event.author) === event;
  const steps = read.filter(({ record }) => record.kind === "step");
  const [first] = steps.some(stays) ? [] : steps.map(({ event }) => event).sort(byHash);
  return read.filter((each) => stays(each) || each.event === first).map(({ event }) => event);
}

function byHash(a: SignedEvent, b: SignedEvent): number {
  return a.hash < b.hash ? -1 : 1;
}

function isLater(a: SignedEvent, b: SignedEvent): boolean {
  return a.nonce > b.nonce || (a.nonce === b.nonce && a.hash < b.hash);
}

/** Proves that an event was in a closed session. Returns `undefined` if it was not. */
export function closedProof(closed: ClosedSession, event: SignedEvent): ClosedProof | undefined {
  const index = closed.leaves.indexOf(leafOf(event));
  if (index < 0) return undefined;
  const inclusion = inclusionProof(closed.leaves.map(fromHex), index);
  return { event: event.bytes, session: closed.session, inclusion };
}

/**
 * Verifies, without a ledger, that a quorum voted for a snapshot whose root for the session covers
 * the event.
 * @param votes the account's `CommitSnapshot` events
 * @param constitution the constitution under which they were cast
 */
export function verifiesClosed(
  { event, session, inclusion }: ClosedProof,
  votes: readonly SignedEvent[],
  constitution: Constitution,
): boolean {
  const reading = readEvent(event, EVENT_LIMITS);
  if (!reading.ok) return false;
  const leaf = fromHex(leafOf(reading.event));
  const voters = votes.filter((vote) => {
    const closed = closedBy(vote).find((each) => each.session === session);
    const isCovered = closed !== undefined && isIncluded(leaf, inclusion, closed.events);
    return isCovered && voteFault(vote, constitution) === undefined;
  });
  return new Set(voters.map(({ author }) => author)).size >= constitution.quorum;
}

function closedBy({ type, payload }: SignedEvent): AccountPayload<"CommitSnapshot">["closed"] {
  return type === "CommitSnapshot" && isPayloadOf(type, payload) ? payload.closed : [];
}
