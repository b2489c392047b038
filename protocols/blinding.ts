/**
 * Blinds a group element before it is published, so that ledger readers cannot tell which input the
 * key shares are applied to.
 */
import type { ActionContext } from "../dsl/index.ts";
import { proveFactor, provesFactor } from "../runtime/crypto/factor-proof.ts";
import { labelled } from "../runtime/crypto/hash.ts";
import { scalarFrom, times } from "../runtime/crypto/ristretto.ts";

export interface Blinded {
  readonly element: Uint8Array;
  /** Proof that `element` blinds a particular input. Verifying it takes that input and the mask. */
  readonly proof: Uint8Array;
}

type Context = ActionContext<unknown, unknown>;

/**
 * Returns this role's secret blinding scalar. It never leaves the device, and differs between
 * roles.
 */
export function ownBlind({ entropy }: Pick<Context, "entropy">): bigint {
  return scalarFrom(entropy("blind")(64));
}

/**
 * Blinds an element, and proves that the result is a multiple of that element.
 * @param mask a random secret needed to verify the proof, so that outsiders cannot use the proof to
 * test guesses
 */
export function blind(
  element: Uint8Array,
  mask: Uint8Array,
  context: Pick<Context, "self" | "session" | "entropy">,
): Blinded {
  const { self, session, entropy } = context;
  const factor = ownBlind(context);
  const product = times(element, factor);
  const statement = { base: element, product, occasion: proofContext(mask, session, self) };
  return { element: product, proof: proveFactor(factor, statement, entropy("blind proof")) };
}

/** Verifies the proof that `author` blinded `element` in this session. */
export function isBlinded(
  { element: product, proof }: Blinded,
  element: Uint8Array,
  mask: Uint8Array,
  { session, author }: { readonly session: string; readonly author: string },
): boolean {
  return provesFactor(
    { base: element, product, occasion: proofContext(mask, session, author) },
    proof,
  );
}

/**
 * Returns the context that a proof is bound to, so that it is valid only for this mask, session and
 * author.
 */
function proofContext(mask: Uint8Array, session: string, author: string): Uint8Array {
  return labelled("aura/blind/v1", mask, session, author);
}
