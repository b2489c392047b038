/**
 * Builds the parameters and participants of a recovery session, for the guardian that starts it.
 */
import { MAX_ENDS } from "../../runtime/account/constitution-schema.ts";
import type { VotingKey } from "../../runtime/crypto/voting-key.ts";
import type { DeviceMember } from "../../runtime/event/device.ts";
import type { Ledger } from "../../runtime/ledger/ledger.ts";
import { aboutKey } from "../shared-key.ts";
import type { PublicPackage } from "../shared-key.ts";
import { rosterError, vetoTerms } from "./account.ts";
import type { RecoveryParams } from "./context.ts";

export interface RecoveryPlan {
  readonly ledger: Ledger;
  /**
   * The public package (holders and commitments) of the guardians' shares of the key to recover.
   */
  readonly shared: PublicPackage;
  /**
   * The new devices' voting keys, by device id. The devices must already be members without a vote.
   */
  readonly add: Readonly<Record<string, VotingKey>>;
  /** Ids of the devices that are lost. */
  readonly remove: readonly string[];
  /** The recovered key's threshold among the new devices. */
  readonly threshold: number;
  /** The guardians' minimum cooldown, in epochs. */
  readonly cooldown: number;
}

/**
 * Returns the parameters and participants with which the sponsoring guardian starts a recovery.
 * @throws ProtocolError `InvalidInput` for a new device that does not belong to the account yet
 */
export function planRecovery(
  sponsor: string,
  { ledger, shared, add, remove, threshold, cooldown }: RecoveryPlan,
) {
  // A guardian that was removed from the account is still listed in the package, but cannot take
  // part.
  const guardians = shared.members.filter((id) =>
    ledger.state.constitution.former.every((one) => one.id !== id),
  );
  const quorum = shared.threshold;
  // The cooldown and the number of vetoes depend on earlier attempts. This session has no id yet,
  // so none is excluded.
  const terms = vetoTerms(ledger, { session: "", guardians, threshold: quorum }, cooldown);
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

/**
 * Returns the membership record of a device that the recovery adds.
 * @throws ProtocolError `InvalidInput` if `id` is not a device of the account
 */
function newMember({ state }: Ledger, id: string): DeviceMember {
  const member = state.member(id);
  if (member?.kind === "device") return member;
  throw rosterError(`${id} is not a device of the account`);
}
