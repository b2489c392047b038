/** Devices of version 0.2 run the VOPRF of `@noble/curves`, so both must give the same bytes and verdicts. */
import { ristretto255_oprf } from "@noble/curves/ed25519.js";
import { expect, it } from "vitest";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { elementMemo } from "../../../runtime/crypto/ristretto.ts";
import { blindEvaluate, verifyProof } from "../../../runtime/crypto/voprf.ts";
import { flipped } from "./refusal.ts";

const { voprf } = ristretto255_oprf;
const { secretKey, publicKey } = voprf.deriveKeyPair(new Uint8Array(32), new Uint8Array());

function stream(seed: string): (length?: number) => Uint8Array<ArrayBuffer> {
  const random = seededEntropy(seed);
  return (length = 32) => Uint8Array.from(random(length));
}

function blindedInputs(count: number): Uint8Array[] {
  const random = stream("blinds");
  return Array.from({ length: count }, () => voprf.blind(Uint8Array.of(1), random).blinded);
}

it.each([1, 2, 4, 9])("evaluates and proves %i elements with the library's bytes", (count) => {
  const blinded = blindedInputs(count);
  const { evaluated, proof } = voprf.blindEvaluateBatch(secretKey, publicKey, blinded, stream("r"));
  const theirs = { elements: evaluated, proof };
  expect(blindEvaluate(secretKey, publicKey, blinded, stream("r"), elementMemo())).toEqual(theirs);
  expect(verifyProof(publicKey, blinded, theirs, elementMemo())).toBe(true);
});

it("refuses another proof, key or order with a memo that has seen the right ones", () => {
  const [blinded, memo] = [blindedInputs(2), elementMemo()];
  const made = blindEvaluate(secretKey, publicKey, blinded, stream("r"), memo);
  const other = voprf.deriveKeyPair(new Uint8Array(32), Uint8Array.of(1)).publicKey;
  expect(verifyProof(publicKey, blinded, made, memo)).toBe(true);
  expect(verifyProof(publicKey, blinded, { ...made, proof: flipped(made.proof, 0) }, memo)).toBe(
    false,
  );
  expect(verifyProof(publicKey, blinded.toReversed(), made, memo)).toBe(false);
  expect(verifyProof(other, blinded, made, memo)).toBe(false);
});

it("does not evaluate the identity", () => {
  const identity = [new Uint8Array(32)];
  expect(() => blindEvaluate(secretKey, publicKey, identity, stream("r"), elementMemo())).toThrow(
    "identity",
  );
});

it.each([
  ["the identity", new Uint8Array(32), "identity"],
  ["not canonical", new Uint8Array(32).fill(255), "encoding"],
  ["too short", publicKey.subarray(1), "length"],
])("does not evaluate under a public key that is %s", (_, key, message) => {
  const blinded = blindedInputs(1);
  expect(() => blindEvaluate(secretKey, key, blinded, stream("r"), elementMemo())).toThrow(message);
});

it("verifies under the current bytes of a key that is overwritten in place", () => {
  const [blinded, memo] = [blindedInputs(1), elementMemo()];
  const other = voprf.deriveKeyPair(new Uint8Array(32), Uint8Array.of(1));
  const first = blindEvaluate(secretKey, publicKey, blinded, stream("r"), memo);
  const second = blindEvaluate(other.secretKey, other.publicKey, blinded, stream("r"), memo);
  const key = Uint8Array.from(publicKey);
  expect(verifyProof(key, blinded, first, memo)).toBe(true);
  key.set(other.publicKey);
  expect(verifyProof(key, blinded, first, memo)).toBe(false);
  expect(verifyProof(key, blinded, second, memo)).toBe(true);
});
