/** A key's *public package*, the public side of one sharing of it, and the hash that identifies it. */
import type { PublicPackage } from "../../dsl/model/keys.ts";
import { equalBytes, labelled } from "./hash.ts";
import { isElement } from "./ristretto.ts";
import { verifyingShareAt } from "./secret-sharing.ts";

/** Builds a public package from the Feldman commitments of a sharing. */
export function publicPackageOf(
  about: Pick<PublicPackage, "account" | "keyset" | "members">,
  commitments: readonly Uint8Array[],
): PublicPackage {
  const { account, keyset, members } = about;
  const [groupKey = new Uint8Array()] = commitments;
  const verifyingShares = members.map((_, index) => verifyingShareAt(commitments, index + 1));
  const threshold = commitments.length;
  return { account, keyset, threshold, members, groupKey, commitments, verifyingShares };
}

/** Checks that a list of holders and the commitments to a polynomial can describe a sharing. */
export function isSharing({
  members,
  commitments,
}: Pick<PublicPackage, "members" | "commitments">): boolean {
  return (
    commitments.length > 0 &&
    commitments.length <= members.length &&
    new Set(members).size === members.length &&
    commitments.every(isElement)
  );
}

/** Checks that a package's key, threshold and verifying shares follow from its commitments. */
export function isConsistent(shared: PublicPackage): boolean {
  return (
    isSharing(shared) &&
    equalBytes(packageHash(shared), packageHash(publicPackageOf(shared, shared.commitments)))
  );
}

/** Returns the 32-byte hash that identifies a public package. It covers every field. */
export function packageHash(shared: PublicPackage): Uint8Array {
  const { account, keyset, threshold, members, groupKey } = shared;
  const { commitments, verifyingShares } = shared;
  const counts = [threshold, members.length, commitments.length, verifyingShares.length].join(" ");
  const elements = [groupKey, ...commitments, ...verifyingShares];
  return labelled("aura/package/v1", account, keyset, counts, ...members, ...elements);
}

/** Returns the number of a member's share, from 1, or 0 for a device that has none. */
export function memberNumber({ members }: Pick<PublicPackage, "members">, device: string): number {
  return members.indexOf(device) + 1;
}

/**
 * Returns a member's share times the base element, or an empty array for a device that has none.
 */
export function verifyingShareOf(shared: PublicPackage, device: string): Uint8Array {
  return shared.verifyingShares[memberNumber(shared, device) - 1] ?? new Uint8Array();
}
