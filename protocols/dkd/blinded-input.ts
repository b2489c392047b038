/** The session's input, which each device that is to have the key blinds for itself. */
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { scalars } from "../../runtime/crypto/ristretto.ts";
import { blind, isBlinded, ownBlind } from "../blinding.ts";
import type { Blinded } from "../blinding.ts";
import { heldKey } from "../shared-key.ts";
import type { DkdContext } from "./context.ts";
import type { BlindedInput, DescribeDkdSession } from "./events.ts";
import { memoOf } from "./memo.ts";
import { inputElement } from "./prf.ts";

/** The name of the input that this device has blinded. */
export function ownName(context: Pick<DkdContext, "entropy">): Uint8Array {
  return labelled("aura/dkd/input/v1", scalars.toBytes(ownBlind(context))).slice(0, 16);
}

/** Blinds the session's input, and proves that it is that. */
export function blindInput(context: DkdContext, about: DescribeDkdSession): BlindedInput {
  const input = inputOf(context, about);
  const blinded = blind(input, about.mask, context);
  memoOf(context).proofs.getOrMake(proofKey(input, about.mask, context.self, blinded), () => true);
  return { name: ownName(context), ...blinded };
}

/**
 * Whether it is the session's input that `author` has blinded. Else it could have shares evaluated for a key that
 * nobody approved of, or at a point that tells something of them.
 */
export function isSessionInput(
  context: DkdContext,
  about: DescribeDkdSession,
  author: string,
  blinded: BlindedInput,
): boolean {
  const { session } = context;
  const { proofs } = memoOf(context);
  const input = inputOf(context, about);
  return proofs.getOrMake(proofKey(input, about.mask, author, blinded), () =>
    isBlinded(blinded, input, about.mask, { session, author }),
  );
}

function proofKey(input: Uint8Array, mask: Uint8Array, author: string, blinded: Blinded): string {
  return toHex(
    labelled("aura/dkd/memo/blind", input, mask, author, blinded.element, blinded.proof),
  );
}

function inputOf(context: DkdContext, { application, context: what }: DescribeDkdSession) {
  const { account, groupKey } = heldKey(context).publicPackage;
  const name = toHex(labelled("aura/dkd/memo/input", account, groupKey, application, what));
  return memoOf(context).inputs.getOrMake(name, () =>
    inputElement({ account, groupKey, application, context: what }),
  );
}
