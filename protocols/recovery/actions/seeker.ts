/** Actions of the `seeker` role: a new device that recovers the account. */
import { ProtocolError } from "../../../dsl/index.ts";
import { show } from "../../../runtime/event/show.ts";
import type { RecoveryContext, Reshared } from "../context.ts";
import type { CompleteRecovery } from "../events.ts";

/**
 * Checks that the recovery registers this device's own voting key.
 * @throws ProtocolError `Rejected` if the key differs; no shares are dealt then
 */
export function claim({ self, device, params }: RecoveryContext): true {
  const own = params.add.find((one) => one.device === self);
  if (own !== undefined && show(own.votingKey) === show(device.publicVotingKey)) return true;
  throw new ProtocolError({
    code: "Rejected",
    what: "the recovery does not list this device's voting key",
    todo: "Start another recovery, and give the sponsor this device's voting key",
    where: { device: self },
  });
}

/** Confirms to the guardians that this new device has its share. */
export function complete({ Reshare }: Pick<Reshared, "Reshare">): CompleteRecovery {
  return { packageHash: Reshare.packageHash };
}
