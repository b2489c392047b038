/** Sharing a key anew, among other members or for another threshold. */
import { dealer } from "./generated/resharing.dealer.ts";
import { member } from "./generated/resharing.member.ts";
import { proposer } from "./generated/resharing.proposer.ts";

export { protectedResharing, resharing } from "./choreography.ts";
export { protectedResharing as protectedResharingProtocol } from "./generated/protected-resharing.protocol.ts";
export { resharing as resharingProtocol } from "./generated/resharing.protocol.ts";
export type { ProtectedParams, Resharing, ResharingDevice, ResharingParams } from "./context.ts";
export {
  AbortResharing,
  AcknowledgeSubShares,
  BeginResharing,
  CompleteResharing,
  DistributeSubShare,
  FinalizeResharing,
  JoinResharing,
  ProposeResharing,
  beginResharing,
} from "./events.ts";

/** The local scripts of resharing, by role. */
export const resharingScripts = Object.freeze({ proposer, dealer, member });
