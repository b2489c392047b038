/** The parameters, result and action contexts of the lock protocol. */
import type { TurnContext } from "../../dsl/model/action.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { boolean, integer, optional, record, text } from "../../runtime/schema.ts";
import type { RequestOperationLock } from "./events.ts";

/**
 * The public parameters of a lock request. Take `quorum` from `ledger.state.constitution.quorum`.
 * @tier advanced
 */
export interface LockParams {
  /** The lock's name, which you choose. */
  readonly operation: string;
  /** The number of epochs after which the lock expires. */
  readonly lease: number;
  /** The number of votes needed to grant the lock. */
  readonly quorum: number;
  /** The maximum number of requests for the lock before the requester aborts. */
  readonly tries: number;
  /**
   * A majority of the voters grants the lock instead of the account's quorum. Set `quorum` to that
   * majority.
   */
  readonly majority?: boolean | undefined;
  /**
   * The requester expects no rival for the lock, so the voters answer its first try at once.
   */
  readonly uncontended?: boolean | undefined;
}

/**
 * The longest lease: three days of one-second epochs. Devices that are seldom online together need
 * that long.
 */
export const MAX_LEASE = 1 << 18;

const terms = {
  lease: integer({ min: 1, max: MAX_LEASE }),
  quorum: integer({ min: 1, max: 64 }),
  tries: integer({ min: 1, max: 1 << 10 }),
  uncontended: optional(boolean()),
};

/**
 * The schema of the lock parameters without the name, for a protocol that fixes the name itself.
 */
export const lockTerms = record<Omit<LockParams, "operation" | "majority">>(terms);

/** The schema of the parameters of `takeLock`. @tier everyday */
export const lockParams = record<LockParams>({
  operation: text({ matches: /^[A-Za-z][A-Za-z0-9_-]{0,63}$/ }),
  ...terms,
  majority: optional(boolean()),
});

/** Identifies the lock to release. The token is in the result of `takeLock`. @tier advanced */
export interface ReturnParams {
  readonly operation: string;
  readonly token: number;
}

export type LockContext = ActionContext<LockParams, VotingDevice, Participants<"holder", "voter">> &
  TurnContext;

export type Requested = LockContext & { readonly Request: RequestOperationLock };

export type GiveContext = ActionContext<
  ReturnParams,
  VotingDevice,
  Participants<"holder", "voter">
>;

/** A granted lock: the result of `takeLock` on every device. @tier advanced */
export interface HeldLock {
  /**
   * The fencing token, higher than all earlier ones. A protected resource should reject a token
   * lower than one it has seen.
   */
  readonly token: number;
  /** Id of the device that holds the lock. */
  readonly holder: string;
  /** The first epoch in which the lock is no longer held. */
  readonly until: number;
}
