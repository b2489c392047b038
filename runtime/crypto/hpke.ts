/**
 * Post-quantum encryption to one receiver: HPKE (RFC 9180) in base mode, with X-Wing (X25519 with
 * ML-KEM-768, draft-connolly-cfrg-xwing-kem), HKDF-SHA256 and ChaCha20-Poly1305. The sender is
 * authenticated by the signed event that carries the message, not here.
 */
import { loadSuite } from "./hpke-load.ts";
import type { Sealed, Sealing } from "./hpke-suite.ts";

/** The length of an X-Wing public key. */
export const SEALING_KEY_BYTES = 1216;

/**
 * Derives the public encryption key from a secret key.
 * @param secretKey 32 random bytes
 * @throws ProtocolError `InvalidInput` for another length
 */
export async function sealingKeyOf(secretKey: Uint8Array): Promise<Uint8Array> {
  return (await loadSuite()).sealingKeyOf(secretKey);
}

/**
 * Encrypts a message to one receiver.
 * @throws ProtocolError `NotAdmitted` if the recipient's key is invalid; `InvalidInput` for wrong
 * lengths
 * @returns the encapsulated key, then the ciphertext: 1,136 bytes more than the plaintext
 */
export async function seal(message: Sealing): Promise<Uint8Array> {
  return (await loadSuite()).seal(message);
}

/**
 * Decrypts a sealed message.
 * @throws ProtocolError `Rejected` if the message was altered, or sealed for another key, `info` or
 * `aad`; `InvalidInput` for a secret key of the wrong length
 */
export async function open(secretKey: Uint8Array, message: Sealed): Promise<Uint8Array> {
  return (await loadSuite()).open(secretKey, message);
}
