/** Actions of the `member` role in resharing: a holder of the new package. */
import { ProtocolError } from "../../../dsl/index.ts";
import { proveFactor } from "../../../runtime/crypto/factor-proof.ts";
import { scalars } from "../../../runtime/crypto/ristretto.ts";
import { askingIn, requireApproval } from "../../approval.ts";
import { combineShares, keysFor } from "../../dealing.ts";
import type { MadeShare } from "../../dealing.ts";
import { shareStatement } from "../checks.ts";
import type { Packaged, Proposed, Shared } from "../context.ts";
import type { AcknowledgeSubShares, JoinResharing } from "../events.ts";
import { weightOf } from "./everyone.ts";

/** Publishes this member's encryption keys, one per dealer. */
export async function join(context: Proposed): Promise<JoinResharing> {
  const { self, device, participants, Propose } = context;
  if (device.mayReceive !== undefined)
    requireApproval(await device.mayReceive(askingIn(context)), self, "the resharing");
  if (Propose.account === device.account)
    return { keys: await keysFor(participants.dealer, context) };
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the session's key belongs to another account",
    todo: "Reshare one of this account's keys",
    where: { device: self },
  });
}

/** Combines the dealers' sub-shares into this member's new share of the key. */
export function share(context: Packaged): Promise<MadeShare> {
  const { Package, PinDealers } = context;
  return combineShares(PinDealers, Package, context, (dealer) => weightOf(dealer, context));
}

/**
 * Proves possession of the new share, or publishes complaints against the dealers whose sub-shares
 * were invalid.
 */
export function acknowledge(context: Shared): AcknowledgeSubShares {
  const { session, self, entropy, Package, Share } = context;
  const { secret, complaints } = Share;
  if (complaints.length > 0) return { proof: new Uint8Array(), complaints };
  const statement = shareStatement(session, self, Package);
  return { proof: proveFactor(scalars.fromBytes(secret), statement, entropy("proof")), complaints };
}
