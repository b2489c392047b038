/** Gets this device's share of a threshold key for an operation such as `sign` or `derive`. */
import type { KeyShare } from "../../../protocols/index.ts";
import type { Call } from "./calls.ts";
import { readOnly } from "./context.ts";
import type { AccountContext } from "./context.ts";

/** Epochs to wait for the votes on a key package that this device has just helped to make. */
const ADOPTION_WAIT = 10;

/**
 * Returns the context for using a key. A suspended device gets a read-only context if the threshold
 * is 1, because such a key needs no ledger event.
 */
export async function contextFor(context: AccountContext, keyset: string): Promise<AccountContext> {
  const share = context.suspension() && (await context.keys.currentShare(keyset));
  return share?.publicPackage.threshold === 1 ? readOnly(context) : context;
}

/**
 * Returns this device's share of the key. If the share is new, it first waits briefly for the
 * account to adopt its package.
 */
export async function ownShare(
  { keys, shares, ledger, device }: AccountContext,
  call: Call,
  keyset: string,
): Promise<KeyShare> {
  // Throw on a guardian or a removed device. A guardian's share is for recovery only.
  if (ledger.state.member(device.id)?.kind !== "device") call.requireVoter();
  const isSettled = async (): Promise<boolean> =>
    (await keys.currentShare(keyset)) !== undefined || (await shares.latest(keyset)) === undefined;
  await call.waitFor(isSettled, ADOPTION_WAIT);
  return keys.requireShare(keyset);
}
