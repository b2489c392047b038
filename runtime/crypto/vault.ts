/**
 * Encryption of stored secrets: authenticated encryption under a key, and key derivation from a
 * passphrase.
 */

import { xchacha20poly1305 } from "@noble/ciphers/chacha.js";
import { scrypt, scryptAsync } from "@noble/hashes/scrypt.js";

import type { RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { concatBytes, equalBytes, lengthPrefixed, utf8ToBytes } from "./hash.ts";
import { opensslHashes } from "../platform/node/index.ts";
import { newerFormat } from "../format.ts";
import { givingWay } from "../time/give-way.ts";

const KEY_BYTES = 32;
const NONCE_BYTES = 24;
const TAG_BYTES = 16;
const MIN_SALT_BYTES = 16;

/** The start of an encrypted secret: four letters that name the format, then its version. */
const HEADER = concatBytes(utf8ToBytes("AURV"), Uint8Array.of(1));

/**
 * scrypt (RFC 7914) with 128 MiB of memory, the first setting of the OWASP Password Storage Cheat
 * Sheet. In JavaScript it takes two to three times as long as native.
 */
const COST = { N: 1 << 17, r: 8, p: 1 };
/** The memory limit for scrypt. OpenSSL's default of 32 MiB is too low for these parameters. */
const COST_MEMORY_BYTES = 2 * 128 * COST.N * COST.r;
const SCRYPT = { ...COST, maxmem: COST_MEMORY_BYTES, dkLen: KEY_BYTES };
/**
 * How long scrypt runs in a page between two pauses. Without `scheduler.yield` each pause is a
 * timer, which takes a second in a hidden page, so the slices are nearly a long task (50 ms).
 */
const SLICE_MS = 40;

/** The key that a passphrase gives with this salt. */
export interface StretchedKey {
  readonly salt: Uint8Array;
  readonly key: Uint8Array;
}

/**
 * Encrypts with XChaCha20-Poly1305, whose 24-byte nonce is long enough to be chosen at random
 * (draft-irtf-cfrg-xchacha).
 * @param key 32 bytes
 * @param aad associated data that identifies the plaintext; decryption needs the same bytes
 * @returns header, nonce and ciphertext in one byte string
 * @throws ProtocolError `InvalidInput` for a key of another length
 */
export function sealAtRest(
  plaintext: Uint8Array,
  key: Uint8Array,
  aad: Uint8Array,
  random: RandomBytes,
): Uint8Array {
  requireKey(key);
  const nonce = random(NONCE_BYTES);
  const sealed = xchacha20poly1305(key, nonce, lengthPrefixed(HEADER, aad)).encrypt(plaintext);
  return concatBytes(HEADER, nonce, sealed);
}

/**
 * Opens what {@link sealAtRest} made.
 *
 * @throws ProtocolError `Storage` for another key, other `aad`, another version or damaged bytes;
 * `InvalidInput` for a key that is not 32 bytes
 */
export function openAtRest(sealed: Uint8Array, key: Uint8Array, aad: Uint8Array): Uint8Array {
  requireKey(key);
  const body = sealed.subarray(HEADER.length);
  if (!equalBytes(sealed.subarray(0, HEADER.length), HEADER)) {
    throw unreadable("it is not of this format and version", "use the version that wrote it");
  }
  if (body.length < NONCE_BYTES + TAG_BYTES) {
    throw unreadable("it is truncated", "restore it from a backup");
  }
  const cipher = xchacha20poly1305(key, body.subarray(0, NONCE_BYTES), lengthPrefixed(HEADER, aad));
  try {
    return cipher.decrypt(body.subarray(NONCE_BYTES));
  } catch {
    throw unreadable(
      "the key is wrong or the data is corrupted",
      "check the passphrase, or restore it from a backup",
    );
  }
}

/**
 * Checks that encrypted data was not written by a newer release. `subject` names the data in the
 * error.
 * @throws ProtocolError `Outdated` if the header of sealed bytes has a later version
 */
export function refuseNewerSealed(subject: string, sealed: Uint8Array): void {
  const version = sealed[4] ?? 0;
  if (version > 1 && equalBytes(sealed.subarray(0, 4), HEADER.subarray(0, 4)))
    throw newerFormat(subject, version);
}

/**
 * Derives an encryption key from a passphrase with scrypt. It is deliberately slow, and blocks the
 * thread.
 * @param passphrase any Unicode text; normalised to NFKC, so that keyboards that compose accents
 * differently give one key (NIST SP 800-63B, section 5.1.1.2)
 * @param salt at least 16 random bytes, stored beside what is sealed
 * @throws ProtocolError `InvalidInput` for an empty passphrase or a short salt
 */
export function passphraseKey(passphrase: string, salt: Uint8Array): Uint8Array {
  return (opensslHashes()?.scrypt ?? scrypt)(secretOf(passphrase, salt), salt, SCRYPT);
}

/**
 * Derives the same key as {@link passphraseKey} without blocking: in Node's thread pool, or else in
 * slices.
 * @param signal ends a derivation in slices, with its reason
 */
export async function passphraseKeyAsync(
  passphrase: string,
  salt: Uint8Array,
  signal?: AbortSignal,
): Promise<Uint8Array> {
  const secret = secretOf(passphrase, salt);
  const derive = opensslHashes()?.scryptAsync ?? scryptAsync;
  return givingWay((giveWay) => {
    const onProgress = (): void => {
      signal?.throwIfAborted();
      giveWay();
    };
    return derive(secret, salt, { ...SCRYPT, asyncTick: SLICE_MS, onProgress });
  });
}

function secretOf(passphrase: string, salt: Uint8Array): Uint8Array {
  if (passphrase === "" || salt.length < MIN_SALT_BYTES) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "a vault key needs a passphrase and a salt",
      todo: `pass a passphrase that is not empty and ${MIN_SALT_BYTES} random bytes or more`,
    });
  }
  return utf8ToBytes(passphrase.normalize("NFKC"));
}

function requireKey(key: Uint8Array): void {
  if (key.length === KEY_BYTES) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `a vault key has ${key.length} bytes`,
    todo: `pass ${KEY_BYTES} bytes, for example from passphraseKey`,
  });
}

function unreadable(why: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Storage", what: `sealed data cannot be opened: ${why}`, todo });
}
