/**
 * Loads what a command needs to read a ledger, from the key store beside it: the keys that decrypt
 * the ledger, if it has a passphrase (taken from `AURA_PASSPHRASE`), those of its sessions, and the
 * *roster*, the account's id and membership.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyStore } from "../../hosts/device/disk/key-store.ts";
import { keysFolder, secretsBeside, unlock } from "../../hosts/device/disk/ledger-readers.ts";
import { isKeyChangeCommitted } from "../../hosts/device/disk/vault-key.ts";
import { readAccount } from "../../hosts/device/folder/folder.ts";
import type { AccountRoster } from "../../runtime/account/authority.ts";
import type { LedgerAccess } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";

export function accessToLedger(ledger: string): LedgerAccess {
  const { store, keys } = unlock(ledger, {});
  const wrappingSecrets = secretsBeside(ledger, store);
  return { keys, wrappingSecrets, roster: savedRoster(store, keysFolder(ledger)) };
}

/**
 * Returns the saved roster, or `undefined` if the key store is locked or damaged, which must not
 * prevent an inspection.
 */
function savedRoster(store: KeyStore, folder: string): AccountRoster | undefined {
  try {
    // Skip a key store with an interrupted passphrase change. Reading it would complete the change,
    // and this command must not write.
    if (!existsSync(folder) || isKeyChangeCommitted(nodeFiles, folder)) return undefined;
    return readAccount(store, join(folder, "..")).roster;
  } catch {
    return undefined;
  }
}
