/** Devices of version 0.2 run the FROST of `@noble/curves`, so both must give the same bytes and verdicts. */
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
import { found } from "../stage.ts";
import { flipped } from "./refusal.ts";

const { Point } = ed25519;
const message = Uint8Array.of(1, 2, 3);
const idOf = (identifier: number): string => ed25519_FROST.Identifier.fromNumber(identifier);

function stream(seed: string): (length?: number) => Uint8Array<ArrayBuffer> {
  const random = seededEntropy(seed);
  return (length = 32) => Uint8Array.from(random(length));
}

/** A signature by the library, with its inputs in this package's types. */
function signedByLibrary(threshold: number, size: number, numbers: readonly number[]) {
  const dealt = ed25519_FROST.trustedDealer(
    { min: threshold, max: size },
    undefined,
    undefined,
    stream("dealer"),
  );
  const drawn = numbers.map((identifier) => {
    const key = found(dealt.secretShares[idOf(identifier)]);
    return { identifier, key, ...ed25519_FROST.commit(key, stream(`signer ${identifier}`)) };
  });
  const list = drawn.map(({ commitments }) => commitments);
  const signers = drawn.map(({ identifier, key, nonces, commitments }) => ({
    identifier,
    secret: key.signingShare,
    commitment: concatBytes(commitments.hiding, commitments.binding),
    share: ed25519_FROST.signShare(key, dealt.public, nonces, list, message),
  }));
  const shares = Object.fromEntries(signers.map((one) => [idOf(one.identifier), one.share]));
  const shared = {
    threshold,
    size,
    groupKey: found(dealt.public.commitments[0]),
    verifyingShares: Array.from({ length: size }, (_, at) =>
      found(dealt.public.verifyingShares[idOf(at + 1)]),
    ),
  };
  const signature = ed25519_FROST.aggregate(dealt.public, list, message, shares);
  return { shared, signers, signature };
}

it.each([
  [2, 3, [1, 3]],
  [2, 3, [3, 2, 1]],
  [3, 5, [5, 2, 4]],
  [2, 17, [17, 9]],
])("a %i-of-%i key with signers %j gives the library's bytes", (threshold, size, numbers) => {
  const { shared, signers, signature } = signedByLibrary(threshold, size, numbers);
  const memo = frostMemo();
  for (const signer of signers) {
    const { nonces, commitment } = frostCommit(signer, stream(`signer ${signer.identifier}`));
    expect(commitment).toEqual(signer.commitment);
    expect(frostShare(shared, signer, nonces, signers, message, memo)).toEqual(signer.share);
    expect(verifyFrostShare(shared, signers, message, signer, memo)).toBe(true);
  }
  expect(frostAggregate(shared, signers, message, signers, memo)).toEqual(signature);
});

describe("a memo", () => {
  const { shared, signers } = signedByLibrary(2, 3, [1, 2]);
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

  it.each(ED25519_TORSION_SUBGROUP.filter((hex) => !Point.fromHex(hex).is0()))(
    "refuses torsion %s in either half of a commitment, and in a verifying share",
    (hex) => {
      const mix = (bytes: Uint8Array): Uint8Array =>
        Point.fromBytes(bytes).add(Point.fromHex(hex)).toBytes();
      const [hiding, binding] = [first.commitment.slice(0, 32), first.commitment.slice(32)];
      expect(isFrostCommitment(concatBytes(mix(hiding), binding), memo)).toBe(false);
      expect(isFrostCommitment(concatBytes(hiding, mix(binding)), memo)).toBe(false);
      const key = { ...shared, verifyingShares: shared.verifyingShares.map(mix) };
      expect(verifies(first, signers, message, key)).toBe(false);
    },
  );
});
