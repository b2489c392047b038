/** Converts a shared ristretto255 key to the Ed25519 key that verifies its signatures. */
import { ed25519, ristretto255 } from "@noble/curves/ed25519.js";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { boundedCache } from "../bounded-cache.ts";
import { toHex } from "./hash.ts";

const { Point } = ed25519;

/**
 * The Edwards point of a ristretto255 element, in the subgroup of prime order. The scalars of the
 * two groups are the same, so a key over the one is a key over the other. An element stands for
 * points that differ by torsion: times 8 and divided by 8 takes that away.
 *
 * @throws ProtocolError `InvalidInput` for bytes that are no element, or the identity
 */
export function edwardsOf(element: Uint8Array): Uint8Array {
  return converted.getOrMake(toHex(Uint8Array.from(element)), () => convert(element)).slice();
}

/** A conversion costs a scalar multiplication, and each session asks for the same keys. */
const converted = boundedCache<Uint8Array>(256);

function convert(element: Uint8Array): Uint8Array {
  try {
    const { x, y } = ristretto255.Point.fromBytes(Uint8Array.from(element)).toAffine();
    const cleared = Point.fromAffine({ x, y }).multiplyUnsafe(8n);
    const point = cleared.multiplyUnsafe(Point.Fn.inv(8n));
    if (!point.is0()) return point.toBytes();
  } catch {
    // Refused below, with the identity.
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: "a key is not a ristretto255 element",
    todo: "pass the public package from key generation",
  });
}
