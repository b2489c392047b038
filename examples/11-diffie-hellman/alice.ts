/** Alice's actions. She offers her public key, verifies Bob's proof and sends her own. */
import { equalBytes } from "@noble/curves/utils.js";
import { accepted, rejected } from "aura-choreography/dsl";
import type { PayloadOf, Verdict } from "aura-choreography/dsl";
import type { AnswerKey, ConfirmKey, OfferKey } from "./events.ts";
import { ownPair, proofOf, sharedKey, usableKey } from "./key.ts";
import type { Exchange } from "./key.ts";

export function offer(context: Exchange): PayloadOf<typeof OfferKey> {
  return { publicKey: ownPair(context).publicKey };
}

interface Answered extends Exchange {
  readonly Offer: PayloadOf<typeof OfferKey>;
  readonly Answer: PayloadOf<typeof AnswerKey>;
}

/** Accepts Bob's answer if his proof verifies under the key derived from his public key. */
export function provesBob(
  answer: PayloadOf<typeof AnswerKey>,
  context: Omit<Answered, "Answer">,
): Verdict {
  const usable = usableKey(answer, context);
  if (!usable.accepted) return usable;
  const key = aliceKey({ ...context, Answer: answer });
  if (equalBytes(answer.proof, proofOf(key, "bob"))) return accepted;
  return rejected("BadKeyProof", "it was made under another key");
}

export function aliceKey(context: Answered): Uint8Array {
  const { Offer, Answer } = context;
  return sharedKey(context, Offer.publicKey, Answer.publicKey, Answer.publicKey);
}

export function confirm({
  AliceKey,
}: {
  readonly AliceKey: Uint8Array;
}): PayloadOf<typeof ConfirmKey> {
  return { proof: proofOf(AliceKey, "alice") };
}
