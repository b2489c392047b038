/**
 * Ed25519 signatures for the ledger, with verification rules that give the same verdict on every
 * replica and runtime.
 */
import { ED25519_TORSION_SUBGROUP, ed25519 } from "@noble/curves/ed25519.js";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { bytesToNumberLE, numberToBytesLE } from "@noble/curves/utils.js";
import { boundedCache } from "../bounded-cache.ts";
import { opensslEd25519 } from "../platform/node/index.ts";
import { equalBytes, fromHex, toHex } from "./hash.ts";
import { mulAddUnsafe } from "@noble/curves/abstract/curve.js";
import { sha512 } from "@noble/hashes/sha2.js";

const { Point } = ed25519;

/**
 * Ed25519 in JavaScript, for hosts without a synchronous native one.
 * The library's own verification is not used: it multiplies by the cofactor, and native ones do
 * not.
 */
export const portableSignatures: SignatureScheme = withInputChecks({
  keyPair: (seed) => ({ publicKey: ed25519.getPublicKey(seed), secretKey: Uint8Array.from(seed) }),
  sign: (secretKey, message) => ed25519.sign(message, secretKey),
  verify: verifyCofactorless,
});

/** Wraps an Ed25519 implementation with the input checks that all implementations share. */
function withInputChecks({ keyPair, sign, verify }: SignatureScheme): SignatureScheme {
  return Object.freeze<SignatureScheme>({
    keyPair: (seed) => {
      requireSeed(seed);
      return keyPair(seed);
    },
    sign: (secretKey, message) => {
      requireSeed(secretKey);
      return sign(secretKey, message);
    },
    verify: (publicKey, message, signature) => {
      if (!wellFormed(publicKey, signature)) return false;
      try {
        return verify(publicKey, message, signature);
      } catch {
        return false; // The key is not a point of the curve.
      }
    },
  });
}

function verifyCofactorless(
  publicKey: Uint8Array,
  message: Uint8Array,
  signature: Uint8Array,
): boolean {
  const nonce = signature.subarray(0, 32);
  const s = bytesToNumberLE(signature.subarray(32));
  const digest = sha512.create().update(nonce).update(publicKey).update(message).digest();
  const k = Point.Fn.create(bytesToNumberLE(digest));
  // Negate the point, not the scalar: −k mod ℓ differs from −k on keys with torsion.
  const minusKey = Point.fromBytes(publicKey).negate();
  return equalBytes(mulAddUnsafe(Point, [Point.BASE, minusKey], [s, k]).toBytes(), nonce);
}

/**
 * Returns Ed25519 by Node's OpenSSL, which is synchronous and an order of magnitude faster than
 * JavaScript. Returns `undefined` if the host lacks Node's `crypto`.
 */
export function nativeSignatures(): SignatureScheme | undefined {
  const native = opensslEd25519();
  if (native === undefined) return undefined;
  return withInputChecks({
    ...native,
    // Node 20 applies the equation to an R of small order; Node 26 refuses it. Stored ledgers
    // may hold such a signature, so the equation decides on every runtime.
    verify: (publicKey, message, signature) =>
      hasSmallOrder(signature.slice(0, POINT_BYTES))
        ? verifyCofactorless(publicKey, message, signature)
        : native.verify(publicKey, message, signature),
  });
}

/** @tier advanced */
export interface SignatureKeyPair {
  /** The public key: an encoded point of 32 bytes (RFC 8032, section 5.1.5). */
  readonly publicKey: Uint8Array;
  /** The 32-byte seed. */
  readonly secretKey: Uint8Array;
  /**
   * For simulations: computes a cheap 64-byte stand-in for a signature. It passes as valid only on
   * the very event object that this process created.
   */
  readonly tag?: (message: Uint8Array) => Uint8Array;
}

