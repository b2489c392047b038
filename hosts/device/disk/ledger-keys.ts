/** The keys of an encrypted ledger, kept in the device's key store. */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import { bytes, fits, integer, list, record } from "../../../runtime/schema.ts";
import type { LedgerKeys } from "../../../runtime/ledger/store/codec.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import type { KeyStore } from "./key-store.ts";
import { SEALED } from "./vault-key.ts";

interface StoredKeys {
  readonly version: number;
  /**
   * The ledger's encryption keys, oldest first. Old keys are kept, since a crash may have
   * interrupted the rewrite under a newer one.
   */
  readonly keys: readonly Uint8Array[];
  /** The number of oldest ledger keys that may still decrypt, but must not encrypt anything new. */
  readonly retired: number;
}

const NAME = "ledger-keys";
const stored = record<StoredKeys>({
  version: integer(),
  keys: list(bytes(32)),
  retired: integer(),
});

/**
 * Loads the ledger's encryption keys.
 * @param isEncrypting if true, the result has a current key, which is generated if necessary
 */
export function ledgerKeys(
  store: KeyStore,
  random: RandomBytes,
  isEncrypting: boolean,
): LedgerKeys {
  const saved = load(store);
  if (!isEncrypting) return { current: undefined, all: saved.keys, random };
  const all = saved.keys.length > saved.retired ? saved.keys : [...saved.keys, random(32)];
  if (all !== saved.keys) store.save(NAME, { ...saved, keys: all });
  return { current: all.at(-1), all, random };
}

/**
 * Returns true if a passphrase on this store encrypts the ledger too. A format 1 ledger stays in
 * plaintext until its passphrase is set again.
 */
export function encryptsLedger(store: KeyStore): boolean {
  return store.has(NAME);
}

/**
 * Like {@link encryptsLedger}, for a key store that may be absent or unreadable. It creates no
 * folder.
 */
export function hasLedgerKeys(files: FileAccess, folder: string): boolean {
  try {
    return files.list(folder).includes(`${NAME}${SEALED}`);
  } catch {
    return false;
  }
}

/** Creates the record of ledger keys, still empty, so that `encryptsLedger` is true from now on. */
export function enableLedgerEncryption(store: KeyStore): void {
  if (!encryptsLedger(store)) store.save(NAME, { ...load(store) });
}

/**
 * Stops encrypting with the existing ledger keys. Call it before the passphrase changes, so that an
 * old backup and its passphrase cannot decrypt later records.
 */
export function retireLedgerKeys(store: KeyStore): void {
  const saved = load(store);
  if (saved.keys.length > saved.retired) store.save(NAME, { ...saved, retired: saved.keys.length });
}

function load(store: KeyStore): StoredKeys {
  if (!store.has(NAME)) return { version: FORMAT, keys: [], retired: 0 };
  const saved = store.load(NAME);
  refuseNewer("the ledger's key", saved);
  if (fits(stored, saved)) return saved;
  throw new ProtocolError({
    code: "Storage",
    what: "the ledger's key is damaged",
    todo: "Restore the device's folder from a backup",
  });
}
