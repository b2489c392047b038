/**
 * Actions of the `dealer` role in resharing: a current holder that shares its own share among the
 * new members.
 */
import { scalars } from "../../../runtime/crypto/ristretto.ts";
import { drawPolynomial } from "../../../runtime/crypto/secret-sharing.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { dealTo, keysFrom } from "../../dealing.ts";
import { heldKey } from "../../shared-key.ts";
import type { Joined, Proposed } from "../context.ts";
import type { DistributeSubShare } from "../events.ts";

/** Asks this device's policy to approve the key's new members and threshold. */
export async function approve(context: Proposed): Promise<true> {
  const { device, params, participants } = context;
  const { keyset } = heldKey(context).publicPackage;
  const { proposer, member: members } = participants;
  const threshold = params.nextThreshold;
  const verdict = await device.approve({ keyset, members, threshold, proposer }, askingIn(context));
  requireApproval(verdict, context.self, "the resharing");
  return true;
}

/** Splits this device's key share into encrypted sub-shares for the new members. */
export async function deal(context: Joined): Promise<DistributeSubShare> {
  const { self, params, participants, entropy, Join } = context;
  const own = scalars.fromBytes(heldKey(context).secret);
  const polynomial = drawPolynomial(params.nextThreshold, entropy("polynomial"), own);
  const members = keysFrom(Join, participants.member, participants.dealer.indexOf(self));
  return dealTo(members, polynomial, context);
}
