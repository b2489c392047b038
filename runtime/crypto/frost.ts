/**
 * FROST(Ed25519, SHA-512), RFC 9591: `threshold` holders of key shares make one Ed25519 signature.
 * Two rounds: each shows commitments to two nonces, then its share of the signature. A nonce that
 * signs two different things gives the key share away, so whoever calls {@link frostShare} makes
 * sure that it never sees the same nonces again.
 *
 * The steps are written over the library's points, because its own FROST decodes every point and checks its order again
 * in each call. Tests compare the two.
 */

import { ed25519 } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";

import type { RandomBytes } from "../../dsl/action.ts";
import { ProtocolError } from "../../dsl/errors.ts";
import { concatBytes, equalBytes, toHex, utf8ToBytes } from "./hash.ts";
import { CACHED_KEYS, KEY_WINDOW, isScalar, scalarFrom, scalars } from "./ristretto.ts";
import type { Element } from "./ristretto.ts";
import { weightIn } from "./secret-sharing.ts";
import { boundedCache, signatures } from "./signature.ts";
import type { BoundedCache } from "./signature.ts";

const { Point } = ed25519;

/** RFC 9591, section 6.1. */
const CONTEXT = "FROST-ED25519-SHA512-v1";
const ELEMENT_BYTES = 32;
const COMMITMENT_BYTES = 2 * ELEMENT_BYTES;

/** What everyone may know of a shared Ed25519 key. */
export interface FrostPublic {
  /** How many signers a signature takes: 2 to all. */
  readonly threshold: number;
  readonly size: number;
  /** The Ed25519 public key. */
  readonly groupKey: Uint8Array;
  /** Each share times the base point; the first is that of share 1. */
  readonly verifyingShares: readonly Uint8Array[];
}

/** A share of the key. */
export interface FrostSecret {
  /** The share's number, from 1. */
  readonly identifier: number;
  /** A scalar, 32 bytes little endian. */
  readonly secret: Uint8Array;
}

/** What one signer shows in the first round. */
export interface FrostCommitment {
  readonly identifier: number;
  /** Two points, hiding and binding: 64 bytes. */
  readonly commitment: Uint8Array;
}

/** What one signer shows in the second round. */
export interface FrostShare {
  readonly identifier: number;
  readonly share: Uint8Array;
}

/** Nonces, to be kept and used once, and the commitment to show. */
export interface DrawnNonces {
  /** Two scalars, 64 bytes: as secret as the share. */
  readonly nonces: Uint8Array;
  readonly commitment: Uint8Array;
}

/** A commitment's points, both of prime order. */
interface Decoded {
  readonly hiding: Element;
  readonly binding: Element;
}

/** One signer's part in an attempt. */
interface Part {
  readonly bindingFactor: bigint;
  /** Its summand of the group commitment. */
  readonly commitmentShare: Element;
  /** The challenge times its Lagrange coefficient. */
  readonly keyFactor: bigint;
}

/** What follows from a key, a list of commitments and a message. */
interface Attempt {
  readonly groupCommitment: Uint8Array;
  readonly parts: ReadonlyMap<number, Part>;
  readonly verdicts: BoundedCache<boolean>;
}

/** What one device has computed from the public values of one session. */
export interface FrostMemo {
  readonly commitments: BoundedCache<Decoded | false>;
  readonly attempts: BoundedCache<Attempt>;
}

/** Room for two attempts among 64 signers. */
const MEMO_ENTRIES = 256;

export function frostMemo(): FrostMemo {
  return { commitments: boundedCache(MEMO_ENTRIES), attempts: boundedCache(4) };
}

/** Draws nonces for one signature: RFC 9591, section 5.1. */
export function frostCommit({ secret }: FrostSecret, random: RandomBytes): DrawnNonces {
  const share = scalars.toBytes(scalars.fromBytes(secret));
  const drawn = [0, 1].map(() => scalarFrom(hash("nonce", random(32), share)));
  share.fill(0);
  const parts = drawn.map((nonce) => scalars.toBytes(nonce));
  const nonces = concatBytes(...parts);
  for (const part of parts) part.fill(0);
  return { nonces, commitment: commitmentTo(drawn) };
}

/** Saves the order checks of a commitment that {@link frostCommit} returned on this device. */
export function noteOwnCommitment(commitment: Uint8Array, memo: FrostMemo): void {
  memo.commitments.getOrMake(toHex(commitment), () => decode(commitment));
}

/** Whether bytes are a commitment: two canonical points of prime order, neither the identity. */
export function isFrostCommitment(bytes: Uint8Array, memo: FrostMemo = frostMemo()): boolean {
  return checked(bytes, memo) !== false;
}

