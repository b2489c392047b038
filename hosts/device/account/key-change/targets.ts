/** How each key should be shared, given the account's state. Every device derives the same, so nobody has to be asked. */
import type { Sharing } from "../options.ts";
import { filledUp, idsOf, withoutFormer } from "../sharing.ts";
import type { KeyContext } from "./context.ts";
import { lacksShare } from "./missing-shares.ts";

/** The devices' sharing of a key. If its package is unknown, any device of that time may hold a share. */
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

/** The holders that are still members and still have their share. */
export function ableHolders(context: KeyContext, keyset: string): Sharing {
  const { members, threshold } = withoutFormer(context.ledger, holdersOf(context, keyset));
  return { members: members.filter((id) => !lacksShare(context, keyset, id)), threshold };
}

/** Whether too few of the key's holders are left to use it. */
export function isStranded(context: KeyContext, keyset: string): boolean {
  const { members, threshold } = ableHolders(context, keyset);
  return members.length < threshold;
}

/** Whether the key was lost with its devices before it had reached the guardians, who hold the one that it replaced. */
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

/** The devices that can deal the key. After a recovery, those are the new ones if the survivors are too few. */
export function sourceOf(context: KeyContext, keyset: string): Sharing | undefined {
  if (context.keys.named(keyset) === undefined) return undefined;
  const recovery = context.recoveries.awaitingKey(keyset);
  return recovery !== undefined && isStranded(context, keyset)
    ? recovery.newDevices
    : ableHolders(context, keyset);
}

/** The sharing that is due because holders have left or a recovery has added devices; otherwise `undefined`. */
export function dueSharing(context: KeyContext, keyset: string): Sharing | undefined {
  const { ledger, recoveries, packages, keys } = context;
  if (keys.named(keyset) === undefined || isLost(context, keyset)) return undefined;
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
  const { members } = filledUp(
    holders,
    idsOf(recovery.constitution.voters).filter((id) => ledger.state.member(id)),
  );
  return { members, threshold: Math.min(Math.max(threshold, 2), members.length) };
}
