import { join } from "node:path";
import { KeyStore } from "../agent/disk/key-store.ts";
import { ledgerKeys } from "../agent/disk/ledger-keys.ts";
import { isKeyChangeCommitted, isPassphraseProtected } from "../agent/disk/vault-key.ts";
import { readAccount } from "../agent/home/folder.ts";
import type { AccountRoster } from "../runtime/account/authority.ts";
import { existsSync } from "node:fs";
import { systemEntropy } from "../runtime/crypto/system-entropy.ts";
import type { LedgerAccess } from "../runtime/inspect.ts";
import { nodeFiles } from "../runtime/store/node-files.ts";

/** Reads the key store beside a device's ledger, if there is one. A protected store needs AURA_PASSPHRASE. */
export function accessToLedger(ledger: string): LedgerAccess {
  const [folder, passphrase] = [join(ledger, "../keys"), process.env["AURA_PASSPHRASE"] ?? ""];
  if (!existsSync(folder)) return {};
  if (passphrase === "" || !isPassphraseProtected(nodeFiles, folder))
    return { roster: savedRoster(new KeyStore({ folder, random: systemEntropy }), folder) };
  const store = new KeyStore({ folder, passphrase, random: systemEntropy });
  return { keys: ledgerKeys(store, systemEntropy, false), roster: savedRoster(store, folder) };
}

/** A locked or damaged key store must not prevent an inspection. */
function savedRoster(store: KeyStore, folder: string): AccountRoster | undefined {
  try {
    // Reading the store would finish an interrupted change of passphrase, which writes.
    if (isKeyChangeCommitted(nodeFiles, folder)) return undefined;
    return readAccount(store, join(folder, "..")).roster;
  } catch {
    return undefined;
  }
}
