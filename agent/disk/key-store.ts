/**
 * A device's secrets in files, encrypted at rest. The key is made from a passphrase, or drawn once
 * and kept in a file of its own that only its owner can read: move that one to another medium, and
 * the rest is worth nothing to a thief.
 */
import { ProtocolError } from "../../dsl/errors.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../runtime/crypto/vault.ts";
import { decode, encode } from "../../runtime/value/cbor.ts";
import type { CborValue } from "../../runtime/value/cbor.ts";
import type { ErasableSecrets } from "../../runtime/event/erasable.ts";
import { TEMPORARY, createWhole, writeWhole } from "../../runtime/store/files.ts";
import type { FileAccess } from "../../runtime/store/files.ts";
import { nodeFileAccess } from "../../runtime/store/node-file-access.ts";
import { stored } from "./storage.ts";
import {
  SEALED,
  commitKeyChange,
  finishKeyChange,
  isKeyChangeCommitted,
  newVaultKey,
  vaultKey,
} from "./vault-key.ts";
import type { Protected } from "./vault-key.ts";
import { refuseNewerKeyStore } from "./key-store-format.ts";

/** Options of the `KeyStore` constructor. */
export interface KeyStoreOptions extends Protected {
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

/**
 * Stores a device's secrets in a folder, encrypted. Its methods throw a ProtocolError `Storage` if the disk fails or
 * the passphrase or key file is wrong.
 */
export class KeyStore {
  readonly #options: KeyStoreOptions;
  readonly #files: FileAccess;
  #key: Uint8Array | undefined;
  /** Whether a change of key may be unfinished: at first, and after `setPassphrase`. */
  #isChangingKey = true;
  #isFormatChecked = false;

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
    const file = fileOf(name);
    return this.#do(`${folder} cannot be read`, () => this.#files.list(folder).includes(file));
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
   * Loads the value under `name`.
   *
   * @throws ProtocolError `Storage` if it is missing or damaged
   */
  load(name: string): CborValue {
    const path = `${this.#options.folder}/${fileOf(name)}`;
    if (!this.has(name)) {
      throw new ProtocolError({
        code: "Storage",
        what: `there is no file ${path}`,
        todo: "Restore it from a backup, or start over in another folder",
      });
    }
    const key = this.#vaultKey();
    const bytes = this.#do(`${path} cannot be read`, () => this.#files.read(path));
    try {
      return decode(openAtRest(bytes, key, aadOf(name)), limits);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      const { what, todo } = error;
      throw new ProtocolError({ code: "Storage", what: `${path}: ${what}`, todo, cause: error });
    }
  }

  /** Deletes the value under `name`, if any, and temporary files of it that a crash has left. */
  erase(name: string): void {
    const file = fileOf(name);
    this.#remove(name, (each) => each === file || isLeftOf(file, each));
  }

  /**
   * Encrypts every secret under a new key, so that the old passphrase or key file opens nothing that is stored from now
   * on. No other process may use the folder meanwhile.
   *
   * @param passphrase `null` keeps the new key in `vault.key`
   */
  setPassphrase(passphrase: string | null): void {
    if (passphrase !== null && (typeof passphrase !== "string" || passphrase === ""))
      throw new ProtocolError({
        code: "InvalidInput",
        what: "the new passphrase is empty",
        todo: "Pass a passphrase, or null to remove it",
      });
    const [files, { folder, random }] = [this.#files, this.#options];
    const before = this.#vaultKey();
    const { key, record } = newVaultKey(passphrase ?? undefined, random);
    const reseal = (file: string): [string, Uint8Array] => {
      const aad = aadOf(file.slice(0, -SEALED.length));
      return [
        file,
        sealAtRest(openAtRest(files.read(`${folder}/${file}`), before, aad), key, aad, random),
      ];
    };
    this.#do(`the passphrase of ${folder} was not changed`, () => {
      // Files such as macOS's `._device.sealed` are not the store's.
      const own = files
        .list(folder)
        .filter((file) => file.endsWith(SEALED) && NAME.test(file.slice(0, -SEALED.length)));
      try {
        commitKeyChange(files, folder, record, new Map(own.map(reseal)));
      } catch (error) {
        if (!isKeyChangeCommitted(files, folder)) throw error;
      }
    });
    [this.#key, this.#isChangingKey] = [key, true];
    this.#do(
      `${folder} has the new passphrase, but its files could not all be replaced yet`,
      () => undefined,
    );
  }

  #remove(name: string, isGoing: (file: string) => boolean): void {
    const { folder } = this.#options;
    this.#do(`cannot erase ${name} from ${folder}`, () => {
      const found = this.#files.list(folder).filter(isGoing);
      for (const each of found) this.#files.remove(`${folder}/${each}`);
      if (found.length > 0) this.#files.syncFolder(folder);
    });
  }

  /** Storage for secrets that must be erased later, such as those of one session. */
  get erasable(): ErasableSecrets {
    return {
      load: (name) => {
        const secret = this.has(name) ? this.load(name) : undefined;
        if (secret === undefined || secret instanceof Uint8Array) return secret;
        throw new TypeError(`${name} is not a session secret`);
      },
      save: (name, secret) => {
        const file = fileOf(name);
        // What a crash has left is a secret too, and would outlast all that come after it. Only one process writes it.
        this.#remove(name, (each) => isLeftOf(file, each));
        this.save(name, secret);
      },
      erase: (name) => this.erase(name),
    };
  }

  #write(write: typeof writeWhole | typeof createWhole, name: string, value: CborValue): void {
    const { folder, random } = this.#options;
    const [file, plain] = [fileOf(name), encode(value)];
    // What could not be read again is not saved.
    decode(plain, limits);
    const sealed = sealAtRest(plain, this.#vaultKey(), aadOf(name), random);
    const writer = `.${toHex(random(8))}`;
    this.#do(`cannot save ${name} in ${folder}`, () =>
      write(this.#files, folder, file, sealed, writer),
    );
  }

  #vaultKey(): Uint8Array {
    const { folder } = this.#options;
    return (this.#key ??= this.#do(`cannot read or create the key in ${folder}`, () =>
      vaultKey(this.#files, this.#options),
    ));
  }

  #do<T>(what: string, use: () => T): T {
    return stored(what, () => {
      this.#files.makeFolder(this.#options.folder);
      if (!this.#isFormatChecked) refuseNewerKeyStore(this.#files, this.#options.folder);
      this.#isFormatChecked = true;
      if (this.#isChangingKey) finishKeyChange(this.#files, this.#options.folder);
      this.#isChangingKey = false;
      return use();
    });
  }
}

/** @throws TypeError for a name that would be another folder's */
function fileOf(name: string): string {
  if (!NAME.test(name)) {
    throw new TypeError("a secret's name takes only letters, digits and hyphens");
  }
  return `${name}${SEALED}`;
}

/** Whether a write of the file that was not finished has left this one. */
function isLeftOf(file: string, each: string): boolean {
  return each.startsWith(`${file}.`) && each.endsWith(TEMPORARY);
}

function aadOf(name: string): Uint8Array {
  return new TextEncoder().encode(name);
}
