/** The parameters, inputs and action contexts of resharing. */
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

/**
 * The public parameters of a resharing: the key's current package, and its new threshold. The
 * dealers are current holders, of which the current threshold is enough.
 * @tier advanced
 */
export interface ResharingParams extends AboutKey {
  /** The number of new shares that will be needed to use the key. */
  readonly nextThreshold: number;
}

/** The parameters of a resharing that runs under the account's lock. @tier advanced */
export interface ProtectedParams {
  readonly key: ResharingParams;
  readonly lock: Omit<LockParams, "operation">;
}

const count = integer({ min: 1, max: 64 });

/**
 * Validates the parameters. Otherwise the device that opens a session could choose invalid ones and
 * have honest dealers blamed.
 */
export const resharingParams = record<ResharingParams>({
  packageHash: bytes(32),
  threshold: count,
  nextThreshold: count,
});

export const protectedParams = record<ProtectedParams>({ key: resharingParams, lock: lockTerms });

/** The proposed holders and threshold of a key, for a device to approve before it deals. @tier advanced */
export interface Resharing {
  /** The key's name, such as `dkd` or `sig`. */
  readonly keyset: string;
  /** Ids of the members that will hold a share. */
  readonly members: readonly string[];
  /** The number of shares that will be needed to use the key. */
  readonly threshold: number;
  /** Id of the device that proposes the resharing. */
  readonly proposer: string;
}

/** @tier advanced */
export interface ResharingDevice {
  /** Hex id of the account that owns the key. */
  readonly account: string;
  /** This device's current share of the key. Required for the dealers and the proposer. */
  readonly key?: KeyShare;
  /**
   * Decides whether this device deals its share. Called again if the device restarts during the
   * session.
   */
  readonly approve: (resharing: Resharing, asking: Asking) => Awaitable<Verdict>;
  /** @internal Decides whether this member joins, which lets the dealers deal to it. */
  readonly mayReceive?: (asking: Asking) => Awaitable<Verdict>;
  /**
   * Stores this member's new share, before the member acknowledges it. The old share stays valid
   * until the constitution names the new package.
   */
  readonly save: (share: KeyShare) => Awaitable<void>;
  /**
   * Has the account adopt the new package, with `AccountKeeper.change`. Only the proposer of
   * `protectedResharing` needs it. Called again after a restart.
   * @param leaving ids of the devices to remove in the same change: the input `remove`, as it was
   * when the session began
   */
  readonly adopt?: (
    key: GroupKey,
    leaving: readonly string[],
    asking?: Asking,
  ) => Awaitable<unknown>;
  /** Ids of the devices to remove from the account when it adopts the new package. */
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
  /**
   * The dealers' sub-share messages that the proposer selected (pinned) for everyone, at least a
   * threshold of them. They define the new shares.
   */
  readonly PinDealers: Collected<events.DistributeSubShare>;
  readonly Package: PublicPackage;
}

export interface Shared extends Packaged {
  readonly Share: MadeShare;
}

export interface Acknowledged extends Shared {
  readonly Acknowledge: Collected<events.AcknowledgeSubShares>;
}

/**
 * The proposer's context in `protectedResharing`, once it holds the lock and the nested resharing
 * has finished.
 */
export interface Reshared extends ActionContext<ProtectedParams, ResharingDevice> {
  readonly Lock: HeldLock;
  readonly Reshare: events.FinalizeResharing;
}
