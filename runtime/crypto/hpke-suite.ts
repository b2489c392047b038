/**
 * Single-shot HPKE in base mode (RFC 9180) with X-Wing, HKDF-SHA256 and ChaCha20-Poly1305. The KEM is that of hpke-js. Its
 * `CipherSuite` is not used: it derives keys with WebCrypto, which answers from a thread pool in an order that no seed
 * fixes, and a page would load its other modes too. test/runtime/crypto/hpke-suite.test.ts compares the two.
 */

import { toUint8Array } from "@hpke/common";
import { XWing } from "@hpke/hybridkem-x-wing";
import { expand, extract } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { ProtocolError } from "../../dsl/errors.ts";
import { concatBytes, utf8ToBytes } from "./hash.ts";

export const kem = new XWing();

/** The version label, then `suite_id` with the ids of X-Wing, HKDF-SHA256 and ChaCha20-Poly1305. */
const PREFIX = concatBytes(utf8ToBytes("HPKE-v1HPKE"), Uint8Array.of(0x64, 0x7a, 0, 1, 0, 3));
const MODE_BASE = Uint8Array.of(0);
const EMPTY = new Uint8Array();

function labeledExtract(salt: Uint8Array, label: string, ikm: Uint8Array): Uint8Array {
  return extract(sha256, concatBytes(PREFIX, utf8ToBytes(label), ikm), salt);
}

function labeledExpand(prk: Uint8Array, label: string, info: Uint8Array, length: number) {
  const labeled = concatBytes(Uint8Array.of(length >> 8, length), PREFIX, utf8ToBytes(label), info);
  return expand(sha256, prk, labeled, length);
}

/** `KeySchedule` of section 5.1 without a PSK. The only message has sequence number 0, so its nonce is `base_nonce`. */
function cipherOf(sharedSecret: ArrayBuffer, info: string, aad: Uint8Array) {
  const context = concatBytes(
    MODE_BASE,
    labeledExtract(EMPTY, "psk_id_hash", EMPTY),
    labeledExtract(EMPTY, "info_hash", utf8ToBytes(info)),
  );
  const secret = labeledExtract(toUint8Array(sharedSecret), "secret", EMPTY);
  const key = labeledExpand(secret, "key", context, 32);
  return chacha20poly1305(key, labeledExpand(secret, "base_nonce", context, 12), aad);
}

const SECRET_BYTES = 32;
const ENTROPY_BYTES = 64;
const TAG_BYTES = 16;
const MAX_PLAINTEXT_BYTES = 1 << 20;

export interface Sealing {
  /** The receiver's public key, 1,216 bytes. */
  readonly recipient: Uint8Array;
  /** What the message is for, the same for every message of its kind. */
  readonly info: string;
  /** Everything that the message means where it stands: session, parties, hashes. */
  readonly aad: Uint8Array;
  /** At most 1 MiB. */
  readonly plaintext: Uint8Array;
  /**
   * 64 fresh secret bytes. The same bytes give the same key and nonce again, so never pass them with another
   * message. Who is shown them later can seal again and compare.
   */
  readonly entropy: Uint8Array;
}

export interface Sealed {
  readonly info: string;
  readonly aad: Uint8Array;
  /** What sealing gave. */
  readonly sealed: Uint8Array;
}

export async function sealingKeyOf(secretKey: Uint8Array): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const { publicKey } = await kem.generateKeyPairDerand(secretKey);
  return new Uint8Array(await kem.serializePublicKey(publicKey));
}

export async function seal(message: Sealing): Promise<Uint8Array> {
  requireLength("a recipient's sealing key", message.recipient, kem.publicKeySize);
  requireLength("the entropy of a sealed message", message.entropy, ENTROPY_BYTES);
  if (message.plaintext.length > MAX_PLAINTEXT_BYTES) throw tooLong(message.plaintext.length);
  const recipientPublicKey = await kem.deserializePublicKey(message.recipient);
  try {
    // hpke-js marks `ekm` as for testing only, because a repeated or guessable value repeats or reveals the key. Without
    // it the library draws its own randomness, and a role that restarts would seal one step to different bytes, which
    // is equivocation. For X-Wing, `ekm` is the `eseed` of EncapsulateDerand (draft-connolly-cfrg-xwing-kem): its halves
    // replace the library's two random draws, and nothing else changes. Each caller passes fresh random bytes, or derives
    // them from a secret, the message's place and its plaintext. test/runtime/crypto/hpke-entropy.test.ts pins all that.
    const { enc, sharedSecret } = await kem.encap({ recipientPublicKey, ekm: message.entropy });
    const cipher = cipherOf(sharedSecret, message.info, message.aad);
    return concatBytes(new Uint8Array(enc), cipher.encrypt(message.plaintext));
  } catch {
    throw new ProtocolError({
      code: "NotAdmitted",
      what: "a recipient's sealing key is invalid: of small order, or out of range",
      todo: "ask the recipient for a key that it has made itself",
    });
  }
}

export async function open(
  secretKey: Uint8Array,
  { info, aad, sealed }: Sealed,
): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const recipientKey = await kem.deserializePrivateKey(secretKey);
  const { encSize } = kem;
  const length = sealed.length - encSize - TAG_BYTES;
  if (length < 0 || length > MAX_PLAINTEXT_BYTES) throw doesNotOpen();
  const enc = sealed.subarray(0, encSize);
  try {
    const sharedSecret = await kem.decap({ recipientKey, enc });
    return cipherOf(sharedSecret, info, aad).decrypt(sealed.subarray(encSize));
  } catch {
    throw doesNotOpen();
  }
}

function doesNotOpen(): ProtocolError {
  return new ProtocolError({
    code: "Rejected",
    what: "a sealed message cannot be decrypted with this key and context",
    todo: "reject it: it was altered or encrypted for another recipient",
  });
}

function tooLong(length: number): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `a message of ${length} bytes is too long to seal`,
    todo: `seal at most ${MAX_PLAINTEXT_BYTES} bytes, for example a key`,
  });
}

/** @throws ProtocolError `InvalidInput` */
function requireLength(what: string, bytes: Uint8Array, length: number): void {
  if (bytes.length === length) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${what} has ${bytes.length} bytes`,
    todo: `pass ${length} bytes`,
  });
}
