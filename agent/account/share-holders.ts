/** Choosing the devices that use a threshold key together. */
import type { KeyShare } from "../../protocols/index.ts";
import type { Call } from "./calls.ts";
import { readOnly } from "./context.ts";
import type { AccountContext } from "./context.ts";

/** Epochs to wait for the votes on a key package that this device has just helped to make. */
const ADOPTION_WAIT = 10;

/** A suspended device can still use a key that takes no other device, because that needs no event. */
export async function contextFor(context: AccountContext, keyset: string): Promise<AccountContext> {
  const share = context.suspension() && (await context.keys.present(keyset));
  return share?.publicPackage.threshold === 1 ? readOnly(context) : context;
}

export async function ownShare(
  { keys, shares, ledger, device }: AccountContext,
  call: Call,
  keyset: string,
): Promise<KeyShare> {
  // A guardian's share is for recovery only.
  if (ledger.state.member(device.id)?.kind !== "device") call.requireVoter();
  const isSettled = async (): Promise<boolean> =>
    (await keys.present(keyset)) !== undefined || (await shares.latest(keyset)) === undefined;
  await call.waitFor(isSettled, ADOPTION_WAIT);
  return keys.need(keyset);
}

/** The share holders that are still members. */
export function remainingHolders(
  { ledger }: AccountContext,
  call: Call,
  { publicPackage }: KeyShare,
): readonly string[] {
  const { members, threshold, keyset } = publicPackage;
  const removed = members.filter((id) => ledger.state.member(id) === undefined);
  if (members.length - removed.length >= threshold)
    return members.filter((id) => !removed.includes(id));
  const what = `needs ${threshold} shares of the ${keyset} key, and too few are left without ${removed.join(", ")}`;
  throw call.error(
    "InvalidState",
    what,
    "Recover the account through its guardians, or call replaceKey",
    removed,
  );
}

/** The devices to invite: the online holders, all holders for a slow session, or only this device if it is enough. */
export async function helpersFor(
  context: AccountContext,
  call: Call,
  share: KeyShare,
  pace: number = 1,
): Promise<readonly string[]> {
  const { threshold } = share.publicPackage;
  if (threshold === 1) return [context.device.id];
  const holders = remainingHolders(context, call, share);
  return pace > 1 ? holders : call.findOnline(holders, threshold);
}
