/**
 * The voting rules that make a leased lock mutually exclusive. A device requests a *grant* (a
 * holder, a fencing token and a lease), and has the lock once a quorum, or optionally a majority,
 * has voted for it on the ledger. An honest voter never supports two grants whose leases overlap,
 * unless the earlier one was released. Any two quorums share an honest voter, so no two devices
 * hold the lock at once.
 */
import { isPayloadOf } from "../../runtime/account/events.ts";
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { show } from "../../runtime/event/show.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { mayVoteFor, voteSequenceAt, votesAt, votesOf } from "../ballot/vote-sequence.ts";
import type { VoteSequence } from "../ballot/vote-sequence.ts";
import { byMajority, byQuorum, decidingVotes } from "../ballot/shown-vote.ts";
import type { VotesNeeded } from "../ballot/shown-vote.ts";
import type { LockParams, Requested } from "./context.ts";
import { recentEvents } from "../../runtime/ledger/live.ts";

/**
 * The content of a lock vote: `holder` gets the lock named `operation` with fencing token `token`,
 * for `lease` epochs from epoch `from`, as requested in `session`.
 */
export type Grant = AccountPayload<"GrantOperationLock">;

/** The largest difference between two clocks that locks tolerate, in epochs. */
export const MAX_SKEW = 300;

/**
 * Returns the rule for how many votes grant the lock: the account's quorum, or a simple majority if
 * the parameters ask for it.
 */
export function votesNeeded({ majority }: Pick<LockParams, "majority">): VotesNeeded {
  return majority === true ? byMajority : byQuorum;
}

/** Returns the vote payload that would grant this session's request for the lock. */
export function requestedGrant({ params, participants, session, Request }: Requested): Grant {
  const { operation, lease } = params;
  return { operation, holder: participants.holder, session, lease, ...Request };
}

/** Identifies the votes on the lock named `operation`. */
export function lockVotes(ledger: Ledger, operation: string): VoteSequence {
  return voteSequenceAt(ledger, `GrantOperationLock.${operation}`);
}

/**
 * Returns true if the device may vote for a grant. The lease must be current, and the token above
 * the device's earlier votes. The latest grant that won a majority must have expired or been
 * released. So must every grant that this device has voted for, since late votes could still make
 * one of those win.
 */
export function canGrant(
  ledger: Ledger,
  { device, epoch }: { readonly device: string; readonly epoch: number },
  grant: Grant,
): boolean {
  const { operation, token, from, lease } = grant;
  const isLeaseCurrent = from <= epoch + MAX_SKEW && epoch < from + lease;
  if (!isLeaseCurrent || isVoid(ledger, grant)) return false;
  // Another grant is out of the way if it is void, or if its lease ended before the new one starts
  // and at least `lag` epochs ago.
  const hasEnded = (other: Grant, lag: number): boolean =>
    other.from + other.lease <= Math.min(from, epoch - lag) || isVoid(ledger, other);
  const latest = latestGrant(ledger, operation);
  if (latest !== undefined && show(latest) !== show(grant) && !hasEnded(latest, 0)) return false;
  const sequence = lockVotes(ledger, operation);
  // Check that the lease of an earlier vote has ended for its holder too, whose clock may be behind
  // this voter's. If this voter voted 5 epochs after the lease's start, the holder may be 5 behind,
  // so the voter waits 5 epochs longer (at most `MAX_SKEW`).
  const hasExpired = (vote: SignedEvent): boolean =>
    grantsIn([vote]).every((other) =>
      hasEnded(other, Math.min(Math.max(vote.epoch - other.from, 0), MAX_SKEW)),
    );
  return (
    mayVoteFor(ledger, sequence, device, token) &&
    votesOf(ledger, sequence, device).every(hasExpired)
  );
}

/** Returns the grants of a lock that the device has voted for. Superseded votes may be omitted. */
export function grantsVotedForBy(
  ledger: Ledger,
  operation: string,
  device: string,
): readonly Grant[] {
  return grantsIn(votesOf(ledger, lockVotes(ledger, operation), device));
}

function grantsIn(votes: readonly SignedEvent[]): readonly Grant[] {
  return votes.flatMap(({ payload }) =>
    isPayloadOf("GrantOperationLock", payload) ? [payload] : [],
  );
}

/** Returns the grant with this token that at least a majority has voted for, if there is one. */
export function grantAt(ledger: Ledger, operation: string, token: number): Grant | undefined {
  const votes = votesAt(ledger, lockVotes(ledger, operation), token);
  return grantsIn(votes).find(
    (grant) => decidingVotes(ledger, votes, grant, byMajority).length > 0,
  );
}

/**
 * Returns the grant with the highest token that at least a majority has voted for. The ledger's
 * `state.lock` would miss a majority lock, since it shows only grants by a full quorum.
 */
export function latestGrant(ledger: Ledger, operation: string): Grant | undefined {
  const votes = recentEvents(ledger, {
    session: ledger.account,
    step: lockVotes(ledger, operation).step,
  });
  for (const token of new Set(votes.map(({ iteration }) => iteration).toSorted((a, b) => b - a))) {
    const grant = grantAt(ledger, operation, token);
    if (grant !== undefined) return grant;
  }
  return undefined;
}

/**
 * Returns the highest token that the device has released, granted or not. It must not request that
 * token again.
 */
export function lastReleased(ledger: Ledger, operation: string, device: string): number {
  const step = `ReleaseOperationLock.${operation}`;
  const returned = recentEvents(ledger, { session: ledger.account, step, authors: [device] });
  return returned.reduce((last, { iteration }) => Math.max(last, iteration), 0);
}

/**
 * Returns true if a lock request or grant has no effect any more: its holder has released the
 * fencing token, granted or not, or was removed from the account.
 */
export function isVoid(
  ledger: Ledger,
  { operation, token, holder }: Pick<Grant, "operation" | "token" | "holder">,
): boolean {
  if (ledger.state.constitution.former.some(({ id }) => id === holder)) return true;
  const step = `ReleaseOperationLock.${operation}`;
  const slot = { session: ledger.account, step, iteration: token };
  return ledger.events({ ...slot, authors: [holder] }).length > 0;
}
