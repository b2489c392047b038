/**
 * Computes each threshold key's *sharing* (its holders and threshold), and the sharing that it
 * should have after a removal or recovery. Every device derives the same result from the ledger, so
 * no user has to be asked.
 *
 * A removed device still has its share, so the remaining holders must reshare the key: issue new
 * shares that do not combine with the old ones. If a 2-of-3 key of A, B and C loses C, it is due to
 * become a 2-of-2 key of A and B. If it loses B too, it is *stranded*, because too few holders are
 * left to reshare it. Only a *recovery* can then restore it, in which the guardians (members that
 * hold backup shares) hand the key to new devices. The recovery session itself hands over only one
 * key, and the account's other keys are fetched afterwards.
 *
 * A *keyset* is a key's name. The *voters* are the devices that vote on membership changes, whether
 * or not they hold a share.
 */
import { hasRunBefore, releaseOf } from "../../../../runtime/ledger/format-support.ts";
import type { Sharing } from "../options.ts";
import { fillToThreshold, idsOf, withoutFormer } from "../sharing.ts";
import type { KeyContext, Plan } from "./context.ts";
import { lacksShare } from "./missing-shares.ts";
import { completeKeysets, neededShares } from "../kit-records.ts";
import type { AdoptedRecovery } from "../recovery-log.ts";

/** The first release that reshares a key only to give a recovery's new device a share. */
const SHARES_EVERY_KEY = 6;

/**
 * Returns the devices that hold shares of a key, including removed ones, and its threshold.
 *
 * Both come from the key's *public package*, the public data of its sharing. The package of a key
 * from version 0.1 may be unknown, and all of the account's devices are then assumed to be holders.
 * If the key has not been reshared since a recovery, that means the devices from before the
 * recovery.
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
 * Returns true if a recovery cannot bring the key back. That happens if `replaceKey` made it, and
 * its devices were lost while the guardians still held only the old key.
 */
export function isLost(context: KeyContext, keyset: string): boolean {
  const { packages, recoveries } = context;
  const shared = packages.ofGuardians(keyset);
  const recovery = recoveries.awaitingKey(keyset);
  return (
    shared !== undefined &&
    !packages.isOfCurrentKey(shared) &&
    recovery !== undefined &&
    !(recoveries.isByKit(recovery.attempt) && recoveries.hasDelivered(recovery, keyset)) &&
    isStranded(context, keyset)
  );
}

/**
 * Returns the devices that can contribute shares to a resharing of the key, and how many must.
 * Normally these are its remaining holders. After a recovery that left too few, they are the new
 * devices, which get the key from the guardians.
 */
export function dealersFor(context: KeyContext, keyset: string): Sharing | undefined {
  if (context.keys.entryOf(keyset) === undefined) return undefined;
  const recovery = context.recoveries.awaitingKey(keyset);
  return recovery !== undefined && isStranded(context, keyset)
    ? recovery.newDevices
    : ableHolders(context, keyset);
}

/**
 * Returns the sharing that a key must move to, or `undefined` if no resharing is needed or
 * possible.
 *
 * After a removal, the remaining holders keep the key, with the same threshold.
 *
 * After a recovery, a key goes to the remaining holders and the new devices, unless it has lost no
 * holder and the recovery could not have brought it back. Its threshold is the
 * old one or the one that the recovery set for the new devices, whichever is larger. If there are
 * fewer holders than that, other voters are added. Finally, the threshold is raised to at least 2
 * and then capped at the number of holders. For example, if a recovery replaces B and C with D at
 * threshold 1, a 2-of-3 key of A, B and C is due to become a 2-of-2 key of A and D.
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
  const owed = lagging(context).length === 0 ? owedDevices(context, keyset) : [];
  const needsNoRepair = isIntact(context, keyset);
  if (owed.length === 0 && needsNoRepair) return undefined;
  const isObtainable =
    !isStranded(context, keyset) ||
    recoveries.hasDelivered(recovery, keyset) ||
    packages.recoverable(keyset) !== undefined;
  if (!isObtainable) return undefined;
  const added = withoutFormer(ledger, recovery.newDevices);
  const threshold = Math.max(before.threshold, added.threshold);
  const holders = {
    members: [...new Set([...remaining.members, ...(needsNoRepair ? [] : added.members), ...owed])],
    threshold,
  };
  const { members } = fillToThreshold(
    holders,
    idsOf(recovery.constitution.voters).filter((id) => ledger.state.member(id)),
  );
  return { members, threshold: Math.min(Math.max(threshold, 2), members.length) };
}

/** Returns the voters that must upgrade before a recovery's new device gets its share of an intact key. */
export function awaitedUpgrades(context: KeyContext, keyset: string): readonly string[] {
  const behind = lagging(context);
  const isOwed = behind.length > 0 && owedDevices(context, keyset).length > 0;
  return isOwed && isIntact(context, keyset) ? behind : [];
}

/** Returns the voters that would not expect such a resharing, and so would ask their user or refuse. */
function lagging({ ledger }: KeyContext): readonly string[] {
  const voters = idsOf(ledger.state.constitution.voters);
  return voters.filter((id) => releaseOf(ledger, id) < SHARES_EVERY_KEY);
}

/** An upgrade must not change the holders of a key that an earlier release has left alone. */
function owedDevices(context: KeyContext, keyset: string): readonly string[] {
  const { ledger, recoveries } = context;
  return recoveries
    .sinceResharing(keyset)
    .filter((recovery) => isCoveredBy(context, recovery, keyset))
    .flatMap(({ newDevices }) => withoutFormer(ledger, newDevices).members)
    .filter((id) => releaseOf(ledger, id) >= SHARES_EVERY_KEY)
    .filter((id) => !hasRunBefore(ledger, id, SHARES_EVERY_KEY));
}

/**
 * Returns true if such a recovery could have brought the key back, and still can. Otherwise a
 * higher threshold would let the loss of the new device lose the key.
 */
function isCoveredBy(
  { ledger, recoveries, packages, plans }: KeyContext,
  { attempt, base }: AdoptedRecovery,
  keyset: string,
): boolean {
  // A kit that is made later must not revive the recovery, and so raise the threshold unasked.
  const sealed = recoveries.isByKit(attempt)
    ? neededShares(ledger).filter(({ note }) => idsOf(base.members).includes(note.payload.to))
    : [];
  if (completeKeysets(sealed).includes(keyset)) return true;
  const isLaterEntrusting = ({ params }: Plan): boolean =>
    params.operation === "entrust" &&
    !params.automatic &&
    params.height > base.height &&
    params.keys.some((key) => key.keyset === keyset);
  return packages.recoverable(keyset) !== undefined && !plans.all().some(isLaterEntrusting);
}

/** Returns true if the key has lost no holder, is usable, and was not handed over by a recovery. */
function isIntact(context: KeyContext, keyset: string): boolean {
  const { ledger, recoveries } = context;
  const recovery = recoveries.awaitingKey(keyset);
  return (
    holdersOf(context, keyset).members.every((id) => ledger.state.member(id) !== undefined) &&
    !isStranded(context, keyset) &&
    !(recovery !== undefined && recoveries.hasDelivered(recovery, keyset))
  );
}
