import { ED25519_TORSION_SUBGROUP, ed25519 } from "@noble/curves/ed25519.js";
import fc from "fast-check";
import { expect, it } from "vitest";
import { multiplesOf, publicSum } from "../../../runtime/crypto/multiples.ts";

const { Point } = ed25519;
const { ORDER } = Point.Fn;
const scalar = fc.oneof(
  fc.constantFrom(0n, 1n, 15n, 16n, ORDER - 1n),
  fc.bigInt({ min: 0n, max: ORDER - 1n }),
);

it("sums products as the library does", () => {
  const sums = fc.property(fc.array(fc.tuple(scalar, scalar), { maxLength: 3 }), (pairs) => {
    const terms = pairs.map(([log, k]) => [Point.BASE.multiplyUnsafe(log), k] as const);
    const expected = terms.reduce((sum, [p, k]) => sum.add(p.multiplyUnsafe(k)), Point.ZERO);
    const prepared = terms.map(([point, k]) => [multiplesOf(point), k] as const);
    return publicSum(Point.ZERO, prepared).equals(expected);
  });
  fc.assert(sums, { numRuns: 25 });
});

it.each(ED25519_TORSION_SUBGROUP)("does not reduce the scalar, so it finds torsion %s", (hex) => {
  const point = Point.BASE.add(Point.fromHex(hex));
  expect(publicSum(Point.ZERO, [[multiplesOf(point), ORDER]]).is0()).toBe(point.isTorsionFree());
});
