/**
 * What the shares of a key make of an element: any quorum of them together, the element times the key that no device
 * has. Each share proves what it makes, and can prove nothing else: so every quorum comes to the same, and nobody can
 * steer it. The proofs are those of RFC 9497, section 2.2.
 */
import { ProtocolError } from "../dsl/index.ts";
import type { RandomBytes } from "../dsl/index.ts";
import { deriveEntropy } from "../runtime/crypto/entropy.ts";
import { isElement, scalars, sumOfProducts, times } from "../runtime/crypto/ristretto.ts";
import { voprf } from "../runtime/crypto/voprf.ts";
import { weightIn } from "../runtime/crypto/secret-sharing.ts";

const ONE = scalars.toBytes(scalars.ONE);

/** What one share makes of several elements, and the proof that it was that share. */
export interface Evaluation {
  /** Each element times the share. */
  readonly elements: readonly Uint8Array[];
  /** 64 bytes: equality of discrete logarithms (RFC 9497, section 2.2). */
  readonly proof: Uint8Array;
}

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
  const draw = (length = 32): Uint8Array<ArrayBuffer> => Uint8Array.from(nonce(length));
  const { evaluated, proof } = voprf.blindEvaluateBatch(share, verifyingShare, blinded, draw);
  return { elements: evaluated, proof };
}

/**
 * Whether each element is a blinded one times the share behind `verifyingShare`. Malformed bytes
 * and the identity are not.
 */
export function verifyEvaluation(
  verifyingShare: Uint8Array,
  blinded: readonly Uint8Array[],
  { elements, proof }: Evaluation,
): boolean {
  if (blinded.length !== elements.length || blinded.length === 0) return false;
  // The library verifies on the way to an output, which is of no use here: any input will do.
  const items = elements.map((evaluated, i) => ({
    input: new Uint8Array(0),
    blind: ONE,
    evaluated,
    blinded: blinded[i] ?? new Uint8Array(0),
  }));
  try {
    voprf.finalizeBatch(items, verifyingShare, proof);
    return true;
  } catch {
    return false;
  }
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
  const joined =
    quorum.length === threshold &&
    sumOfProducts(
      quorum.map(({ element }) => element),
      identifiers.map((identifier) => weightIn(identifiers, identifier)),
    );
  if (joined !== false && isElement(joined)) return times(joined, scalars.div(scalars.ONE, blind));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${values.length} values do not join under a threshold of ${threshold}`,
    todo: "Pass verified evaluations from a threshold of distinct shares",
  });
}
