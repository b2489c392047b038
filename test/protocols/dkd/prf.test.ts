import { ristretto255, ristretto255_FROST } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";
import { concatBytes, utf8ToBytes } from "@noble/hashes/utils.js";
import { describe, expect, it } from "vitest";
import { deriveKey, inputElement } from "../../../protocols/dkd/prf.ts";
import { combine, evaluate, verifyEvaluation } from "../../../protocols/evaluation.ts";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { fromHex, toHex } from "../../../runtime/crypto/hash.ts";
import { hkdf } from "../../../runtime/crypto/kdf.ts";
import { hashToElement, scalarFrom, times } from "../../../runtime/crypto/ristretto.ts";
import {
  drawPolynomial,
  shareAt,
  verifyingShareAt,
  commitmentsTo,
} from "../../../runtime/crypto/secret-sharing.ts";
import { verifyProof } from "../../../runtime/crypto/voprf.ts";
import rfc9497 from "../../vectors/rfc9497-voprf.json" with { type: "json" };
import { flipped, refusal } from "../../runtime/crypto/refusal.ts";
import { found } from "../../runtime/stage.ts";

const { Point } = ristretto255;
const { Fn } = Point;
const random = seededEntropy("prf");
const identity = new Uint8Array(32);
const orderBytes = fromHex("edd3f55c1a631258d69cf7a2def9de1400000000000000000000000000000010");

/** A key shared 3 of 5, and the key itself, which only a test may have. */
const key = 123_456_789_123_456_789n;
const polynomial = drawPolynomial(3, random, key);
const shares = [1, 2, 3, 4, 5].map((identifier) => ({
  identifier,
  secret: shareAt(polynomial, identifier),
  verifyingShare: verifyingShareAt(commitmentsTo(polynomial), identifier),
}));
const share = found(shares[0]);

const fields = {
  account: "account",
  groupKey: Point.BASE.toBytes(),
  application: "mail",
  context: "inbox",
};
const input = inputElement(fields);
const wanted = times(input, key);
const blind = scalarFrom(random(64));
const blinded = times(input, blind);
const other = times(input, blind + 1n);

/** What each share makes of an element. */
const valuesOf = (element: Uint8Array, of = shares) =>
  of.map(({ identifier, secret, verifyingShare }) => {
    const { elements, proof } = evaluate(secret, verifyingShare, [element], random);
    return { identifier, element: found(elements[0]), proof };
  });
const values = valuesOf(blinded);
const good = evaluate(share.secret, share.verifyingShare, [blinded, other], random);
const verifies = (evaluation: typeof good, elements = [blinded, other], by = share) =>
  verifyEvaluation(by.verifyingShare, elements, evaluation);

function subsets<T>(items: readonly T[], size: number): readonly (readonly T[])[] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) =>
    subsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]),
  );
}

describe("RFC 9497, A.1.2", () => {
  const domain = concatBytes(
    utf8ToBytes("HashToGroup-OPRFV1-"),
    Uint8Array.of(1),
    utf8ToBytes("-ristretto255-SHA512"),
  );
  const sized = (bytes: Uint8Array) => concatBytes(Uint8Array.of(0, bytes.length), bytes);

  it.each(rfc9497.vectors)("blinds, evaluates, verifies and joins input $input", (vector) => {
    const [text, r] = [fromHex(vector.input), Fn.fromBytes(fromHex(vector.blind))];
    const element = fromHex(vector.blindedElement);
    const publicKey = fromHex(rfc9497.pkSm);
    expect(times(hashToElement(text, domain), r)).toEqual(element);
    const made = evaluate(fromHex(rfc9497.skSm), publicKey, [element], random);
    expect(made.elements.map(toHex)).toEqual([vector.evaluationElement]);
    const published = { ...made, proof: fromHex(vector.proof) };
    expect(verifyEvaluation(publicKey, [element], published)).toBe(true);
    expect(verifyEvaluation(publicKey, [element], made)).toBe(true);
    const joined = combine([{ identifier: 1, element: found(made.elements[0]) }], 1, r);
    const output = sha512(concatBytes(sized(text), sized(joined), utf8ToBytes("Finalize")));
    expect(toHex(output)).toBe(vector.output);
  });
});

describe("inputElement", () => {
  it("differs when any field does, and when the same text is cut differently", () => {
    const inputs = [
      fields,
      { ...fields, account: "b" },
      { ...fields, groupKey: identity },
      { ...fields, application: "nail" },
      { ...fields, context: "outbox" },
      { ...fields, application: "maili", context: "nbox" },
    ];
    expect(new Set(inputs.map((each) => toHex(inputElement(each)))).size).toBe(inputs.length);
    expect(inputElement({ ...fields })).toEqual(input);
  });
});

describe("evaluate", () => {
  it("never uses one nonce for two elements, even if its random stream repeats", () => {
    const stuck = (length: number) => new Uint8Array(length).fill(9);
    const nonces = [blinded, other].map((element) => {
      const { proof } = evaluate(share.secret, share.verifyingShare, [element], stuck);
      // s = r − c·k, so the nonce is r = s + c·k to one who has the share.
      const [c, s] = [Fn.fromBytes(proof.slice(0, 32)), Fn.fromBytes(proof.slice(32))];
      return Fn.add(s, Fn.mul(c, Fn.fromBytes(Uint8Array.from(share.secret))));
    });
    expect(nonces[0]).not.toBe(nonces[1]);
  });

  it("proves again with the same bytes from the same stream, as a restarted device must", () => {
    const again = () =>
      evaluate(share.secret, share.verifyingShare, [blinded], seededEntropy("again"));
    expect(again()).toEqual(again());
  });
});

