/**
 * The voting rules that ensure mutual exclusion: an honest voter never supports two grants of a
 * lock whose leases overlap.
 */
import { isPayloadOf } from "../../runtime/account/events.ts";
import type { AccountPayload } from "../../runtime/account/events.ts";
import type { SignedEvent } from "../../runtime/event/envelope.ts";
import { show } from "../../runtime/event/show.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { isAhead, rowAt, votesAt, votesOf } from "../ballot/places.ts";
import type { Row } from "../ballot/places.ts";
import { byMajority, byQuorum, decidingVotes } from "../ballot/shown-vote.ts";
import type { VotesNeeded } from "../ballot/shown-vote.ts";
import type { LockParams, Requested } from "./context.ts";
import { recentEvents } from "../../runtime/ledger/live.ts";

export type Grant = AccountPayload<"GrantOperationLock">;

/** The largest difference between two clocks that locks tolerate, in epochs. */
export const MAX_SKEW = 300;

export function votesNeeded({ majority }: Pick<LockParams, "majority">): VotesNeeded {
  return majority === true ? byMajority : byQuorum;
}

/** Returns the vote payload that would grant this session's request. */
export function grantOf({ params, participants, session, Request }: Requested): Grant {
  const { operation, lease } = params;
  return { operation, holder: participants.holder, session, lease, ...Request };
}

export function rowOf(ledger: Ledger, operation: string): Row {
  return rowAt(ledger, `GrantOperationLock.${operation}`);
}

/**
 * Whether the device may vote for a grant. No other device may hold the lock at that time, or still
 * be able to win it with this device's earlier vote. Any two quorums share an honest device, so two
 * grants never overlap.
 */
export function canGrant(
  ledger: Ledger,
  { device, epoch }: { readonly device: string; readonly epoch: number },
  grant: Grant,
): boolean {
  const { operation, token, from, lease } = grant;
  const isNow = from <= epoch + MAX_SKEW && epoch < from + lease;
  if (!isNow || isVoid(ledger, grant)) return false;
  const isOver = (other: Grant, lag: number): boolean =>
    other.from + other.lease <= Math.min(from, epoch - lag) || isVoid(ledger, other);
  const latest = latestGrant(ledger, operation);
  if (latest !== undefined && show(latest) !== show(grant) && !isOver(latest, 0)) return false;
  const row = rowOf(ledger, operation);
  // A voter times a lease from its own vote, so the lease ends on the holder's clock first, even if that is behind.
  const hasExpired = (vote: SignedEvent): boolean =>
    grantsIn([vote]).every((other) =>
      isOver(other, Math.min(Math.max(vote.epoch - other.from, 0), MAX_SKEW)),
    );
  return isAhead(ledger, row, device, token) && votesOf(ledger, row, device).every(hasExpired);
}

/** Returns the grants of a lock that the device has recently voted for. */
export function grantsBy(ledger: Ledger, operation: string, device: string): readonly Grant[] {
  return grantsIn(votesOf(ledger, rowOf(ledger, operation), device));
}

function grantsIn(votes: readonly SignedEvent[]): readonly Grant[] {
  return votes.flatMap(({ payload }) =>
    isPayloadOf("GrantOperationLock", payload) ? [payload] : [],
  );
}

/** The grant of this token that at least a majority has voted for. */
export function grantAt(ledger: Ledger, operation: string, token: number): Grant | undefined {
  const votes = votesAt(ledger, rowOf(ledger, operation), token);
  return grantsIn(votes).find(
    (grant) => decidingVotes(ledger, votes, grant, byMajority).length > 0,
  );
}

/** The last grant that at least a majority has voted for. `state.lock` shows only those of a quorum. */
export function latestGrant(ledger: Ledger, operation: string): Grant | undefined {
  const votes = recentEvents(ledger, {
    session: ledger.account,
    step: rowOf(ledger, operation).step,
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

/** Whether the holder has released the token, granted or not, or was removed from the account. */
export function isVoid(
  ledger: Ledger,
  { operation, token, holder }: Pick<Grant, "operation" | "token" | "holder">,
): boolean {
  if (ledger.state.constitution.former.some(({ id }) => id === holder)) return true;
  const step = `ReleaseOperationLock.${operation}`;
  const slot = { session: ledger.account, step, iteration: token };
  return ledger.events({ ...slot, authors: [holder] }).length > 0;
}
