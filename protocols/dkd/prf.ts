/**
 * The pseudorandom function behind key derivation: the oblivious PRF of RFC 9497
 * (ristretto255-SHA512, mode VOPRF) with a secret-shared key (Naor, Pinkas, Reingold: "Distributed
 * Pseudo-random Functions and KDCs", 1999; Jarecki, Kiayias, Krawczyk, Xu: "TOPPSS", 2017). As in
 * the first paper, the output is a hash of the element alone, without the input.
 */
import { concatBytes, lengthPrefixed, utf8ToBytes } from "../../runtime/crypto/hash.ts";
import { hkdf } from "../../runtime/crypto/kdf.ts";
import { hashToElement } from "../../runtime/crypto/ristretto.ts";

const LABEL = "aura/dkd/v1";
/** RFC 9497, section 3.1: mode 1 is VOPRF. */
const HASH_TO_GROUP = concatBytes(
  utf8ToBytes("HashToGroup-OPRFV1-"),
  Uint8Array.of(1),
  utf8ToBytes("-ristretto255-SHA512"),
);

/** The values that determine a derived key. */
export interface PrfInput {
  /** Id of the account whose devices derive the key. */
  readonly account: string;
  /** The public key of the shared key. Resharing does not change it. */
  readonly groupKey: Uint8Array;
  /** The application that the key is for. */
  readonly application: string;
  /** Distinguishes the keys that are derived for one application. */
  readonly context: string;
}

/** Hashes a PRF input to a ristretto255 element. */
export function inputElement({ account, groupKey, application, context }: PrfInput): Uint8Array {
  return hashToElement(
    lengthPrefixed(LABEL, account, groupKey, application, context),
    HASH_TO_GROUP,
  );
}

/**
 * Derives key material from the PRF element that `combine` returns. Keys for different purposes are
 * independent.
 * @param length bytes, 1 to 8160
 */
export function deriveKey(element: Uint8Array, purpose: string, length: number): Uint8Array {
  return hkdf(element, LABEL, purpose, length);
}

/**
 * Returns the value by which devices compare a derived key. It differs per session, so ledger
 * readers cannot tell that two sessions derived the same key.
 */
export function checkValueOf(secretKey: Uint8Array, session: string): Uint8Array {
  return hkdf(secretKey, "aura/dkd/check/v1", session, 32);
}