/** Ed25519 (RFC 8032). All implementations give the same bytes and the same verdicts. */
export interface SignatureScheme {
  /**
   * @param seed 32 secret random bytes
   * @throws ProtocolError `InvalidInput` for a seed of another length
   */
  readonly keyPair: (seed: Uint8Array) => SignatureKeyPair;
  /**
   * Signs; the same key and message always give the same signature.
   *
   * @param secretKey the 32-byte seed
   * @returns 64 bytes
   * @throws ProtocolError `InvalidInput` for a secret key of another length
   */
  readonly sign: (secretKey: Uint8Array, message: Uint8Array) => Uint8Array;
  /**
   * Verifies a signature with the cofactorless equation: S must be below the group order, and S·B −
   * k·A must encode to exactly R. Replicas that mixed the two equations of RFC 8032, section 5.1.7,
   * would disagree on crafted signatures (Chalkias, Garillot, Nikolaenko: "Taming the many EdDSAs",
   * 2020). Never throws: malformed input gives `false`.
   */
  readonly verify: (publicKey: Uint8Array, message: Uint8Array, signature: Uint8Array) => boolean;
}

const SEED_BYTES = 32;
const SIGNATURE_BYTES = 64;
const POINT_BYTES = 32;
const SIGN_BIT = 0x80;

const FIELD_ORDER = numberToBytesLE(ed25519.Point.Fp.ORDER, POINT_BYTES);
const GROUP_ORDER = numberToBytesLE(ed25519.Point.Fn.ORDER, POINT_BYTES);

/** Encodings of the points of order 1, 2, 4 and 8, without the sign of x. */
const SMALL_ORDER = ED25519_TORSION_SUBGROUP.map((encoding) => withoutSign(fromHex(encoding)));

/**
 * Whether the lengths are right, the key is canonically encoded and not of small order, and S is in
 * range. Libraries differ on each of these, so they are checked before any library is called.
 */
export function wellFormed(publicKey: Uint8Array, signature: Uint8Array): boolean {
  return (
    publicKey.length === POINT_BYTES &&
    signature.length === SIGNATURE_BYTES &&
    compare(withoutSign(publicKey), FIELD_ORDER) < 0 &&
    !hasSmallOrder(publicKey) &&
    compare(signature.slice(POINT_BYTES), GROUP_ORDER) < 0
  );
}

/** @throws ProtocolError `InvalidInput` unless there are 32 bytes */
function requireSeed(seed: Uint8Array): void {
  if (seed.length === SEED_BYTES) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `an Ed25519 secret key has ${seed.length} bytes`,
    todo: `pass the ${SEED_BYTES}-byte seed`,
  });
}

function hasSmallOrder(point: Uint8Array): boolean {
  const y = withoutSign(point);
  return SMALL_ORDER.some((each) => compare(y, each) === 0);
}

function withoutSign(point: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(point);
  const last = bytes.length - 1;
  bytes[last] = (bytes[last] ?? 0) & ~SIGN_BIT;
  return bytes;
}

/** Compares little-endian numbers of one length. Both are public. */
function compare(bytes: Uint8Array, bound: Uint8Array): number {
  for (let i = bound.length - 1; i >= 0; i -= 1) {
    const difference = (bytes[i] ?? 0) - (bound[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** The Ed25519 implementation in use: the native one if the host has it, otherwise JavaScript. */
export const signatures: SignatureScheme = nativeSignatures() ?? portableSignatures;

/**
 * Checks a public key once, when it is registered: canonical bytes of a point of prime order. A
 * key of small order verifies signatures that nobody made.
 *
 * @throws ProtocolError `NotAdmitted`
 */
export function checkPublicKey(publicKey: Uint8Array): void {
  if (!isPrimeOrderPoint(publicKey)) {
    throw new ProtocolError({
      code: "NotAdmitted",
      what: "a public key is not the canonical encoding of an Ed25519 point of prime order",
      todo: "use the keys that deviceOf generates",
    });
  }
}

/**
 * Caches the order checks of public keys, because each constitution of an account repeats the same
 * keys.
 */
const primeOrder = boundedCache<boolean>(1024);

function isPrimeOrderPoint(publicKey: Uint8Array): boolean {
  return primeOrder.getOrMake(toHex(publicKey), () => hasPrimeOrder(publicKey));
}

function hasPrimeOrder(publicKey: Uint8Array): boolean {
  if (!wellFormed(publicKey, new Uint8Array(SIGNATURE_BYTES))) return false;
  try {
    return ed25519.Point.fromBytes(publicKey).isTorsionFree();
  } catch {
    return false;
  }
}
