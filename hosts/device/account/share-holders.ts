/** Gets this device's share of a threshold key for an operation such as `sign` or `derive`. */
import type { KeyShare } from "../../../protocols/index.ts";
import { otherVoters } from "./calls.ts";
import type { Call, CallOptions } from "./calls.ts";
import { readOnly } from "./context.ts";
import type { AccountContext } from "./context.ts";
import { MEMBER, ifStillTogether, partnersAmong } from "./refusal.ts";
import type { Standing } from "./standing.ts";

/** Epochs to wait for the votes on a key package that this device has just helped to make. */
const ADOPTION_WAIT = 10;

interface KeyUse {
  readonly context: AccountContext;
  /** The standings in which this device may use the key. */
  readonly allowed: readonly Standing[];
}

/**
 * Returns the terms for using a key. A key whose threshold is 1 needs no other device and no ledger
 * event, so even a restored device that is catching up can use it, with a read-only context.
 */
export async function termsFor(
  context: AccountContext,
  keyset: string,
  { signal }: CallOptions,
): Promise<KeyUse> {
  const share = await context.keys.currentShare(keyset);
  const { members = [], threshold = 1 } = share?.publicPackage ?? {};
  const isTogether = (): boolean => ifStillTogether(context, members, threshold).length > 0;
  const mayBeTogether = partnersAmong(context, members).length >= threshold;
  if (threshold > 1 && (mayBeTogether || context.standing().name === "left-behind"))
    await context.home.untilConnected(isTogether, signal);
  const together = ifStillTogether(context, members, threshold);
  if (share !== undefined && threshold === 1)
    return { context: readOnly(context), allowed: [...MEMBER, "left-behind", ...together] };
  // A new device gets its vote moments after its share, and `ownShare` waits for that.
  const isAboutToVote =
    context.standing().membership === "awaiting-recovery" &&
    (await context.shares.latest(keyset)) !== undefined;
  return { context, allowed: [isAboutToVote ? "awaiting-recovery" : "voter", ...together] };
}

/**
 * Returns this device's share of the key named `keyset`. A new share is usable only once the
 * account has voted for its public package, so this first waits up to `ADOPTION_WAIT` for those
 * votes.
 */
export async function ownShare(
  context: AccountContext,
  call: Call,
  keyset: string,
): Promise<KeyShare> {
  const { keys, shares } = context;
  const hasNoPendingShare = async (): Promise<boolean> =>
    (await keys.currentShare(keyset)) !== undefined || (await shares.latest(keyset)) === undefined;
  await call.waitFor(hasNoPendingShare, ADOPTION_WAIT, () => otherVoters(context));
  return keys.requireShare(keyset);
}
