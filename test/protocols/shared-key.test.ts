/** What names a key names all of it. */
import { expect, it } from "vitest";
import { packageHash } from "../../runtime/crypto/key-package.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { baseElement } from "../../runtime/crypto/ristretto.ts";
import { found } from "../runtime/stage.ts";
import { dealShares } from "./fleet.ts";

const shared = found(dealShares(2, 3)[0]).publicPackage;

it("packageHash changes with every part of the package", () => {
  const packages = [
    shared,
    { ...shared, account: "another" },
    { ...shared, keyset: "another" },
    { ...shared, threshold: 3 },
    { ...shared, members: shared.members.toReversed() },
    { ...shared, members: [...shared.members, "dave"] },
    { ...shared, groupKey: baseElement },
    { ...shared, verifyingShares: shared.verifyingShares.toReversed() },
    { ...shared, commitments: shared.commitments.with(1, baseElement) },
    // The same bytes, cut at another place.
    {
      ...shared,
      commitments: [...shared.commitments, ...shared.verifyingShares.slice(0, 1)],
      verifyingShares: shared.verifyingShares.slice(1),
    },
  ];
  expect(new Set(packages.map((each) => toHex(packageHash(each)))).size).toBe(packages.length);
  expect(packageHash({ ...shared })).toEqual(packageHash(shared));
  expect(packageHash(shared)).toHaveLength(32);
});
