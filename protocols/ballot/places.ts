/**
 * Sequence numbers for votes on a counter or lock. A "row" is all votes on one counter or lock, and
 * a "place" is a position in it: a counter value or a fencing token. Each voter votes for strictly
 * increasing places, so two quorums cannot decide one place differently. After a split vote, the
 * next place is tried.
 */
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { recentEvents } from "../../runtime/ledger/live.ts";
import { floorOf } from "./high-marks.ts";

/**
 * How far beyond the next known place a voter will vote. Without this limit, one device could use
 * up all places at once.
 */
const MAX_LOOKAHEAD = 2 ** 20;

/**
 * Locates the votes on one counter or lock: their ledger step, and the last value or token that was
 * decided.
 */
export interface Row {
  readonly step: string;
  readonly decided: number;
}

/**
 * Returns the vote step and the last decided value or token of the counter or lock that `step`
 * names.
 */
export function rowAt({ state }: Ledger, step: string): Row {
  const name = step.slice(step.indexOf(".") + 1);
  const isCounter = step.startsWith("Counter.");
  return { step, decided: isCounter ? state.counter(name).value : state.nextToken(name) - 1 };
}

/** Returns a device's recent votes on one counter or lock. */
export function votesOf(ledger: Ledger, { step }: Row, device: string): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, step, authors: [device] });
}

/** Returns all votes for one counter value or lock token. */
export function votesAt(ledger: Ledger, { step }: Row, place: number): readonly SignedEvent[] {
  return ledger.events({ session: ledger.account, step, iteration: place });
}

/** Returns the lowest counter value or lock token for which a quorum can still vote. */
export function nextPlace(ledger: Ledger, row: Row): number {
  const { voters, quorum } = ledger.state.constitution;
  const highest = new Map(voters.map(({ id }) => [id, 0]));
  for (const { author, iteration } of recentEvents(ledger, {
    session: ledger.account,
    step: row.step,
  })) {
    const before = highest.get(author);
    if (before !== undefined) highest.set(author, Math.max(before, iteration));
  }
  const spare = voters.length - quorum;
  const places = [...highest.values()].sort((a, b) => b - a);
  const taken = Math.max(row.decided, floorOf(ledger, row.step));
  const reachedBy = (devices: number): number => Math.max(taken, places[devices - 1] ?? 0);
  // If the quorum is all voters, one Byzantine vote for the last place could otherwise exhaust the
  // sequence permanently.
  const farthest = reachedBy(Math.min(2, voters.length)) + MAX_LOOKAHEAD;
  return 1 + Math.min(reachedBy(1 + spare), farthest);
}

/**
 * Whether the device may vote for `place`, which must be above its earlier votes and the last
 * decision, and not too far ahead.
 */
export function isAhead(ledger: Ledger, row: Row, device: string, place: number): boolean {
  const own = votesOf(ledger, row, device).map(({ iteration }) => iteration);
  const last = own.reduce((a, b) => Math.max(a, b), row.decided);
  return last < place && place < nextPlace(ledger, row) + MAX_LOOKAHEAD;
}
