/**
 * The `accept` checks of the link protocol, which each device runs on received events. Two accounts
 * *link* by agreeing on a secret with threshold Diffie–Hellman. The other account's *offer* has its
 * signed public keys. The coordinator publishes the offer's link key *blinded* (times a secret
 * scalar), and each participant *evaluates* that element by multiplying it by its key share.
 */
import type { Authored } from "../../dsl/model/action.ts";
import { accepted, rejected } from "../../dsl/index.ts";
import type { Verdict } from "../../dsl/index.ts";
import { isElement } from "../../runtime/crypto/ristretto.ts";
import { signatures } from "../../runtime/crypto/signature.ts";
import { isBlinded } from "../blinding.ts";
import { verifyEvaluation } from "../evaluation.ts";
import { verifyingShareOf } from "../shared-key.ts";
import { statementBytes } from "../signing/statement.ts";
import { linkKey } from "./context.ts";
import type { Asked } from "./context.ts";
import type { DescribeLink, EvaluateLink } from "./events.ts";
import { linkStatement } from "./offer.ts";
import type { SignedOffer } from "./offer.ts";
import type { PublicPackage } from "../shared-key.ts";

/**
 * Checks that the offer to link accounts is validly signed by another account, and that the
 * coordinator blinded the offer's link key.
 */
export function describesPeer(about: DescribeLink, context: Asked): Verdict {
  const { offer, groupKey, mask } = about;
  const { session, participants, Ask } = context;
  const fault = offerFault(offer, groupKey, linkKey(context).publicPackage);
  if (fault !== undefined) return rejected("BadOffer", fault);
  return isBlinded(Ask, offer.linkKey, mask, { session, author: participants.coordinator })
    ? accepted
    : rejected("BadBlind", "the coordinator blinded a different key than the offer's");
}

/**
 * Returns the reason why an offer is invalid, or `undefined` if it is valid. Does not check the
 * expiry.
 */
export function offerFault(
  offer: SignedOffer,
  groupKey: Uint8Array,
  own: Pick<PublicPackage, "account">,
): string | undefined {
  if (offer.account === own.account) return "the offer comes from this account";
  if (![offer.linkKey, offer.ephemeral].every(isElement))
    return "the offer contains an invalid key";
  const isSigned = signatures.verify(
    groupKey,
    statementBytes(linkStatement(offer)),
    offer.signature,
  );
  return isSigned ? undefined : "the offer is not signed by its account's group key";
}

/** Verifies that the author evaluated with its share of the link key. */
export function usesShare({ element, proof }: EvaluateLink, context: Asked & Authored): Verdict {
  const verifyingShare = verifyingShareOf(linkKey(context).publicPackage, context.author);
  const made = { elements: [element], proof };
  const isUsed = verifyEvaluation(verifyingShare, [context.Ask.element], made);
  return isUsed ? accepted : rejected("BadProof", "its author did not use its share of the key");
}
