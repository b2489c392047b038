/** After a recovery, asks the guardians for another entrusted key. */
import { aboutKey, resharingProtocol } from "../../../../protocols/common.ts";
import { publicPackageOf } from "../../../../protocols/shared-key.ts";
import { WEEK } from "../key-change/context.ts";
import type { KeyContext } from "../key-change/context.ts";
import type { Sharing } from "../options.ts";
import type { GuardianPackage } from "../packages.ts";
import type { Resharings } from "./reshare.ts";

/** The new device proposes, so that each guardian has to come online only once. */
export async function fetchKey(
  { agent, device, time }: KeyContext,
  resharings: Resharings,
  shared: GuardianPackage,
  dealer: readonly string[],
  { members, threshold }: Sharing,
): Promise<void> {
  // A proposer that does not deal reads only the public package.
  const key = {
    publicPackage: publicPackageOf(shared, shared.commitments),
    secret: new Uint8Array(),
  };
  await agent.start(resharingProtocol, {
    participants: { proposer: device.id, dealer, member: members },
    params: { ...aboutKey(shared), nextThreshold: threshold },
    expires: time.epoch() + 2 * WEEK,
    untilExpiry: true,
    inputs: resharings.inputs(key),
  }).result;
}
