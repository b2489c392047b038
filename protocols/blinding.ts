/** Elements that a device blinds before the ledger shows them: so nobody reads there what shares of a key are used on. */
import type { ActionContext } from "../dsl/index.ts";
import { proveFactor, provesFactor } from "../runtime/crypto/factor-proof.ts";
import { labelled } from "../runtime/crypto/hash.ts";
import { scalarFrom, times } from "../runtime/crypto/ristretto.ts";

export interface Blinded {
  readonly element: Uint8Array;
  /** That it is a certain element, for those who know which, and the mask. */
  readonly proof: Uint8Array;
}

type Context = ActionContext<unknown, unknown>;

/** The scalar that this device blinds with. It never leaves, and each role has another. */
export function ownBlind({ entropy }: Pick<Context, "entropy">): bigint {
  return scalarFrom(entropy("blind")(64));
}

/**
 * Blinds an element, and proves that it is that.
 *
 * @param mask random: without it nobody can check the proof, nor a guess by it
 */
export function blind(
  element: Uint8Array,
  mask: Uint8Array,
  context: Pick<Context, "self" | "session" | "entropy">,
): Blinded {
  const { self, session, entropy } = context;
  const factor = ownBlind(context);
  const product = times(element, factor);
  const statement = { base: element, product, occasion: occasionOf(mask, session, self) };
  return { element: product, proof: proveFactor(factor, statement, entropy("blind proof")) };
}

/** Whether it is this element that `author` has blinded in the session. */
export function isBlinded(
  { element: product, proof }: Blinded,
  element: Uint8Array,
  mask: Uint8Array,
  { session, author }: { readonly session: string; readonly author: string },
): boolean {
  return provesFactor(
    { base: element, product, occasion: occasionOf(mask, session, author) },
    proof,
  );
}

function occasionOf(mask: Uint8Array, session: string, author: string): Uint8Array {
  return labelled("aura/blind/v1", mask, session, author);
}