/**
 * This signer's share of the signature: RFC 9591, section 5.2. Zeroes the nonces, whatever happens.
 *
 * @throws ProtocolError `InvalidInput` for commitments without this signer's own, for too few, for
 * malformed ones, or for nonces that were used
 */
export function frostShare(
  shared: FrostPublic,
  { identifier, secret }: FrostSecret,
  nonces: Uint8Array,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  memo: FrostMemo = frostMemo(),
): Uint8Array {
  try {
    const part = attemptOf(shared, commitments, message, memo).parts.get(identifier);
    const own = commitments.find((one) => one.identifier === identifier);
    const drawn = halves(nonces).map((half) => (isScalar(half) ? scalars.fromBytes(half) : 0n));
    const [hiding = 0n, binding = 0n] = drawn;
    const isUsable = hiding !== 0n && binding !== 0n && isScalar(secret);
    if (!part || !own || !isUsable || !equalBytes(own.commitment, commitmentTo(drawn))) {
      throw invalid(
        "cannot compute a signature share with these nonces",
        "pass unused nonces, and commitments that include this signer's",
      );
    }
    const nonce = scalars.add(hiding, scalars.mul(binding, part.bindingFactor));
    const keyed = scalars.mul(part.keyFactor, scalars.fromBytes(secret));
    return scalars.toBytes(scalars.add(nonce, keyed));
  } finally {
    nonces.fill(0);
  }
}

/** Whether a share is that of its signer: RFC 9591, section 5.4. Malformed bytes are not. */
export function verifyFrostShare(
  shared: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  { identifier, share }: FrostShare,
  memo: FrostMemo = frostMemo(),
): boolean {
  if (!isScalar(share) || !isSigningSet(shared, commitments, memo)) return false;
  if (keyPoint(shared.groupKey) === false) return false;
  const { parts, verdicts } = attemptOf(shared, commitments, message, memo);
  const part = parts.get(identifier);
  const key = shared.verifyingShares[identifier - 1];
  if (part === undefined || key === undefined) return false;
  return verdicts.getOrMake(`${identifier} ${toHex(key)} ${toHex(share)}`, () => {
    const point = keyPoint(key);
    if (point === false) return false;
    const expected = point.multiplyUnsafe(part.keyFactor).add(part.commitmentShare);
    return expected.equals(Point.BASE.multiplyUnsafe(scalars.fromBytes(share)));
  });
}

/**
 * The signature, 64 bytes: RFC 9591, section 5.3.
 *
 * @param shares of all who committed, each verified before
 * @throws ProtocolError `InvalidInput` where they do not join
 */
export function frostAggregate(
  shared: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  shares: readonly FrostShare[],
  memo: FrostMemo = frostMemo(),
): Uint8Array {
  const { groupCommitment, parts } = attemptOf(shared, commitments, message, memo);
  const given = new Map(shares.map(({ identifier, share }) => [identifier, share]));
  if (given.size === parts.size && [...given].every(([n, z]) => parts.has(n) && isScalar(z))) {
    const sum = [...given.values()].reduce((z, one) => scalars.add(z, scalars.fromBytes(one)), 0n);
    const signature = concatBytes(groupCommitment, scalars.toBytes(sum));
    if (signatures.verify(shared.groupKey, message, signature)) return signature;
  }
  throw invalid(
    "the shares do not aggregate to a valid signature",
    "verify each share first, and pass one of each signer",
  );
}

/**
 * The signature of a key that a single device can use. FROST takes two signers or more, so the device signs as
 * two, whose shares are the same, as on a polynomial that is constant.
 *
 * @param secret the key, which is what each of its members holds
 * @throws ProtocolError `InvalidInput` where it is not that of `groupKey`
 */
export function signAlone(
  secret: Uint8Array,
  groupKey: Uint8Array,
  message: Uint8Array,
  random: RandomBytes,
): Uint8Array {
  const both = { threshold: 2, size: 2, groupKey, verifyingShares: [groupKey, groupKey] };
  const drawn = [1, 2].map((identifier) => ({
    identifier,
    ...frostCommit({ identifier, secret }, random),
  }));
  const memo = frostMemo();
  for (const { commitment } of drawn) noteOwnCommitment(commitment, memo);
  const shares = drawn.map(({ identifier, nonces }) => ({
    identifier,
    share: frostShare(both, { identifier, secret }, nonces, drawn, message, memo),
  }));
  return frostAggregate(both, drawn, message, shares, memo);
}

