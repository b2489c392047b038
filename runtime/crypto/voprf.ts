/**
 * The server's evaluation in the verifiable OPRF over ristretto255, and the check of its proof (RFC 9497, sections 2.2
 * and 3.3.2). The implementation is that of `@noble/curves`.
 */
import { ristretto255_oprf } from "@noble/curves/ed25519.js";
import type { RandomBytes } from "../../dsl/model/action.ts";
import { scalars } from "./ristretto.ts";

const { voprf } = ristretto255_oprf;

/** Several elements multiplied by one key share, with a proof that this share was used. */
export interface Evaluation {
  /** Each blinded group element multiplied by the key share. */
  readonly elements: readonly Uint8Array[];
  /** 64 bytes: equality of discrete logarithms (RFC 9497, section 2.2). */
  readonly proof: Uint8Array;
}

/**
 * Multiplies each blinded element by `secretKey`, and proves that this key matches `publicKey`.
 * @throws for a malformed key or element
 */
export function blindEvaluate(
  secretKey: Uint8Array,
  publicKey: Uint8Array,
  blinded: readonly Uint8Array[],
  random: RandomBytes,
): Evaluation {
  const draw = (length = 32): Uint8Array<ArrayBuffer> => Uint8Array.from(random(length));
  const { evaluated, proof } = voprf.blindEvaluateBatch(secretKey, publicKey, [...blinded], draw);
  return { elements: evaluated, proof };
}

/**
 * Verifies an evaluation's proof. Returns `false` for a malformed key or element, or the identity.
 */
export function verifyProof(
  publicKey: Uint8Array,
  blinded: readonly Uint8Array[],
  { elements, proof }: Evaluation,
): boolean {
  if (blinded.length !== elements.length) return false;
  // The library verifies a proof only while computing the PRF output. That output is discarded, so
  // any input and blind will do.
  const items = elements.map((evaluated, at) => ({
    input: new Uint8Array(),
    blind: scalars.toBytes(scalars.ONE),
    evaluated,
    blinded: blinded[at] ?? new Uint8Array(),
  }));
  try {
    voprf.finalizeBatch(items, publicKey, proof);
    return true;
  } catch {
    return false;
  }
}
