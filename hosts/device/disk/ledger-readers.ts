/** Reads a device's ledger folder, with the keys from the key store beside it. */
import { existsSync, realpathSync } from "node:fs";
import { join } from "node:path";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { inspectWith, readWith } from "../../../runtime/inspect.ts";
import type { LedgerKeys } from "../../../runtime/ledger/store/codec.ts";
import type { Files } from "../../../runtime/platform/files.ts";
import type { LedgerInspection } from "../../../runtime/ledger/store/inspection.ts";
import { nodeFiles } from "../../../runtime/platform/node-files.ts";
import { KeyStore } from "./key-store.ts";
import { hasLedgerKeys, ledgerKeys } from "./ledger-keys.ts";
import { withStorageErrors } from "./storage.ts";
import { isKeyChangeCommitted, isPassphraseProtected } from "./vault-key.ts";
import { wrappingSecrets } from "./wrapping-secrets.ts";

/** Options of `inspectLedger` and `readLedger`. */
export interface ReadLedgerOptions {
  /** The device's passphrase; by default `AURA_PASSPHRASE`. It is ignored if the ledger is not encrypted. */
  readonly passphrase?: string | undefined;
}

/**
 * Describes the ledger in a folder. Signatures are checked against the roster that the folder
 * names, so compare `account` with the id that you expect.
 *
 * @param options the passphrase, or a file system to read from instead of Node's
 * @param keys the ledger's encryption keys; by default they are read from the key store beside it
 * @throws ProtocolError `Storage` if the folder cannot be read or holds no ledger, or if the passphrase is missing or
 *   wrong; `Outdated` for a newer format
 * @tier advanced
 */
export function inspectLedger(
  folder: string,
  options: ReadLedgerOptions | Files = {},
  keys?: LedgerKeys,
): LedgerInspection {
  return inspectWith(folder, fileSystemFrom(options), {
    keys: keys ?? unlock(folder, options).keys,
  });
}

/**
 * Reads the ledger in a folder into memory. Events appended to the copy are not stored.
 * @throws ProtocolError as {@link inspectLedger}
 * @tier advanced
 */
export function readLedger(
  folder: string,
  options: ReadLedgerOptions | Files = {},
  keys?: LedgerKeys,
): ReturnType<typeof readWith> {
  const files = fileSystemFrom(options);
  if (keys !== undefined) return readWith(folder, files, { keys });
  const { store, ...access } = unlock(folder, options);
  return readWith(folder, files, {
    ...access,
    wrappingSecrets: secretsBeside(folder, store, files),
  });
}

/** Returns the secrets that decrypt a ledger's sessions, or none if they cannot be read without a write. */
export function secretsBeside(
  ledger: string,
  store: KeyStore,
  files: Files = nodeFiles,
): readonly Uint8Array[] {
  const folder = keysFolder(ledger, files);
  try {
    const isReadable = files.list(folder).length > 0 && !isKeyChangeCommitted(files, folder);
    return isReadable ? wrappingSecrets(store) : [];
  } catch {
    return [];
  }
}

/**
 * Opens the key store beside a ledger. Also returns the ledger's keys if a passphrase protects
 * them, and one is passed or set in `AURA_PASSPHRASE`.
 */
export function unlock(
  ledger: string,
  options: ReadLedgerOptions | Files,
): { readonly store: KeyStore; readonly keys?: LedgerKeys } {
  const files = fileSystemFrom(options);
  const passedPassphrase = checkedPassphrase(ledger, options);
  const folder = keysFolder(ledger, files);
  const read = <T>(work: () => T): T => withStorageErrors(`${folder} cannot be read`, work);
  // A passphrase shows that the caller expects keys, so report a key folder that cannot be listed.
  if (passedPassphrase !== undefined && existsSync(folder)) read(() => files.list(folder));
  const isEncrypted = hasLedgerKeys(files, folder);
  const isProtected = isEncrypted && read(() => isPassphraseProtected(files, folder));
  const text = passedPassphrase ?? process.env["AURA_PASSPHRASE"];
  const passphrase = isProtected && text !== "" ? text : undefined;
  const store = new KeyStore({ folder, random: systemEntropy, ...present({ passphrase }) }, files);
  // The keys seem to have no passphrase, but `vault.key` may be missing. Loading them throws in
  // that case.
  if (isEncrypted && !isProtected && passedPassphrase !== undefined)
    ledgerKeys(store, systemEntropy, false);
  if (!isProtected || passphrase === undefined) return { store };
  try {
    return { store, keys: ledgerKeys(store, systemEntropy, false) };
  } catch (error) {
    const isStorage = error instanceof ProtocolError && error.code === "Storage";
    if (!isStorage || passedPassphrase !== undefined) throw error;
    const { reason, what, todo } = error;
    throw new ProtocolError({
      code: "Storage",
      reason,
      what,
      todo: `${todo}. The prompt's answer or AURA_PASSPHRASE was used`,
      cause: error,
    });
  }
}

/**
 * Returns the path of the `keys` folder beside the ledger. If there is none and the ledger is a
 * symbolic link, it looks beside the link's target.
 */
export function keysFolder(ledger: string, files: Files = nodeFiles): string {
  const beside = join(ledger, "../keys");
  if (files !== nodeFiles || existsSync(beside) || !existsSync(ledger)) return beside;
  return join(realpathSync(ledger), "../keys");
}

function checkedPassphrase(
  ledger: unknown,
  options: ReadLedgerOptions | Files,
): string | undefined {
  const passedPassphrase: unknown = "passphrase" in options ? options.passphrase : undefined;
  if (typeof ledger !== "string")
    throw new ProtocolError({
      code: "Storage",
      what: "the ledger's folder is not given as a string",
      todo: "Pass its path. For a file URL, use fileURLToPath",
    });
  if (passedPassphrase === undefined || typeof passedPassphrase === "string")
    return passedPassphrase;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the passphrase is not a string",
    todo: "Pass it as text, even if it is all digits",
  });
}

function fileSystemFrom(options: ReadLedgerOptions | Files | null): Files {
  if (typeof options === "object" && options !== null)
    return "read" in options ? options : nodeFiles;
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the second argument must be an object of options",
    todo: "Pass { passphrase }",
  });
}
