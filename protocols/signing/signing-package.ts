/** Converts a shared key for FROST. */
import { edwardsOf } from "../../runtime/crypto/edwards.ts";
import type { FrostPublic } from "../../runtime/crypto/frost-keys.ts";
import type { PublicPackage } from "../shared-key.ts";

/**
 * Caches converted packages. Every check needs one, and converting takes longer than verifying a
 * share.
 */
const converted = new WeakMap<PublicPackage, FrostPublic>();

/**
 * Converts a public package from ristretto255 to Ed25519 points. The secret shares need no
 * conversion, because both groups have the same scalars.
 * @throws ProtocolError `InvalidInput` if the package contains an invalid element
 */
export function signingPackage(shared: PublicPackage): FrostPublic {
  const known = converted.get(shared);
  if (known !== undefined) return known;
  const { threshold, members, groupKey, verifyingShares } = shared;
  const made = Object.freeze({
    threshold,
    size: members.length,
    groupKey: edwardsOf(groupKey),
    verifyingShares: Object.freeze(verifyingShares.map(edwardsOf)),
  });
  converted.set(shared, made);
  return made;
}
