/**
 * The function that DKD computes: a pseudorandom function under a key that no device has. It is the oblivious one of
 * RFC 9497 (ristretto255-SHA512, mode VOPRF), its key shared (Naor, Pinkas, Reingold: "Distributed Pseudo-random
 * Functions and KDCs", 1999; Jarecki, Kiayias, Krawczyk, Xu: "TOPPSS", 2017). As in the first of these papers, the
 * output is hashed from the element alone, and not from the input again.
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

/** All that a derived key depends on. */
export interface PrfInput {
  /** Id of the account whose devices derive. */
  readonly account: string;
  /** The shared key's public key: resharing does not change it. */
  readonly groupKey: Uint8Array;
  /** The application that the key is for. */
  readonly application: string;
  /** What the application derives it for. */
  readonly context: string;
}

/** The element that stands for an input. */
export function inputElement({ account, groupKey, application, context }: PrfInput): Uint8Array {
  return hashToElement(
    lengthPrefixed(LABEL, account, groupKey, application, context),
    HASH_TO_GROUP,
  );
}

/**
 * A key out of what `combine` gives. Keys of different purposes say nothing of each other.
 *
 * @param length bytes, 1 to 8160
 */
export function deriveKey(element: Uint8Array, purpose: string, length: number): Uint8Array {
  return hkdf(element, LABEL, purpose, length);
}

/** How devices compare a key in a session. Another in each: on the ledger, nobody sees that two derived one key. */
export function checkValueOf(secretKey: Uint8Array, session: string): Uint8Array {
  return hkdf(secretKey, "aura/dkd/check/v1", session, 32);
}
