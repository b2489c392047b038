/**
 * Blinds and verifies the PRF input of a key derivation. The derived key is the value of a
 * pseudorandom function (PRF), whose input is the request hashed to a group element. *Blinding*
 * multiplies it by a secret scalar, which hides both the request and the result from ledger
 * readers. Each device that is to learn the key therefore blinds the input separately.
 */
import { labelled, toHex } from "../../runtime/crypto/hash.ts";
import { scalars } from "../../runtime/crypto/ristretto.ts";
import { blind, isBlinded, ownBlind } from "../blinding.ts";
import type { Blinded } from "../blinding.ts";
import { heldKey } from "../shared-key.ts";
import type { DkdContext } from "./context.ts";
import type { BlindedInput, DescribeDkdSession } from "./events.ts";
import { memoOf } from "./memo.ts";
import { inputElement } from "./prf.ts";

/** Returns the label of this device's blinded input, by which it finds the matching evaluations. */
export function ownName(context: Pick<DkdContext, "entropy">): Uint8Array {
  return labelled("aura/dkd/input/v1", scalars.toBytes(ownBlind(context))).slice(0, 16);
}

/**
 * Blinds the session's PRF input, and proves that the result comes from that input. The proof is
 * cached as valid, so that this device does not verify its own.
 */
export function blindInput(context: DkdContext, request: DescribeDkdSession): BlindedInput {
  const input = inputOf(context, request);
  const blinded = blind(input, request.mask, context);
  memoOf(context).proofs.getOrMake(
    proofKey(input, request.mask, context.self, blinded),
    () => true,
  );
  return { name: ownName(context), ...blinded };
}

/**
 * Verifies that `author` blinded the session's PRF input. Otherwise it could obtain evaluations for
 * a key that nobody approved, or at a point that leaks information about the shares.
 */
export function isSessionInput(
  context: DkdContext,
  request: DescribeDkdSession,
  author: string,
  blinded: BlindedInput,
): boolean {
  const { session } = context;
  const { proofs } = memoOf(context);
  const input = inputOf(context, request);
  return proofs.getOrMake(proofKey(input, request.mask, author, blinded), () =>
    isBlinded(blinded, input, request.mask, { session, author }),
  );
}

/** Returns the key under which the verdict on a blinding proof is cached. */
function proofKey(input: Uint8Array, mask: Uint8Array, author: string, blinded: Blinded): string {
  return toHex(
    labelled("aura/dkd/memo/blind", input, mask, author, blinded.element, blinded.proof),
  );
}

/** Returns the session's unblinded PRF input, as a group element. It is cached per session. */
function inputOf(context: DkdContext, { application, context: what }: DescribeDkdSession) {
  const { account, groupKey } = heldKey(context).publicPackage;
  const name = toHex(labelled("aura/dkd/memo/input", account, groupKey, application, what));
  return memoOf(context).inputs.getOrMake(name, () =>
    inputElement({ account, groupKey, application, context: what }),
  );
}
