/**
 * Reads the encryption key of a format 0 key store, which has `machine.key` or `passphrase.salt`
 * instead of `vault.key`. Its sealed files have the current layout. The key file is used in place,
 * so that no second copy of the key is written.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { openAtRest, passphraseKey } from "../../../runtime/crypto/vault.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";

const KEY_FILE = "machine.key";
const SALT_FILE = "passphrase.salt";

/**
 * Returns the encryption key of a format 0 key store, or `undefined` if the folder is not one.
 * @throws ProtocolError `Storage` if the key or passphrase opens none of its files
 */
export function format0Key(
  files: FileAccess,
  folder: string,
  passphrase: string | undefined,
): Uint8Array | undefined {
  const names = files.list(folder);
  const sealed = names.flatMap((file) => /^(.+)\.sealed$/.exec(file)?.[1] ?? []);
  const hasKey = names.includes(KEY_FILE);
  const hasSalt = names.includes(SALT_FILE);
  if (sealed.length === 0 || (!hasKey && !hasSalt)) return undefined;
  const storeError = (what: string, todo: string): ProtocolError =>
    new ProtocolError({ code: "Storage", what: `the key store in ${folder} ${what}`, todo });
  if (passphrase !== undefined && !hasSalt)
    throw storeError("has no passphrase", "Open it without one");
  const [file, length] = passphrase === undefined ? [KEY_FILE, 32] : [SALT_FILE, 16];
  const damaged = storeError(`has a damaged ${file}`, "Restore that file from a backup");
  if (names.includes(file)) {
    const value = files.read(`${folder}/${file}`);
    if (value.length !== length) throw damaged;
    const key = passphrase === undefined ? value : passphraseKey(passphrase, value);
    if (sealed.some((name) => decryptsWith(files.read(`${folder}/${name}.sealed`), key, name)))
      return key;
  }
  if (passphrase !== undefined)
    throw storeError("does not open with this passphrase", "Check the passphrase");
  // With a salt, a `machine.key` that opens nothing is not damage: format 0 wrote one when it was
  // opened without its passphrase.
  throw hasSalt ? storeError("needs a passphrase", "Give the passphrase") : damaged;
}

function decryptsWith(sealed: Uint8Array, key: Uint8Array, name: string): boolean {
  try {
    openAtRest(sealed, key, utf8ToBytes(name)).fill(0);
    return true;
  } catch {
    return false;
  }
}
