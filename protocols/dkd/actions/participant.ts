/** What each participant says and decides. */
import { equalBytes } from "../../../runtime/crypto/hash.ts";
import { baseElement, scalars, times } from "../../../runtime/crypto/ristretto.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { evaluate } from "../../evaluation.ts";
import { heldKey, verifyingShareOf } from "../../shared-key.ts";
import { blindInput, isSessionInput } from "../blinded-input.ts";
import type { Committed, Described } from "../context.ts";
import type { BlindedInput, RevealDkdPoint } from "../events.ts";
import { memoOf, revealKey } from "../memo.ts";

/** Blinds the session's input, to have the key, too. */
export function commit(context: Described): BlindedInput {
  return blindInput(context, context.Describe);
}

/**
 * Asks this device's policy. One that does not approve leaves, and the others go on.
 *
 * @returns the inputs that the share is used for: whoever blinded something else, or has left the account meanwhile,
 *   gets no key
 */
export async function approve(context: Described & Committed): Promise<readonly BlindedInput[]> {
  const { Initiate, Describe, Commit, device, participants, session, epoch } = context;
  const { coordinator } = participants;
  const isPresent = ({ author }: { readonly author: string }): boolean =>
    context.account.members.some(({ id }) => id === author);
  const inputs = [
    { author: coordinator, payload: Initiate },
    ...Commit.filter(({ author, payload }) => isSessionInput(context, Describe, author, payload)),
  ].filter(isPresent);
  const { application, context: what } = Describe;
  const devices = [...new Set(inputs.map(({ author }) => author))];
  const about = { application, context: what, coordinator, devices, session, epoch };
  requireApproval(await device.approve(about, askingIn(context)), context.self, "the derivation");
  // A person may have taken a while to answer.
  return inputs.filter(isPresent).map(({ payload }) => payload);
}

/** Evaluates the inputs with this device's share of the key. */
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
  // This device's own proof holds unless its stored share is damaged, and that is the cheaper check.
  const isOwnShare = (): boolean =>
    equalBytes(times(baseElement, scalars.fromBytes(secret)), verifyingShare);
  if (blinded.length > 0)
    memo.proofs.getOrMake(revealKey(self, { evaluations, proof }), isOwnShare);
  return { evaluations, proof };
}
