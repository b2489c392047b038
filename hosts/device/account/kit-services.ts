/** What the account's operations need from recovery kits, whose code is in `../kits/`. */
import type { Verdict } from "../../../dsl/index.ts";
import type { Asking } from "../../../protocols/index.ts";
import type { Ledger, Member } from "../../../runtime/index.ts";
import { kitsOf } from "./kit-records.ts";
import type { Kit, KitAtRelay } from "./kit-records.ts";
import type { PendingWork } from "./follow-up.ts";

export interface KitServices {
  /** Starts sealing this device's shares to each kit, and enforcing the kits' cooldowns. */
  readonly start: () => void;
  /** Asks this device's user whether a proposed kit may have the account's keys, and records a consent. */
  readonly askConsent: (kit: Member, proposer: string, asking: Asking) => Promise<Verdict>;
  readonly report: () => Promise<KitsReport>;
  readonly atRelay: (kit: Kit) => KitAtRelay;
  /** Returns the ids of the kits whose recovery has committed, and that this member has neither accepted nor seen vetoed. */
  readonly inCooldown: () => readonly string[];
  /** Returns true while the connected relay may show a kit's commit that the ledger lacks. */
  readonly mayMissCommit: () => boolean;
  /** Calls back when `mayMissCommit` may have changed. */
  readonly watch: (listener: () => void) => () => void;
  /** Returns true while this new device has a kit's seed, and so has yet to take the account's keys. */
  readonly hasSeed: () => boolean;
}

/** The state of one recovery kit. @tier advanced */
export interface KitStatus {
  /** The id that `makeRecoveryKit` has returned. It is no secret. */
  readonly id: string;
  /** Whether the kit's words would now bring back every key, and every document that the relay has acknowledged. */
  readonly recoverable: boolean;
  /** The epochs in which a device can veto a recovery with this kit. Absent if there are none. */
  readonly cooldown?: number;
}

export interface KitsReport {
  readonly kits: readonly KitStatus[];
  /** The names of the keys that some kit would bring back. */
  readonly keysets: readonly string[];
  readonly pending: readonly PendingWork[];
}

/** Returns true while the relay lacks a record that a kit needs. */
export function hasUnsentKit({
  ledger,
  kits,
}: {
  readonly ledger: Ledger;
  readonly kits: KitServices;
}): boolean {
  return kitsOf(ledger).some((kit) => kits.atRelay(kit) === "unsent");
}
