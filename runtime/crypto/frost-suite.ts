/**
 * The library's FROST(Ed25519, SHA-512), over points that are decoded and checked once.
 *
 * `ed25519_FROST` decodes every commitment, and checks its order twice, for each share that it verifies. From about 22
 * signers, that takes a device longer than the deadline for the shares.
 */
import type { EdwardsPoint } from "@noble/curves/abstract/edwards.js";
import { createFROST } from "@noble/curves/abstract/frost.js";
import type { FROST } from "@noble/curves/abstract/frost.js";
import { ed25519 } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";
import { boundedCache } from "../bounded-cache.ts";
import { toHex } from "./hash.ts";

/**
 * The capacity of the cache of points. A signing attempt among 64 signers uses 193 points, which
 * must fit in half of it, because the cache evicts one half at a time.
 */
const CACHED_POINTS = 512;

export interface FrostSuite {
  readonly frost: FROST;
  /** Whether the bytes are the canonical encoding of a point of prime order. */
  readonly isElement: (bytes: Uint8Array) => boolean;
}

/**
 * Creates a FROST instance with its own cache of validated points. The cache holds nothing secret.
 */
export function frostSuite(): FrostSuite {
  const points = boundedCache<EdwardsPoint | false>(CACHED_POINTS);
  const decode = (bytes: Uint8Array): EdwardsPoint | false =>
    points.getOrMake(toHex(bytes), () => {
      const point = primeOrderPoint(bytes);
      return point !== undefined && new CheckedPoint(point.X, point.Y, point.Z, point.T);
    });

  /**
   * A point whose order has been checked, so the library can skip that check. Only `decode` creates
   * instances; arithmetic on them returns the library's own points.
   */
  class CheckedPoint extends ed25519.Point {
    static override fromBytes(bytes: Uint8Array): EdwardsPoint {
      const point = decode(bytes);
      if (point === false) throw new RangeError("not a point of prime order");
      return point;
    }

    override isTorsionFree(): boolean {
      return true;
    }
  }

  return {
    // RFC 9591, section 6.1. H2 has no prefix, so that the result is an Ed25519 signature.
    // The `validatePoint` of `ed25519_FROST` only repeats checks that `createFROST` always makes.
    frost: createFROST({
      name: "FROST-ED25519-SHA512-v1",
      Point: CheckedPoint,
      hash: sha512,
      H2: "",
    }),
    isElement: (bytes) => decode(bytes) !== false,
  };
}

function primeOrderPoint(bytes: Uint8Array): EdwardsPoint | undefined {
  try {
    const point = ed25519.Point.fromBytes(Uint8Array.from(bytes));
    return !point.is0() && point.isTorsionFree() ? point : undefined;
  } catch {
    return undefined;
  }
}
