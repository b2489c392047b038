/**
 * Actions of the `coordinator` role in linking two accounts. Only the coordinator learns the secret
 * in this session.
 *
 * A *link* is a secret that two accounts agree on by Diffie–Hellman. Each account's private `link`
 * key is shared among its devices, so the coordinator needs a threshold of them to multiply the
 * other account's (the *peer's*) public key by their shares. It *blinds* that public key with a
 * secret scalar first, so that ledger readers learn neither the peer nor the product.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { scalars, times } from "../../../runtime/crypto/ristretto.ts";
import { blind, ownBlind } from "../../blinding.ts";
import { combine } from "../../evaluation.ts";
import { memberNumber } from "../../shared-key.ts";
import { offerFault } from "../checks.ts";
import { linkKey } from "../context.ts";
import type { Evaluated, LinkContext, LinkRequest } from "../context.ts";
import type { AskForLink, DescribeLink, ShowLink } from "../events.ts";
import { sideOf } from "../offer.ts";
import { linkOf } from "../secret.ts";
import type { Link } from "../secret.ts";

/**
 * Checks the peer's offer, and publishes the peer's link key, blinded, for the participants to
 * apply their shares to.
 */
export function ask(context: LinkContext): AskForLink {
  const { offer, groupKey } = requireRequest(context);
  const fault = offerFault(offer, groupKey, linkKey(context).publicPackage);
  if (fault !== undefined) throw invalidRequestError(context, fault);
  return blind(offer.linkKey, describe(context).mask, context);
}

/** Returns the peer's offer, which is sent encrypted to each participant. */
export function describe(context: LinkContext): DescribeLink {
  const { offer, groupKey } = requireRequest(context);
  return { offer, groupKey, mask: context.entropy("mask", { shared: true })(32) };
}

/**
 * Combines and unblinds the participants' evaluations, mixes in the ephemeral Diffie–Hellman
 * result, and stores the link with the other account.
 */
export async function join(context: Evaluated): Promise<Link> {
  const { ephemeral, offer, save } = requireRequest(context);
  const { publicPackage } = linkKey(context);
  const values = context.Evaluate.map(({ author, payload }) => ({
    identifier: memberNumber(publicPackage, author),
    element: payload.element,
  }));
  const longTermProduct = combine(values, publicPackage.threshold, ownBlind(context));
  const ephemeralProduct = times(offer.ephemeral, scalars.fromBytes(ephemeral));
  const link = linkOf(sideOf(publicPackage, ephemeral), offer, longTermProduct, ephemeralProduct);
  for (const secret of [longTermProduct, ephemeralProduct]) secret.fill(0);
  await save(link);
  return link;
}

/** Publishes the confirmation value that the peer can compare. It does not reveal the secret. */
export function show({ Join }: { readonly Join: Link }): ShowLink {
  return { confirmation: Join.shown };
}

function requireRequest(context: LinkContext): LinkRequest {
  const { request } = context.device;
  if (request !== undefined) return request;
  throw invalidRequestError(context, "the coordinator has no link request");
}

function invalidRequestError({ self }: LinkContext, what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what,
    todo: "Pass a request with the other account's signed offer in its inputs",
    where: { device: self },
  });
}
