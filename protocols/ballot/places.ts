/**
 * Votes on things of which there is one: a lock, a number. Each has a place in a row, and a voter only goes forwards in
 * it. So no two quorums vote for two things in one place; where the votes for a place are split, the next one is tried.
 */
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { recentEvents } from "../../runtime/ledger/live.ts";
import { floorOf } from "./high-marks.ts";

/** How far ahead of what it knows a voter follows: else one device could use up all places at once. */
const MOST_AHEAD = 2 ** 20;

/** Where votes on one thing stand on the ledger: their step, and the last place that was decided on. */
export interface Row {
  readonly step: string;
  readonly decided: number;
}

/** The row of a counter's or a lock's step. */
export function rowAt({ state }: Ledger, step: string): Row {
  const name = step.slice(step.indexOf(".") + 1);
  const isCounter = step.startsWith("Counter.");
  return { step, decided: isCounter ? state.counter(name).value : state.nextToken(name) - 1 };
}

/** What a device has voted for. */
export function votesOf(ledger: Ledger, { step }: Row, device: string): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, step, authors: [device] });
}

/** What was voted for in one place. */
export function votesAt(ledger: Ledger, { step }: Row, place: number): readonly SignedEvent[] {
  return ledger.events({ session: ledger.account, step, iteration: place });
}

/** The first place in which a quorum can still vote for somebody new. */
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
  // Where all have to vote, one that lies would else take the others to the last place, for good.
  const farthest = reachedBy(Math.min(2, voters.length)) + MOST_AHEAD;
  return 1 + Math.min(reachedBy(1 + spare), farthest);
}

/** Whether a device that has voted in the row can vote for what begins in this place. */
export function isAhead(ledger: Ledger, row: Row, device: string, place: number): boolean {
  const own = votesOf(ledger, row, device).map(({ iteration }) => iteration);
  const last = own.reduce((a, b) => Math.max(a, b), row.decided);
  return last < place && place < nextPlace(ledger, row) + MOST_AHEAD;
}
