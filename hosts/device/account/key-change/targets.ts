/**
 * Computes each threshold key's *sharing* (its holders and threshold), and the sharing that it
 * should have after a removal or recovery. Every device derives the same result from the ledger, so
 * no user has to be asked.
 */
import type { Sharing } from "../options.ts";
import { fillToThreshold, idsOf, withoutFormer } from "../sharing.ts";
import type { KeyContext } from "./context.ts";
import { lacksShare } from "./missing-shares.ts";

/**
 * Returns the devices that hold shares of a key, and its threshold. If the key's package is
 * unknown, every device of that time counts as a holder.
 */
export function holdersOf(
  { keys, packages, recoveries, ledger }: KeyContext,
  keyset: string,
): Sharing {
  const { devices } = recoveries.awaitingKey(keyset)?.base ?? ledger.state.constitution;
  return (
    packages.ofDevices(keyset) ?? {
      members: idsOf(devices),
      threshold: keys.require(keyset).threshold,
    }
  );
}

/**
 * Returns the key's threshold and those holders that are still members and have not reported a
 * missing share.
 */
export function ableHolders(context: KeyContext, keyset: string): Sharing {
  const { members, threshold } = withoutFormer(context.ledger, holdersOf(context, keyset));
  return { members: members.filter((id) => !lacksShare(context, keyset, id)), threshold };
}

/** Returns true if fewer of the key's holders are left than its threshold. */
export function isStranded(context: KeyContext, keyset: string): boolean {
  const { members, threshold } = ableHolders(context, keyset);
  return members.length < threshold;
}

/**
 * Returns true if a replacement key was lost with its devices before it reached the guardians, who
 * hold only its predecessor.
 */
export function isLost(context: KeyContext, keyset: string): boolean {
  const { packages, recoveries } = context;
  const shared = packages.ofGuardians(keyset);
  return (
    shared !== undefined &&
    !packages.isOfCurrentKey(shared) &&
    recoveries.awaitingKey(keyset) !== undefined &&
    isStranded(context, keyset)
  );
}

/**
 * Returns the devices that can deal the key in a resharing. After a recovery that left too few
 * holders, these are the new devices.
 */
export function dealersFor(context: KeyContext, keyset: string): Sharing | undefined {
  if (context.keys.entryOf(keyset) === undefined) return undefined;
  const recovery = context.recoveries.awaitingKey(keyset);
  return recovery !== undefined && isStranded(context, keyset)
    ? recovery.newDevices
    : ableHolders(context, keyset);
}

/**
 * Returns the sharing that a key must move to because holders have left or a recovery has added
 * devices, or `undefined` if it needs no resharing.
 */
export function dueSharing(context: KeyContext, keyset: string): Sharing | undefined {
  const { ledger, recoveries, packages, keys } = context;
  if (keys.entryOf(keyset) === undefined || isLost(context, keyset)) return undefined;
  const before = holdersOf(context, keyset);
  const remaining = withoutFormer(ledger, before);
  const hasLostHolder = remaining.members.length < before.members.length;
  const recovery = recoveries.awaitingKey(keyset);
  if (recovery === undefined)
    return hasLostHolder && !isStranded(context, keyset) ? remaining : undefined;
  if (recovery.keyset !== keyset) {
    if (!hasLostHolder && !isStranded(context, keyset)) return undefined;
    if (isStranded(context, keyset) && packages.recoverable(keyset) === undefined) return undefined;
  }
  const added = withoutFormer(ledger, recovery.newDevices);
  const threshold = Math.max(before.threshold, added.threshold);
  const holders = { members: [...remaining.members, ...added.members], threshold };
  const { members } = fillToThreshold(
    holders,
    idsOf(recovery.constitution.voters).filter((id) => ledger.state.member(id)),
  );
  return { members, threshold: Math.min(Math.max(threshold, 2), members.length) };
}
