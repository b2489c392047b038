/**
 * Finds the online devices whose help an operation needs, such as the holders of a key's shares.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ProtocolErrorCode } from "../../../dsl/errors/errors.ts";
import type { KeyShare } from "../../../protocols/index.ts";
import {
  UPGRADE_WAIT,
  isOutdated,
  outdatedAmong,
  outdatedError,
} from "../../../runtime/ledger/format-support.ts";
import { PEER_WAIT } from "./calls.ts";
import type { Call } from "./calls.ts";
import { onlineMembers } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { ifDeviceIsLost, kitWithKeysOr } from "./advice.ts";
import { guardiansOf } from "./sharing.ts";

/**
 * Returns the devices without the outdated ones. Unless `needed` of the others are online, it first
 * gives upgrades time to arrive.
 * @param pace above 1, offline devices count too, since they have time to come online
 * @throws ProtocolError `Outdated` if the call needs an outdated device
 */
export async function withoutOutdated(
  context: AccountContext,
  call: Call,
  devices: readonly string[],
  needed: number,
  pace: number = 1,
): Promise<readonly string[]> {
  const outdated = (): readonly string[] => outdatedAmong(context.ledger, devices);
  const current = (): string[] => devices.filter((id) => !isOutdated(context.ledger, id));
  const offline = (): string[] => current().filter((id) => !onlineMembers(context).includes(id));
  const isReady = (): boolean =>
    outdated().length === 0 || current().length - offline().length >= needed;
  if (await call.waitFor(isReady, UPGRADE_WAIT, outdated)) return current();
  const areEnough = current().length >= needed;
  if (areEnough && pace > 1) return current();
  const { what, where } = call.about(areEnough ? `without ${offline().join(", ")} online` : "");
  throw outdatedError(what.trimEnd(), outdated(), where);
}

/**
 * Waits until `needed` of the devices are online, and returns those that are. On timeout, it throws
 * a `NoQuorum` error with the given `code`, or `Outdated`.
 */
export async function findOnline(
  context: AccountContext,
  call: Call,
  devices: readonly string[],
  needed: number,
  code: ProtocolErrorCode = "Timeout",
): Promise<readonly string[]> {
  const online = (): string[] => devices.filter((id) => onlineMembers(context).includes(id));
  const offline = (): string[] => devices.filter((id) => !online().includes(id));
  await withoutOutdated(context, call, devices, needed);
  if (await call.waitFor(() => online().length >= needed, PEER_WAIT, offline)) return online();
  throw noQuorumError(context, call, code, offline(), needed);
}

/**
 * Builds the `NoQuorum` error, which says of each missing device whether it is offline or did not
 * answer.
 */
export function noQuorumError(
  context: AccountContext,
  call: Call,
  code: ProtocolErrorCode,
  missing: readonly string[],
  needed: number,
): ProtocolError {
  const online = onlineMembers(context);
  const causes = missing.map(
    (id) => `${id} ${online.includes(id) ? "did not answer" : "is offline"}`,
  );
  const todo = `Try again when ${missing.join(", ")} can answer. ${ifDeviceIsLost(context)}`;
  const about = call.about(`needs ${needed} devices, but ${causes.join(" and ")}`);
  return new ProtocolError({ code, reason: "NoQuorum", ...about, todo, missing });
}

/**
 * Returns the key's share holders that are still members. Throws if they are fewer than the
 * threshold.
 */
export function remainingHolders(
  context: AccountContext,
  call: Call,
  { publicPackage }: KeyShare,
): readonly string[] {
  const { ledger } = context;
  const { members, threshold, keyset } = publicPackage;
  const removed = members.filter((id) => ledger.state.member(id) === undefined);
  if (members.length - removed.length >= threshold)
    return members.filter((id) => !removed.includes(id));
  const what = `needs ${threshold} shares of the ${keyset} key, and too few are left without ${removed.join(", ")}`;
  const todo =
    guardiansOf(ledger).length > 0
      ? "Recover the account through its guardians, or call replaceKey"
      : "Call replaceKey for a new key";
  throw call.error("InvalidState", what, kitWithKeysOr(context, [keyset], todo), removed);
}

/**
 * Returns the devices to invite to a threshold operation: normally the online share holders, once a
 * threshold of them is online. With a threshold of 1, it returns only this device.
 * @param pace the factor on the operation's timeouts. Above 1, offline holders are invited too,
 * since they have time to come online
 */
export async function helpersFor(
  context: AccountContext,
  call: Call,
  share: KeyShare,
  pace: number = 1,
): Promise<readonly string[]> {
  const { threshold } = share.publicPackage;
  if (threshold === 1) return [context.device.id];
  const holders = remainingHolders(context, call, share);
  return pace > 1
    ? withoutOutdated(context, call, holders, threshold, pace)
    : findOnline(context, call, holders, threshold);
}
