/** Gives the commands that read a ledger its keys, and the roster in the key store beside it. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import type { KeyStore } from "../../hosts/device/disk/key-store.ts";
import { keysFolder, unlock } from "../../hosts/device/disk/ledger-readers.ts";
import { isKeyChangeCommitted } from "../../hosts/device/disk/vault-key.ts";
import { readAccount } from "../../hosts/device/home/folder.ts";
import type { AccountRoster } from "../../runtime/account/authority.ts";
import type { LedgerAccess } from "../../runtime/inspect.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";

export function accessToLedger(ledger: string): LedgerAccess {
  const { store, keys } = unlock(ledger, {});
  return { keys, roster: savedRoster(store, keysFolder(ledger)) };
}

/** A locked or damaged key store must not prevent an inspection. */
function savedRoster(store: KeyStore, folder: string): AccountRoster | undefined {
  try {
    // Reading the store would finish an interrupted change of passphrase, which writes.
    if (!existsSync(folder) || isKeyChangeCommitted(nodeFiles, folder)) return undefined;
    return readAccount(store, join(folder, "..")).roster;
  } catch {
    return undefined;
  }
}
