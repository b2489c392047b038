/** What an account's device is given: by its application, and by its holder. */
import type { Awaitable } from "../../dsl/action.ts";
import type { Duration } from "../../dsl/duration.ts";
import type { Verdict } from "../../dsl/index.ts";
import type {
  Asking,
  BurnMarks,
  Derivation,
  Linking,
  RecoveryPlan,
  RecoveryRequest,
  Resharing,
  Statement,
  StatementAsked,
} from "../../protocols/index.ts";
import type { AccountRoster, AgentOptions, Proposal } from "../../runtime/index.ts";
import type { DeviceChoice } from "./calls.ts";

/** Who is to have a key, as the holder is asked. */
export interface KeySharing extends Resharing {
  /**
   * Whether it is another key, in the place of the one that the account has: what was derived from that one cannot be
   * derived again. Tell the holder.
   */
  readonly replaces: boolean;
}

/**
 * The functions through which a device asks its user for consent. Each returns a boolean or a verdict, or a promise of
 * one. A missing function refuses, and so does any other result. The other devices can read the `reason` of
 * `rejected(reason, detail)`. A question may be repeated after a restart.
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
   * the guardians reshare among themselves, and for a proposer that has not upgraded.
   */
  readonly reshare?: (resharing: KeySharing, asking: Asking) => Awaitable<boolean | Verdict>;
  /**
   * The single question for `makeKey`, `replaceKey`, `reshare`, `removeDevice` and `entrust`. Without it, and for a
   * proposer that has not upgraded, `reshare` and `change` are asked instead.
   */
  readonly keyChange?: (change: KeyChange, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Whether to help sign a statement that another device proposes. */
  readonly sign?: (asked: StatementAsked, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Whether to help link the account with another one. */
  readonly link?: (linking: Linking, asking: Asking) => Awaitable<boolean | Verdict>;
  /** Without it, a guardian refuses every recovery, and one of the owner's devices vetoes it. */
  readonly recovery?: RecoveryPolicy;
}

/** How a device takes part in recovering an account. */
export interface RecoveryPolicy {
  /**
   * How long the owner's devices can veto a recovery: a duration such as `"2d"`, or a number of epochs. A guardian
   * refuses a recovery with a shorter cooldown than its own.
   */
  readonly cooldown: number | Duration;
  /**
   * Whether the recovery should go ahead. A guardian's user calls the owner and compares `request.code` with the code on
   * the new device. On a device that the owner still has, a refusal is a veto. Without this function, the device refuses.
   */
  readonly isWanted?: (request: RecoveryRequest, asking: Asking) => Awaitable<boolean | Verdict>;
}

export interface AccountDeviceOptions extends Omit<AgentOptions, "group"> {
  /** What was used up in signing: a `BurnFolder`, for a device that is there tomorrow. */
  readonly marks: BurnMarks;
  /** Asks this device's user for consent. Without it, the device refuses every request that needs consent. */
  readonly policy?: Policy | undefined;
  /** As `OpenHomeOptions.retention`. */
  readonly retention?: number | Duration;
  /** Ids of the members that this device is connected to. Without it, operations assume that all are online. */
  readonly connected?: () => readonly string[];
  /** Hears of what keeps the device from taking part: a disk that is full, a policy that throws. */
  readonly onError: (error: unknown) => void;
  /** In a recovery, the account goes on from elsewhere: open the device's ledger again, with this roster. */
  readonly onRoster?: (roster: AccountRoster) => void;
}

/** Who is to hold a key from now on. */
export interface Sharing {
  /** Device ids. */
  readonly members: readonly string[];
  /** How many of them together use it. */
  readonly threshold: number;
}

/** Another sharing of a key that the account has: whatever is absent stays as it is. */
export interface NewSharing extends Partial<Sharing> {
  /** Those who leave the account with that. */
  readonly remove?: readonly string[];
}

export interface KeyChangeOptions extends DeviceChoice {
  /** Ids of the devices whose consent and shares to use, besides this one. By default, all. New holders take part in any case. */
  readonly devices?: readonly string[];
  /** Withdraws the change, and its question on the other devices. */
  readonly signal?: AbortSignal | undefined;
  /** For devices that are seldom online together, as `Starting.pace`: 3600 turns seconds into hours. */
  readonly pace?: number;
}

export interface SlowSharing extends NewSharing, KeyChangeOptions {}

export interface NewKey extends Sharing, KeyChangeOptions {
  /** Whether the guardians who hold the account's other keys get this one too. Defaults to true. */
  readonly entrust?: boolean;
}

export interface RemovalOptions extends KeyChangeOptions {
  /** The lowest acceptable threshold, for keys whose threshold exceeds the devices that remain. It also accepts the drop. */
  readonly threshold?: number;
}

/** A change of keys, as shown to the user before any share moves. */
export interface KeyChange {
  readonly operation: "make" | "replace" | "reshare" | "remove" | "entrust";
  readonly proposer: string;
  readonly keys: readonly {
    readonly keyset: string;
    /** For `entrust`, these two describe the guardians; otherwise the devices. */
    readonly before?: Sharing;
    readonly after: Sharing;
    /** The guardians who also get a newly generated key. */
    readonly guardians?: Sharing;
  }[];
  /** Members who leave the account. */
  readonly remove: readonly string[];
}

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

/** A lock that this device has. */
export interface OwnLock {
  /** Above all tokens before it: whoever guards what is changed under the lock refuses a lower one than it has seen. */
  readonly token: number;
  /** The first epoch in which it is no longer held. */
  readonly until: number;
  /** Fires if the lock is lost before `release`: the lease expires, or the device is closed or removed. */
  readonly signal: AbortSignal;
  readonly release: () => void;
}

/** A statement for the account to sign. */
export type NewStatement = Omit<Statement, "account" | "until"> & {
  /** When the statement expires: a duration from now such as `"10m"`, or a Unix time in seconds. */
  readonly until: number | Duration;
};

/** What `verifyStatement` checks. */
export interface SignedStatement {
  readonly statement: Statement;
  readonly signature: Uint8Array;
  /** The account's Ed25519 key. */
  readonly publicKey: Uint8Array;
}

/** What a guardian asks the others for. */
export type NewRecovery = Pick<RecoveryPlan, "add" | "remove" | "threshold"> &
  Pick<KeyChangeOptions, "signal">;
