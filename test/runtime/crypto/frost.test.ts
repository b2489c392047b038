/** FROST(Ed25519): published vectors through our own functions, and what must be refused. */
import { ed25519 } from "@noble/curves/ed25519.js";
import { describe, expect, it } from "vitest";
import { edwardsOf } from "../../../runtime/crypto/edwards.ts";
import {
  frostAggregate,
  frostCommit,
  frostMemo,
  frostShare,
  isFrostCommitment,
  signAlone,
  verifyFrostShare,
} from "../../../runtime/crypto/frost.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import { baseElement } from "../../../runtime/crypto/ristretto.ts";
import { signatures } from "../../../runtime/crypto/signature.ts";
import vectors from "../../vectors/frost-ed25519.json" with { type: "json" };
import { found } from "../stage.ts";
import { refusal } from "./refusal.ts";

const { Point } = ed25519;

function setting(vector: (typeof vectors)[number]) {
  const scalar = (hex: string) => Point.Fn.fromBytes(Uint8Array.from(fromHex(hex)));
  const shared = {
    threshold: vector.threshold,
    size: vector.size,
    groupKey: fromHex(vector.groupKey),
    verifyingShares: vector.shares.map((share) => Point.BASE.multiply(scalar(share)).toBytes()),
  };
  const secretOf = (identifier: number) => ({
    identifier,
    secret: fromHex(found(vector.shares[identifier - 1])),
  });
  const commitments = vector.signers.map(({ identifier, commitment }) => ({
    identifier,
    commitment: fromHex(commitment),
  }));
  return { shared, secretOf, commitments, message: fromHex(vector.message) };
}

const draws = (...hex: readonly string[]) => {
  const left = [...hex];
  return () => fromHex(found(left.shift()));
};

describe.each(vectors)("$source", (vector) => {
  const { shared, secretOf, commitments, message } = setting(vector);

  it("gives nonces, commitments, shares and the signature", () => {
    const shares = vector.signers.map((signer) => {
      const { identifier, hidingRandomness, bindingRandomness } = signer;
      const secret = secretOf(identifier);
      const drawn = frostCommit(secret, draws(hidingRandomness, bindingRandomness));
      expect(toHex(drawn.nonces)).toBe(signer.nonces);
      expect(toHex(drawn.commitment)).toBe(signer.commitment);
      const share = frostShare(shared, secret, drawn.nonces, commitments, message);
      expect(toHex(share)).toBe(signer.share);
      expect(drawn.nonces.every((byte) => byte === 0)).toBe(true);
      expect(verifyFrostShare(shared, commitments, message, { identifier, share })).toBe(true);
      return { identifier, share };
    });
    const signature = frostAggregate(shared, commitments, message, shares);
    expect(toHex(signature)).toBe(vector.signature);
    expect(signatures.verify(shared.groupKey, message, signature)).toBe(true);
  });

  it("verifies no share of another message, list, signer or length", () => {
    const [first, second] = vector.signers;
    const own = { identifier: found(first).identifier, share: fromHex(found(first).share) };
    const verify = (m = message, list = commitments, share = own) =>
      verifyFrostShare(shared, list, m, share);
    expect(verify()).toBe(true);
    expect(verify(Uint8Array.of(1))).toBe(false);
    expect(verify(message, commitments.slice(0, 1))).toBe(false);
    expect(verify(message, commitments, { ...own, identifier: found(second).identifier })).toBe(
      false,
    );
    expect(verify(message, commitments, { ...own, share: own.share.slice(1) })).toBe(false);
    const foreign = [...commitments, { ...found(commitments[0]), identifier: 4 }];
    expect(verify(message, foreign)).toBe(false);
  });
});

describe("a share", () => {
  const { shared, secretOf, commitments, message } = setting(found(vectors[0]));
  const { nonces } = found(found(vectors[0]).signers[0]);
  const other = found(commitments[1]);

  it.each([
    ["nonces that are used", "00".repeat(64), commitments],
    ["a list without its own commitment", nonces, commitments.slice(1)],
    [
      "a list with another commitment for it",
      nonces,
      [{ ...other, identifier: 1 }, ...commitments.slice(1)],
    ],
    [
      "a list with a number that has no share",
      nonces,
      [...commitments, { ...other, identifier: 4 }],
    ],
    ["a list with a number twice", nonces, [...commitments, ...commitments]],
  ])("is refused for %s, and the nonces are wiped", async (_, drawn, list) => {
    const own = fromHex(drawn);
    const attempt = () => frostShare(shared, secretOf(1), own, list, message);
    expect((await refusal(attempt)).code).toBe("InvalidInput");
    expect(own).toEqual(new Uint8Array(64));
  });

  it("that is bad joins to no signature", async () => {
    const shares = found(vectors[0]).signers.map(({ identifier }) => ({
      identifier,
      share: new Uint8Array(32).fill(1),
    }));
    const join = () => frostAggregate(shared, commitments, message, shares);
    expect((await refusal(join)).code).toBe("InvalidInput");
  });
});

