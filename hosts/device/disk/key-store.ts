/**
 * Stores a device's secrets in files, encrypted at rest. The encryption key is derived from a
 * passphrase, or is random and kept in a file that only its owner can read. Without that file, the
 * other files are useless to a thief.
 */
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { toHex, utf8ToBytes } from "../../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../../runtime/crypto/vault.ts";
import type { StretchedKey } from "../../../runtime/crypto/vault.ts";
import { RecordFile } from "../../../runtime/ledger/store/record-file.ts";
import { nodeFileAccess } from "../../../runtime/platform/node/index.ts";
import { decode, encode } from "../../../runtime/value/cbor.ts";
import type { CborValue } from "../../../runtime/value/cbor.ts";
import { textLogs } from "../../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../../runtime/event/erasable.ts";
import { TEMPORARY, createWhole, hasFile, writeWhole } from "../../../runtime/platform/files.ts";
import type { FileAccess } from "../../../runtime/platform/files.ts";
import { beginsRecord } from "../../../runtime/ledger/store/record.ts";
import { openLog, sealLogRecord } from "./sealed-log.ts";
import { withStorageErrors } from "./storage.ts";
import {
  SEALED,
  commitKeyChange,
  finishKeyChange,
  isKeyChangeCommitted,
  newVaultKey,
  vaultKey,
} from "./vault-key.ts";
import type { VaultOptions } from "./vault-key.ts";
import { refuseNewerKeyStore } from "./key-store-format.ts";

/** Options of the `KeyStore` constructor. @tier advanced */
export interface KeyStoreOptions extends VaultOptions {
  /** The folder for the files. It is created if necessary. */
  readonly folder: string;
  /**
   * Protects the encryption key. Without one, the key is stored in `vault.key` in the folder. `setPassphrase` adds,
   * changes or removes it.
   */
  readonly passphrase?: string;
}

const NAME = /^[A-Za-z0-9][A-Za-z0-9_-]{0,99}$/;
const limits = Object.freeze({ maxBytes: 1 << 20, maxDepth: 16 });

type Write = typeof writeWhole | typeof createWhole;

/**
 * The size of an append-only secret: its length in characters, and the number of records in its
 * file.
 */
interface LogSize {
  readonly length: number;
  readonly records: number;
}

/**
 * Stores a device's secrets in a folder, encrypted. Its methods throw a ProtocolError `Storage` if the disk fails or
 * the passphrase or key file is wrong.
 * @tier advanced
 */
export class KeyStore {
  readonly #options: KeyStoreOptions;
  readonly #files: FileAccess;
  #key: Uint8Array | undefined;
  /**
   * True if a change of encryption key may be unfinished, which the next file operation completes.
   * Set at the start and after `setPassphrase`.
   */
  #mayHavePendingKeyChange = true;
  #isFormatChecked = false;
  /**
   * The sizes of the append-only secrets whose last write by this store succeeded, by name. Any
   * other such file may end in a torn record.
   */
  readonly #logSizes = new Map<string, LogSize>();
  /** True while no other process writes to the folder: see `reserve`. */
  #isReserved = false;
  /**
   * True if the reserved folder is known to exist and to hold no temporary file, so that both
   * checks can be skipped.
   */
  #isKnownClean = false;

  /**
   * Touches no file: the encryption key is created at the first write.
   *
   * @param files defaults to Node's file system
   */
  constructor(options: KeyStoreOptions, files: FileAccess = nodeFileAccess) {
    this.#options = options;
    this.#files = files;
  }

  /** Whether a value is stored under `name`. */
  has(name: string): boolean {
    const { folder } = this.#options;
    const file = secretFileName(name);
    return this.#withFolder(`${folder} cannot be read`, () => hasFile(this.#files, folder, file));
  }

  /**
   * Encrypts plain data and stores it under `name`, atomically: a crash leaves the old value or the new one.
   *
   * @throws ProtocolError `NotAdmitted` for a value of more than 1 MiB
   */
  save(name: string, value: CborValue): void {
    this.#write(writeWhole, name, value);
  }

  /**
   * Loads the value under `name`, or stores the result of `make` if there is none. If several processes race, all get
   * the first one's value.
   */
  loadOrMake(name: string, make: () => CborValue): CborValue {
    if (!this.has(name)) this.#write(createWhole, name, make());
    return this.load(name);
  }

  /**
   * Loads the secret stored under `name`.
   * @throws ProtocolError `Storage` if it is missing or damaged
   */
  load(name: string): CborValue {
    const path = `${this.#options.folder}/${secretFileName(name)}`;
    if (!this.has(name)) {
      throw new ProtocolError({
        code: "Storage",
        what: `there is no file ${path}`,
        todo: "Restore it from a backup, or start over in another folder",
      });
    }
    const key = this.#vaultKey();
    const bytes = this.#withFolder(`${path} cannot be read`, () => this.#files.read(path));
    try {
      return decode(decryptFile(name, bytes, key), limits);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const { what, todo } = error;
      throw new ProtocolError({ code: "Storage", what: `${path}: ${what}`, todo, cause: error });
    }
  }

