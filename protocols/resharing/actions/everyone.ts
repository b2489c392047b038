/**
 * Computations that every role of a resharing performs identically, above all the new public
 * package. They use the *pinned* dealings, those that the proposer has chosen so that every member
 * combines the same ones.
 */
import {
  requireDegree,
  sumOfCommitments,
  weightIn,
} from "../../../runtime/crypto/secret-sharing.ts";
import { requireNoComplaint } from "../../dealing.ts";
import { memberNumber, publicPackageOf } from "../../shared-key.ts";
import type { PublicPackage } from "../../shared-key.ts";
import type { Acknowledged, Packaged } from "../context.ts";

/** Returns a dealer's Lagrange coefficient among the dealers that the proposer has chosen. */
export function weightOf(
  dealer: string,
  { Propose, PinDealers }: Pick<Packaged, "Propose" | "PinDealers">,
): bigint {
  const numbers = PinDealers.map(({ author }) => memberNumber(Propose, author));
  return weightIn(numbers, memberNumber(Propose, dealer));
}

/** Computes the key's new public package from the pinned dealings. */
export function nextPackage(
  context: Pick<Packaged, "participants" | "Propose" | "PinDealers">,
): PublicPackage {
  const { participants, Propose, PinDealers } = context;
  const { account, keyset } = Propose;
  const parts = PinDealers.map(({ author, payload }) => ({
    part: payload.coefficients,
    weight: weightOf(author, context),
  }));
  const members = participants.member;
  return publicPackageOf({ account, keyset, members }, sumOfCommitments(parts));
}

/**
 * Fails the session if a member has proved that it received an invalid sub-share, or if the new
 * polynomial's degree is too low.
 */
export function verify({
  PinDealers,
  Package,
  Acknowledge,
}: Pick<Acknowledged, "PinDealers" | "Package" | "Acknowledge">): true {
  requireNoComplaint(PinDealers, Acknowledge);
  requireDegree(Package.commitments);
  return true;
}
