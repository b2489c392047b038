/**
 * Forgetting, with everybody's consent: a quorum of devices votes for the account's state and, for each
 * session that is over, the root of a tree over the events that it had. Then every device may drop
 * those events; whoever kept one can still prove that it was there.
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

/** What is left of a session whose events may be dropped. @tier advanced */
export interface ClosedSession {
  /** Hex id. */
  readonly session: string;
  /** {@link leafOf} each event that it had, ascending. */
  readonly leaves: readonly string[];
}

const NONE = "0".repeat(64);

/** What is left of an event: hex, its hash and that of its author's event before. */
export function leafOf({ hash, previous }: Pick<SignedEvent, "hash" | "previous">): string {
  return `${hash}${previous ?? NONE}`;
}

/** The event of a leaf. */
export function eventOfLeaf(leaf: string): Pick<SignedEvent, "hash" | "previous"> {
  const hash = leaf.slice(0, 64);
  const previous = leaf.slice(64);
  return { hash, ...(previous === NONE ? {} : { previous }) };
}

/** Proof that an event was part of a session when it was closed. */
export interface ClosedProof {
  /** The event's bytes. */
  readonly event: Uint8Array;
  readonly session: string;
  readonly inclusion: InclusionProof;
}

/**
 * What a snapshot would say now: the sessions that are over and were last written to before the epoch,
 * but for those that an earlier one has closed; a second root would take that back.
 * Devices that hold the same events say the same, and sign no other.
 *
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
 * The events that stay when their session is closed: how it ended, the evidence for that, and the last
 * word of each author, since the account's epoch depends on how far each has come. A session
 * that had a step keeps one, so that it still counts as begun.
 */
export function keptOf(events: readonly SignedEvent[]): readonly SignedEvent[] {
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

/** Proves that the event was in the closed session; nothing where it was not. @tier advanced */
export function closedProof(closed: ClosedSession, event: SignedEvent): ClosedProof | undefined {
  const index = closed.leaves.indexOf(leafOf(event));
  if (index < 0) return undefined;
  const inclusion = inclusionProof(closed.leaves.map(fromHex), index);
  return { event: event.bytes, session: closed.session, inclusion };
}

/**
 * Whether the proof holds, for somebody who has neither the session nor the account: a quorum voted for a snapshot
 * whose root for the session covers the event.
 *
 * @param votes events of the account, of type `CommitSnapshot`
 * @param constitution the one under which they voted
 * @tier advanced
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
