/** The ledger events of the operation lock's sessions. What counts of it stands in the account's own session. */
import { event } from "../../dsl/index.ts";
import { abortPayload, integer, nothing, record } from "../../runtime/schema.ts";
import { shownVote, shownVotes } from "../ballot/shown-vote.ts";

const token = integer({ min: 1, max: 2 ** 48 - 1 });

/** The holder wants the lock under this token, from this epoch on. */
export interface RequestOperationLock {
  readonly token: number;
  readonly from: number;
}

export const lockRequest = record<RequestOperationLock>({
  token,
  from: integer({ min: 0, max: 2 ** 48 - 1 }),
});

export const RequestOperationLock = event("RequestOperationLock", lockRequest, "device");

/** A voter shows what it has voted for. */
export const ShowGrant = event("ShowGrant", shownVote, "device");

/** The holder was granted the lock, and shows by whom. */
export const HoldOperationLock = event("HoldOperationLock", shownVotes, "device");

/** The holder was not granted the lock, and asks again. */
export const RetryOperationLock = event("RetryOperationLock", nothing, "device");

/** The holder is done: the lock under this token is free. */
export interface ReturnOperationLock {
  readonly token: number;
}

export const ReturnOperationLock = event(
  "ReturnOperationLock",
  record<ReturnOperationLock>({ token }),
  "device",
);

/** A device gives the session up. */
export const AbortLocking = event("AbortLocking", abortPayload, "device");
