/**
 * The events of the counter protocol. The votes that change a counter are account events, which
 * these events only carry.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, integer, nothing, record } from "../../runtime/schema.ts";
import { shownVote, shownVotes } from "../ballot/shown-vote.ts";

const count = integer({ min: 0, max: 2 ** 48 - 1 });

/** The requester proposes to reserve counter values, starting at `first`. @tier advanced */
export interface ProposeCount {
  readonly first: number;
  /** The first epoch in which a reserved range of counter values may no longer be used. */
  readonly expires: number;
}

/** @tier advanced */
export const ProposeCount = event(
  "ProposeCount",
  record<ProposeCount>({ first: count, expires: count }),
  "device",
);

/** A voter sends a copy of its vote. */
export const ShowCount = event("ShowCount", shownVote, "device");

/** The requester announces that it has the values, and attaches the deciding votes. */
export const TakeCount = event("TakeCount", shownVotes, "device");

/** The requester will propose later values, because the vote was split or another device won. */
export const RetryCount = event("RetryCount", nothing, "device");

/** A device aborts the session. */
export const AbortCount = event("AbortCount", abortPayload, "device");
