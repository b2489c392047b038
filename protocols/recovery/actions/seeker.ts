/** What a new device says and does. */
import { ProtocolError } from "../../../dsl/index.ts";
import { show } from "../../../runtime/event/show.ts";
import type { RecoveryContext, Reshared } from "../context.ts";
import type { CompleteRecovery } from "../events.ts";

/**
 * Sees that the vote that this new device is to have will be its own.
 *
 * @throws ProtocolError `Rejected` otherwise: then nobody gets a share
 */
export function claim({ self, device, params }: RecoveryContext): true {
  const own = params.add.find((one) => one.device === self);
  if (own !== undefined && show(own.votingKey) === show(device.publicVotingKey)) return true;
  throw new ProtocolError({
    code: "Rejected",
    what: "this device's vote is to go to another voting key than it has",
    todo: "Start another recovery, and give the sponsor this device's voting key",
    where: { device: self },
  });
}

/** Tells the guardians that this new device has its share. */
export function complete({ Reshare }: Pick<Reshared, "Reshare">): CompleteRecovery {
  return { packageHash: Reshare.packageHash };
}
