/** What a resharing is about, and what each device brings to it. */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { ActionContext, Collected, Verdict } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { AboutKey, KeyShare, PublicPackage } from "../shared-key.ts";
import type { GroupKey } from "../../runtime/account/constitution.ts";
import { lockTerms } from "../locking/context.ts";
import type { HeldLock, LockParams } from "../locking/context.ts";
import { bytes, integer, record } from "../../runtime/schema.ts";
import type { MadeShare } from "../dealing.ts";
import type * as events from "./events.ts";
import type { Asking } from "../approval.ts";

/** The key as it is now. Dealers are those of its members who are asked; the threshold of them is enough. */
export interface ResharingParams extends AboutKey {
  /** How many of the new members together will use the key. */
  readonly nextThreshold: number;
}

/** A resharing under the account's lock. */
export interface ProtectedParams {
  readonly key: ResharingParams;
  readonly lock: Omit<LockParams, "operation">;
}

const count = integer({ min: 1, max: 64 });

/** Else whoever opens a session could have honest dealers blamed for what does not fit its parameters. */
export const resharingParams = record<ResharingParams>({
  packageHash: bytes(32),
  threshold: count,
  nextThreshold: count,
});

export const protectedParams = record<ProtectedParams>({ key: resharingParams, lock: lockTerms });

/** The proposed holders and threshold of a key, for a device to approve before it deals. */
export interface Resharing {
  /** The key's name, such as `dkd` or `sig`. */
  readonly keyset: string;
  /** Ids of the members that will hold a share. */
  readonly members: readonly string[];
  /** The number of shares that will be needed to use the key. */
  readonly threshold: number;
  /** Id of the device that proposes it. */
  readonly proposer: string;
}

export interface ResharingDevice {
  /** Hex id of the account whose key it is. */
  readonly account: string;
  /** This device's share of the key as it is now: dealers have one, and the proposer. */
  readonly key?: KeyShare;
  /** Whether this device helps with that. Asked again when it restarts in the midst of a session. */
  readonly approve: (resharing: Resharing, asking: Asking) => Awaitable<Verdict>;
  /**
   * Keeps this member's new share, before the others hear that it has one. The old one is good until the account's
   * constitution names the new package.
   */
  readonly save: (share: KeyShare) => Awaitable<void>;
  /**
   * Has the account go by the new package, with `AccountKeeper.change`: only the proposer under a lock needs it. Called again
   * when it restarts.
   *
   * @param leaving the `remove` of when it began
   */
  readonly adopt?: (
    key: GroupKey,
    leaving: readonly string[],
    asking?: Asking,
  ) => Awaitable<unknown>;
  /** Device ids of those who leave the account with that. */
  readonly remove?: readonly string[];
}

export type ResharingContext = ActionContext<
  ResharingParams,
  ResharingDevice,
  Participants<"proposer", "dealer" | "member">
>;

export interface Proposed extends ResharingContext {
  readonly Propose: events.ProposeResharing;
}

export interface Joined extends Proposed {
  readonly Join: Collected<events.JoinResharing>;
}

export interface Packaged extends Joined {
  /** What the key is shared by: of as many dealers as it takes. */
  readonly PinDealers: Collected<events.DistributeSubShare>;
  readonly Package: PublicPackage;
}

export interface Shared extends Packaged {
  readonly Share: MadeShare;
}

export interface Acknowledged extends Shared {
  readonly Acknowledge: Collected<events.AcknowledgeSubShares>;
}

export interface Reshared extends ActionContext<ProtectedParams, ResharingDevice> {
  readonly Lock: HeldLock;
  readonly Reshare: events.FinalizeResharing;
}
