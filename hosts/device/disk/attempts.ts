/**
 * Keeps the keys of *attempts*: calls of `createAccount` or `joinAccount` that have stored keys but
 * no account. The account may have admitted those keys without this device knowing, so the next
 * attempt uses them again. One with another passphrase cannot read them. It sets them aside, still
 * encrypted, and a later attempt with their passphrase gets them back.
 *
 * The device record is removed from the key store first and restored last. So a key store without
 * it holds only the remains of a crash, and never replaces keys that were set aside.
 */
import { sha256, toHex } from "../../../runtime/crypto/hash.ts";
import { TEMPORARY, writeWhole } from "../../../runtime/platform/files.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { bytes, fits, list, record, text } from "../../../runtime/schema.ts";
import { encode, readCbor } from "../../../runtime/value/cbor.ts";
import { KEY_FILE, SEALED, opensKeyFile, parseKeyFile, saltIn } from "./vault-key.ts";
import type { KeyFile, VaultOptions } from "./vault-key.ts";

interface AttemptFile {
  readonly name: string;
  readonly contents: Uint8Array;
}

/** The files of an attempt's key store, in the order of `FILES`. */
type StoredAttempt = readonly AttemptFile[];

const DEVICE = `device${SEALED}`;
const VOTING_KEY = `voting-key${SEALED}`;
const FILES: readonly string[] = [KEY_FILE, `ledger-keys${SEALED}`, VOTING_KEY, DEVICE];
/** The suffix of a file that holds one attempt. */
const ASIDE = ".attempt";
const attemptSchema = list(record<AttemptFile>({ name: text(), contents: bytes() }));
const limits = Object.freeze({ maxBytes: 1 << 20, maxDepth: 3 });

/** Whether the key store has no secret but those that an attempt stores. */
export function holdsOnlyAttempt(files: FileAccess, folder: string): boolean {
  return files.list(folder).every((name) => !name.endsWith(SEALED) || FILES.includes(name));
}

/**
 * Returns the salt of the attempts' passphrases. A folder's attempts share it, so that one
 * derivation tries a passphrase on all of them.
 */
export function saltOfAttempts(files: FileAccess, folder: string): Uint8Array | undefined {
  return [currentAttempt(files, folder), ...attemptsAside(files, folder)]
    .map((attempt) => saltIn(keyFileOf(attempt)))
    .find((salt) => salt !== undefined);
}

/**
 * Puts the attempt that has this passphrase into the key store, or else one that has none, or else
 * empties the store. A store whose key file is missing or damaged is left for `KeyStore` to report.
 * @returns true if the store now has no passphrase, although one was given
 */
export function selectAttempt(files: FileAccess, options: VaultOptions): boolean {
  const { folder } = options;
  const isOwn = (attempt: StoredAttempt): boolean => opensKeyFile(keyFileOf(attempt), options);
  const current = currentAttempt(files, folder);
  if (current.length > 0 && keyFileOf(current) === undefined) return false;
  if (isOwn(current) && (has(current, DEVICE) || !attemptsAside(files, folder).some(isOwn)))
    return false;
  // An attempt without a voting key has not asked to be admitted.
  if (has(current, DEVICE) && has(current, VOTING_KEY)) setAside(files, folder, current);
  const aside = attemptsAside(files, folder);
  const next = aside.find(isOwn) ?? aside.find((one) => keyFileOf(one)?.by === "machine");
  const temporary = files.list(folder).filter((name) => name.endsWith(TEMPORARY));
  removeAll(files, folder, [...current.map(({ name }) => name).toReversed(), ...temporary]);
  for (const { name, contents } of next ?? []) writeWhole(files, folder, name, contents);
  return next !== undefined && !isOwn(next);
}

/** Whether an attempt that this passphrase cannot read has been set aside. */
export function hasUnreadableAttempt(files: FileAccess, options: VaultOptions): boolean {
  return attemptsAside(files, options.folder)
    .map(keyFileOf)
    .some((keyFile) => keyFile?.by === "passphrase" && !opensKeyFile(keyFile, options));
}

/** Deletes the attempts that were set aside, once the current one has succeeded. */
export function eraseOtherAttempts(files: FileAccess, folder: string): void {
  const names = files.list(folder).filter((name) => name.includes(ASIDE));
  removeAll(files, folder, names);
}

function currentAttempt(files: FileAccess, folder: string): StoredAttempt {
  const names = files.list(folder);
  return FILES.filter((name) => names.includes(name)).map((name) => ({
    name,
    contents: files.read(`${folder}/${name}`),
  }));
}

function attemptsAside(files: FileAccess, folder: string): readonly StoredAttempt[] {
  return files
    .list(folder)
    .filter((name) => name.endsWith(ASIDE))
    .map((name) => readCbor(files.read(`${folder}/${name}`), limits))
    .flatMap((reading) => (reading.ok && fits(attemptSchema, reading.value) ? [reading.value] : []))
    .filter((attempt) => attempt.every(({ name }) => FILES.includes(name)));
}

/** The name comes from the key file, so an attempt replaces its own earlier copy. */
function setAside(files: FileAccess, folder: string, attempt: StoredAttempt): void {
  const id = toHex(sha256(files.read(`${folder}/${KEY_FILE}`))).slice(0, 16);
  writeWhole(files, folder, `${id}${ASIDE}`, encode(attempt));
}

function keyFileOf(attempt: StoredAttempt): KeyFile | undefined {
  const file = attempt.find(({ name }) => name === KEY_FILE);
  return file && parseKeyFile(file.contents);
}

function has(attempt: StoredAttempt, file: string): boolean {
  return attempt.some(({ name }) => name === file);
}

function removeAll(files: FileAccess, folder: string, names: readonly string[]): void {
  for (const name of names) {
    files.remove(`${folder}/${name}`);
    files.syncFolder(folder);
  }
}