/** @throws ProtocolError `InvalidInput` unless the commitments are a signing set of the key */
function attemptOf(
  shared: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  memo: FrostMemo,
): Attempt {
  if (!isSigningSet(shared, commitments, memo)) {
    throw invalid(
      `${commitments.length} commitments are not a valid signing set for a ${shared.threshold}-of-${shared.size} key`,
      "pass well-formed commitments of distinct signers of the key, at least its threshold",
    );
  }
  const { groupKey } = shared;
  if (keyPoint(groupKey) === false)
    throw invalid(
      "the group key is not a point of prime order",
      "pass the public package from key generation",
    );
  // RFC 9591, sections 4.3 to 4.6.
  const sorted = commitments.toSorted((a, b) => a.identifier - b.identifier);
  const list = sorted.flatMap(({ identifier, commitment }) => [idBytes(identifier), commitment]);
  const prefix = concatBytes(groupKey, hash("msg", message), hash("com", ...list));
  return memo.attempts.getOrMake(toHex(prefix), () => {
    const bound = sorted.flatMap(({ identifier, commitment }) => {
      const points = checked(commitment, memo);
      if (points === false) return [];
      const bindingFactor = scalarFrom(hash("rho", prefix, idBytes(identifier)));
      const binding = points.binding.multiplyUnsafe(bindingFactor);
      return [{ identifier, bindingFactor, commitmentShare: points.hiding.add(binding) }];
    });
    const sum = bound.reduce<Element>(
      (all, { commitmentShare }) => all.add(commitmentShare),
      Point.ZERO,
    );
    const groupCommitment = sum.toBytes();
    const challenge = scalarFrom(sha512(concatBytes(groupCommitment, groupKey, message)));
    const signers = sorted.map(({ identifier }) => identifier);
    const parts = bound.map(({ identifier, ...part }) => {
      const keyFactor = scalars.mul(challenge, weightIn(signers, identifier));
      return [identifier, { ...part, keyFactor }] as const;
    });
    return { groupCommitment, parts: new Map(parts), verdicts: boundedCache(MEMO_ENTRIES) };
  });
}

function isSigningSet(
  { threshold, size }: FrostPublic,
  commitments: readonly FrostCommitment[],
  memo: FrostMemo,
): boolean {
  const numbers = new Set(commitments.map(({ identifier }) => identifier));
  return (
    numbers.size === commitments.length &&
    numbers.size >= Math.max(2, threshold) &&
    [...numbers].every((n) => Number.isInteger(n) && n >= 1 && n <= size) &&
    commitments.every(({ commitment }) => isFrostCommitment(commitment, memo))
  );
}

function checked(commitment: Uint8Array, memo: FrostMemo): Decoded | false {
  if (commitment.length !== COMMITMENT_BYTES) return false;
  return memo.commitments.getOrMake(toHex(commitment), () => {
    const points = decode(commitment);
    return (
      points !== false && points.hiding.isTorsionFree() && points.binding.isTorsionFree() && points
    );
  });
}

function decode(commitment: Uint8Array): Decoded | false {
  const [hiding, binding] = halves(commitment).map(pointOf);
  return hiding && binding ? { hiding, binding } : false;
}

const keyPoints = boundedCache<Element | false>(CACHED_KEYS);

/** A group key or verifying share, if it is a point of prime order. */
function keyPoint(bytes: Uint8Array): Element | false {
  return keyPoints.getOrMake(toHex(bytes), () => {
    const point = pointOf(bytes);
    return point !== undefined && point.isTorsionFree() && point.precompute(KEY_WINDOW);
  });
}

/** `undefined` for the identity, and for bytes that are not the canonical encoding of a point. */
function pointOf(bytes: Uint8Array): Element | undefined {
  try {
    const point = Point.fromBytes(bytes);
    return point.is0() ? undefined : point;
  } catch {
    return undefined;
  }
}

function commitmentTo(nonces: readonly bigint[]): Uint8Array {
  return concatBytes(...nonces.map((nonce) => Point.BASE.multiply(nonce).toBytes()));
}

function hash(label: "rho" | "nonce" | "msg" | "com", ...parts: readonly Uint8Array[]): Uint8Array {
  const state = sha512.create().update(utf8ToBytes(CONTEXT + label));
  for (const part of parts) state.update(part);
  return state.digest();
}

function idBytes(identifier: number): Uint8Array {
  return scalars.toBytes(BigInt(identifier));
}

function halves(bytes: Uint8Array): readonly Uint8Array[] {
  return [bytes.subarray(0, ELEMENT_BYTES), bytes.subarray(ELEMENT_BYTES)];
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
