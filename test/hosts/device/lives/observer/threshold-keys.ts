/** Rebuilds threshold keys from shares. */
import type { KeyShare } from "../../../../../protocols/index.ts";
import { equalBytes, toHex } from "../../../../../runtime/crypto/hash.ts";
import { memberNumber } from "../../../../../runtime/crypto/key-package.ts";
import { baseElement, scalars, times } from "../../../../../runtime/crypto/ristretto.ts";
import { sumOfShares, weightIn } from "../../../../../runtime/crypto/secret-sharing.ts";
import { getOrMake } from "../../../../../runtime/get-or-make.ts";

export type HeldShare = readonly [holder: string, share: KeyShare];

/** Returns the key's secret, if enough of the shares lie on one polynomial. */
export function rebuild(groupKey: Uint8Array, shares: readonly HeldShare[]): bigint | undefined {
  const polynomials = new Map<string, Map<number, Uint8Array>>();
  for (const [holder, { publicPackage: shared, secret }] of shares) {
    if (!equalBytes(shared.groupKey, groupKey)) continue;
    const name = shared.commitments.map((one) => toHex(one)).join();
    const points = getOrMake(polynomials, name, () => new Map<number, Uint8Array>());
    if (points.set(memberNumber(shared, holder), secret).size < shared.threshold) continue;
    const numbers = [...points.keys()];
    const sum = sumOfShares(
      [...points].map(([at, part]) => ({ part, weight: weightIn(numbers, at) })),
    );
    if (equalBytes(times(baseElement, scalars.fromBytes(sum)), groupKey))
      return scalars.fromBytes(sum);
  }
  return undefined;
}
