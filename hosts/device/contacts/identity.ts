/**
 * The identity that a device shows to contacts (devices of other accounts) as a *party* of their
 * sessions. Its keys derive from the device's secret key, and sign nothing within the account.
 */
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { identify } from "./card.ts";

/**
 * The name of the key store record that lists this device's inbox relays. It exists once the device
 * has given out a card.
 */
export const INBOXES_RECORD = "inboxes";

/**
 * Derives one secret of that identity: `signing` signs its card and events, `sealing` is its HPKE
 * secret, `storage` encrypts its session files, and `inbox` yields the id of its inbox at the
 * relay.
 */
export function partySecret(
  { signing }: Device,
  purpose: "signing" | "sealing" | "storage" | "inbox",
): Uint8Array {
  return hkdf(signing.secretKey, "aura/party/v1", purpose, 32);
}

/**
 * Returns the device with the name and signing key that it uses as a party in sessions with
 * contacts.
 */
export function partyDevice(device: Device): Device {
  const signing = signatures.keyPair(partySecret(device, "signing"));
  return { ...device, id: identify(device.id, signing.publicKey).id, signing };
}
