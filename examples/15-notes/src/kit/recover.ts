/** Makes this browser a device of the account that a kit's words belong to. */
import { recoverAccount } from "aura-choreography";
import type { KitWords } from "aura-choreography/agent";
import { systemEntropy } from "aura-choreography/runtime";
import { eraseFolder } from "../device/databases.ts";
import { hasPasskey } from "../device/passkey.ts";
import { FOLDER } from "../settings.ts";

/** Prepares the folder. The recovery itself runs in the next `Home.open`. */
export function recoverHere(name: string, kit: KitWords): Promise<void> {
  return recoverAccount({ folder: FOLDER }, name, kit);
}

/**
 * Replaces a device whose passkey is lost. It is erased only after a spare folder has accepted the
 * words, since the passkey may turn up. That trial changes nothing at the relay.
 */
export async function replaceLockedDevice(name: string, kit: KitWords): Promise<void> {
  // The spare folder gets the kit's secret. If a crash leaves it behind, nobody has its passphrase.
  const spare = { folder: `spare-${FOLDER}`, passphrase: systemEntropy(32).join() };
  await eraseFolder(spare.folder);
  try {
    await recoverAccount(spare, name, kit);
  } finally {
    await eraseFolder(spare.folder);
  }
  // Another tab may have removed the passkey, or replaced the device already.
  if (!(await hasPasskey())) return;
  await eraseFolder(FOLDER);
  await recoverHere(name, kit);
}
