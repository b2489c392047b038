/**
 * Threshold evaluation of a group element, used by key derivation and linking. Each holder
 * multiplies the element by its share, and any quorum of results combines to the element times the
 * secret key. Each result carries a proof (RFC 9497, section 2.2), so every quorum gets the same
 * value and no holder can bias it.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { RandomBytes } from "../dsl/index.ts";
import { deriveEntropy } from "../runtime/crypto/entropy.ts";
import { isElement, scalars, sumOfProducts, times } from "../runtime/crypto/ristretto.ts";
import { weightIn } from "../runtime/crypto/secret-sharing.ts";
import { blindEvaluate, verifyProof } from "../runtime/crypto/voprf.ts";
import type { Evaluation } from "../runtime/crypto/voprf.ts";

/** One holder's evaluation of an element, with the number of its share. */
export interface PartialValue {
  /** The share's number, from 1. */
  readonly identifier: number;
  readonly element: Uint8Array;
}

/**
 * Multiplies each blinded element by a key share, and proves the results.
 *
 * Reusing the nonce of a Schnorr proof for another challenge reveals the share. The nonce is
 * therefore hashed from `random`, the share and the elements, so that even replayed randomness
 * gives a different nonce for different elements.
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
 * Verifies that each element is the corresponding blinded element times the share behind
 * `verifyingShare`. Returns `false` for malformed bytes and the identity.
 */
export function verifyEvaluation(
  verifyingShare: Uint8Array,
  blinded: readonly Uint8Array[],
  evaluation: Evaluation,
): boolean {
  return blinded.length > 0 && verifyProof(verifyingShare, blinded, evaluation);
}

/**
 * Interpolates a quorum's verified evaluations of one blinded element, and unblinds the result.
 * @param values evaluations by distinct shares; the `threshold` lowest-numbered are used
 * @param blind the scalar with which the element was blinded
 * @returns the element times the secret key. It is the same for every quorum, and must be kept
 * secret
 * @throws ProtocolError `InvalidInput` for fewer than `threshold` values, or a duplicate share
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
    what: `${values.length} evaluations cannot be combined with a threshold of ${threshold}`,
    todo: "Pass verified evaluations from a threshold of distinct shares",
  });
}

/**
 * Returns a common denominator of the Lagrange coefficients. Scaled by it, those of a small quorum
 * are small integers, which are fast to multiply by.
 */
function commonDenominator(identifiers: readonly number[]): bigint {
  return identifiers
    .flatMap((one, at) => identifiers.slice(0, at).map((other) => BigInt(one - other)))
    .reduce((product, difference) => scalars.mul(product, difference), scalars.ONE);
}
