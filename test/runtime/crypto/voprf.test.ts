/** The guards of the VOPRF. `test/protocols/dkd/prf.test.ts` has the vectors of RFC 9497. */
import { ristretto255_oprf } from "@noble/curves/ed25519.js";
import { expect, it } from "vitest";
import { seededEntropy } from "../../../runtime/crypto/entropy.ts";
import { concatBytes, sha256Hex } from "../../../runtime/crypto/hash.ts";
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

// A device that is upgraded during a session must write the same event again.
it.each([
  [1, "a697724619959bd731f5d964ed0ddd3a828f7baad763523065400af02b17b8fc"],
  [2, "a31c5c1bd6c5943b5903fca907a4d0515689ef7cf570c482e2d0a99d85bec55f"],
  [4, "3fcc72be914a83ba54103687ba201447504e77ab2f8df0b6e004af53da7c1517"],
  [9, "df7025a60c6f6e3156c5ab297b8e8d69ce2b41105d4e123ff77a54fc6ccb0e87"],
])("evaluates and proves %i elements with the bytes of version 0.2", (count, digest) => {
  const blinded = blindedInputs(count);
  const made = blindEvaluate(secretKey, publicKey, blinded, stream("r"));
  expect(sha256Hex(concatBytes(...made.elements, made.proof))).toBe(digest);
  expect(verifyProof(publicKey, blinded, made)).toBe(true);
  expect(verifyProof(publicKey, [...blinded, publicKey], made)).toBe(false);
});

it("refuses another proof, key or order", () => {
  const blinded = blindedInputs(2);
  const made = blindEvaluate(secretKey, publicKey, blinded, stream("r"));
  const other = voprf.deriveKeyPair(new Uint8Array(32), Uint8Array.of(1)).publicKey;
  expect(verifyProof(publicKey, blinded, made)).toBe(true);
  expect(verifyProof(publicKey, blinded, { ...made, proof: flipped(made.proof, 0) })).toBe(false);
  expect(verifyProof(publicKey, blinded.toReversed(), made)).toBe(false);
  expect(verifyProof(other, blinded, made)).toBe(false);
});

it("does not evaluate the identity", () => {
  const identity = [new Uint8Array(32)];
  expect(() => blindEvaluate(secretKey, publicKey, identity, stream("r"))).toThrow("infinity");
});

it.each([
  ["the identity", new Uint8Array(32), "infinity"],
  ["not canonical", new Uint8Array(32).fill(255), "encoding"],
  ["too short", publicKey.subarray(1), "length"],
])("does not evaluate under a public key that is %s", (_, key, message) => {
  const blinded = blindedInputs(1);
  expect(() => blindEvaluate(secretKey, key, blinded, stream("r"))).toThrow(message);
});

it("verifies under the current bytes of a key that is overwritten in place", () => {
  const blinded = blindedInputs(1);
  const other = voprf.deriveKeyPair(new Uint8Array(32), Uint8Array.of(1));
  const first = blindEvaluate(secretKey, publicKey, blinded, stream("r"));
  const second = blindEvaluate(other.secretKey, other.publicKey, blinded, stream("r"));
  const key = Uint8Array.from(publicKey);
  expect(verifyProof(key, blinded, first)).toBe(true);
  key.set(other.publicKey);
  expect(verifyProof(key, blinded, first)).toBe(false);
  expect(verifyProof(key, blinded, second)).toBe(true);
});
