/**
 * Sealing to one receiver, so that a later quantum computer does not open it: HPKE (RFC 9180), base mode, with X-Wing,
 * which is X25519 together with ML-KEM-768 (draft-connolly-cfrg-xwing-kem), HKDF-SHA256 and ChaCha20-Poly1305. Who
 * sealed is not authenticated here: the signed event around it says that.
 */
import { ProtocolError } from "../../dsl/errors.ts";
import { concatBytes, utf8ToBytes } from "./hash.ts";
import { loadSuite } from "./hpke-load.ts";

/** Of a public key. */
export const SEALING_KEY_BYTES = 1216;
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

interface Sealed {
  readonly info: string;
  readonly aad: Uint8Array;
  /** What sealing gave. */
  readonly sealed: Uint8Array;
}

/**
 * The public key of a secret one.
 *
 * @param secretKey 32 random bytes
 * @throws ProtocolError `InvalidInput` for another length
 */
export async function sealingKeyOf(secretKey: Uint8Array): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const { kem, suite } = await loadSuite();
  const { publicKey } = await kem.generateKeyPairDerand(secretKey);
  return new Uint8Array(await suite.kem.serializePublicKey(publicKey));
}

/**
 * Seals a message.
 *
 * @returns the encapsulated key, then the ciphertext: 1,136 bytes more than the plaintext
 * @throws ProtocolError `NotAdmitted` for a recipient's key that is none; `InvalidInput` for wrong lengths
 */
export async function seal(message: Sealing): Promise<Uint8Array> {
  requireLength("a recipient's sealing key", message.recipient, SEALING_KEY_BYTES);
  requireLength("the entropy of a sealed message", message.entropy, ENTROPY_BYTES);
  if (message.plaintext.length > MAX_PLAINTEXT_BYTES) throw tooLong(message.plaintext.length);
  const { suite } = await loadSuite();
  const recipientPublicKey = await suite.kem.deserializePublicKey(message.recipient);
  try {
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
 * Opens a sealed message.
 *
 * @throws ProtocolError `Rejected` where it does not open: sealed to another key, for another purpose or place, or
 *   changed; `InvalidInput` for a secret key of another length
 */
export async function open(
  secretKey: Uint8Array,
  { info, aad, sealed }: Sealed,
): Promise<Uint8Array> {
  requireLength("the secret of a sealing key", secretKey, SECRET_BYTES);
  const { suite } = await loadSuite();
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
