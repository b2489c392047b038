/** Gets this device's share of a threshold key for an operation such as `sign` or `derive`. */
import type { KeyShare } from "../../../protocols/index.ts";
import type { Call } from "./calls.ts";
import { readOnly } from "./context.ts";
import type { AccountContext } from "./context.ts";

/** Epochs to wait for the votes on a key package that this device has just helped to make. */
const ADOPTION_WAIT = 10;

/**
 * Returns the context for using a key. A device is suspended, and may not write to the ledger,
 * while it catches up after a restore. It can still use a key whose threshold is 1, which needs no
 * ledger event, so it then gets a read-only context.
 */
export async function contextFor(context: AccountContext, keyset: string): Promise<AccountContext> {
  const share = context.suspension() && (await context.keys.currentShare(keyset));
  return share?.publicPackage.threshold === 1 ? readOnly(context) : context;
}

/**
 * Returns this device's share of the key named `keyset`. A new share is usable only once the
 * account has voted for its public package, so this first waits up to `ADOPTION_WAIT` for those
 * votes.
 */
export async function ownShare(
  { keys, shares, ledger, device }: AccountContext,
  call: Call,
  keyset: string,
): Promise<KeyShare> {
  // `requireVoter` throws the matching error on a guardian or a removed device. A guardian's share
  // is for recovery only.
  if (ledger.state.member(device.id)?.kind !== "device") call.requireVoter();
  const hasNoPendingShare = async (): Promise<boolean> =>
    (await keys.currentShare(keyset)) !== undefined || (await shares.latest(keyset)) === undefined;
  await call.waitFor(hasNoPendingShare, ADOPTION_WAIT);
  return keys.requireShare(keyset);
}
