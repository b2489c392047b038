/** Converts a shared ristretto255 key to the Ed25519 key that verifies its signatures. */
import { ed25519, ristretto255 } from "@noble/curves/ed25519.js";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { boundedCache } from "../bounded-cache.ts";
import { toHex } from "./hash.ts";

const { Point } = ed25519;

/**
 * Converts a ristretto255 element to an Edwards point in the prime-order subgroup. Both groups have
 * the same scalars, so the secret key stays the same. An element represents several points that
 * differ by torsion, which multiplying and then dividing by 8 removes.
 * @throws ProtocolError `InvalidInput` for an invalid element, or the identity
 */
export function edwardsOf(element: Uint8Array): Uint8Array {
  return converted.getOrMake(toHex(Uint8Array.from(element)), () => convert(element)).slice();
}

/**
 * Caches conversions. Each costs a scalar multiplication, and every session needs the same keys.
 */
const converted = boundedCache<Uint8Array>(256);

function convert(element: Uint8Array): Uint8Array {
  try {
    const { x, y } = ristretto255.Point.fromBytes(Uint8Array.from(element)).toAffine();
    const cleared = Point.fromAffine({ x, y }).multiplyUnsafe(8n);
    const point = cleared.multiplyUnsafe(Point.Fn.inv(8n));
    if (!point.is0()) return point.toBytes();
  } catch {
    // An invalid encoding falls through to the same error as the identity.
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: "a key is not a ristretto255 element",
    todo: "pass the public package from key generation",
  });
}
