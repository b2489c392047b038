/**
 * Votes on a lock or counter are events of the account, outside any session. This file copies
 * (*shows*) them into the messages of the session that requested them, and checks them there, so
 * that the session need not wait for the ledger to replicate.
 */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected, uncounted } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import type { Constitution } from "../../runtime/account/constitution.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { show } from "../../runtime/event/show.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import type { AccountKeeper } from "../../runtime/membership/keeper.ts";
import { bytes, list, record } from "../../runtime/schema.ts";
import { votesAt } from "./vote-sequence.ts";
import type { VoteSequence } from "./vote-sequence.ts";

/** A device's inputs to a session that votes on a lock or counter. @tier everyday */
export interface VotingDevice {
  /**
   * The device's `AccountKeeper`. Use the same instance in all sessions, because competing requests
   * are tracked per keeper.
   */
  readonly keeper: AccountKeeper;
}

/**
 * A copy of a signed vote event, sent in the session so that receivers need not wait for
 * replication. Empty if the voter abstains.
 * @tier advanced
 */
export interface ShownVote {
  readonly vote: Uint8Array;
}

const bytesOfVote = bytes({ max: 4096 });

export const shownVote = record<ShownVote>({ vote: bytesOfVote });

/** Wraps this device's vote, or its abstention, as a session payload. */
export function showVote(vote: SignedEvent | undefined): ShownVote {
  return { vote: vote?.bytes ?? new Uint8Array() };
}

/**
 * Accepts a vote if it is the sender's own and has the payload `wanted`, the grant that this
 * session requests. An abstention or a vote for something else is ignored without blame
 * (`uncounted`), and another device's vote is rejected. As a side effect, the vote is appended to
 * the ledger, which validates it.
 */
export function countsFor(
  { vote }: ShownVote,
  { device, author }: { readonly device: VotingDevice } & Authored,
  wanted: object,
): Verdict {
  if (vote.length === 0) return uncounted;
  const admission = device.keeper.ledger.append(vote);
  // The vote may belong to a constitution that this device has not seen yet, so nobody is blamed.
  if (admission.status === "quarantined") return uncounted;
  const { event } = admission;
  if (event.author !== author) return rejected("NotItsVote", "it contains another device's vote");
  return show(event.payload) === show(wanted) ? accepted : uncounted;
}

/**
 * A quorum certificate: the signed votes that granted a lock or counter value, from which any
 * receiver can verify the decision.
 * @tier advanced
 */
export interface ShownVotes {
  readonly votes: readonly Uint8Array[];
}

export const shownVotes = record<ShownVotes>({ votes: list(bytesOfVote, { max: 64 }) });

/**
 * Returns the number of votes that a decision needs under a constitution (the account's membership
 * configuration).
 */
export type VotesNeeded = (constitution: Constitution) => number;

export const byQuorum: VotesNeeded = ({ quorum }) => quorum;

/** A simple majority. Two majorities have a device in common, but it may be a Byzantine one. */
export const byMajority: VotesNeeded = ({ voters }) => Math.floor(voters.length / 2) + 1;

/**
 * Returns the votes that decided `wanted` at one counter value or lock token, as a payload. The
 * list is empty if there are too few.
 */
export function showVotes(
  ledger: Ledger,
  sequence: VoteSequence,
  number: number,
  wanted: object,
  needed: VotesNeeded = byQuorum,
): ShownVotes {
  const votes = decidingVotes(ledger, votesAt(ledger, sequence, number), wanted, needed);
  return { votes: votes.map(({ bytes: vote }) => vote) };
}

/**
 * Returns enough votes for `wanted`, all under one constitution, to decide it. Returns an empty
 * list if there are too few.
 */
export function decidingVotes(
  { state }: Ledger,
  votes: readonly SignedEvent[],
  wanted: object,
  needed: VotesNeeded,
): readonly SignedEvent[] {
  const groups = new Map<string, Map<string, SignedEvent>>();
  for (const vote of votes) {
    if (vote.authorization.kind !== "vote" || show(vote.payload) !== show(wanted)) continue;
    const under = getOrMake(groups, vote.authorization.constitution, () => new Map());
    under.set(vote.author, vote);
  }
  for (const [constitution, group] of groups) {
    const under = state.past(constitution);
    const quorum = under === undefined ? Infinity : needed(under);
    if (group.size >= quorum) return [...group.values()].slice(0, quorum);
  }
  return [];
}

/**
 * Checks that the attached votes decide `wanted`, so that no device can claim a lock or value that
 * it was not granted. As a side effect, the votes are appended to the ledger.
 */
export function decides(
  { votes }: ShownVotes,
  { keeper }: VotingDevice,
  wanted: object,
  needed: VotesNeeded = byQuorum,
): Verdict {
  const { ledger } = keeper;
  const admissions = votes.map((each) => ledger.append(each));
  const known = admissions.flatMap((each) => (each.status === "quarantined" ? [] : [each.event]));
  if (decidingVotes(ledger, known, wanted, needed).length > 0) return accepted;
  // A quarantined vote may belong to a constitution that this device has not seen yet, so nobody is
  // blamed.
  if (known.length < votes.length) return uncounted;
  return rejected("NotVotedFor", "its author has too few votes");
}
