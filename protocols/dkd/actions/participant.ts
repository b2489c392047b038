/**
 * Actions of the `participant` role in deterministic key derivation (DKD): a device that holds a
 * share of the secret key of a pseudorandom function (PRF), and helps to compute its value.
 *
 * Each device that is to learn the derived key publishes the PRF's input *blinded*, that is,
 * multiplied by its own secret scalar. A participant *evaluates* each blinded input by multiplying
 * it by its share. Only the device that blinded an input can turn those results into the key.
 */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { baseElement, scalars, times } from "../../../runtime/crypto/ristretto.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { evaluate } from "../../evaluation.ts";
import { heldKey, verifyingShareOf } from "../../shared-key.ts";
import { blindInput, isSessionInput } from "../blinded-input.ts";
import type { Committed, Described } from "../context.ts";
import type { BlindedInput, RevealDkdPoint } from "../events.ts";
import { memoOf, revealKey } from "../memo.ts";

/** Publishes this participant's own blinding of the PRF input, so that it learns the key too. */
export function commit(context: Described): BlindedInput {
  return blindInput(context, context.Describe);
}

/**
 * Asks this device's policy whether to help derive the key. If it declines, the device leaves the
 * session and the others continue.
 * @returns the blinded inputs to evaluate. A device that blinded another input, or has since been
 * removed from the account, is omitted and gets no key
 */
export async function approve(context: Described & Committed): Promise<readonly BlindedInput[]> {
  const { Initiate, Describe, Commit, device, participants, session, epoch } = context;
  const { coordinator } = participants;
  const isStillMember = ({ author }: { readonly author: string }): boolean =>
    context.account.members.some(({ id }) => id === author);
  const inputs = [
    { author: coordinator, payload: Initiate },
    ...Commit.filter(({ author, payload }) => isSessionInput(context, Describe, author, payload)),
  ].filter(isStillMember);
  const { application, context: what } = Describe;
  const devices = [...new Set(inputs.map(({ author }) => author))];
  const about = { application, context: what, coordinator, devices, session, epoch };
  requireApproval(await device.approve(about, askingIn(context)), context.self, "the derivation");
  // Check membership again, because a device may have been removed while the user was deciding.
  return inputs.filter(isStillMember).map(({ payload }) => payload);
}

/** Evaluates the approved blinded inputs with this device's key share, and proves the result. */
export function reveal(
  context: Described & { readonly Approve: readonly BlindedInput[] },
): RevealDkdPoint {
  const { self, entropy, Approve } = context;
  const { secret, publicPackage } = heldKey(context);
  const verifyingShare = verifyingShareOf(publicPackage, self);
  const blinded = Approve.map(({ element }) => element);
  const memo = memoOf(context);
  const random = entropy("evaluate");
  const { elements, proof } = evaluate(secret, verifyingShare, blinded, random);
  const evaluations = Approve.map(({ name, element }, i) => ({
    name,
    blinded: element,
    element: elements[i] ?? new Uint8Array(),
  }));
  // Cache the verdict on this device's own proof, to save verifying it later. The proof holds
  // unless the stored share is damaged, so checking the share is enough, and cheaper.
  const isOwnShare = (): boolean =>
    equalBytes(times(baseElement, scalars.fromBytes(secret)), verifyingShare);
  if (blinded.length > 0)
    memo.proofs.getOrMake(revealKey(self, { evaluations, proof }), isOwnShare);
  return { evaluations, proof };
}
