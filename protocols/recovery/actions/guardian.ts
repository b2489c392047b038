/** Actions of the `guardian` role in account recovery. */
import { ProtocolError } from "../../../dsl/index.ts";
import { show } from "../../../runtime/event/show.ts";
import { heldKey } from "../../shared-key.ts";
import { otherAttempts, hasApproved, vetoTerms } from "../account.ts";
import type { Approved, RecoveryContext } from "../context.ts";
import type { GuardianApproval } from "../events.ts";
import { recoveryRequest } from "../request.ts";

/**
 * Checks the recovery's terms, then asks the guardian's user to approve it.
 * @throws ProtocolError `Rejected` if the terms are unacceptable; the user is not asked then
 */
export async function approve(context: RecoveryContext): Promise<GuardianApproval> {
  const { device, self, params, participants, signal } = context;
  // On a replay the account may have moved on, and the checks below would no longer pass.
  if (hasApproved(device.ledger, context.session, self)) return { approves: true };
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
  const terms = vetoTerms(ledger, recovering, cooldown);
  const hasOpenRival = otherAttempts(ledger, recovering).some(
    ({ isOver, approvedBy }) =>
      !isOver && (approvedBy.includes(self) || approvedBy.length >= params.threshold),
  );
  const voters = constitution.voters.map(({ id }) => id);
  const added = params.add.map((one) => one.device);
  if (hasOpenRival) return "guardians have approved another recovery that is still open";
  if (show(participants.owner.toSorted()) !== show(voters))
    return "the session omits a device that can veto";
  if (show(participants.seeker) !== show(added))
    return "the session's new devices differ from those that it adds";
  if (params.vetoes > terms.vetoes)
    return `it requires more vetoes than this guardian's limit of ${terms.vetoes}`;
  if (params.cooldown >= terms.cooldown) return undefined;
  return `the sponsor's cooldown is ${params.cooldown} epochs and this guardian's is ${terms.cooldown} epochs, so the sponsor should start again with the longer one`;
}

/**
 * Takes this guardian out of the recovery session unless its approval is among those collected in
 * time.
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
