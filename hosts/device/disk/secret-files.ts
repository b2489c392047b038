/**
 * Stores the secrets of `Home.secrets`, one file each in the device's key store. A secret's *mark*
 * is a keyed hash of its store's name and its id, so that any text gives a safe file name that
 * reveals neither. A mark is burnt, like that of a signing nonce, before its secret is erased.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { equalBytes, toHex } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import type { Device } from "../../../runtime/event/device.ts";
import type { BurnFolder } from "./burn-folder.ts";
import type { KeyStore } from "./key-store.ts";

const PREFIX = "home-secret-";
const RECORD = new RegExp(`^${PREFIX}[0-9a-f]{64}$`);

export class SecretFiles {
  readonly #store: KeyStore;
  readonly #marks: BurnFolder;
  readonly #device: Device;

  /** Erases the temporary files of `put` calls that a crash cut off, which may never be repeated. */
  constructor(store: KeyStore, marks: BurnFolder, device: Device) {
    this.#store = store;
    this.#marks = marks;
    this.#device = device;
    store.eraseTemporary(PREFIX);
  }

  markOf(name: string, id: string): string {
    // JSON escapes lone surrogates, which UTF-8 would map to one character.
    const path = JSON.stringify([name, id]);
    return toHex(hkdf(this.#device.signing.secretKey, "aura/home/secrets/v1", path, 32));
  }

  has(mark: string): boolean {
    return this.#store.has(PREFIX + mark);
  }

  /** @throws ProtocolError `InvalidState` if the mark is burnt, or has another secret */
  put(mark: string, secret: Uint8Array): void {
    if (this.#marks.isBurnt(mark))
      throw usedId("has been taken, or was erased after a restore from a backup");
    if (this.has(mark) && !equalBytes(this.#load(mark), secret))
      throw usedId("is stored already, with other bytes");
    this.#store.eraseTemporary(PREFIX);
    // Write an equal secret again, since the earlier call may have failed before its flush.
    this.#store.save(PREFIX + mark, secret);
  }

  take(mark: string): Uint8Array | undefined {
    if (!this.has(mark)) return undefined;
    // A file can outlive the burning of its mark by a crash, or return with a partial restore.
    const secret = this.#marks.isBurnt(mark) ? undefined : this.#load(mark);
    const isFirst = secret !== undefined && this.#marks.burn(mark);
    this.#store.erase(PREFIX + mark);
    return isFirst ? secret : undefined;
  }

  /** Erases every secret and burns its mark. Returns whether there was any. */
  eraseAll(): boolean {
    const names = this.#store.names().filter((name) => RECORD.test(name));
    try {
      this.#marks.burnAll(names.map((name) => name.slice(PREFIX.length)));
    } finally {
      // Erasing needs no space, so it succeeds on a full disk too.
      this.#store.eraseAll(names);
      this.#store.eraseTemporary(PREFIX);
    }
    return names.length > 0;
  }

  /** Erases a damaged secret, whose file would make every change of passphrase fail. */
  #load(mark: string): Uint8Array {
    let cause: unknown;
    try {
      const secret = this.#store.load(PREFIX + mark);
      if (isBytes(secret)) return secret;
    } catch (error) {
      // Only a file that was read, and could not be decrypted, has this cause.
      if (!(error instanceof ProtocolError && error.cause instanceof ProtocolError)) throw error;
      cause = error;
    }
    this.#marks.burn(mark);
    this.#store.erase(PREFIX + mark);
    throw new ProtocolError({
      code: "Storage",
      what: "the secret with this id was damaged, and has been erased",
      todo: "Check the disk, and use another secret",
      cause,
    });
  }
}

function usedId(state: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `the secret with this id ${state}`,
    todo: "Give each secret a new id, such as its public key, and call put only in a `once` action or outside a session",
  });
}
