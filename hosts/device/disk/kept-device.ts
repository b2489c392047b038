/**
 * Loads the local device's identity from its key store, generating the secret keys on first use.
 */
import type { RandomBytes } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { systemEntropy } from "../../../runtime/crypto/system-entropy.ts";
import { deviceOf, drawDeviceSecrets } from "../../../runtime/event/device.ts";
import type { Device, DeviceSecrets } from "../../../runtime/event/device.ts";
import { bytes, fits, optional, record, text } from "../../../runtime/schema.ts";
import type { KeyStore } from "./key-store.ts";
import { refuseNewer } from "../../../runtime/format.ts";

interface StoredDevice extends DeviceSecrets {
  readonly id: string;
  /** `sealing` and `entropy` are secrets that format 0 stored. They are accepted but not used. */
  readonly sealing?: Uint8Array | undefined;
  readonly entropy?: Uint8Array | undefined;
}

const storedDevice = record<StoredDevice>({
  id: text(),
  signing: bytes(),
  sealing: optional(bytes()),
  entropy: optional(bytes()),
});

/**
 * Loads the device whose secret keys are in `store`, or creates one named `id` if there is none.
 *
 * @throws ProtocolError `Storage` if the keys are damaged, have another format version, or belong to another device
 * @tier advanced
 */
export function keptDevice(
  store: KeyStore,
  id: string,
  random: RandomBytes = systemEntropy,
): Device {
  const stored = store.loadOrMake("device", () => ({ id, ...drawDeviceSecrets(random) }));
  refuseNewer("the device record", stored, 1);
  if (fits(storedDevice, stored) && stored.id === id)
    return deviceOf(id, stored, store.erasable, random);
  throw new ProtocolError({
    code: "Storage",
    what: `the key store does not hold valid keys for ${id}`,
    todo: "Use the device id that it was created with, or another folder",
    where: { device: id },
  });
}

/** Renames a stored device that belongs to no account yet. */
export function renameDevice(store: KeyStore, id: string): void {
  const stored = store.has("device") ? store.load("device") : undefined;
  if (fits(storedDevice, stored) && stored.id !== id)
    store.save("device", { id, signing: stored.signing });
}
