/** Gives a recovery's new device the keys that the kit has opened. */
import { publicPackageOf } from "../../../../protocols/shared-key.ts";
import { ableHolders } from "../../account/key-change/targets.ts";
import { openDataKeys, openKey } from "../reading/open-keys.ts";
import type { DeviceContext } from "../../context/device-context.ts";
import type { KitView } from "../reading/look-up.ts";

/** Stores the data keys, and each key of which the remaining members hold too few shares. */
export async function takeKeys(
  open: DeviceContext,
  view: KitView,
  remaining: readonly string[],
): Promise<void> {
  const { ledger, device, account, options } = open;
  await account.rewrap.adopt(await openDataKeys(view));
  for (const key of ledger.state.constitution.keys) {
    const { keyset, groupKey } = key;
    const { members, threshold } = ableHolders(account, keyset);
    const survivors = members.filter((id) => id !== device.id && remaining.includes(id));
    if (survivors.length >= threshold) continue;
    const secret = await openKey(view, key);
    if (secret === undefined) {
      const todo = "If guardians hold the key, bring them online. Otherwise call replaceKey";
      const what = `the relay has too few shares of the ${keyset} key for this kit`;
      options.onError(account.keys.stateError(what, todo));
      continue;
    }
    const about = { account: ledger.account, keyset, members: [device.id] };
    const publicPackage = publicPackageOf(about, [groupKey]);
    await account.shares.save({ secret, publicPackage });
    account.packages.record(publicPackage);
  }
}
