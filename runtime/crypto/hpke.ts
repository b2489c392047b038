/**
 * Sealing to one receiver, so that a later quantum computer does not open it: HPKE (RFC 9180), base mode, with X-Wing,
 * which is X25519 together with ML-KEM-768 (draft-connolly-cfrg-xwing-kem), HKDF-SHA256 and ChaCha20-Poly1305. Who
 * sealed is not authenticated here: the signed event around it says that.
 */
import { loadSuite } from "./hpke-load.ts";
import type { Sealed, Sealing } from "./hpke-suite.ts";

/** Of a public key. */
export const SEALING_KEY_BYTES = 1216;

/**
 * The public key of a secret one.
 *
 * @param secretKey 32 random bytes
 * @throws ProtocolError `InvalidInput` for another length
 */
export async function sealingKeyOf(secretKey: Uint8Array): Promise<Uint8Array> {
  return (await loadSuite()).sealingKeyOf(secretKey);
}

/**
 * Seals a message.
 *
 * @returns the encapsulated key, then the ciphertext: 1,136 bytes more than the plaintext
 * @throws ProtocolError `NotAdmitted` for a recipient's key that is none; `InvalidInput` for wrong lengths
 */
export async function seal(message: Sealing): Promise<Uint8Array> {
  return (await loadSuite()).seal(message);
}

/**
 * Opens a sealed message.
 *
 * @throws ProtocolError `Rejected` where it does not open: sealed to another key, for another purpose or place, or
 *   changed; `InvalidInput` for a secret key of another length
 */
export async function open(secretKey: Uint8Array, message: Sealed): Promise<Uint8Array> {
  return (await loadSuite()).open(secretKey, message);
}
