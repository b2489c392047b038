/**
 * Deterministic authenticated encryption, in the SIV construction (Rogaway and Shrimpton, "A
 * Provable-Security Treatment of the Key-Wrap Problem"). The tag is a whole HMAC-SHA256, so it also
 * commits to the key: nobody can find a ciphertext that two keys decrypt.
 */
import { xchacha20 } from "@noble/ciphers/chacha.js";
import { hmac } from "@noble/hashes/hmac.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { concatBytes, equalBytes, labelled } from "./hash.ts";

export const SIV_KEY_BYTES = 32;
const TAG_BYTES = 32;
const NONCE_BYTES = 24;
/** Plaintexts are padded to a multiple of this, so that a length does not tell "yes" from "no". */
const BLOCK_BYTES = 64;
/** The first byte of the padding, which zeros follow (ISO/IEC 7816-4). */
const PADDING = 0x80;

/** Returns a pseudorandom function of the parts: the HMAC-SHA256 of their {@link labelled} hash. */
export function keyedHash(
  key: Uint8Array,
  label: string,
  ...parts: readonly (string | Uint8Array)[]
): Uint8Array {
  return hmac(sha256, key, labelled(label, ...parts));
}

/** @param aad associated data, which decryption needs too */
export function sivEncrypt(key: Uint8Array, aad: Uint8Array, plaintext: Uint8Array): Uint8Array {
  const padded = new Uint8Array(Math.ceil((plaintext.length + 1) / BLOCK_BYTES) * BLOCK_BYTES);
  padded.set(plaintext);
  padded[plaintext.length] = PADDING;
  const tag = tagOf(key, aad, padded);
  return concatBytes(tag, withKeystream(key, tag, padded));
}

/** Returns `undefined` for another key, other associated data, or changed bytes. */
export function sivDecrypt(
  key: Uint8Array,
  aad: Uint8Array,
  ciphertext: Uint8Array,
): Uint8Array | undefined {
  if (key.length !== SIV_KEY_BYTES || ciphertext.length <= TAG_BYTES) return undefined;
  const tag = ciphertext.subarray(0, TAG_BYTES);
  const padded = withKeystream(key, tag, ciphertext.subarray(TAG_BYTES));
  if (!equalBytes(tag, tagOf(key, aad, padded))) return undefined;
  const end = padded.findLastIndex((byte) => byte !== 0);
  return padded[end] === PADDING ? padded.subarray(0, end) : undefined;
}

function tagOf(key: Uint8Array, aad: Uint8Array, padded: Uint8Array): Uint8Array {
  return keyedHash(key, "aura/siv/tag/v1", aad, padded);
}

function withKeystream(key: Uint8Array, tag: Uint8Array, bytes: Uint8Array): Uint8Array {
  return xchacha20(keyedHash(key, "aura/siv/cipher/v1"), tag.slice(0, NONCE_BYTES), bytes);
}
