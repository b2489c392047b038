/**
 * FROST(Ed25519, SHA-512), RFC 9591: `threshold` holders of key shares produce one Ed25519
 * signature. In round one each signer publishes commitments to two nonces, and in round two its
 * signature share. Reusing a nonce reveals the key share, so the caller of {@link frostShare} must
 * never pass the same nonces twice.
 *
 * The implementation is that of `@noble/curves`. This module converts plain bytes and numbers to
 * its types, and caches verdicts.
 */

import type {
  FrostPublic as LibraryPublic,
  NonceCommitments,
} from "@noble/curves/abstract/frost.js";
import { ed25519, ed25519_FROST } from "@noble/curves/ed25519.js";

import type { RandomBytes } from "../../dsl/model/action.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { boundedCache } from "../bounded-cache.ts";
import type { BoundedCache } from "../bounded-cache.ts";
import type { FrostPublic, FrostSecret } from "./frost-keys.ts";
import { frostSuite } from "./frost-suite.ts";
import type { FrostSuite } from "./frost-suite.ts";
import { concatBytes, equalBytes, labelled, toHex } from "./hash.ts";

const { Identifier } = ed25519_FROST;
const { Point } = ed25519;

const ELEMENT_BYTES = 32;
const COMMITMENT_BYTES = 2 * ELEMENT_BYTES;

/** One signer's nonce commitment, published in round one. */
export interface FrostCommitment {
  readonly identifier: number;
  /** The commitments to the signer's hiding and binding nonces: two curve points, 64 bytes. */
  readonly commitment: Uint8Array;
}

/** One signer's signature share, published in round two. */
export interface FrostShare {
  readonly identifier: number;
  readonly share: Uint8Array;
}

/** A signer's secret single-use nonces, and their public commitment. */
export interface DrawnNonces {
  /** Two scalars, 64 bytes. They are as secret as the key share. */
  readonly nonces: Uint8Array;
  readonly commitment: Uint8Array;
}

/** Draws nonces for one signature: RFC 9591, section 5.1. */
export function frostCommit({ identifier, secret }: FrostSecret, random: RandomBytes): DrawnNonces {
  const { nonces, commitments } = ed25519_FROST.commit(
    { identifier: Identifier.fromNumber(identifier), signingShare: secret },
    (length = 32) => Uint8Array.from(random(length)),
  );
  const drawn = concatBytes(nonces.hiding, nonces.binding);
  nonces.hiding.fill(0);
  nonces.binding.fill(0);
  return { nonces: drawn, commitment: concatBytes(commitments.hiding, commitments.binding) };
}

/**
 * Caches one device's checks of the points and shares of one session. Each takes milliseconds, and
 * is needed several times.
 */
export interface FrostMemo extends FrostSuite {
  readonly verdicts: BoundedCache<boolean>;
}

/** Creates a cache that is large enough for two attempts among 64 signers. */
export function frostMemo(): FrostMemo {
  return { ...frostSuite(), verdicts: boundedCache(256) };
}

/** Whether bytes are a commitment: two canonical points of prime order, neither the identity. */
export function isFrostCommitment(bytes: Uint8Array, memo: FrostMemo = frostMemo()): boolean {
  return bytes.length === COMMITMENT_BYTES && halves(bytes).every(memo.isElement);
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
  const [hiding, binding] = halves(nonces);
  try {
    requireSigners(shared, commitments);
    const share = memo.frost.signShare(
      { identifier: Identifier.fromNumber(identifier), signingShare: secret },
      toLibraryPublic(shared),
      { hiding, binding },
      toLibraryCommitments(commitments),
      message,
    );
    // A share that this device computed is valid unless its stored key is damaged. Checking the key
    // is cheaper than verifying the share, so cache that result as the share's verdict.
    memo.verdicts.getOrMake(
      verdictCacheKey(shared, commitments, message, { identifier, share }),
      () => isKeyShare(shared, { identifier, secret }),
    );
    return share;
  } catch (cause) {
    if (cause instanceof ProtocolError) throw cause;
    const what = "cannot compute a signature share with these nonces";
    const todo = "pass unused nonces, and valid commitments that include this signer's";
    throw invalid(what, todo, cause);
  } finally {
    hiding.fill(0);
    binding.fill(0);
    nonces.fill(0);
  }
}

/** Verifies a signature share (RFC 9591, section 5.4). Returns `false` for malformed bytes. */
export function verifyFrostShare(
  shared: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  { identifier, share }: FrostShare,
  memo: FrostMemo = frostMemo(),
): boolean {
  const key = verdictCacheKey(shared, commitments, message, { identifier, share });
  return memo.verdicts.getOrMake(key, () => {
    try {
      requireSigners(shared, commitments);
      return memo.frost.verifyShare(
        toLibraryPublic(shared),
        toLibraryCommitments(commitments),
        message,
        Identifier.fromNumber(identifier),
        Uint8Array.from(share),
      );
    } catch {
      return false;
    }
  });
}

