/**
 * Manages `vault.key`, the file that holds a key store's encryption key or the salt of its
 * passphrase. The first process that needs the file creates it, and only a change of passphrase
 * replaces it.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { equalBytes, toHex } from "../../../runtime/crypto/hash.ts";
import { openAtRest, passphraseKey, sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { StretchedKey } from "../../../runtime/crypto/vault.ts";
import { encode, readCbor } from "../../../runtime/value/cbor.ts";
import { TEMPORARY, createWhole, writeWhole } from "../../../runtime/platform/files.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { format0Key } from "./format0-key.ts";

export interface VaultOptions {
  readonly folder: string;
  readonly passphrase?: string;
  /** A cryptographically secure source of random bytes. */
  readonly random: RandomBytes;
  /**
   * The passphrase's key, derived beforehand. A new key file gets its salt.
   * @internal
   */
  readonly stretched?: StretchedKey | undefined;
}

type Protection = Pick<VaultOptions, "passphrase" | "stretched">;

export const SALT_BYTES = 16;

export const KEY_FILE = "vault.key";
/**
 * The new key file during a change of key. While it exists, the change is committed and the staged
 * files are being moved into place.
 */
const NEXT_FILE = "vault.key.next";
/** The suffix of a secret's copy under the new key, until that copy replaces the original. */
const STAGED = `.next${TEMPORARY}`;
/** The suffix of the files that are encrypted under the store's key. */
export const SEALED = ".sealed";

export interface KeyFile {
  readonly by: "machine" | "passphrase";
  /** The key store's encryption key itself, or the salt of its passphrase. */
  readonly value: Uint8Array;
  /** An empty plaintext encrypted under the key, used to detect a wrong key or passphrase. */
  readonly check: Uint8Array;
}

const bytes = v.custom<Uint8Array>(isBytes, "not bytes");
const shape: v.GenericSchema<KeyFile> = v.strictObject({
  by: v.picklist(["machine", "passphrase"]),
  value: bytes,
  check: bytes,
});

const checkAad = new TextEncoder().encode("aura/vault/check/v1");
const limits = Object.freeze({ maxBytes: 1024, maxDepth: 2 });

/**
 * Returns the store's encryption key, creating one if the store is empty.
 * @throws ProtocolError `Storage` if the passphrase is wrong, missing or unexpected, or the key
 * file is missing or damaged
 */
export function vaultKey(files: FileAccess, options: VaultOptions): Uint8Array {
  const { folder, passphrase, random } = options;
  // Look for secrets before looking for the key file. A concurrent process writes the key file
  // first, so this order cannot mistake it for missing.
  const hasSecrets = files.list(folder).some((name) => name.endsWith(SEALED));
  if (!files.list(folder).includes(KEY_FILE)) {
    const old = format0Key(files, folder, passphrase);
    if (old !== undefined) return old;
    if (hasSecrets)
      throw keyFileError(options, "is missing", "Restore it from a backup: it unlocks all keys");
    // If another process creates the file first, its key is kept and read below.
    createWhole(
      files,
      folder,
      KEY_FILE,
      newVaultKey(options, random).record,
      `.${toHex(random(8))}`,
    );
    files.syncFolder(`${folder}/..`);
  }
  const record = parseKeyFile(files.read(`${folder}/${KEY_FILE}`));
  if (record === undefined) throw keyFileError(options, "is damaged", "Restore it from a backup");
  return checkedKey(record, options);
}

/** Generates a new encryption key and the contents of its key file. */
export function newVaultKey(
  protection: Protection,
  random: RandomBytes,
): { readonly key: Uint8Array; readonly record: Uint8Array } {
  const by = protection.passphrase === undefined ? "machine" : "passphrase";
  const value = by === "machine" ? random(32) : (protection.stretched?.salt ?? random(SALT_BYTES));
  const key = encryptionKey({ by, value }, protection);
  return {
    key,
    record: encode({ by, value, check: sealAtRest(new Uint8Array(), key, checkAad, random) }),
  };
}

/**
 * Stages files that are encrypted under a new key, then writes its key file, which is the commit point. After a crash
 * the store opens whole under either the old key or the new one.
 */
