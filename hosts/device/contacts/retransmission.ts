/**
 * Chooses which events of a session go into one message to a contact's inbox, and which to
 * retransmit after a relay has lost messages. A position is an index into the session's list of
 * events.
 */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import { firstBatch } from "../../wire/ledger.ts";
import type { Dropped } from "../../wire/ledger.ts";

/**
 * Events are batched only up to this many bytes, since an inbox that has space for each may have
 * none for their sum.
 */
const SMALL_BYTES = 4096;

/**
 * Returns the next message's events, and how many leading events of `unsent` it covers. In an
 * aborted session the message also has the later abort events, so that the receiver learns of the
 * abort before it acts on the rest.
 */
export function nextBatch(
  unsent: readonly SignedEvent[],
  isAborted: boolean,
): { readonly batch: readonly Uint8Array[]; readonly count: number } {
  const count = Math.max(1, firstBatch(unsent, SMALL_BYTES).length);
  const batch = unsent.filter((event, at) => at < count || (isAborted && isAbort(event)));
  return { batch: batch.map(({ bytes }) => bytes), count };
}

export function abortPositions(events: readonly SignedEvent[]): number[] {
  return positions(events, isAbort);
}

/**
 * Returns the number of the author's events before the first gap in its hash chain. After old
 * events have been dropped the count may be too low, which only causes retransmissions.
 * @param dropped the count and last hash of each author's events that were deleted from `events`
 */
export function unbrokenCount(
  events: readonly SignedEvent[],
  author: string,
  dropped?: Dropped,
): number {
  const next = new Map(
    events.filter((event) => event.author === author).map(({ previous, hash }) => [previous, hash]),
  );
  let count = dropped?.counts[author] ?? 0;
  for (const start of new Set([undefined, dropped?.last[author]]))
    for (let hash = next.get(start); hash !== undefined; hash = next.get(hash)) count += 1;
  return count;
}

/**
 * Returns the positions of the events to retransmit to a receiver that has the first
 * `receivedCount` of this device's events, aborts first. The receiver's own events are included, to
 * show a restored receiver that it is behind.
 */
export function positionsLacking(
  sent: readonly SignedEvent[],
  self: string,
  receivedCount: number,
  dropped?: Dropped,
): number[] {
  const receivedSinceDrop = receivedCount - (dropped?.counts[self] ?? 0);
  const own = positions(sent, ({ author }) => author === self);
  if (receivedSinceDrop >= own.length) return [];
  const from = (own[receivedSinceDrop - 1] ?? -1) + 1;
  return [...abortPositions(sent), ...sent.keys()].filter((at) => at >= from);
}

/**
 * Returns the positions to retransmit unasked: the aborts, the opening, and a few small events
 * since the receiver's last event. This is for a receiver that cannot send requests, because it
 * lacks the invitation or has not joined.
 */
export function unconfirmedPositions(sent: readonly SignedEvent[], receiver: string): number[] {
  const from = sent.findLastIndex(({ author }) => author === receiver) + 1;
  const count = Math.max(from === 0 ? 1 : 0, firstBatch(sent.slice(from), SMALL_BYTES).length);
  const aborts = positions(sent, (event) => isAbort(event) && event.author !== receiver);
  return [...aborts, ...[...sent.keys()].slice(from, from + count)];
}

function positions(
  events: readonly SignedEvent[],
  isWanted: (event: SignedEvent) => boolean,
): number[] {
  return events.flatMap((event, at) => (isWanted(event) ? [at] : []));
}

function isAbort({ step }: SignedEvent): boolean {
  return recordStep(step)?.kind === "aborted";
}
