/**
 * The HPKE suite with X-Wing, HKDF-SHA256 and ChaCha20-Poly1305. It replaces the library's HKDF,
 * which uses WebCrypto and so completes on a thread pool in nondeterministic order. This one
 * settles in microtasks, so a simulator can tell a busy device from an idle one.
 */

import { toArrayBuffer, toUint8Array } from "@hpke/common";
import { XWing } from "@hpke/hybridkem-x-wing";
import { expand, extract } from "@noble/hashes/hkdf.js";
import { sha256 } from "@noble/hashes/sha2.js";
import { chacha20poly1305 } from "@noble/ciphers/chacha.js";
import { AeadId, type AeadInterface, CipherSuite, HkdfSha256 } from "@hpke/core";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { concatBytes, utf8ToBytes } from "./hash.ts";

type Bytes = ArrayBufferLike | ArrayBufferView;

class Hkdf extends HkdfSha256 {
  override async extract(salt: Bytes, ikm: Bytes): Promise<ArrayBuffer> {
    return toArrayBuffer(extract(sha256, toUint8Array(ikm), toUint8Array(salt)));
  }
  override async expand(prk: Bytes, info: Bytes, length: number): Promise<ArrayBuffer> {
    return toArrayBuffer(expand(sha256, toUint8Array(prk), toUint8Array(info), length));
  }
  override async extractAndExpand(
    salt: Bytes,
    ikm: Bytes,
    info: Bytes,
    length: number,
  ): Promise<ArrayBuffer> {
    return this.expand(await this.extract(salt, ikm), info, length);
  }
}

/** ChaCha20-Poly1305 as an HPKE AEAD. `@hpke/core` has only AES, through WebCrypto. */
const aead: AeadInterface = {
  id: AeadId.Chacha20Poly1305,
  keySize: 32,
  nonceSize: 12,
  tagSize: 16,
  createEncryptionContext: (key) => {
    const secret = toUint8Array(key).slice();
    const run =
      (operation: "encrypt" | "decrypt") =>
      async (nonce: Bytes, data: Bytes, aad: Bytes): Promise<ArrayBuffer> => {
        const cipher = chacha20poly1305(secret, toUint8Array(nonce), toUint8Array(aad));
        return toArrayBuffer(cipher[operation](toUint8Array(data)));
      };
    return { seal: run("encrypt"), open: run("decrypt") };
  },
};

export const kem = new XWing();
const suite = new CipherSuite({ kem, kdf: new Hkdf(), aead });

const SECRET_BYTES = 32;
const ENTROPY_BYTES = 64;
const TAG_BYTES = 16;
const MAX_PLAINTEXT_BYTES = 1 << 20;

/** The inputs for encrypting one message to a recipient's public key. */
export interface Sealing {
  /** The receiver's public key, 1,216 bytes. */
  readonly recipient: Uint8Array;
  /** HPKE's `info`: a label for the purpose, the same for every message of one kind. */
  readonly info: string;
  /** Associated data that binds the message to its context, such as the session and the parties. */
  readonly aad: Uint8Array;
  /** The message to encrypt, at most 1 MiB. */
  readonly plaintext: Uint8Array;
  /**
   * 64 fresh secret bytes. The same bytes give the same key and nonce, so never reuse them for
   * another message. Anyone who learns them can repeat the encryption and compare.
   */
  readonly entropy: Uint8Array;
}

/** An encrypted message, with the `info` and `aad` that it was encrypted under. */
export interface Sealed {
  readonly info: string;
  readonly aad: Uint8Array;
  /** The output of `seal`. */
  readonly sealed: Uint8Array;
}

/** Derives the public key from a 32-byte secret key. */
export async function sealingKeyOf(secretKey: Uint8Array): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const { publicKey } = await kem.generateKeyPairDerand(secretKey);
  return new Uint8Array(await suite.kem.serializePublicKey(publicKey));
}

/**
 * Encrypts a message, and returns the encapsulated key followed by the ciphertext. The same inputs
 * give the same bytes.
 */
export async function seal(message: Sealing): Promise<Uint8Array> {
  requireLength("a recipient's sealing key", message.recipient, kem.publicKeySize);
  requireLength("the entropy of a sealed message", message.entropy, ENTROPY_BYTES);
  if (message.plaintext.length > MAX_PLAINTEXT_BYTES) throw tooLong(message.plaintext.length);
  const recipientPublicKey = await suite.kem.deserializePublicKey(message.recipient);
  try {
    // hpke-js marks `ekm` as for testing only, because a repeated or guessable value repeats or reveals the key. Without
    // it the library draws its own randomness, and a role that restarts would seal one step to different bytes, which
    // is equivocation. For X-Wing, `ekm` is the `eseed` of EncapsulateDerand (draft-connolly-cfrg-xwing-kem): its halves
    // replace the library's two random draws, and nothing else changes. Each caller passes fresh random bytes, or derives
    // them from a secret, the message's place and its plaintext. test/runtime/crypto/hpke-entropy.test.ts pins all that.
    const { enc, ct } = await suite.seal(
      { recipientPublicKey, info: utf8ToBytes(message.info), ekm: message.entropy },
      message.plaintext,
      message.aad,
    );
    return concatBytes(new Uint8Array(enc), new Uint8Array(ct));
  } catch {
    throw new ProtocolError({
      code: "NotAdmitted",
      what: "a recipient's sealing key is invalid: of small order, or out of range",
      todo: "ask the recipient for a key that it has made itself",
    });
  }
}

/**
 * Decrypts the output of `seal`. Throws `Rejected` if the key, `info`, `aad` or bytes are wrong.
 */
export async function open(
  secretKey: Uint8Array,
  { info, aad, sealed }: Sealed,
): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const recipientKey = await suite.kem.deserializePrivateKey(secretKey);
  const { encSize } = suite.kem;
  const length = sealed.length - encSize - TAG_BYTES;
  if (length < 0 || length > MAX_PLAINTEXT_BYTES) throw doesNotOpen();
  const enc = sealed.subarray(0, encSize);
  try {
    const receiver = { recipientKey, enc, info: utf8ToBytes(info) };
    return new Uint8Array(await suite.open(receiver, sealed.subarray(encSize), aad));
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
