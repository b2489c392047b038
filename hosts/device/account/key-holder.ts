/** Gives an application's sessions the account's threshold keys, for choreographies with `keys` in their header. */
import type { PublicPackage } from "../../../dsl/index.ts";
import { packageHash } from "../../../runtime/crypto/key-package.ts";
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { detached } from "../../../runtime/event/detached.ts";
import type { KeyHolder, SharingStatus } from "../../../runtime/session/role/key-holder.ts";
import { Call, PEER_WAIT, otherVoters } from "./calls.ts";
import { readOnly } from "./context.ts";
import type { AccountContext } from "./context.ts";
import type { KeyContext } from "./key-change/context.ts";
import { ownersOfCard } from "./own-cards.ts";
import { MEMBER } from "./refusal.ts";
import { idsOf } from "./sharing.ts";

/** @param parts returns the device's current parts, which are built after its agent and replaced after a restore */
export function keyHolderOf(
  { ledger, device }: Pick<AccountContext, "ledger" | "device">,
  parts: () => KeyContext,
): KeyHolder {
  return {
    account: ledger.account,
    device: device.id,
    currentPackage: (name) => currentPackage(parts(), name),
    statusOf: (shared) => statusOf(parts(), shared),
    shares: () => parts().shares.allNow(),
    hasKey: (name) => parts().keys.entryOf(name) !== undefined,
    isRemoved: (participant) => {
      const names = new Set([participant, ...ownersOfCard(ledger, participant)]);
      // A device that was removed as lost, or replaced by a recovery, is still in its own constitution.
      if (names.has(device.id) && parts().standing().membership === "removed") return true;
      const { former, members } = ledger.state.constitution;
      return idsOf(former).some((id) => names.has(id) && !idsOf(members).includes(id));
    },
    watch: (wake) => ledger.subscribe(wake, { session: ledger.account }),
  };
}

/** Like `currentPackage`, but gives a device that has just joined, or just made the key, time to learn it. */
export async function awaitPackage(context: KeyContext, name: string): Promise<PublicPackage> {
  const { keys, packages } = context;
  await keys.awaitLatestAdopted(name);
  const { packageHash: hash } = keys.require(name);
  const isKnown = async (): Promise<boolean> =>
    packages.ofDevices(name) !== undefined || (await context.shares.of(hash)) !== undefined;
  const call = new Call(readOnly(context), "publicPackage", {}, [
    ...MEMBER,
    "left-behind",
    "removed",
  ]);
  await call.waitFor(isKnown, PEER_WAIT, () => otherVoters(context));
  return detached(currentPackage(context, name));
}

/**
 * Returns the public package of a key's current sharing, from this device's share or from the ledger.
 * @throws ProtocolError `InvalidState` if the account has no such key, or the package has not arrived
 */
function currentPackage({ keys, shares, packages }: KeyContext, name: string): PublicPackage {
  const { packageHash: hash } = keys.require(name);
  const own = shares.allNow().find((each) => equalBytes(packageHash(each.publicPackage), hash));
  const found = own?.publicPackage ?? packages.find(hash);
  if (found === undefined)
    throw keys.stateError(
      `this device has not received the public package of the ${name} key`,
      `Bring a device that has a share online, and await publicPackage("${name}")`,
    );
  const { account, keyset, threshold, members, groupKey, commitments, verifyingShares } = found;
  return { account, keyset, threshold, members, groupKey, commitments, verifyingShares };
}

function statusOf({ keys }: KeyContext, shared: PublicPackage): SharingStatus {
  const hash = packageHash(shared);
  const current = keys.entryOf(shared.keyset)?.packageHash;
  if (current !== undefined && equalBytes(current, hash)) return "current";
  if (!keys.isSuperseded(hash)) return "unknown";
  return keys.isReplaced(shared) ? "replaced" : "reshared";
}
