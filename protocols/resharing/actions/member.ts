/** What a member of the new package says and computes. */
import { ProtocolError } from "../../../dsl/index.ts";
import { proveFactor } from "../../../runtime/crypto/factor-proof.ts";
import { scalars } from "../../../runtime/crypto/ristretto.ts";
import { addUp, keysFor } from "../../dealing.ts";
import type { MadeShare } from "../../dealing.ts";
import { shareStatement } from "../checks.ts";
import type { Packaged, Proposed, Shared } from "../context.ts";
import type { AcknowledgeSubShares, JoinResharing } from "../events.ts";
import { weightOf } from "./everyone.ts";

/** Makes this member's keys for the dealers. */
export async function join(context: Proposed): Promise<JoinResharing> {
  const { self, device, participants, Propose } = context;
  if (Propose.account === device.account)
    return { keys: await keysFor(participants.dealer, context) };
  throw new ProtocolError({
    code: "InvalidInput",
    what: "the session is about a key of another account",
    todo: "Reshare one of this account's keys",
    where: { device: self },
  });
}

/** This member's share of the new package, of the sub-shares. */
export function share(context: Packaged): Promise<MadeShare> {
  const { Package, PinDealers } = context;
  return addUp(PinDealers, Package, context, (dealer) => weightOf(dealer, context));
}

/** Proves that this device knows its share, or that a dealer gave it none. */
export function acknowledge(context: Shared): AcknowledgeSubShares {
  const { session, self, entropy, Package, Share } = context;
  const { secret, complaints } = Share;
  if (complaints.length > 0) return { proof: new Uint8Array(), complaints };
  const statement = shareStatement(session, self, Package);
  return { proof: proveFactor(scalars.fromBytes(secret), statement, entropy("proof")), complaints };
}
