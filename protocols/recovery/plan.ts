/** What a guardian asks the others for. */
import { MAX_ENDS } from "../../runtime/account/constitution-schema.ts";
import type { VotingKey } from "../../runtime/crypto/voting-key.ts";
import type { DeviceMember } from "../../runtime/event/device.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { aboutKey } from "../shared-key.ts";
import type { PublicPackage } from "../shared-key.ts";
import { misplaced, termsOf } from "./account.ts";
import type { RecoveryParams } from "./context.ts";

export interface RecoveryPlan {
  readonly ledger: Ledger;
  /** The guardians' package of the key. */
  readonly shared: PublicPackage;
  /** New devices that belong to the account without a vote, and the voting keys that they made. */
  readonly add: Readonly<Record<string, VotingKey>>;
  /** Ids of the devices that are lost. */
  readonly remove: readonly string[];
  /** How many of the new devices together will use the key. */
  readonly threshold: number;
  /** The shortest that the guardians put up with, in epochs. */
  readonly cooldown: number;
}

/**
 * Parameters and participants of the session, for a guardian who starts it.
 *
 * @throws ProtocolError `InvalidInput` for a new device that does not belong to the account yet
 */
export function planRecovery(
  sponsor: string,
  { ledger, shared, add, remove, threshold, cooldown }: RecoveryPlan,
) {
  const guardians = shared.members.filter((id) =>
    ledger.state.constitution.former.every((one) => one.id !== id),
  );
  const quorum = shared.threshold;
  const terms = termsOf(ledger, { session: "", guardians, threshold: quorum }, cooldown);
  const params: RecoveryParams = {
    ...aboutKey(shared),
    nextThreshold: threshold,
    add: Object.entries(add).map(([device, votingKey]) => {
      return { device, votingKey, signingKey: newMember(ledger, device).signingKey };
    }),
    remove: remove.map((device) => ({ device, last: ledger.ends(device).slice(0, MAX_ENDS) })),
    ...terms,
  };
  const owner = ledger.state.constitution.voters.map(({ id }) => id);
  const participants = { sponsor, guardian: guardians, seeker: Object.keys(add), owner };
  return { params, participants };
}

/** @throws ProtocolError `InvalidInput` where it does not belong to the account */
function newMember({ state }: Ledger, id: string): DeviceMember {
  const member = state.member(id);
  if (member?.kind === "device") return member;
  throw misplaced(`${id} is not a device of the account`);
}
