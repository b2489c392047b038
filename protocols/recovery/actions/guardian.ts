/**
 * Actions of the `guardian` role in account recovery. A guardian holds a recovery share of the
 * account's key, and decides here whether to deal it to the new devices.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { show } from "../../../runtime/event/show.ts";
import { heldKey } from "../../shared-key.ts";
import { otherAttempts, hasApproved, vetoTerms } from "../account.ts";
import type { Approved, RecoveryContext } from "../context.ts";
import type { GuardianApproval } from "../events.ts";
import { recoveryRequest } from "../request.ts";

/**
 * Checks the recovery's parameters and participants, then asks the guardian's user to approve it.
 * @throws ProtocolError `Rejected` if `refusalReason` finds a fault, or `InvalidInput` if this
 * guardian has no share of the session's key; the user is not asked then
 */
export async function approve(context: RecoveryContext): Promise<GuardianApproval> {
  const { device, self, params, participants, signal } = context;
  // After a restart this action can run again. Repeat an approval that is already on the ledger,
  // because the account may have changed since, so that the checks below would fail.
  if (hasApproved(device.ledger, context.session, self)) return { approves: true };
  // Called only to throw if this guardian has no share of the session's key.
  heldKey(context);
  const fault = refusalReason(context);
  if (fault !== undefined) throw refused(self, fault);
  const request = recoveryRequest({ params, participants }, device.ledger);
  return { approves: await device.confirm(request, { signal }) };
}

/**
 * Returns the reason why this guardian refuses the recovery without asking its user, or `undefined`
 * if there is none.
 */
function refusalReason({ self, session, device, params, participants }: RecoveryContext) {
  const { ledger, cooldown } = device;
  const { constitution } = ledger.state;
  const recovering = { session, guardians: participants.guardian, threshold: params.threshold };
  // The sponsor chose the parameters, so compute independently the shortest acceptable cooldown,
  // and the most vetoes that may be required.
  const requiredTerms = vetoTerms(ledger, recovering, cooldown);
  const hasOpenRival = otherAttempts(ledger, recovering).some(
    ({ isOver, approvedBy }) =>
      !isOver && (approvedBy.includes(self) || approvedBy.length >= params.threshold),
  );
  const voters = constitution.voters.map(({ id }) => id);
  const added = params.add.map((one) => one.device);
  // Support one recovery at a time, so that two sets of new devices do not both get the key.
  if (hasOpenRival) return "guardians have approved another recovery that is still open";
  // Only the session's `owner` participants can veto, so they must be exactly the account's voters.
  if (show(participants.owner.toSorted()) !== show(voters))
    return "the session omits a device that can veto";
  // The user approves the devices in `params.add`, but the shares go to the `seeker` participants.
  if (show(participants.seeker) !== show(added))
    return "the session's new devices differ from those that it adds";
  if (params.vetoes > requiredTerms.vetoes)
    return `it requires more vetoes than this guardian's limit of ${requiredTerms.vetoes}`;
  if (params.cooldown >= requiredTerms.cooldown) return undefined;
  return `the sponsor's cooldown is ${params.cooldown} epochs and this guardian's is ${requiredTerms.cooldown} epochs, so the sponsor should start again with the longer one`;
}

/**
 * Lets this guardian continue to the cooldown and the dealing only if its own approval was counted.
 * Otherwise a guardian whose user declined would deal its share once enough others had approved.
 * @throws ProtocolError `Rejected`, which takes this guardian out of the session
 */
export function stay({ self, CollectGuardianApproval }: Approved): true {
  if (CollectGuardianApproval.some(({ author }) => author === self)) return true;
  throw refused(self, "its approval was not counted");
}

function refused(device: string, why: string): ProtocolError {
  return new ProtocolError({
    code: "Rejected",
    what: `this guardian does not take part in the recovery: ${why}`,
    todo: "Contact the other guardians, and call recover again if this attempt fails",
    where: { device },
  });
}