describe("verifyEvaluation", () => {
  it("accepts a share's own, of several elements at once", () => {
    expect(verifies(good)).toBe(true);
  });

  it("refuses another share, and elements in another order, missing, or of others", () => {
    const [first, second] = good.elements.map((element) => [element]);
    expect(verifies(good, [blinded, other], found(shares[1]))).toBe(false);
    expect(verifies(good, [other, blinded])).toBe(false);
    expect(verifies(good, [blinded])).toBe(false);
    expect(verifies(good, [])).toBe(false);
    expect(verifies({ ...good, elements: [] }, [])).toBe(false);
    expect(verifies({ ...good, elements: found(first) }, [blinded])).toBe(false);
    expect(verifies({ ...good, elements: [...found(second), ...found(first)] })).toBe(false);
  });

  it("refuses an empty batch, even with a proof that holds for it", () => {
    const empty = evaluate(share.secret, share.verifyingShare, [], random);
    expect(verifyProof(share.verifyingShare, [], empty)).toBe(true);
    expect(verifies(empty, [])).toBe(false);
  });

  it("refuses a change to any byte of element or proof", () => {
    const [element = identity, next = identity] = good.elements;
    for (let i = 0; i < 32; i += 1) {
      expect(verifies({ ...good, elements: [element, flipped(next, i)] })).toBe(false);
    }
    for (let i = 0; i < 64; i += 1) {
      expect(verifies({ ...good, proof: flipped(good.proof, i) })).toBe(false);
    }
  });

  it("refuses the identity, even with a proof that holds for it", () => {
    // Share zero: the identity is zero times the blinded element, under the identity as key.
    const none = { ...good, elements: [identity, identity] };
    expect(verifyEvaluation(identity, [blinded, other], none)).toBe(false);
    expect(verifies(none)).toBe(false);
    expect(verifies(good, [identity, identity])).toBe(false);
  });

  it.each([
    ["an empty element", { ...good, elements: [new Uint8Array(0), found(good.elements[1])] }],
    ["an empty proof", { ...good, proof: new Uint8Array(0) }],
    ["a proof of 65 bytes", { ...good, proof: Uint8Array.of(...good.proof, 0) }],
    [
      "a proof that is not reduced",
      { ...good, proof: Uint8Array.of(...good.proof.subarray(0, 32), ...orderBytes) },
    ],
  ])("refuses %s", (_name, evaluation) => {
    expect(verifies(evaluation)).toBe(false);
  });
});

describe("combine", () => {
  it("gives one output for all ten quorums of 3 of 5: that of the undivided key", () => {
    const quorums = subsets(values, 3);
    expect(quorums).toHaveLength(10);
    for (const quorum of quorums) expect(combine(quorum, 3, blind)).toEqual(wanted);
  });

  it("takes more than a quorum, in any order, and any blinding", () => {
    expect(combine(values.toReversed(), 3, blind)).toEqual(wanted);
    expect(combine(valuesOf(other), 3, blind + 1n)).toEqual(wanted);
  });

  it("gives nothing of use for a lower threshold than the key has, or another blinding", () => {
    expect(combine(values, 2, blind)).not.toEqual(wanted);
    expect(combine(values, 3, blind + 1n)).not.toEqual(wanted);
  });

  const negated = Point.fromBytes(found(values[0]).element).negate();
  it.each([
    ["fewer than the threshold", values.slice(0, 2), 3],
    ["none", [], 1],
    ["one share twice", [...values.slice(0, 2), ...values.slice(0, 1)], 3],
    ["a share numbered zero", values.slice(0, 3).map((v, i) => ({ ...v, identifier: i })), 3],
    ["a share numbered 1.5", [{ identifier: 1.5, element: blinded }], 1],
    ["a threshold of zero", values, 0],
    [
      "elements that cancel out",
      // λ1 = 2 and λ2 = −1, so 2·Z − 1·(2·Z) is the identity.
      [
        { identifier: 1, element: negated.toBytes() },
        { identifier: 2, element: negated.double().toBytes() },
      ],
      2,
    ],
  ])("refuses %s", async (_name, some, threshold) => {
    expect((await refusal(() => combine(some, threshold, blind))).code).toBe("InvalidInput");
  });

  it("agrees with shares that a FROST dealer makes", () => {
    const secret = Fn.toBytes(key);
    const deal = ristretto255_FROST.trustedDealer({ min: 2, max: 3 }, undefined, secret, (n = 32) =>
      Uint8Array.from(random(n)),
    );
    const dealt = [2, 3].map((identifier) => {
      const id = ristretto255_FROST.Identifier.fromNumber(identifier);
      return {
        identifier,
        secret: found(deal.secretShares[id]).signingShare,
        verifyingShare: found(deal.public.verifyingShares[id]),
      };
    });
    expect(combine(valuesOf(blinded, dealt), 2, blind)).toEqual(wanted);
  });
});

it("deriveKey is HKDF under the protocol's salt, by purpose", () => {
  const salt = "aura/dkd/v1";
  expect(deriveKey(wanted, "encryption", 32)).toEqual(hkdf(wanted, salt, "encryption", 32));
  expect(deriveKey(wanted, "signing", 32)).not.toEqual(deriveKey(wanted, "encryption", 32));
});