/**
 * Aggregates signature shares into a 64-byte signature (RFC 9591, section 5.3).
 * @param shares one verified share for each commitment
 * @throws ProtocolError `InvalidInput` if they do not aggregate to a valid signature
 */
export function frostAggregate(
  shared: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  shares: readonly FrostShare[],
  memo: FrostMemo = frostMemo(),
): Uint8Array {
  requireSigners(shared, commitments);
  const byId = shares.map(
    ({ identifier, share }) => [Identifier.fromNumber(identifier), Uint8Array.from(share)] as const,
  );
  try {
    return memo.frost.aggregate(
      toLibraryPublic(shared),
      toLibraryCommitments(commitments),
      message,
      Object.fromEntries(byId),
    );
  } catch (cause) {
    const what = "the shares do not aggregate to a valid signature";
    throw invalid(what, "verify each share first, and pass one of each signer", cause);
  }
}

/**
 * Signs with a key of threshold 1. FROST needs at least two signers, so the device acts as two that
 * hold the same share, as on a constant polynomial.
 * @param secret the secret key, which each member of such a key holds in full
 * @throws ProtocolError `InvalidInput` if it does not match `groupKey`
 */
export function signAlone(
  secret: Uint8Array,
  groupKey: Uint8Array,
  message: Uint8Array,
  random: RandomBytes,
): Uint8Array {
  const twoOfTwo = { threshold: 2, size: 2, groupKey, verifyingShares: [groupKey, groupKey] };
  const drawn = [1, 2].map((identifier) => ({
    identifier,
    ...frostCommit({ identifier, secret }, random),
  }));
  const memo = frostMemo();
  const shares = drawn.map(({ identifier, nonces }) => ({
    identifier,
    share: frostShare(twoOfTwo, { identifier, secret }, nonces, drawn, message, memo),
  }));
  return frostAggregate(twoOfTwo, drawn, message, shares, memo);
}

/**
 * Returns the cache key for the verdict on a signature share: a hash of everything that the verdict
 * depends on.
 */
function verdictCacheKey(
  { threshold, size, groupKey, verifyingShares }: FrostPublic,
  commitments: readonly FrostCommitment[],
  message: Uint8Array,
  { identifier, share }: FrostShare,
): string {
  const numbers = [threshold, size, identifier].join(" ");
  const key = verifyingShares[identifier - 1] ?? "";
  const signers = commitments.flatMap((one) => [String(one.identifier), one.commitment]);
  return toHex(labelled("aura/frost/share/v1", numbers, groupKey, key, message, share, ...signers));
}

/** Whether the secret is the one behind its signer's verifying share. */
function isKeyShare(
  { verifyingShares }: FrostPublic,
  { identifier, secret }: FrostSecret,
): boolean {
  const expected = verifyingShares[identifier - 1];
  const scalar = Point.Fn.fromBytes(secret);
  if (expected === undefined || scalar === 0n) return false;
  return equalBytes(Point.BASE.multiply(scalar).toBytes(), expected);
}

/**
 * Checks that the commitments come from at least `threshold` distinct holders of the key. The
 * library checks only the points.
 */
function requireSigners(shared: FrostPublic, commitments: readonly FrostCommitment[]): void {
  const numbers = new Set(commitments.map(({ identifier }) => identifier));
  const isHolder = (n: number): boolean => Number.isInteger(n) && n >= 1 && n <= shared.size;
  const isValid =
    numbers.size === commitments.length &&
    numbers.size >= shared.threshold &&
    [...numbers].every(isHolder) &&
    commitments.every(({ commitment }) => commitment.length === COMMITMENT_BYTES);
  if (isValid) return;
  throw invalid(
    `${commitments.length} commitments are not a valid signing set for a ${shared.threshold}-of-${shared.size} key`,
    "pass well-formed commitments of distinct signers of the key, at least its threshold",
  );
}

function toLibraryCommitments(commitments: readonly FrostCommitment[]): NonceCommitments[] {
  return commitments.map(({ identifier, commitment }) => {
    const [hiding, binding] = halves(commitment);
    return { identifier: Identifier.fromNumber(identifier), hiding, binding };
  });
}

function toLibraryPublic({
  threshold,
  size,
  groupKey,
  verifyingShares,
}: FrostPublic): LibraryPublic {
  const byId = verifyingShares.map(
    (share, i) => [Identifier.fromNumber(i + 1), Uint8Array.from(share)] as const,
  );
  return {
    signers: { min: threshold, max: size },
    // Of the polynomial's commitments, signing reads only the first: the group key.
    commitments: [Uint8Array.from(groupKey)],
    verifyingShares: Object.fromEntries(byId),
  };
}

/** Splits a pair of FROST nonces or commitments into copies of its hiding and its binding half. */
function halves(bytes: Uint8Array): readonly [Uint8Array<ArrayBuffer>, Uint8Array<ArrayBuffer>] {
  return [
    Uint8Array.from(bytes.subarray(0, ELEMENT_BYTES)),
    Uint8Array.from(bytes.subarray(ELEMENT_BYTES)),
  ];
}

function invalid(what: string, todo: string, cause?: unknown): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo, cause });
}
