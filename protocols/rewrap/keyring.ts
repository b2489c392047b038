/**
 * Stores the account's symmetric data keys, and encrypts and decrypts secrets with them. Each
 * constitution (membership configuration) has its own data key, which devices hand to each other in
 * the rewrap protocol.
 */
import { ProtocolError } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { concatBytes, equalBytes, toHex, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../runtime/crypto/vault.ts";
import { encode } from "../../runtime/value/cbor.ts";
import { loadValues } from "../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../runtime/event/erasable.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { bytes, list } from "../../runtime/schema.ts";
import { keyNamed, memberKeys, mergeKeys, nameOfKey } from "./member-keys.ts";
import type { MemberKeys } from "./member-keys.ts";

/**
 * A secret to encrypt, and a name that is bound to the ciphertext, such as the id of the account
 * that it is shared with.
 */
export interface NamedSecret {
  readonly name: string;
  readonly secret: Uint8Array;
}

const KEYS_ENTRY = "member-keys";
/**
 * The store entry for old keys that no longer fit in a `HandKeys` event. They still decrypt on this
 * device.
 */
const OVERFLOW_ENTRY = "member-keys-overflow";
const KEY_ID_BYTES = 16;
const damaged = {
  what: "the stored keyring is damaged, or from another version",
  todo: "Delete member-keys from the store, and run rewrap with another device",
};

/** @tier advanced */
export class Keyring {
  readonly #store: Pick<ErasableSecrets, "load" | "save">;
  /** Serialises writes, so that concurrent sessions do not overwrite each other's keys. */
  readonly #serially = oneByOne();

  /** @param store holds the keys, for example a key store's `erasable` */
  constructor(store: Pick<ErasableSecrets, "load" | "save">) {
    this.#store = store;
  }

  /** Returns this device's data keys, or `undefined` if it has never received any. */
  keys(): Promise<MemberKeys | undefined> {
    return loadValues(this.#store, KEYS_ENTRY, memberKeys, damaged);
  }

  /**
   * Merges keys into the keyring, and stores them durably before it resolves. The given key becomes
   * current, unless this device has one with a lower id for the same constitution. Replaced keys
   * are kept for decryption.
   */
  add(given: MemberKeys): Promise<void> {
    return this.#serially(async () => {
      const own = await this.keys();
      const { earlier, ...keys } = mergeKeys(own, given);
      const remaining = new Set([keys.present, ...earlier].map((key) => toHex(key)));
      const displaced = own?.earlier.filter((key) => !remaining.has(toHex(key))) ?? [];
      if (displaced.length > 0)
        await this.#store.save(OVERFLOW_ENTRY, encode([...displaced, ...(await this.#overflow())]));
      await this.#store.save(KEYS_ENTRY, encode({ ...keys, earlier: [...earlier] }));
    });
  }

  /**
   * Encrypts a secret for all devices of the account. The ciphertext can be stored anywhere,
   * including the ledger.
   * @param constitution hex hash of the current constitution: `ledger.state.constitution.hash`
   * @throws ProtocolError `InvalidState` if this device has no key for that constitution
   */
  async wrap(
    constitution: string,
    { name, secret }: NamedSecret,
    random: RandomBytes,
  ): Promise<Uint8Array> {
    const keys = await this.keys();
    if (keys?.constitution !== constitution) throw missingKeyError("a key for the current members");
    const sealed = sealAtRest(secret, keys.present, aadOf(name), random);
    return concatBytes(nameOfKey(keys.present), sealed);
  }

  /**
   * Decrypts a secret that {@link wrap} encrypted on any device of the account.
   * @throws ProtocolError `InvalidState` if this device lacks the key; `Storage` if the name is
   * wrong or the bytes were altered
   */
  async unwrap(name: string, wrapped: Uint8Array): Promise<Uint8Array> {
    const id = wrapped.subarray(0, KEY_ID_BYTES);
    const key =
      keyNamed(await this.keys(), id) ??
      (await this.#overflow()).find((old) => equalBytes(nameOfKey(old), id));
    if (key === undefined) throw missingKeyError("the key that encrypts this secret");
    return openAtRest(wrapped.subarray(KEY_ID_BYTES), key, aadOf(name));
  }

  async #overflow(): Promise<readonly Uint8Array[]> {
    return (await loadValues(this.#store, OVERFLOW_ENTRY, list(bytes(32)), damaged)) ?? [];
  }
}

function missingKeyError(what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `this device does not have ${what}`,
    todo: "Run rewrap with a device that joined earlier",
  });
}

function aadOf(name: string): Uint8Array {
  return utf8ToBytes(`aura/wrapped/v1 ${name}`);
}
