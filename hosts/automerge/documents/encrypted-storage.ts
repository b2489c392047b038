/**
 * Encrypts the values that an automerge-repo `Repo` stores, with a data key: a symmetric key that
 * the account's devices share. Each stored value is that key's id, followed by XChaCha20-Poly1305
 * output. The value's storage key (its name) is the associated data, so values cannot be swapped.
 */
import type { StorageAdapterInterface, StorageKey } from "@automerge/automerge-repo/slim";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { concatBytes, fromHex, lengthPrefixed, toHex } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { refuseNewerSealed, sealAtRest } from "../../../runtime/crypto/vault.ts";
import { KEY_ID_BYTES } from "../../device/account/secrets/data-keys.ts";
import type { DataKey } from "../../device/account/secrets/data-keys.ts";
import type { Home } from "../../device/home/home.ts";
import type { DeviceContext } from "../../device/context/device-context.ts";
import { requireHome } from "./require-home.ts";
import { tryOpening } from "../../device/documents/sealed.ts";

/**
 * Wraps a storage adapter of automerge-repo, so that it stores only ciphertext. The storage keys, which hold document
 * ids, stay readable. A value that cannot be decrypted is left as it is, counts as absent, and is reported to `onError`.
 * @tier everyday
 */
export function encryptedStorage(
  home: Home,
  storage: StorageAdapterInterface,
): StorageAdapterInterface & { close?(): Promise<void> } {
  const open = requireHome(home, "encryptedStorage");
  if (!isAdapter(storage))
    throw open.error(
      "InvalidInput",
      "encryptedStorage takes a storage adapter as its second argument",
      "Pass an instance, such as new IndexedDBStorageAdapter()",
    );
  const cipher = new StorageCipher(open);
  const inner: ClosableStorage = storage;
  const saving = new Set<Promise<void>>();
  return {
    load: async (key) => cipher.open(key, await storage.load(key)),
    save: (key, data) => {
      const saved = cipher.seal(key, data).then((sealed) => storage.save(key, sealed));
      saving.add(saved);
      return saved.finally(() => saving.delete(saved));
    },
    remove: (key) => storage.remove(key),
    removeRange: (prefix) => storage.removeRange(prefix),
    loadRange: async (prefix) => {
      const chunks = await storage.loadRange(prefix);
      const opened = await Promise.all(
        chunks.map(async ({ key, data }) => ({ key, data: await cipher.open(key, data) })),
      );
      return opened.filter(({ data }) => data !== undefined);
    },
    close: async () => {
      // Wait for values that are still being encrypted, which the wrapped adapter does not know of
      // yet.
      await Promise.allSettled(saving);
      await inner.close?.();
    },
  };
}

/**
 * A storage adapter that may have `close`, which versions of automerge-repo after 2.5 call at
 * `shutdown`.
 */
interface ClosableStorage extends StorageAdapterInterface {
  close?(): void | Promise<void>;
}

/**
 * Encrypts and decrypts stored values. It keeps working after the `Home` has closed, because a
 * `Repo` saves with a delay.
 */
class StorageCipher {
  readonly #openDevice: DeviceContext;
  /**
   * The fallback key, derived from the device's identity. It is used while the device has no
   * current data key, as just after joining or after its removal.
   */
  readonly #fallbackKey: DataKey;
  #isReported = false;

  constructor(open: DeviceContext) {
    const { id, signing } = open.device;
    const key = hkdf(signing.secretKey, "aura/documents/own-storage/v1", id, 32);
    this.#openDevice = open;
    this.#fallbackKey = { id: "0".repeat(2 * KEY_ID_BYTES), key };
  }

  async seal(name: StorageKey, data: Uint8Array): Promise<Uint8Array> {
    const key = (await this.#openDevice.account.dataKeys.current()) ?? this.#fallbackKey;
    const { random } = this.#openDevice.device;
    return concatBytes(
      fromHex(key.id),
      sealAtRest(data, subkey(key), lengthPrefixed(...name), random),
    );
  }

  /**
   * Decrypts a stored value. Returns `undefined` if that fails, and reports the first such failure
   * to `onError`.
   * @throws ProtocolError `Outdated` for a value of a newer release
   */
  async open(name: StorageKey, value: Uint8Array | undefined): Promise<Uint8Array | undefined> {
    if (value === undefined) return undefined;
    const id = toHex(value.subarray(0, KEY_ID_BYTES));
    const sealed = value.subarray(KEY_ID_BYTES);
    refuseNewerSealed("a value in the Repo's storage", sealed);
    const keys = [this.#fallbackKey, ...(await this.#openDevice.account.dataKeys.all())];
    const key = keys.find((one) => one.id === id);
    const data = key && tryOpening(sealed, subkey(key), lengthPrefixed(...name));
    // An unreadable storage id is not worth reporting, since the Repo replaces it with a new random
    // one.
    if (data === undefined && name[0] !== "storage-adapter-id" && !this.#isReported) {
      this.#isReported = true;
      this.#openDevice.options.onError(this.#unreadable());
    }
    return data;
  }

  #unreadable(): ProtocolError {
    return this.#openDevice.error(
      "Storage",
      "the Repo's storage has values that this device cannot decrypt: they are unencrypted, damaged, or of another account or device",
      "Give encryptedStorage a storage of its own. To keep unencrypted documents, first find each in a Repo that has the unwrapped storage and documents(home)",
    );
  }
}

function subkey({ key }: DataKey): Uint8Array {
  return hkdf(key, "aura/documents/storage/v1", "", 32);
}

function isAdapter(storage: unknown): boolean {
  return typeof storage === "object" && storage !== null && "loadRange" in storage;
}
