/**
 * Actions of the `participant` role in linking two accounts, which agree on a secret by threshold
 * Diffie–Hellman. A participant holds a share of its account's private `link` key. The *offer* is
 * the other account's signed public keys, which the coordinator forwards in `Describe`.
 */
import { rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { evaluate } from "../../evaluation.ts";
import { verifyingShareOf } from "../../shared-key.ts";
import { linkKey } from "../context.ts";
import type { Asked, Described } from "../context.ts";
import type { EvaluateLink } from "../events.ts";

/**
 * Checks the offer's expiry, and asks this device's policy whether to help link the accounts. If it
 * declines, the device leaves the session and the others continue.
 */
export async function approve(context: Described): Promise<true> {
  requireApproval(await judge(context), context.self, "the link");
  return true;
}

/**
 * Rejects an expired offer to link accounts, and otherwise returns the verdict of this device's
 * `approve` policy.
 */
async function judge(context: Described): Promise<Verdict> {
  const { Describe, device, participants, session, epoch } = context;
  const { offer, groupKey } = Describe;
  const { coordinator } = participants;
  if (device.now() >= offer.until) return rejected("Expired", "the offer has expired");
  return device.approve(
    { peer: offer.account, groupKey, coordinator, session, epoch },
    askingIn(context),
  );
}

/**
 * Multiplies the other account's blinded `link` public key by this device's share, and proves the
 * result.
 */
export function use(context: Asked): EvaluateLink {
  const { self, entropy, Ask } = context;
  const { secret, publicPackage } = linkKey(context);
  const verifyingShare = verifyingShareOf(publicPackage, self);
  const made = evaluate(secret, verifyingShare, [Ask.element], entropy("evaluate"));
  return { element: made.elements[0] ?? new Uint8Array(), proof: made.proof };
}
