/** What a session about an operation lock works with. */
import type { TurnContext } from "../../dsl/model/action.ts";
import type { ActionContext } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { VotingDevice } from "../ballot/shown-vote.ts";
import { boolean, integer, optional, record, text } from "../../runtime/schema.ts";
import type { RequestOperationLock } from "./events.ts";

/** What is agreed on when a lock is asked for. The quorum is that of the constitution: `ledger.state.constitution.quorum`. */
export interface LockParams {
  /** What only one device at a time may do: a name of your own. */
  readonly operation: string;
  /** Epochs after which the lock ends by itself. */
  readonly lease: number;
  /** How many of the account's devices decide. */
  readonly quorum: number;
  /** How often the holder asks, before it gives up. */
  readonly tries: number;
  /** A majority of the voters decides instead of the account's quorum. Set `quorum` to that majority. */
  readonly majority?: boolean | undefined;
  /** The holder expects no rival, so the voters answer its first try at once. Devices of version 0.2 refuse this. */
  readonly uncontended?: boolean | undefined;
}

/** Three days, where an epoch is a second: devices that are seldom on together need as long. */
export const MOST_LEASE = 1 << 18;

const terms = {
  lease: integer({ min: 1, max: MOST_LEASE }),
  quorum: integer({ min: 1, max: 64 }),
  tries: integer({ min: 1, max: 1 << 10 }),
  uncontended: optional(boolean()),
};

/** For a protocol that says itself what the lock is for. */
export const lockTerms = record<Omit<LockParams, "operation" | "majority">>(terms);

export const lockParams = record<LockParams>({
  operation: text({ matches: /^[A-Za-z][A-Za-z0-9_-]{0,63}$/ }),
  ...terms,
  majority: optional(boolean()),
});

/** What is given back: what `takeLock` returned has the token. */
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

/** What everyone knows in the end. */
export interface HeldLock {
  /** Above all tokens before it: whoever guards a resource refuses a lower one than it has seen. */
  readonly token: number;
  /** Device id. */
  readonly holder: string;
  /** The first epoch in which it is no longer held. */
  readonly until: number;
}
