/**
 * Proofs of a factor: their author knows the scalar that takes one element to another (Schnorr, 1989; in the
 * form that holds the challenge, so that whoever does not know the whole statement can check nothing).
 */
import { sha512 } from "@noble/hashes/sha2.js";
import type { RandomBytes } from "../../dsl/model/action.ts";
import { deriveEntropy } from "./entropy.ts";
import { concatBytes, lengthPrefixed } from "./hash.ts";
import { isElement, isScalar, scalarFrom, scalars, sumOfProducts, times } from "./ristretto.ts";

/** That `product` is a factor times `base`, said for one occasion. */
export interface FactorStatement {
  readonly base: Uint8Array;
  readonly product: Uint8Array;
  /** What the proof is for: its author, its session. One that is shown elsewhere does not hold. */
  readonly occasion: Uint8Array;
}

/**
 * Proves a factor. One nonce under two challenges would give the factor away: so it is hashed from all that the
 * challenge depends on, and the randomness is beside that.
 *
 * @returns challenge and response, 64 bytes
 */
export function proveFactor(
  factor: bigint,
  statement: FactorStatement,
  random: RandomBytes,
): Uint8Array {
  const { base, product, occasion } = statement;
  const secret = scalars.toBytes(factor);
  const path = ["aura/factor-proof/nonce/v1", base, product, occasion, random(32)];
  const nonce = scalarFrom(deriveEntropy(secret, ...path)(64));
  secret.fill(0);
  const challenge = challengeOf(statement, times(base, nonce));
  const response = scalars.add(nonce, scalars.mul(challenge, factor));
  return concatBytes(scalars.toBytes(challenge), scalars.toBytes(response));
}

/** Whether a proof holds. Malformed bytes and the identity do not. */
export function provesFactor(statement: FactorStatement, proof: Uint8Array): boolean {
  const { base, product } = statement;
  const challenge = proof.slice(0, 32);
  const response = proof.slice(32);
  if (!isElement(base) || !isElement(product)) return false;
  if (!isScalar(challenge) || !isScalar(response)) return false;
  const c = scalars.fromBytes(challenge);
  const factors = [scalars.fromBytes(response), scalars.sub(scalars.ZERO, c)];
  return challengeOf(statement, sumOfProducts([base, product], factors)) === c;
}

function challengeOf({ base, product, occasion }: FactorStatement, nonce: Uint8Array): bigint {
  return scalarFrom(sha512(lengthPrefixed("aura/factor-proof/v1", occasion, base, product, nonce)));
}
