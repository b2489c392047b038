/** Converts a shared key for FROST. */
import { edwardsOf } from "../../runtime/crypto/edwards.ts";
import type { FrostPublic } from "../../runtime/crypto/frost-keys.ts";
import type { PublicPackage } from "../shared-key.ts";

/** Converting takes longer than verifying a share, and each check needs it. */
const converted = new WeakMap<PublicPackage, FrostPublic>();

/**
 * The Ed25519 side of a shared key. The members' shares stay as they are: the scalars of both groups
 * are the same.
 *
 * @throws ProtocolError `InvalidInput` for a package with something else than elements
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
