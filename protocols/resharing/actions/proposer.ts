/**
 * Actions of the `proposer` role in resharing. The session's parameters and participants fix who
 * gets shares, and these actions cannot change that.
 */
import { ProtocolError } from "../../../dsl/index.ts";
import { askingIn } from "../../approval.ts";
import { heldKey, packageHash } from "../../shared-key.ts";
import { proposalFault } from "../checks.ts";
import type { Packaged, Reshared, ResharingContext } from "../context.ts";
import type { CompleteResharing, FinalizeResharing, ProposeResharing } from "../events.ts";

/**
 * Describes the key's current public package to the new members.
 * @throws ProtocolError `InvalidInput` if a dealer has no share, or the new threshold is invalid
 */
export function propose(context: ResharingContext): ProposeResharing {
  const { account, keyset, members, commitments } = heldKey(context).publicPackage;
  const Propose = { account, keyset, members, commitments };
  const fault = proposalFault({ ...context, Propose });
  if (fault === undefined) return Propose;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `the key cannot be reshared: ${fault}`,
    todo: "Choose dealers who hold the key, and a new threshold from 2 to all members",
  });
}

/** Announces the new package, once all members have their shares. */
export function finalize({ Package }: Pick<Packaged, "Package">): FinalizeResharing {
  return { packageHash: packageHash(Package) };
}

/**
 * The `Complete` step of `protectedResharing`: has the account adopt the new public package under
 * the lock's fencing token, and returns the payload that announces the adoption.
 */
export async function complete(context: Reshared): Promise<CompleteResharing> {
  const { params, device, Lock, Reshare } = context;
  const { publicPackage } = heldKey({ ...context, params: params.key });
  const { keyset, groupKey } = publicPackage;
  const { packageHash: hash } = Reshare;
  const { token } = Lock;
  const key = { keyset, groupKey, packageHash: hash, threshold: params.key.nextThreshold, token };
  if (device.adopt === undefined) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "this device cannot make the account adopt the new public package",
      todo: "Pass adopt: (key) => keeper.change({ keys: [key] })",
      where: { device: context.self },
    });
  }
  await device.adopt(key, device.remove ?? [], askingIn(context));
  return { packageHash: hash, token };
}
