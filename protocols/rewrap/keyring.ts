/** What a device keeps of its account's secrets: the keys that it was given, and what to do with them. */
import { ProtocolError } from "../../dsl/index.ts";
import type { RandomBytes } from "../../dsl/index.ts";
import { concatBytes, equalBytes, toHex, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { openAtRest, sealAtRest } from "../../runtime/crypto/vault.ts";
import { encode } from "../../runtime/value/cbor.ts";
import { loadValues } from "../../runtime/event/erasable.ts";
import type { ErasableSecrets } from "../../runtime/event/erasable.ts";
import { oneByOne } from "../../runtime/event/one-by-one.ts";
import { bytes, list } from "../../runtime/schema.ts";
import { keyNamed, memberKeys, merged, nameOfKey } from "./member-keys.ts";
import type { MemberKeys } from "./member-keys.ts";

/** A secret of the account, and what it is: for example the id of the account that it is shared with. */
export interface NamedSecret {
  readonly name: string;
  readonly secret: Uint8Array;
}

const FILE = "member-keys";
/** Keys that no longer fit the event that hands them out. They still decrypt on this device. */
const OVERFLOW = "member-keys-overflow";
const NAME_BYTES = 16;
const damaged = {
  what: "the stored keyring is damaged, or from another version",
  todo: "Delete member-keys from the store, and run rewrap with another device",
};

export class Keyring {
  readonly #store: Pick<ErasableSecrets, "load" | "save">;
  /** Two sessions at once do not lose each other's keys. */
  readonly #inTurn = oneByOne();

  /** @param store `erasable` of a key store, say */
  constructor(store: Pick<ErasableSecrets, "load" | "save">) {
    this.#store = store;
  }

  /** The keys that this device has; nothing where it was never given any. */
  keys(): Promise<MemberKeys | undefined> {
    return loadValues(this.#store, FILE, memberKeys, damaged);
  }

  /** Keeps more keys, for good before it answers. */
  add(given: MemberKeys): Promise<void> {
    return this.#inTurn(async () => {
      const own = await this.keys();
      const { earlier, ...keys } = merged(own, given);
      const remaining = new Set([keys.present, ...earlier].map((key) => toHex(key)));
      const displaced = own?.earlier.filter((key) => !remaining.has(toHex(key))) ?? [];
      if (displaced.length > 0)
        await this.#store.save(OVERFLOW, encode([...displaced, ...(await this.#overflow())]));
      await this.#store.save(FILE, encode({ ...keys, earlier: [...earlier] }));
    });
  }

  /**
   * Encrypts a secret for all devices of the account. The result can lie wherever they find it, on their ledger too.
   *
   * @param constitution hex hash of the one that holds: `ledger.state.constitution.hash`
   * @throws ProtocolError `InvalidState` where the members are others than those who were given the present key
   */
  async wrap(
    constitution: string,
    { name, secret }: NamedSecret,
    random: RandomBytes,
  ): Promise<Uint8Array> {
    const keys = await this.keys();
    if (keys?.constitution !== constitution) throw lacking("a key for the present members");
    const sealed = sealAtRest(secret, keys.present, aadOf(name), random);
    return concatBytes(nameOfKey(keys.present), sealed);
  }

  /**
   * Opens what {@link wrap} made, on whatever device.
   *
   * @throws ProtocolError `InvalidState` where this device was not given the key; `Storage` for another name, or
   *   changed bytes
   */
  async unwrap(name: string, wrapped: Uint8Array): Promise<Uint8Array> {
    const id = wrapped.subarray(0, NAME_BYTES);
    const key =
      keyNamed(await this.keys(), id) ??
      (await this.#overflow()).find((old) => equalBytes(nameOfKey(old), id));
    if (key === undefined) throw lacking("the key that this secret is under");
    return openAtRest(wrapped.subarray(NAME_BYTES), key, aadOf(name));
  }

  async #overflow(): Promise<readonly Uint8Array[]> {
    return (await loadValues(this.#store, OVERFLOW, list(bytes(32)), damaged)) ?? [];
  }
}

function lacking(what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what: `this device does not have ${what}`,
    todo: "Run rewrap with a device that joined earlier",
  });
}

function aadOf(name: string): Uint8Array {
  return utf8ToBytes(`aura/wrapped/v1 ${name}`);
}
