/**
 * The public option and result types of account operations, and the `Policy` through which a device
 * asks its user for consent.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Duration } from "../../../dsl/model/duration.ts";
import type { Verdict } from "../../../dsl/index.ts";
import type {
  Asking,
  BytesAsked,
  Derivation,
  Linking,
  RecoveryRequest,
  Resharing,
  Statement,
  StatementAsked,
} from "../../../protocols/index.ts";
import type { BurnMarks } from "../../../protocols/signing/nonce-vault.ts";
import type { RecoveryPlan } from "../../../protocols/recovery/plan.ts";
import type { AccountRoster, AgentOptions, Proposal } from "../../../runtime/index.ts";

/** The proposed holders and threshold of a key, as passed to `policy.reshare`. @tier advanced */
export interface KeySharing extends Resharing {
  /**
   * Whether a new key replaces the account's current one. Keys derived from the old one cannot be derived again: tell
   * the user.
   */
  readonly replaces: boolean;
}

/**
 * The functions through which a device asks its user for consent. Each returns a boolean or a verdict, or a promise of
 * one. A missing function refuses, and so does any other result. The other devices can read the `reason` of
 * `rejected(reason, detail)`. A question may be repeated after a restart.
 * @tier everyday
 */
export interface Policy {
  /**
   * Whether to add or remove a member. Have the user compare the `keyFingerprint` of each added member. Without
   * `keyChange`, it is also asked about a new key, a lower threshold, and a key that this device will not hold.
   */
  readonly change?: (proposal: Proposal, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Whether to help derive a key. This device then learns the key, like all of `derivation.devices`: tell the user. */
  readonly derive?: (derivation: Derivation, asking: Asking) => Awaitable<boolean | Verdict>;
  /**
   * Whether to generate or reshare one key among these members. With `keyChange`, it is asked only on a guardian, when
   * the guardians reshare among themselves, and for a proposer that has published no plan.
   */
  readonly reshare?: (resharing: KeySharing, asking: Asking) => Awaitable<boolean | Verdict>;
  /**
   * The single question for `makeKey`, `replaceKey`, `reshare`, `removeDevice` and `entrust`. Without it, and for a
   * proposer that has published no plan, `reshare` and `change` are asked instead.
   */
  readonly keyChange?: (change: KeyChange, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Whether to help sign a statement that another device proposes. */
  readonly sign?: (asked: StatementAsked, asking: Asking) => Awaitable<boolean | Verdict>;
  /**
   * Whether to help sign plain bytes for another device's `signBytes`. Their signature has no purpose or expiry of its
   * own, so parse `message` and show the user what it means.
   */
  readonly signBytes?: (asked: BytesAsked, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Whether to help link the account with another one. */
  readonly link?: (linking: Linking, asking: Asking) => Awaitable<boolean | Verdict>;
  /**
   * Decides on recoveries. Without it, a guardian refuses every recovery, and one of the owner's
   * devices vetoes it.
   */
  readonly recovery?: RecoveryPolicy;
}

/** How a device takes part in recovering an account. @tier everyday */
export interface RecoveryPolicy {
  /**
   * How long the owner's devices can veto a recovery: a duration such as `"2d"`. A guardian
   * refuses a recovery with a shorter cooldown than its own. It does not apply to a recovery kit, which has its own.
   */
  readonly cooldown: Duration;
  /**
   * Whether the recovery should go ahead. A guardian's user calls the owner and compares `request.code` with the code on
   * the new device. On a device that the owner still has, a refusal is a veto. Without this function, the device refuses.
   * A request with `isByKit` has no code: ask whether the user has entered the kit's words.
   */
  readonly isWanted?: (request: RecoveryRequest, asking: Asking) => Awaitable<boolean | Verdict>;
}

/** Options of the `AccountDevice` constructor. @tier advanced */
export interface AccountDeviceOptions extends Omit<AgentOptions, "group"> {
  /** Records the signing nonces that have been used. A persistent device needs a `BurnFolder`. */
  readonly marks: BurnMarks;
  /** Asks this device's user for consent. Without it, the device refuses every request that needs consent. */
  readonly policy?: Policy | undefined;
  /**
   * Deletes old history after this time: a duration such as `"90d"`. See
   * `OpenHomeOptions.retention`.
   */
  readonly retention?: Duration;
  /** Ids of the members that this device is connected to. Without it, operations assume that all are online. */
  readonly connected?: () => readonly string[];
  /** Receives errors that belong to no call, such as a full disk or a policy that throws. */
  readonly onError: (error: unknown) => void;
  /** Called when a recovery changes the membership without a vote. Reopen the device's ledger with this roster. */
  readonly onRoster?: (roster: AccountRoster) => void;
}

/** Selects the devices that a call asks. */
export interface DeviceChoice {
  /** Ids of the devices to ask. */
  readonly devices?: readonly string[] | undefined;
}

/** The holders of a threshold key. @tier everyday */
export interface Sharing {
  /** Ids of the members that each hold a share. */
  readonly members: readonly string[];
  /** The number of shares needed to use the key. */
  readonly threshold: number;
}

/** New holders or a new threshold for an existing key. Omitted fields stay as they are. */
export interface NewSharing extends Partial<Sharing> {
  /** Ids of members to remove from the account in the same change. */
  readonly remove?: readonly string[];
}

/** Options of every call that changes keys or their holders. @tier everyday */
export interface KeyChangeOptions extends DeviceChoice {
  /** Ids of the devices whose consent and shares to use, besides this one. By default, all. New holders take part in any case. */
  readonly devices?: readonly string[];
  /** Withdraws the change, and its question on the other devices. */
  readonly signal?: AbortSignal | undefined;
  /** Multiplies the timeouts, for devices that are seldom online together: 3600 turns seconds into hours. */
  readonly pace?: number;
}

/** The holders, threshold and options of `Home.reshare` and `Home.replaceKey`. @tier everyday */
export interface SlowSharing extends NewSharing, KeyChangeOptions {}

/** The holders, threshold and options of `Home.makeKey`. @tier everyday */
export interface NewKey extends Sharing, KeyChangeOptions {
  /** Whether the guardians who hold the account's other keys get this one too. Defaults to true. */
  readonly entrust?: boolean;
}

/** Options of `Home.removeDevice`. @tier everyday */
export interface RemovalOptions extends KeyChangeOptions {
  /**
   * The lowest acceptable threshold, for keys whose threshold exceeds the remaining devices. A drop to it is accepted
   * in advance, so `status()` does not report it as `loweredFrom`.
   */
  readonly threshold?: number;
}

/** A change of keys, as shown to the user before any share moves. @tier everyday */
export interface KeyChange {
  /** The call that proposes it: `makeKey`, `replaceKey`, `reshare`, `removeDevice` or `entrust`. */
  readonly operation: "make" | "replace" | "reshare" | "remove" | "entrust";
  /** Id of the device that proposes the key change. */
  readonly proposer: string;
  /** The threshold keys that the proposed change affects. */
  readonly keys: readonly {
    /** The key's name, or `account data` if `entrust` names no key. */
    readonly keyset: string;
    /** The current holders and threshold, if any: the guardians for `entrust`, and otherwise the devices. */
    readonly before?: Sharing;
    /** The proposed holders and threshold. */
    readonly after: Sharing;
    /** The guardians who also get a newly generated key. */
    readonly guardians?: Sharing;
  }[];
  /** Ids of the members that leave the account. */
  readonly remove: readonly string[];
  /** Ids of the recovery kits that get the keys, or that `remove` revokes. Absent if there are none. */
  readonly kits?: readonly string[];
}

/** Options of `Home.lock`. @tier everyday */
export interface OwnLockOptions extends DeviceChoice {
  /** Cancels the request. It has no effect on a lock that was granted. */
  readonly signal?: AbortSignal;
  /** A majority of the devices is enough, such as two of three. One Byzantine device can then grant the lock twice. */
  readonly majority?: boolean;
  /** Time until the lock expires: a duration such as `"10m"`, or a number of epochs. 600 epochs by default, at most 2^18. */
  readonly lease?: number | Duration;
  /** Ids of the devices to ask for their votes. By default, all. */
  readonly devices?: readonly string[];
}

/** A lock that this device holds. @tier advanced */
export interface OwnLock {
  /**
   * The fencing token, higher than that of every earlier grant. Send it with each write, and have the resource reject a
   * token lower than one it has seen.
   */
  readonly token: number;
  /** The epoch at which the lease expires. On the default clock, that is a Unix time in seconds. */
  readonly until: number;
  /** Fires if the lock is lost before `release`: the lease expires, or the device is closed or removed. */
  readonly signal: AbortSignal;
  /** Releases the lock, so that another device can take it. */
  readonly release: () => void;
}

/** A statement for the account to sign. @tier everyday */
export type NewStatement = Omit<Statement, "account" | "until"> & {
  /** When the statement expires: a duration from now such as `"10m"`, or a date. */
  readonly until: Duration | Date;
};

/** The result of `Home.sign`, which `verifyStatement` checks. @tier everyday */
export interface SignedStatement {
  /** The signed statement. Its `until` is a Unix time in seconds. */
  readonly statement: Statement;
  /** An Ed25519 signature of `statementBytes(statement)`. */
  readonly signature: Uint8Array;
  /** The account's Ed25519 key. */
  readonly publicKey: Uint8Array;
}

/** The result of `Home.signBytes`. @tier everyday */
export interface SignedBytes {
  /** An Ed25519 signature (RFC 8032) of exactly the given bytes: 64 bytes. */
  readonly signature: Uint8Array;
  /** The Ed25519 public key, as `verifyingKey` returns it: 32 bytes. */
  readonly publicKey: Uint8Array;
}

/** The recovery that a guardian proposes: the new devices, the lost ones, and the new threshold. @tier advanced */
export type NewRecovery = Pick<RecoveryPlan, "add" | "remove" | "threshold"> &
  Pick<KeyChangeOptions, "signal">;
