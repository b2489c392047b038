/**
 * Schnorr proofs of knowledge of a discrete logarithm, here called a factor (Schnorr, 1989). A
 * proof holds the challenge instead of the commitment, so it can be checked only by someone who
 * knows the whole statement.
 */
import { sha512 } from "@noble/hashes/sha2.js";
import type { RandomBytes } from "../../dsl/model/action.ts";
import { deriveEntropy } from "./entropy.ts";
import { concatBytes, lengthPrefixed } from "./hash.ts";
import { isElement, isScalar, scalarFrom, scalars, sumOfProducts, times } from "./ristretto.ts";

/** The claim that the prover knows a scalar that takes `base` to `product`. */
export interface FactorStatement {
  readonly base: Uint8Array;
  readonly product: Uint8Array;
  /**
   * Binds the proof to its context, such as its author and session, so that it cannot be replayed
   * elsewhere.
   */
  readonly occasion: Uint8Array;
}

/**
 * Proves knowledge of `factor`. Reusing a nonce with another challenge would reveal the factor, so
 * the nonce is hashed from the whole statement as well as from `random`.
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

/** Verifies a Schnorr proof. Returns `false` for malformed bytes and the identity. */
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

/**
 * Returns the Fiat-Shamir challenge. `nonce` is the prover's commitment: `base` times its secret
 * nonce.
 */
function challengeOf({ base, product, occasion }: FactorStatement, nonce: Uint8Array): bigint {
  return scalarFrom(sha512(lengthPrefixed("aura/factor-proof/v1", occasion, base, product, nonce)));
}
