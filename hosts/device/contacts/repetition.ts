/** Chooses the events that go into one message, and those that are sent again. Positions are indexes into the ledger. */
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { recordStep } from "../../../runtime/event/record.ts";
import { firstBatch } from "../../wire/ledger.ts";
import type { Dropped } from "../../wire/ledger.ts";

/** Events are merged only up to this size: an inbox that has space for each may have none for their sum. */
const SMALL_BYTES = 4096;

/** The next message's events, and how many of `unsent` it covers. An abort travels ahead, so that the receiver acts on nothing. */
export function nextBatch(
  unsent: readonly SignedEvent[],
  isAborted: boolean,
): { readonly batch: readonly Uint8Array[]; readonly count: number } {
  const count = Math.max(1, firstBatch(unsent, SMALL_BYTES).length);
  const batch = unsent.filter((event, at) => at < count || (isAborted && isAbort(event)));
  return { batch: batch.map(({ bytes }) => bytes), count };
}

export function aborts(events: readonly SignedEvent[]): number[] {
  return positions(events, isAbort);
}

/**
 * The number of the author's events before the first gap. Later ones can arrive although earlier ones were lost. After
 * a drop it may be too low, which only causes repetitions.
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
 * What a receiver lacks that has so many of this device's events, aborts first. Its own events are included: they tell a
 * restored copy that it is behind.
 */
export function lacking(
  sent: readonly SignedEvent[],
  self: string,
  all: number,
  dropped?: Dropped,
): number[] {
  const has = all - (dropped?.counts[self] ?? 0);
  const own = positions(sent, ({ author }) => author === self);
  if (has >= own.length) return [];
  const from = (own[has - 1] ?? -1) + 1;
  return [...aborts(sent), ...sent.keys()].filter((at) => at >= from);
}

/**
 * What is repeated without evidence of a loss, for a receiver that cannot ask: it lacks the invitation, has not joined,
 * or is of version 0.2. These are the aborts, the opening, and a few small events since the receiver's last one.
 */
export function unconfirmed(sent: readonly SignedEvent[], receiver: string): number[] {
  const from = sent.findLastIndex(({ author }) => author === receiver) + 1;
  const count = Math.max(from === 0 ? 1 : 0, firstBatch(sent.slice(from), SMALL_BYTES).length);
  const ends = positions(sent, (event) => isAbort(event) && event.author !== receiver);
  return [...ends, ...[...sent.keys()].slice(from, from + count)];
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
