/**
 * The context, timeouts and helpers that key changes share. A *plan* is a key change that a device
 * has published on the ledger for the others' consent. It generates or replaces a threshold key,
 * reshares it (gives new shares of the same key to a set of holders), or removes a member. A
 * *guardian* is a member that holds shares only so that the account can be recovered. An epoch is
 * the unit of time, one second by default.
 */
import { protectedResharingProtocol } from "../../../../protocols/index.ts";
import type { ProtectedParams } from "../../../../protocols/index.ts";
import { protectedParams } from "../../../../protocols/resharing/context.ts";
import { keyPlan } from "../../../../protocols/key-change/context.ts";
import type { KeyPlan } from "../../../../protocols/key-change/context.ts";
import { keyChangeProtocol } from "../../../../protocols/key-change/index.ts";
import type { AccountContext } from "../context.ts";
import { includeResharing } from "../nested-resharing.ts";
import { Packages } from "../packages.ts";
import { RecoverySet } from "../recovery-set/recovery-set.ts";
import { RecoveryLog } from "../recovery-log.ts";
import { SessionLog } from "../session-log.ts";
import type { LoggedSession } from "../session-log.ts";

/** Epochs to wait for a person to answer: one week with the default clock. */
export const WEEK = 7 * 86_400;
/** Epochs to wait for an online device to reply. */
export const ROUND_TRIP = 30;
/**
 * Epochs to wait for missed events after starting. For example, a guardian listens this long for a
 * veto before it hands over its share in a recovery.
 */
export const CATCH_UP = 5;

export type Plan = LoggedSession<KeyPlan>;

export interface KeyContext extends AccountContext {
  /** Tracks which devices and guardians hold shares of each key. */
  readonly packages: Packages;
  readonly plans: SessionLog<KeyPlan>;
  /** The resharing sessions among devices, which run under the `resharing` lock. */
  readonly lockedResharings: SessionLog<ProtectedParams>;
  /** The sessions that recover the account through its guardians. */
  readonly recoveries: RecoveryLog;
  /** The user's pending or given answers about recoveries, by session id. */
  readonly recoveryAnswers: Map<string, Promise<boolean | undefined>>;
  /** The recoveries that this surviving device's user has approved, also if a full disk has refused the record. */
  readonly approvedRecoveries: Set<string>;
  /** Tracks whether the guardians have the records that a recovery needs besides their shares. */
  readonly recoverySet: RecoverySet;
}

export function keyContext(context: AccountContext): KeyContext {
  const packages = new Packages(context);
  const plans = new SessionLog(context, {
    protocol: keyChangeProtocol.name,
    params: keyPlan,
    leader: "proposer",
  });
  const lockedResharings = new SessionLog(context, {
    protocol: protectedResharingProtocol.name,
    params: protectedParams,
    leader: "proposer",
    onSession: (session, { key }) =>
      includeResharing(packages.resharings, session, protectedResharingProtocol, key),
  });
  return {
    ...context,
    packages,
    plans,
    lockedResharings,
    recoveries: new RecoveryLog(context, packages),
    recoveryAnswers: new Map(),
    approvedRecoveries: new Set(),
    recoverySet: new RecoverySet(context, packages),
  };
}

export function generatesKey({ operation }: KeyPlan): boolean {
  return operation === "make" || operation === "replace";
}

/**
 * Returns false for a `replace`, which must not be carried out twice. Its new key may exist, and
 * replacing that again would lose the keys derived from it.
 */
export function isResumable({ operation }: KeyPlan): boolean {
  return operation !== "replace";
}

/**
 * Returns true if the plan changes an existing key of the devices, which needs the `resharing`
 * lock. Generating a new key (`make`) and giving shares to guardians (`entrust`) do not.
 */
export function takesLock({ keys, operation }: KeyPlan): boolean {
  return keys.length > 0 && operation !== "make" && operation !== "entrust";
}

/**
 * Waits in proportion to this device's position in `candidates`, or until `isTaken` holds. The
 * stagger lets one candidate do the work, and the next take over if it fails.
 */
export async function standBy(
  { reconciler, time, device }: AccountContext,
  candidates: readonly string[],
  isTaken: () => boolean,
): Promise<void> {
  await reconciler.until(isTaken, {
    deadline: time.epoch() + 4 * ROUND_TRIP * candidates.indexOf(device.id),
  });
}

/**
 * Returns the expiry epoch of the sessions in which a plan deals shares to guardians. The value
 * also identifies those sessions as the plan's.
 */
export function dealingExpiry({ params }: Plan): number {
  return params.deadline + WEEK;
}
