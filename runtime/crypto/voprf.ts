/**
 * The server's evaluation in the verifiable OPRF over ristretto255, and the check of its proof (RFC 9497, sections 2.2
 * and 3.3.2). The library verifies only on the way to an output, at the cost of one more multiplication per element,
 * and shares no work between calls. Tests compare the two.
 */
import { mapHashToField } from "@noble/curves/abstract/modular.js";
import { ristretto255, ristretto255_hasher } from "@noble/curves/ed25519.js";
import { sha512 } from "@noble/hashes/sha2.js";
import type { RandomBytes } from "../../dsl/action.ts";
import { concatBytes, toHex, utf8ToBytes } from "./hash.ts";
import { CACHED_KEYS, KEY_WINDOW, elementOf, isScalar, scalars, sumOfPoints } from "./ristretto.ts";
import type { Element, ElementMemo } from "./ristretto.ts";
import { boundedCache } from "./signature.ts";

const { Point } = ristretto255;

/** RFC 9497, section 3.1: mode 1 is VOPRF. */
const CONTEXT = "OPRFV1-\u0001-ristretto255-SHA512";

/** What one share makes of several elements, and the proof that it was that share. */
export interface Evaluation {
  /** Each element times the share. */
  readonly elements: readonly Uint8Array[];
  /** 64 bytes: equality of discrete logarithms (RFC 9497, section 2.2). */
  readonly proof: Uint8Array;
}

/** @throws for a malformed key or element */
export function blindEvaluate(
  secretKey: Uint8Array,
  publicKey: Uint8Array,
  blinded: readonly Uint8Array[],
  random: RandomBytes,
  memo: ElementMemo,
): Evaluation {
  const key = scalars.fromBytes(secretKey);
  keyPoint(publicKey);
  const points = blinded.map((each) => elementOf(each, memo));
  const elements = points.map((point) => point.multiply(key).toBytes());
  const weights = weightsOf(publicKey, blinded, elements);
  const composite = sumOfPoints(points, weights);
  const nonce = scalars.fromBytes(mapHashToField(random(48), Point.Fn.ORDER, true));
  const challenge = challengeOf(publicKey, [
    composite,
    composite.multiply(key),
    Point.BASE.multiply(nonce),
    composite.multiply(nonce),
  ]);
  const response = scalars.sub(nonce, scalars.mul(challenge, key));
  return { elements, proof: concatBytes(scalars.toBytes(challenge), scalars.toBytes(response)) };
}

const keyPoints = boundedCache<Element>(CACHED_KEYS);

function keyPoint(bytes: Uint8Array): Element {
  return keyPoints.getOrMake(toHex(bytes), () => elementOf(bytes).precompute(KEY_WINDOW));
}

/** @throws for a malformed key or element, and for the identity */
export function verifyProof(
  publicKey: Uint8Array,
  blinded: readonly Uint8Array[],
  { elements, proof }: Evaluation,
  memo: ElementMemo,
): boolean {
  const halves = [proof.subarray(0, scalars.BYTES), proof.subarray(scalars.BYTES)];
  if (blinded.length !== elements.length || !halves.every(isScalar)) return false;
  const [challenge = 0n, response = 0n] = halves.map((half) => scalars.fromBytes(half));
  const key = keyPoint(publicKey);
  const weights = weightsOf(publicKey, blinded, elements);
  const composite = sumOfPoints(
    blinded.map((each) => elementOf(each, memo)),
    weights,
  );
  const evaluated = sumOfPoints(
    elements.map((each) => elementOf(each)),
    weights,
  );
  const expected = challengeOf(publicKey, [
    composite,
    evaluated,
    key.multiplyUnsafe(challenge).add(Point.BASE.multiplyUnsafe(response)),
    sumOfPoints([composite, evaluated], [response, challenge]),
  ]);
  return expected === challenge;
}

/** The random weights with which one proof covers all elements. */
function weightsOf(
  publicKey: Uint8Array,
  blinded: readonly Uint8Array[],
  elements: readonly Uint8Array[],
): readonly bigint[] {
  const seed = sha512(sized(publicKey, utf8ToBytes(`Seed-${CONTEXT}`)));
  return blinded.map((each, at) => {
    const pair = sized(each, elements[at] ?? new Uint8Array());
    return hashToScalar(sized(seed), uint16(at), pair, utf8ToBytes("Composite"));
  });
}

function challengeOf(publicKey: Uint8Array, points: readonly Element[]): bigint {
  const transcript = sized(publicKey, ...points.map((point) => point.toBytes()));
  return hashToScalar(transcript, utf8ToBytes("Challenge"));
}

function hashToScalar(...parts: readonly Uint8Array[]): bigint {
  const DST = utf8ToBytes(`HashToScalar-${CONTEXT}`);
  return ristretto255_hasher.hashToScalar(concatBytes(...parts), { DST });
}

function sized(...parts: readonly Uint8Array[]): Uint8Array {
  return concatBytes(...parts.flatMap((part) => [uint16(part.length), part]));
}

function uint16(value: number): Uint8Array {
  return Uint8Array.of(value >> 8, value);
}
