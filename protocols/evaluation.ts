/**
 * What the shares of a key make of an element: any quorum of them together, the element times the key that no device
 * has. Each share proves what it makes, and can prove nothing else: so every quorum comes to the same, and nobody can
 * steer it. The proofs are those of RFC 9497, section 2.2.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { RandomBytes } from "../dsl/index.ts";
import { deriveEntropy } from "../runtime/crypto/entropy.ts";
import { isElement, scalars, sumOfProducts, times } from "../runtime/crypto/ristretto.ts";
import { weightIn } from "../runtime/crypto/secret-sharing.ts";
import { blindEvaluate, verifyProof } from "../runtime/crypto/voprf.ts";
import type { Evaluation } from "../runtime/crypto/voprf.ts";

/** An element with the number of the share that made it. */
export interface PartialValue {
  /** The share's number, from 1. */
  readonly identifier: number;
  readonly element: Uint8Array;
}

/**
 * Evaluates one share of the key, and proves it.
 *
 * The proof is a Schnorr proof: one nonce used for two different challenges gives the share away.
 * So the nonce is not read from `random` but hashed from it together with the share and the
 * elements: even a stream that is replayed gives another nonce for others.
 *
 * @param verifyingShare the share times the base element
 * @param blinded the elements to evaluate: canonical, and none the identity
 */
export function evaluate(
  share: Uint8Array,
  verifyingShare: Uint8Array,
  blinded: readonly Uint8Array[],
  random: RandomBytes,
): Evaluation {
  const path = ["aura/evaluation/proof/v1", verifyingShare, ...blinded, random(32)];
  const nonce = deriveEntropy(share, ...path);
  return blindEvaluate(share, verifyingShare, blinded, nonce);
}

/**
 * Whether each element is a blinded one times the share behind `verifyingShare`. Malformed bytes
 * and the identity are not.
 */
export function verifyEvaluation(
  verifyingShare: Uint8Array,
  blinded: readonly Uint8Array[],
  evaluation: Evaluation,
): boolean {
  return blinded.length > 0 && verifyProof(verifyingShare, blinded, evaluation);
}

/**
 * Joins what a quorum made of one blinded element, each verified before, and takes the blinding off.
 *
 * @param values of distinct shares; the `threshold` lowest-numbered are used
 * @param blind the scalar that the element was multiplied with before
 * @returns the element times the key: the same for every quorum, and as secret as what is derived from it
 * @throws ProtocolError `InvalidInput` for fewer than `threshold`, or for a share that comes twice
 */
export function combine(
  values: readonly PartialValue[],
  threshold: number,
  blind: bigint,
): Uint8Array {
  const quorum = values.toSorted((a, b) => a.identifier - b.identifier).slice(0, threshold);
  const identifiers = quorum.map(({ identifier }) => identifier);
  const scale = commonDenominator(identifiers);
  const joined =
    quorum.length === threshold &&
    sumOfProducts(
      quorum.map(({ element }) => element),
      identifiers.map((identifier) => scalars.mul(scale, weightIn(identifiers, identifier))),
    );
  if (joined !== false && isElement(joined))
    return times(joined, scalars.div(scalars.ONE, scalars.mul(blind, scale)));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${values.length} values do not join under a threshold of ${threshold}`,
    todo: "Pass verified evaluations from a threshold of distinct shares",
  });
}

/** Scaled by this, the Lagrange coefficients of a small quorum are small integers, which are fast to multiply by. */
function commonDenominator(identifiers: readonly number[]): bigint {
  return identifiers
    .flatMap((one, at) => identifiers.slice(0, at).map((other) => BigInt(one - other)))
    .reduce((product, difference) => scalars.mul(product, difference), scalars.ONE);
}
