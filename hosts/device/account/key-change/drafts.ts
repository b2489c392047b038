/**
 * Turns the arguments of calls such as `reshare` and `removeDevice` into the keys, holders and
 * thresholds of a planned key change. The keys are the account's threshold keys: each holder has a
 * share, and `threshold` holders together can use the key. A *keyset* is a key's name, and a
 * *sharing* is its holders (`members`) and threshold.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import type { PlannedKey } from "../../../../protocols/key-change/context.ts";
import type { NewSharing, Sharing } from "../options.ts";
import { fillToThreshold, idsOf, requireMembers, sharingOf, withoutFormer } from "../sharing.ts";
import type { KeyContext } from "./context.ts";
import { ableHolders, dueSharing, holdersOf, isStranded } from "./targets.ts";
import { kitOr } from "../advice.ts";

/**
 * Describes a key's new holders and threshold, with its current state in `before`, so that a
 * concurrent change can be detected.
 */
export function plannedKey({ keys }: KeyContext, keyset: string, sharing: Sharing): PlannedKey {
  const { groupKey, packageHash, threshold } = keys.require(keyset);
  return { keyset, ...sharingOf(sharing), before: { groupKey, packageHash, threshold } };
}

/**
 * Writes the public package (holders and commitments) of each of this device's shares to the
 * ledger, unless it is there already. Version 0.1 did not, so right after an upgrade a key's
 * holders would be unknown.
 */
export async function recordOwnPackages({ ledger, keys, packages }: KeyContext): Promise<void> {
  for (const { keyset } of ledger.state.constitution.keys) {
    const share = await keys.currentShare(keyset);
    if (share !== undefined) packages.record(share.publicPackage);
  }
}

/**
 * Returns a key's next holders and threshold, taking what the caller left out from the current
 * ones. If removed holders leave fewer than the threshold, other devices are added. If there are
 * still too few, the threshold drops to their number, unless the caller has set one.
 */
export function nextSharing(context: KeyContext, keyset: string, wanted: NewSharing): Sharing {
  const { ledger, device } = context;
  if (wanted.members !== undefined) requireMembers(wanted);
  const current = dueSharing(context, keyset) ?? withoutFormer(ledger, holdersOf(context, keyset));
  const { remove = [], threshold = current.threshold } = wanted;
  const stays = (id: string): boolean => !remove.includes(id);
  const candidates = [device.id, ...idsOf(ledger.state.constitution.voters)].filter(stays);
  const members =
    wanted.members ??
    fillToThreshold({ members: current.members.filter(stays), threshold }, candidates).members;
  const leaver = members.find((id) => !stays(id));
  if (leaver !== undefined) {
    const what = `${leaver} cannot both leave the account and hold the ${keyset} key`;
    throw new ProtocolError({
      code: "InvalidInput",
      what,
      todo: "List it in members or in remove",
    });
  }
  return {
    members,
    threshold: wanted.threshold ?? Math.min(threshold, Math.max(members.length, 1)),
  };
}

/**
 * Returns the keys to reshare when the members in `remove` leave. It skips keys that they do not
 * hold, and keys that already have too few holders to be reshared. A key of which this device has
 * no share is left to its holders, who reshare it automatically.
 * @throws ProtocolError `InvalidInput` if a threshold would have to drop below `lowest`, or
 * `InvalidState` if this device has no share of a key that would be left with too few holders
 * @param lowest the lowest threshold that the caller accepts when too few devices remain
 * @param except a key that the caller plans itself
 */
export async function keysToReshareWithout(
  context: KeyContext,
  remove: readonly string[],
  { lowest = 1, except }: { readonly lowest?: number | undefined; readonly except?: string },
): Promise<readonly PlannedKey[]> {
  const { ledger, keys } = context;
  const planned: PlannedKey[] = [];
  for (const { keyset, threshold } of ledger.state.constitution.keys) {
    const { members } = withoutFormer(ledger, holdersOf(context, keyset));
    const staying = members.filter((id) => !remove.includes(id));
    if (keyset === except || staying.length === members.length || isStranded(context, keyset))
      continue;
    if ((await keys.currentShare(keyset)) !== undefined) {
      const next = nextSharing(context, keyset, { remove });
      if (next.threshold < Math.min(threshold, lowest))
        throw new ProtocolError({
          code: "InvalidInput",
          what: `the ${keyset} key needs ${threshold} devices, and only ${next.members.join(", ")} would hold it`,
          todo: `Add another device first, or accept a lower threshold by passing { threshold: ${next.threshold} }`,
        });
      planned.push(plannedKey(context, keyset, next));
    } else if (
      ableHolders(context, keyset).members.filter((id) => staying.includes(id)).length < threshold
    ) {
      throw keys.stateError(
        `the ${keyset} key would be lost with ${remove.join(", ")}, and this device has no share of it`,
        `Call this on ${members.join(" or ")}. If they are lost, ${kitOr(context, "recover the key through the guardians or replace it with replaceKey")}`,
      );
    }
  }
  return planned;
}
