/**
 * Generates threshold keys for simulations with a trusted dealer, which knows the whole key. Never
 * use them on real devices: `genesis` generates keys that nobody knows.
 */
import type { RandomBytes } from "../dsl/index.ts";
import { commitmentsTo, drawPolynomial, shareAt } from "../runtime/crypto/secret-sharing.ts";
import { memberNumber, publicPackageOf } from "./shared-key.ts";
import type { KeyShare, PublicPackage } from "./shared-key.ts";

export interface TrialKey {
  readonly publicPackage: PublicPackage;
  /** Returns a member's share. */
  readonly shareOf: (member: string) => KeyShare;
}

/** Deals a key that any `threshold` of the members can use. The members are given as device ids. */
export function dealTrialKey(
  about: Pick<PublicPackage, "account" | "members" | "threshold"> & { readonly keyset?: string },
  random: RandomBytes,
): TrialKey {
  const polynomial = drawPolynomial(about.threshold, random);
  const publicPackage = publicPackageOf({ keyset: "trial", ...about }, commitmentsTo(polynomial));
  return {
    publicPackage,
    shareOf: (member) => ({
      secret: shareAt(polynomial, memberNumber(publicPackage, member)),
      publicPackage,
    }),
  };
}
