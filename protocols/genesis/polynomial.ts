/**
 * A member's secret polynomial in distributed key generation, with its commitments and proof of
 * knowledge.
 */
import { ProtocolError } from "../../dsl/index.ts";
import { proveFactor } from "../../runtime/crypto/factor-proof.ts";
import type { FactorStatement } from "../../runtime/crypto/factor-proof.ts";
import { labelled } from "../../runtime/crypto/hash.ts";
import { baseElement } from "../../runtime/crypto/ristretto.ts";
import { commitmentsTo, drawPolynomial } from "../../runtime/crypto/secret-sharing.ts";
import type { Polynomial } from "../../runtime/crypto/secret-sharing.ts";
import type { GenesisContext } from "./context.ts";

const maxMembers = 64;

/**
 * Returns this member's polynomial. It derives from the session's randomness, so it is the same in
 * each step and after a restart.
 * @throws ProtocolError `InvalidInput` for an invalid threshold or too many members
 */
export function ownPolynomial({ params, participants, entropy }: GenesisContext): Polynomial {
  const { threshold } = params;
  const size = participants.member.length;
  if (size > maxMembers || threshold < Math.min(2, size) || threshold > size) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: `a key cannot be generated for ${threshold} of ${size} members`,
      todo: `Choose up to ${maxMembers} members, and a threshold from 2 to all of them`,
    });
  }
  return drawPolynomial(threshold, entropy("polynomial"));
}

/** The public side of one member's contribution to distributed key generation. */
export interface Part {
  /**
   * Feldman commitments: each coefficient of the polynomial times the base element, starting with
   * the secret.
   */
  readonly coefficients: readonly Uint8Array[];
  /** Proof that the member knows its secret, which prevents a rogue-key attack. */
  readonly proof: Uint8Array;
}

/**
 * Returns the Feldman commitments to this member's polynomial, and the proof that it knows the
 * secret.
 */
export function ownContribution(context: GenesisContext): Part {
  const polynomial = ownPolynomial(context);
  const coefficients = commitmentsTo(polynomial);
  const [secret = 0n] = polynomial;
  const statement = secretStatement(context.session, context.self, coefficients);
  return { coefficients, proof: proveFactor(secret, statement, context.entropy("proof")) };
}

/**
 * Returns the statement that a member proves: it knows the secret behind these commitments, in this
 * session.
 */
export function secretStatement(
  session: string,
  author: string,
  coefficients: readonly Uint8Array[],
): FactorStatement {
  const [product = new Uint8Array()] = coefficients;
  const occasion = labelled("aura/genesis/secret/v1", session, author, ...coefficients);
  return { base: baseElement, product, occasion };
}

/**
 * Returns the hash that a member publishes in the `Commit` step. It binds the member to the Feldman
 * commitments and proof that it reveals in `Deal`.
 */
export function commitmentTo(
  session: string,
  author: string,
  { coefficients, proof }: Part,
): Uint8Array {
  return labelled("aura/genesis/commit/v1", session, author, proof, ...coefficients);
}