describe("a key that one device can use", () => {
  const secretKey = Point.Fn.toBytes(7n);
  const groupKey = Point.BASE.multiply(7n).toBytes();
  const random = seededEntropy("alone");

  it("signs as Ed25519 does, with other nonces each time", () => {
    const text = new TextEncoder().encode("a key of my own");
    const [one, other] = [1, 2].map(() => signAlone(secretKey, groupKey, text, random));
    expect(signatures.verify(groupKey, text, found(one))).toBe(true);
    expect(signatures.verify(groupKey, text, found(other))).toBe(true);
    expect(one).not.toEqual(other);
  });

  it("does not sign for another key", async () => {
    const attempt = () => signAlone(secretKey, Point.BASE.toBytes(), new Uint8Array(), random);
    expect((await refusal(attempt)).code).toBe("InvalidInput");
  });
});

describe("a commitment", () => {
  const good = Point.BASE.toBytes();
  // RFC 8032's curve has cofactor 8; the point of order two is (0, -1).
  const two = Point.fromAffine({ x: 0n, y: Point.Fp.create(-1n) });
  const mixed = Point.BASE.add(two).toBytes();
  // The encoding of 1 as p + 1, which is not canonical.
  const notCanonical = Uint8Array.from([0xee, ...new Uint8Array(30).fill(0xff), 0x7f]);
  const pair = (a: Uint8Array, b: Uint8Array) => Uint8Array.from([...a, ...b]);

  it("is two canonical points of prime order", () => {
    expect(isFrostCommitment(pair(good, good))).toBe(true);
    for (const bad of [Point.ZERO.toBytes(), two.toBytes(), mixed, notCanonical]) {
      expect(isFrostCommitment(pair(good, bad))).toBe(false);
      expect(isFrostCommitment(pair(bad, good))).toBe(false);
    }
    expect(isFrostCommitment(good)).toBe(false);
    expect(isFrostCommitment(Uint8Array.from([...pair(good, good), 0]))).toBe(false);
  });
});

describe("an element", () => {
  it("that is none, or the identity, is no key", async () => {
    for (const bad of [new Uint8Array(32), new Uint8Array(32).fill(255), new Uint8Array(31)]) {
      expect((await refusal(() => edwardsOf(bad))).code).toBe("InvalidInput");
    }
  });
});

describe("cached results", () => {
  const vector = found(vectors[0]);

  function attempt() {
    const { shared, secretOf, message } = setting(vector);
    const drawn = [1, 2].map((identifier) => ({
      identifier,
      ...frostCommit(secretOf(identifier), seededEntropy(`signer ${identifier}`)),
    }));
    const share = (key = shared, list = drawn) =>
      frostShare(key, secretOf(1), found(drawn[0]).nonces.slice(), list, message);
    return { shared, drawn, message, share };
  }

  it("follow a verifying share that is overwritten in place", () => {
    const { shared, drawn, message, share } = attempt();
    const given = { identifier: 1, share: share() };
    const memo = frostMemo();
    expect(verifyFrostShare(shared, drawn, message, given, memo)).toBe(true);
    found(shared.verifyingShares[0]).set(found(shared.verifyingShares[1]));
    expect(verifyFrostShare(shared, drawn, message, given, memo)).toBe(false);
  });

  it("are not changed through a converted key", () => {
    const converted = edwardsOf(baseElement);
    const expected = toHex(converted);
    converted.fill(0);
    expect(toHex(edwardsOf(baseElement))).toBe(expected);
  });

  it.each([Point.ZERO.toBytes(), new Uint8Array(32), new Uint8Array(31)])(
    "do not replace the check of the group key %#",
    async (groupKey) => {
      const { shared, share } = attempt();
      expect((await refusal(() => share({ ...shared, groupKey }))).code).toBe("InvalidInput");
    },
  );

  it("do not let a signer count twice", async () => {
    const { shared, drawn, share } = attempt();
    const twice = [found(drawn[0]), ...drawn];
    expect((await refusal(() => share(shared, twice))).code).toBe("InvalidInput");
  });
});

it("draws two nonces from a source that reuses its buffer", () => {
  const buffer = new Uint8Array(32);
  const secret = setting(found(vectors[0])).secretOf(1);
  const { nonces } = frostCommit(secret, () => buffer.fill(found(buffer[0]) + 1));
  expect(nonces.slice(0, 32)).not.toEqual(nonces.slice(32));
});
