import { join } from "node:path";
import { KeyStore } from "../agent/disk/key-store.ts";
import { ledgerKeys } from "../agent/disk/ledger-keys.ts";
import { isPassphraseProtected } from "../agent/disk/vault-key.ts";
import { existsSync } from "node:fs";
import { systemEntropy } from "../runtime/crypto/system-entropy.ts";
import type { LedgerKeys } from "../runtime/store/codec.ts";
import { nodeFiles } from "../runtime/store/node-files.ts";

/** The keys of a device's encrypted ledger, if AURA_PASSPHRASE is set. */
export function keysOfLedger(ledger: string): LedgerKeys | undefined {
  const [folder, passphrase] = [join(ledger, "../keys"), process.env["AURA_PASSPHRASE"] ?? ""];
  if (passphrase === "" || !existsSync(folder) || !isPassphraseProtected(nodeFiles, folder))
    return undefined;
  return ledgerKeys(
    new KeyStore({ folder, passphrase, random: systemEntropy }),
    systemEntropy,
    false,
  );
}
