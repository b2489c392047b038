/** A device as other parties know it. Its keys derive from the device's secret, and sign nothing in the account. */
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import type { Device } from "../../../runtime/event/device.ts";
import { identify } from "./card.ts";

/** The key store has this record once the device has given out a card. */
export const INBOXES_RECORD = "inboxes";

export function partySecret(
  { signing }: Device,
  purpose: "signing" | "sealing" | "storage" | "inbox",
): Uint8Array {
  return hkdf(signing.secretKey, "aura/party/v1", purpose, 32);
}

export function partyDevice(device: Device): Device {
  const signing = signatures.keyPair(partySecret(device, "signing"));
  return { ...device, id: identify(device.id, signing.publicKey).id, signing };
}
