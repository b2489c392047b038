/** The keys of an encrypted ledger, kept in the device's key store. */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { FORMAT, refuseNewer } from "../../../runtime/format.ts";
import { bytes, fits, integer, list, record } from "../../../runtime/schema.ts";
import type { LedgerKeys } from "../../../runtime/ledger/store/codec.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import type { KeyStore } from "./key-store.ts";
import { SEALED } from "./vault-key.ts";

interface Stored {
  readonly version: number;
  /**
   * The ledger's encryption keys, oldest first. Old keys are kept, since a crash may have
   * interrupted the rewrite under a newer one.
   */
  readonly keys: readonly Uint8Array[];
  /** The number of leading keys that may still decrypt, but must not encrypt anything new. */
  readonly retired: number;
}

const NAME = "ledger-keys";
const stored = record<Stored>({ version: integer(), keys: list(bytes(32)), retired: integer() });

/**
 * Loads the ledger's encryption keys.
 * @param isEncrypting if true, the result has a current key, which is generated if necessary
 */
export function ledgerKeys(
  store: KeyStore,
  random: RandomBytes,
  isEncrypting: boolean,
): LedgerKeys {
  const kept = load(store);
  if (!isEncrypting) return { current: undefined, all: kept.keys, random };
  const all = kept.keys.length > kept.retired ? kept.keys : [...kept.keys, random(32)];
  if (all !== kept.keys) store.save(NAME, { ...kept, keys: all });
  return { current: all.at(-1), all, random };
}

/**
 * Returns true if a passphrase on this store encrypts the ledger too. A format 1 ledger stays in
 * plaintext until its passphrase is set again, because programs of that release read it without a
 * key.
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

export function enableLedgerEncryption(store: KeyStore): void {
  if (!encryptsLedger(store)) store.save(NAME, { ...load(store) });
}

/**
 * Stops encrypting with the existing ledger keys. Call it before the passphrase changes, so that an
 * old backup and its passphrase cannot decrypt later records.
 */
export function retireLedgerKeys(store: KeyStore): void {
  const kept = load(store);
  if (kept.keys.length > kept.retired) store.save(NAME, { ...kept, retired: kept.keys.length });
}

function load(store: KeyStore): Stored {
  if (!store.has(NAME)) return { version: FORMAT, keys: [], retired: 0 };
  const kept = store.load(NAME);
  refuseNewer("the ledger's key", kept);
  if (fits(stored, kept)) return kept;
  throw new ProtocolError({
    code: "Storage",
    what: "the ledger's key is damaged",
    todo: "Restore the device's folder from a backup",
  });
}
