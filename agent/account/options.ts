/** What an account's device is given: by its application, and by its holder. */
import type { Awaitable } from "../../dsl/action.ts";
import type { Duration } from "../../dsl/duration.ts";
import type { Verdict } from "../../dsl/index.ts";
import type {
  Asking,
  BurnMarks,
  Derivation,
  Linking,
  RecoveryDevice,
  RecoveryPlan,
  Resharing,
  Statement,
  StatementAsked,
} from "../../protocols/index.ts";
import type { AccountRoster, AgentOptions, Proposal } from "../../runtime/index.ts";

/** Who is to have a key, as the holder is asked. */
export interface KeySharing extends Resharing {
  /**
   * Whether it is another key, in the place of the one that the account has: what was derived from that one cannot be
   * derived again. Tell the holder.
   */
  readonly replaces: boolean;
}

/** What the device's holder wants. Asked again when the device restarts in the midst of a session. */
export interface Policy {
  /**
   * Whether the account is to change so. There is no question where a key that it has was shared anew under the lock, for
   * no lower threshold, and this device has its share. Have the holder compare the `keyFingerprint` of whoever is added.
   */
  readonly change: (proposal: Proposal, asking: Asking) => Awaitable<boolean>;
  /** Whether to help derive a key. A device that helps learns the key, like all of `derivation.devices`: tell the user. */
  readonly derive: (derivation: Derivation, asking: Asking) => Awaitable<Verdict>;
  /** Whether these devices are to share a key: one that there is, or a new one. */
  readonly reshare: (resharing: KeySharing, asking: Asking) => Awaitable<Verdict>;
  /**
   * The single question for `makeKey`, `replaceKey`, `reshare`, `removeDevice` and `entrust`. Without it, and for a
   * proposer that has not upgraded, `reshare` and `change` are asked instead.
   */
  readonly keyChange?: (change: KeyChange, asking: Asking) => Awaitable<boolean>;
  /** Whether the account is to sign a statement that another device asks for. Where absent, this one signs none. */
  readonly sign?: (asked: StatementAsked, asking: Asking) => Awaitable<Verdict>;
  /** Whether to help link the account with another one. Without it, this device refuses. */
  readonly link?: (linking: Linking, asking: Asking) => Awaitable<Verdict>;
  /** Where absent, the device is no help as a guardian, and ends every recovery of its own account. */
  readonly recovery?: RecoveryPolicy;
}

export interface RecoveryPolicy {
  /** Epochs in which the account's devices can object: days. A guardian helps in no recovery that gives them less. */
  readonly cooldown: number;
  /**
   * Whether somebody has lost their devices. A guardian's holder calls them and compares the code; on the new device, they
   * read it; and on a device that is still there, whoever has it is asked: "no" ends the recovery.
   */
  readonly isWanted: RecoveryDevice["confirm"];
}

export interface AccountDeviceOptions extends Omit<AgentOptions, "group"> {
  /** What was used up in signing: a `BurnFolder`, for a device that is there tomorrow. */
  readonly marks: BurnMarks;
  readonly policy: Policy;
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

export interface KeyChangeOptions {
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
  /** Restricts the devices that take part. */
  readonly present?: readonly string[];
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

export interface OwnLockOptions {
  /** Cancels the request. It has no effect on a lock that was granted. */
  readonly signal?: AbortSignal;
  /** A majority of the devices is enough, such as two of three. One Byzantine device can then grant the lock twice. */
  readonly majority?: boolean;
  /** Time until the lock expires: a duration such as `"10m"`, or a number of epochs. 600 epochs by default, at most 2^18. */
  readonly lease?: number | Duration;
  /** Ids of the devices that are on; all, where absent. */
  readonly present?: readonly string[];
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
