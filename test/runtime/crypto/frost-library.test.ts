/** What this package adds to the FROST of `@noble/curves`: signers by number in any order, and cached verdicts. */
import { ED25519_TORSION_SUBGROUP, ed25519, ed25519_FROST } from "@noble/curves/ed25519.js";
import { describe, expect, it } from "vitest";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import {
  frostAggregate,
  frostCommit,
  frostMemo,
  frostShare,
  isFrostCommitment,
  verifyFrostShare,
} from "../../../runtime/crypto/frost.ts";
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import { found } from "../stage.ts";
import { flipped, refusal } from "./refusal.ts";

const { Point } = ed25519;
const message = Uint8Array.of(1, 2, 3);
const idOf = (identifier: number): string => ed25519_FROST.Identifier.fromNumber(identifier);

function stream(seed: string): (length?: number) => Uint8Array<ArrayBuffer> {
  const random = seededEntropy(seed);
  return (length = 32) => Uint8Array.from(random(length));
}

/** A dealt key, and both rounds of these signers. */
function signed(threshold: number, size: number, numbers: readonly number[]) {
  const dealt = ed25519_FROST.trustedDealer(
    { min: threshold, max: size },
    undefined,
    undefined,
    stream("dealer"),
  );
  const shared = {
    threshold,
    size,
    groupKey: found(dealt.public.commitments[0]),
    verifyingShares: Array.from({ length: size }, (_, at) =>
      found(dealt.public.verifyingShares[idOf(at + 1)]),
    ),
  };
  const drawn = numbers.map((identifier) => {
    const key = { identifier, secret: found(dealt.secretShares[idOf(identifier)]).signingShare };
    return { ...key, ...frostCommit(key, stream(`signer ${identifier}`)) };
  });
  const signers = drawn.map((one) => ({
    ...one,
    share: frostShare(shared, one, one.nonces.slice(), drawn, message),
  }));
  return { dealt, shared, signers };
}

it.each([
  [2, 3, [1, 3]],
  [2, 3, [3, 2, 1]],
  [3, 5, [5, 2, 4]],
  [2, 17, [17, 9]],
])("a %i-of-%i key with signers %j makes an Ed25519 signature", (threshold, size, numbers) => {
  const { shared, signers } = signed(threshold, size, numbers);
  for (const signer of signers)
    expect(verifyFrostShare(shared, signers, message, signer)).toBe(true);
  const signature = frostAggregate(shared, signers, message, signers);
  expect(signatures.verify(shared.groupKey, message, signature)).toBe(true);
});

it("makes the shares and the signature that the library's own suite makes", () => {
  const { dealt, shared, signers } = signed(4, 7, [6, 1, 7, 3]);
  const halves = (bytes: Uint8Array) => ({ hiding: bytes.slice(0, 32), binding: bytes.slice(32) });
  const list = signers.map((one) => ({
    identifier: idOf(one.identifier),
    ...halves(one.commitment),
  }));
  const shares = Object.fromEntries(
    signers.map(({ identifier, nonces }) => {
      const secret = found(dealt.secretShares[idOf(identifier)]);
      const share = ed25519_FROST.signShare(secret, dealt.public, halves(nonces), list, message);
      return [secret.identifier, share];
    }),
  );
  for (const { identifier, share } of signers) expect(share).toEqual(shares[idOf(identifier)]);
  expect(frostAggregate(shared, signers, message, signers)).toEqual(
    ed25519_FROST.aggregate(dealt.public, list, message, shares),
  );
});

describe("a memo", () => {
  const { shared, signers } = signed(2, 3, [1, 2]);
  const [first, second] = [found(signers[0]), found(signers[1])];
  const memo = frostMemo();
  const verifies = (share = first, list = signers, text = message, key = shared): boolean =>
    verifyFrostShare(key, list, text, share, memo);

  it("that has accepted a share accepts it for nothing else", () => {
    expect(verifies()).toBe(true);
    expect(verifies({ ...first, share: flipped(first.share, 0) })).toBe(false);
    expect(verifies({ ...first, identifier: 2 })).toBe(false);
    expect(verifies(first, [first, { ...second, commitment: first.commitment }])).toBe(false);
    expect(verifies(first, [first, { ...second, identifier: 3 }])).toBe(false);
    expect(verifies(first, signers, Uint8Array.of(4))).toBe(false);
    const otherShares = { ...shared, verifyingShares: shared.verifyingShares.toReversed() };
    const otherKey = { ...shared, groupKey: Point.BASE.toBytes() };
    for (const key of [otherShares, otherKey, { ...shared, threshold: 3 }])
      expect(verifies(first, signers, message, key)).toBe(false);
  });

  it("tells a point from its negation, which differs in one bit", () => {
    expect(verifies()).toBe(true);
    const verifyingShares = shared.verifyingShares.map((key) =>
      Point.fromBytes(key).negate().toBytes(),
    );
    expect(verifies(first, signers, message, { ...shared, verifyingShares })).toBe(false);
  });

  it.each([
    ["its key share", first.secret, true],
    ["another key share", second.secret, false],
    ["a wiped key share", new Uint8Array(32), false],
  ])("judges the device's own share, made with %s, as its peers do", (_, secret, isValid) => {
    const own = frostMemo();
    const share = frostShare(
      shared,
      { ...first, secret },
      first.nonces.slice(),
      signers,
      message,
      own,
    );
    expect(verifyFrostShare(shared, signers, message, { ...first, share }, own)).toBe(isValid);
    expect(verifyFrostShare(shared, signers, message, { ...first, share })).toBe(isValid);
  });

  it.each(ED25519_TORSION_SUBGROUP.filter((hex) => !Point.fromHex(hex).is0()))(
    "refuses torsion %s in either half of a commitment, and in a verifying share",
    async (hex) => {
      const mix = (bytes: Uint8Array): Uint8Array =>
        Point.fromBytes(bytes).add(Point.fromHex(hex)).toBytes();
      const [hiding, binding] = [first.commitment.slice(0, 32), first.commitment.slice(32)];
      expect(isFrostCommitment(concatBytes(mix(hiding), binding), memo)).toBe(false);
      expect(isFrostCommitment(concatBytes(hiding, mix(binding)), memo)).toBe(false);
      const list = [first, { ...second, commitment: concatBytes(hiding, mix(binding)) }];
      const error = await refusal(() =>
        frostShare(shared, first, first.nonces.slice(), list, message),
      );
      expect(error.code).toBe("InvalidInput");
      const key = { ...shared, verifyingShares: shared.verifyingShares.map(mix) };
      expect(verifies(first, signers, message, key)).toBe(false);
    },
  );
});
