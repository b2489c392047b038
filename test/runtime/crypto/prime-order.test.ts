/** The check of a point's order by OpenSSL agrees with noble's. */
import { ED25519_TORSION_SUBGROUP, ed25519 } from "@noble/curves/ed25519.js";
import { expect, it } from "vitest";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { opensslHasPrimeOrder } from "../../../runtime/crypto/openssl.ts";

const { Point } = ed25519;

it("accepts a key, and refuses its sum with each point of small order", () => {
  const random = seededEntropy("keys");
  for (let count = 0; count < 16; count += 1) {
    const key = Point.fromBytes(ed25519.getPublicKey(random(32)));
    for (const torsion of ED25519_TORSION_SUBGROUP.map((hex) => Point.fromHex(hex)))
      expect(opensslHasPrimeOrder(key.add(torsion).toBytes())).toBe(torsion.is0());
  }
});

it("agrees with noble on random bytes, of which half are no point", () => {
  const random = seededEntropy("bytes");
  const verdicts = Array.from({ length: 300 }, () => {
    const bytes = random(32);
    const expected =
      ed25519.utils.isValidPublicKey(bytes) && Point.fromBytes(bytes).isTorsionFree();
    expect(opensslHasPrimeOrder(bytes)).toBe(expected);
    return expected;
  });
  expect(new Set(verdicts).size).toBe(2);
});