export function commitKeyChange(
  files: FileAccess,
  folder: string,
  record: Uint8Array,
  sealed: ReadonlyMap<string, Uint8Array>,
): void {
  for (const name of files.list(folder))
    if (name.endsWith(TEMPORARY)) files.remove(`${folder}/${name}`);
  for (const [name, contents] of sealed) {
    files.create(`${folder}/${name}${STAGED}`, contents);
    files.sync(`${folder}/${name}${STAGED}`);
  }
  files.syncFolder(folder);
  writeWhole(files, folder, NEXT_FILE, record);
}

export function isKeyChangeCommitted(files: FileAccess, folder: string): boolean {
  return files.list(folder).includes(NEXT_FILE);
}

/**
 * Moves the staged files of a committed key change into place, the key file last. It is safe to
 * repeat after a crash.
 */
export function finishKeyChange(files: FileAccess, folder: string): void {
  if (!isKeyChangeCommitted(files, folder)) return;
  files.syncFolder(folder);
  const move = (from: string, to: string): void => {
    // Copy and then delete, so that the file survives a crash even where a rename is not atomic.
    writeWhole(files, folder, to, files.read(`${folder}/${from}`));
    files.remove(`${folder}/${from}`);
    files.syncFolder(folder);
  };
  for (const name of files.list(folder))
    if (name.endsWith(`${SEALED}${STAGED}`)) move(name, name.slice(0, -STAGED.length));
  move(NEXT_FILE, KEY_FILE);
}

export function isPassphraseProtected(files: FileAccess, folder: string): boolean {
  return passphraseSalt(files, folder) !== undefined;
}

/** Returns the salt of the store's passphrase, or `undefined` if it has none. */
export function passphraseSalt(files: FileAccess, folder: string): Uint8Array | undefined {
  const name = [NEXT_FILE, KEY_FILE].find((each) => files.list(folder).includes(each));
  return name === undefined ? undefined : saltIn(parseKeyFile(files.read(`${folder}/${name}`)));
}

export function saltIn(record: KeyFile | undefined): Uint8Array | undefined {
  return record?.by === "passphrase" ? record.value : undefined;
}

/** Returns `undefined` for a damaged key file. */
export function parseKeyFile(contents: Uint8Array): KeyFile | undefined {
  const reading = readCbor(contents, limits);
  return reading.ok && v.is(shape, reading.value) ? reading.value : undefined;
}

/** Whether the key file has this passphrase, or has none and none is given. */
export function opensKeyFile(record: KeyFile | undefined, options: VaultOptions): boolean {
  try {
    return record !== undefined && checkedKey(record, options).length > 0;
  } catch (error) {
    if (error instanceof ProtocolError && error.reason === "WrongPassphrase") return false;
    throw error;
  }
}

/**
 * Returns the encryption key for a key file, after verifying it and the passphrase against the
 * file's `check`.
 */
function checkedKey(record: KeyFile, options: VaultOptions): Uint8Array {
  const { passphrase } = options;
  if (record.by === "machine" && passphrase !== undefined) {
    const todo = "Open it without one, then call setPassphrase";
    throw keyFileError(options, "has no passphrase, but one was given", todo, "WrongPassphrase");
  }
  if (record.by === "passphrase" && passphrase === undefined) {
    throw keyFileError(
      options,
      "needs a passphrase, but none was given",
      "Give the passphrase",
      "WrongPassphrase",
    );
  }
  const key = encryptionKey(record, options);
  try {
    openAtRest(record.check, key, checkAad);
    return key;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    throw record.by === "passphrase"
      ? keyFileError(
          options,
          "does not open with this passphrase",
          "Check the passphrase",
          "WrongPassphrase",
        )
      : keyFileError(options, "is damaged", "Restore it from a backup");
  }
}

function encryptionKey(
  { by, value }: Pick<KeyFile, "by" | "value">,
  { passphrase = "", stretched }: Protection,
): Uint8Array {
  if (by === "machine") return value;
  const isStretched = stretched !== undefined && equalBytes(stretched.salt, value);
  return isStretched ? stretched.key : passphraseKey(passphrase, value);
}

function keyFileError(
  { folder }: VaultOptions,
  what: string,
  todo: string,
  reason?: "WrongPassphrase",
): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason,
    what: `${folder}/${KEY_FILE} ${what}`,
    todo,
  });
}
