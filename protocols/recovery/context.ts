/**
 * The parameters, inputs and action contexts of account recovery. *Guardians* hold their own shares
 * of the account's key, and deal it to new devices (the role `seeker`) when the old ones are lost.
 * The `sponsor` is the guardian that starts the session. The role `owner` is the account's existing
 * devices, which can veto during a *cooldown* before any share moves.
 */
import type { Awaitable } from "../../dsl/model/action.ts";
import type { ActionContext, Collected } from "../../dsl/index.ts";
import type { Participants } from "../../dsl/model/role.ts";
import type { VotingKey } from "../../runtime/crypto/voting-key.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { bytes, deviceId, integer, list, record, text } from "../../runtime/schema.ts";
import type { ResharingDevice, ResharingParams } from "../resharing/index.ts";
import type { FinalizeResharing } from "../resharing/index.ts";
import type * as events from "./events.ts";

/** @tier advanced */
export interface NewDevice {
  readonly device: string;
  /** The public key that verifies the device's events. */
  readonly signingKey: Uint8Array;
  /** The public key that will verify the device's votes on account changes. */
  readonly votingKey: VotingKey;
}

/** The membership change that a recovery makes. */
export interface AccountRecovery {
  /**
   * The new devices and their voting keys. They are members without a vote until the recovery
   * completes.
   */
  readonly add: readonly NewDevice[];
  /**
   * The lost devices. `last` has the hex hashes of a device's latest known events: only those and
   * its earlier events stay valid, so a thief cannot add any.
   */
  readonly remove: readonly { readonly device: string; readonly last: readonly string[] }[];
}

/**
 * The public parameters of a recovery, as {@link planRecovery} builds them. `packageHash` and
 * `threshold` describe the guardians' sharing of the key, from which the new devices get their
 * shares.
 * @tier advanced
 */
export interface RecoveryParams extends ResharingParams, AccountRecovery {
  /** For how many epochs after the guardians' approval the owner's devices can veto. */
  readonly cooldown: number;
  /** The number of the owner's devices needed for a veto. */
  readonly vetoes: number;
}

const count = integer({ min: 1, max: 2 ** 32 });
const votingKey = record<VotingKey>({ root: bytes(32), from: integer({ min: 0 }) });
const hashes = list(text({ matches: /^[0-9a-f]{64}$/ }), { max: 8 });

export const recoveryParams = record<RecoveryParams>({
  packageHash: bytes(32),
  threshold: count,
  nextThreshold: count,
  add: list(record<NewDevice>({ device: deviceId, signingKey: bytes(32), votingKey }), { max: 64 }),
  remove: list(record({ device: deviceId, last: hashes }), { max: 64 }),
  cooldown: count,
  vetoes: count,
});

/** A proposed recovery, as passed to `policy.recovery.isWanted`. @tier advanced */
export interface RecoveryRequest {
  /**
   * A short code for the account's membership after the recovery (see `codeOf`). A guardian
   * compares it by phone with the owner, who reads it from the new device, so that all approve the
   * same devices and keys. Absent on the owner's existing devices, which do not know the new ones,
   * and for a recovery kit.
   */
  readonly code?: string;
  /** Id of the guardian or recovery kit that started the recovery. */
  readonly sponsor: string;
  /** Present if `sponsor` is a recovery kit. If `cooldown` is 0, a refusal is then no veto. */
  readonly isByKit?: true;
  /** Ids of the new devices. */
  readonly add: readonly string[];
  /** Ids of the devices reported as lost. */
  readonly remove: readonly string[];
  /**
   * The key's threshold among the new devices. The confirmation code (`code`) does not cover it.
   */
  readonly threshold: number;
  /** Epochs in which the owner's devices can veto. */
  readonly cooldown: number;
}

/**
 * A device's private inputs to a recovery. A guardian passes its share of the guardians' package as
 * `key`, and a new device receives its share through `save`.
 * @tier advanced
 */
export interface RecoveryDevice extends ResharingDevice {
  /** This device's replica of the ledger of the account being recovered. */
  readonly ledger: Ledger;
  /** Asks the guardian's user to approve. The user should first call the account's owner. */
  readonly confirm: (
    request: RecoveryRequest,
    options: { readonly signal: AbortSignal },
  ) => Awaitable<boolean>;
  /**
   * The shortest cooldown (the time in which a recovery can be vetoed) that this guardian accepts,
   * in epochs.
   */
  readonly cooldown: number;
  /** On a new device, the public key that `makeVotingKey` returned. */
  readonly publicVotingKey?: VotingKey;
}

export type RecoveryContext = ActionContext<
  RecoveryParams,
  RecoveryDevice,
  Participants<"sponsor", "guardian" | "seeker" | "owner">
>;

export interface Approved extends RecoveryContext {
  readonly CollectGuardianApproval: Collected<events.GuardianApproval>;
}

export interface Reshared extends Approved {
  readonly Reshare: FinalizeResharing;
}
