/**
 * The session events of the lock protocol. The votes that grant a lock are signed separately and
 * belong to the account's ledger, outside any session. These events only carry copies of them.
 */
import { event } from "../../dsl/index.ts";
import { abortPayload, integer, nothing, record } from "../../runtime/schema.ts";
import { shownVote, shownVotes } from "../ballot/shown-vote.ts";

const token = integer({ min: 1, max: 2 ** 48 - 1 });

/** A request for the lock with fencing token `token` and a lease that starts at epoch `from`. @tier advanced */
export interface RequestOperationLock {
  readonly token: number;
  readonly from: number;
}

export const lockRequest = record<RequestOperationLock>({
  token,
  from: integer({ min: 0, max: 2 ** 48 - 1 }),
});

/** @tier advanced */
export const RequestOperationLock = event("RequestOperationLock", lockRequest, "device");

/** A voter sends a copy of its vote. */
export const ShowGrant = event("ShowGrant", shownVote, "device");

/** The holder announces that it has the lock, and attaches the deciding votes. */
export const HoldOperationLock = event("HoldOperationLock", shownVotes, "device");

/** The role `holder` announces that it was not granted the lock, and asks the voters again. */
export const RetryOperationLock = event("RetryOperationLock", nothing, "device");

/** The holder announces that it has released the lock with this token. @tier advanced */
export interface ReturnOperationLock {
  readonly token: number;
}

/** @tier advanced */
export const ReturnOperationLock = event(
  "ReturnOperationLock",
  record<ReturnOperationLock>({ token }),
  "device",
);

/** A device aborts the session. */
export const AbortLocking = event("AbortLocking", abortPayload, "device");
