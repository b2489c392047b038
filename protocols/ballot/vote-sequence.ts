/**
 * The numbering of votes on one counter or lock. Each vote is for a number: a counter value or a
 * fencing token. An honest voter votes only for strictly increasing numbers, and so at most once
 * for each. Any two quorums share such a voter, so they cannot give one number to different
 * devices. After a split vote, that number is abandoned and a higher one is tried.
 */
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { recentEvents } from "../../runtime/ledger/live.ts";
import { floorOf } from "./high-marks.ts";

/**
 * How far beyond the next open number a voter will vote. Without this limit, one request for a huge
 * number could use up the whole sequence.
 */
const MAX_LOOKAHEAD = 2 ** 20;

/**
 * Identifies the votes on one counter or lock: the ledger step that holds them, and the last value
 * or token that was decided.
 */
export interface VoteSequence {
  readonly step: string;
  readonly decided: number;
}

/**
 * Returns the vote step and the last decided value or token of the counter or lock that `step`
 * names.
 */
export function voteSequenceAt({ state }: Ledger, step: string): VoteSequence {
  const name = step.slice(step.indexOf(".") + 1);
  const isCounter = step.startsWith("Counter.");
  return { step, decided: isCounter ? state.counter(name).value : state.nextToken(name) - 1 };
}

/** Returns a device's recent votes on one counter or lock. */
export function votesOf(
  ledger: Ledger,
  { step }: VoteSequence,
  device: string,
): readonly SignedEvent[] {
  return recentEvents(ledger, { session: ledger.account, step, authors: [device] });
}

/** Returns all votes for one counter value or lock token. */
export function votesAt(
  ledger: Ledger,
  { step }: VoteSequence,
  number: number,
): readonly SignedEvent[] {
  return ledger.events({ session: ledger.account, step, iteration: number });
}

/**
 * Returns the lowest counter value or lock token for which a quorum can still vote. A voter cannot
 * vote at or below its highest vote. So with 4 voters and a quorum of 3, a number is closed once 2
 * voters have voted for it or a higher one. Numbers up to the last decision, and up to the floor of
 * `high-marks.ts`, are closed too.
 */
export function nextOpenNumber(ledger: Ledger, sequence: VoteSequence): number {
  const { voters, quorum } = ledger.state.constitution;
  const highest = new Map(voters.map(({ id }) => [id, 0]));
  for (const { author, iteration } of recentEvents(ledger, {
    session: ledger.account,
    step: sequence.step,
  })) {
    const before = highest.get(author);
    if (before !== undefined) highest.set(author, Math.max(before, iteration));
  }
  const spare = voters.length - quorum;
  const highestVotes = [...highest.values()].sort((a, b) => b - a);
  const taken = Math.max(sequence.decided, floorOf(ledger, sequence.step));
  const reachedBy = (devices: number): number => Math.max(taken, highestVotes[devices - 1] ?? 0);
  // If the quorum is all voters, one Byzantine vote for the highest possible number would close the
  // sequence for good. So go at most `MAX_LOOKAHEAD` beyond the number that two voters have
  // reached.
  const farthest = reachedBy(Math.min(2, voters.length)) + MAX_LOOKAHEAD;
  return 1 + Math.min(reachedBy(1 + spare), farthest);
}

/**
 * Returns true if the device may vote for this counter value or fencing token, which must be above
 * its earlier votes and the last decision, and not too far ahead.
 */
export function mayVoteFor(
  ledger: Ledger,
  sequence: VoteSequence,
  device: string,
  number: number,
): boolean {
  const own = votesOf(ledger, sequence, device).map(({ iteration }) => iteration);
  const last = own.reduce((a, b) => Math.max(a, b), sequence.decided);
  return last < number && number < nextOpenNumber(ledger, sequence) + MAX_LOOKAHEAD;
}