  /** Deletes the value under `name`, if any, and temporary files of it that a crash has left. */
  erase(name: string): void {
    this.#logSizes.delete(name);
    this.#remove(name, this.has(name) ? [secretFileName(name)] : []);
  }

  /**
   * The names of all stored values.
   * @internal
   */
  names(): readonly string[] {
    const { folder } = this.#options;
    return (
      this.#withFolder(`${folder} cannot be read`, () => this.#files.list(folder))
        .filter((file) => file.endsWith(SEALED))
        .map((file) => file.slice(0, -SEALED.length))
        // Files such as macOS's `._device.sealed` are not the store's.
        .filter((name) => NAME.test(name))
    );
  }

  /**
   * Deletes these stored values, which are not append-only, with one flush.
   * @internal
   */
  eraseAll(names: readonly string[]): void {
    this.#removeFiles("secrets", () => names.map(secretFileName));
  }

  /**
   * Deletes the temporary files that a crash has left of the values whose names have this prefix.
   * @internal
   */
  eraseTemporary(prefix: string): void {
    this.#removeFiles("temporary files", () =>
      this.#temporaryFiles().filter((file) => file.startsWith(prefix)),
    );
  }

  /**
   * Declares that no other process writes to the folder, so that the store need not keep searching
   * for temporary files left by their crashes.
   * @returns a function that ends the reservation
   * @internal
   */
  reserve(): () => void {
    this.#isReserved = true;
    return () => void (this.#isReserved = this.#isKnownClean = false);
  }

  /**
   * Encrypts every secret under a new key, so that the old passphrase or key file opens nothing that is stored from now
   * on. No other process may use the folder meanwhile.
   *
   * @param passphrase `null` keeps the new key in `vault.key`
   */
  setPassphrase(passphrase: string | null): void {
    requireNewPassphrase(passphrase);
    this.changeKey(passphrase, undefined);
  }

  /**
   * Like `setPassphrase`, for a valid passphrase whose key may have been derived beforehand.
   * @internal
   */
  changeKey(passphrase: string | null, stretched: StretchedKey | undefined): void {
    const files = this.#files;
    const { folder, random } = this.#options;
    const before = this.#vaultKey();
    const { key, record } = newVaultKey(
      passphrase === null ? {} : { passphrase, stretched },
      random,
    );
    const reseal = (name: string): [string, Uint8Array] => {
      const file = secretFileName(name);
      const plain = decryptFile(name, files.read(`${folder}/${file}`), before);
      return [file, sealAtRest(plain, key, aadOf(name), random)];
    };
    this.#logSizes.clear();
    this.#isKnownClean = false;
    this.#withFolder(`the passphrase of ${folder} was not changed`, () => {
      try {
        commitKeyChange(files, folder, record, new Map(this.names().map(reseal)));
      } catch (error) {
        // After the commit point the new key is in force, so continue despite the error.
        if (!isKeyChangeCommitted(files, folder)) throw error;
      }
    });
    this.#key = key;
    this.#mayHavePendingKeyChange = true;
    // An empty operation suffices, since `#withFolder` first moves the re-encrypted files into
    // place.
    this.#withFolder(
      `${folder} has the new passphrase, but its files could not all be replaced yet`,
      () => undefined,
    );
  }

  /** Removes the temporary files of the secret `name`, and the files in `others`. */
  #remove(name: string, others: readonly string[] = []): void {
    const file = secretFileName(name);
    this.#removeFiles(name, () => [
      ...others,
      ...this.#temporaryFiles().filter((each) => each.startsWith(`${file}.`)),
    ]);
  }

  #removeFiles(subject: string, find: () => readonly string[]): void {
    const { folder } = this.#options;
    this.#withFolder(`cannot erase ${subject} from ${folder}`, () => {
      const found = find();
      for (const each of found) this.#files.remove(`${folder}/${each}`);
      if (found.length > 0) this.#files.syncFolder(folder);
    });
  }

  #temporaryFiles(): readonly string[] {
    if (this.#isKnownClean) return [];
    const found = this.#files.list(this.#options.folder).filter((file) => file.endsWith(TEMPORARY));
    this.#isKnownClean = this.#isReserved && found.length === 0;
    return found;
  }

  /** Storage for secrets that must be erased later, such as those of one session. */
  get erasable(): ErasableSecrets {
    const save = (name: string, secret: Uint8Array): void => {
      // First remove any temporary file that a crash left, since it holds an old secret that would
      // otherwise never be erased. This is safe because only one process writes the secret.
      this.#remove(name);
      this.save(name, secret);
    };
    // Register the operations for append-only secrets, which `textLogsOf` finds through `save`.
    textLogs.set(save, {
      append: (...parts) => this.#append(...parts),
      written: this.#files.written,
      has: (name) => this.has(name),
      sync: (name) => {
        const path = `${this.#options.folder}/${secretFileName(name)}`;
        if (!this.#logSizes.has(name))
          this.#withFolder(`${path} cannot be flushed`, () => this.#files.sync(path));
      },
    });
    return {
      load: (name) => {
        const secret = this.has(name) ? this.load(name) : undefined;
        if (secret === undefined || isBytes(secret)) return secret;
        throw new TypeError(`${name} is not a session secret`);
      },
      save,
      erase: (name) => this.erase(name),
      fence: this.#files.fence,
    };
  }

  /**
   * Appends `added` to a secret that is text, and whose value so far is `before`. It rewrites the
   * whole file unless this store itself last wrote a text of that length. With `mustFlush`, the
   * text is on disk when this returns.
   */
  #append(name: string, before: string, added: string, mustFlush: boolean): void {
    const { folder, random } = this.#options;
    const file = new RecordFile(this.#files, folder, secretFileName(name));
    const end = this.#logSizes.get(name);
    let records = end?.length === before.length ? end.records : 0;
    const seal = (text: string): Uint8Array =>
      sealLogRecord({ name, key: this.#vaultKey() }, records++, utf8ToBytes(text), random);
    this.#logSizes.delete(name);
    if (records === 0) {
      this.#remove(name);
      this.#writeFile(writeWhole, name, seal(before + added));
    } else
      this.#withFolder(`cannot save ${name} in ${folder}`, () => {
        if (added !== "") file.appendUnsynced(seal(added));
        if (mustFlush) file.sync();
      });
    this.#logSizes.set(name, { length: before.length + added.length, records });
  }

  #write(write: Write, name: string, value: CborValue): void {
    // Validate the name first, so that an invalid name does not cause an encryption key to be
    // created.
    secretFileName(name);
    const plain = encode(value);
    // Throw now for a value that exceeds the limits for reading it back.
    decode(plain, limits);
    const sealed = sealAtRest(plain, this.#vaultKey(), aadOf(name), this.#options.random);
    this.#writeFile(write, name, sealed);
  }

  #writeFile(write: Write, name: string, sealed: Uint8Array): void {
    const { folder, random } = this.#options;
    const file = secretFileName(name);
    // A random suffix keeps the temporary files of concurrent processes apart.
    const writer = `.${toHex(random(8))}`;
    this.#logSizes.delete(name);
    this.#withFolder(`cannot save ${name} in ${folder}`, () =>
      write(this.#files, folder, file, sealed, writer),
    );
  }

  #vaultKey(): Uint8Array {
    const { folder } = this.#options;
    return (this.#key ??= this.#withFolder(`cannot read or create the key in ${folder}`, () =>
      vaultKey(this.#files, this.#options),
    ));
  }

  /**
   * Runs a file operation, after making sure that the folder exists, is not in a newer format, and
   * has no unfinished change of key. A failure is thrown as `Storage`, with `what` as its message.
   */
  #withFolder<T>(what: string, use: () => T): T {
    return withStorageErrors(what, () => {
      if (!this.#isKnownClean) this.#files.makeFolder(this.#options.folder);
      if (!this.#isFormatChecked) refuseNewerKeyStore(this.#files, this.#options.folder);
      this.#isFormatChecked = true;
      if (this.#mayHavePendingKeyChange) finishKeyChange(this.#files, this.#options.folder);
      this.#mayHavePendingKeyChange = false;
      try {
        return use();
      } catch (error) {
        this.#isKnownClean = false;
        throw error;
      }
    });
  }
}

/** @throws ProtocolError `InvalidInput` unless it is `null` or some text */
export function requireNewPassphrase(passphrase: string | null): void {
  if (passphrase !== null && (typeof passphrase !== "string" || passphrase === ""))
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the new passphrase is empty",
      todo: "Pass a passphrase, or null to remove it",
    });
}

/**
 * Returns the file name for a secret.
 * @throws TypeError for an invalid name, such as one that could lead outside the folder
 */
function secretFileName(name: string): string {
  if (!NAME.test(name)) {
    throw new TypeError("a secret's name takes only letters, digits and hyphens");
  }
  return `${name}${SEALED}`;
}

/**
 * Decrypts a secret's file, which is either one sealed value or a log of sealed records, and
 * returns the encoded value.
 */
function decryptFile(name: string, bytes: Uint8Array, key: Uint8Array): Uint8Array {
  return beginsRecord(bytes)
    ? encode(openLog({ name, key }, bytes))
    : openAtRest(bytes, key, aadOf(name));
}

function aadOf(name: string): Uint8Array {
  return new TextEncoder().encode(name);
}
