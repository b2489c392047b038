/** The resharing protocol, which changes a key's members or threshold. */
import { dealer } from "./generated/resharing.dealer.ts";
import { member } from "./generated/resharing.member.ts";
import { proposer } from "./generated/resharing.proposer.ts";
import { protectedResharing as generatedProtectedResharing } from "./generated/protected-resharing.protocol.ts";
import { resharing as generatedResharing } from "./generated/resharing.protocol.ts";

export { protectedResharing, resharing } from "./choreography.ts";
export type { ProtectedParams, Resharing, ResharingDevice, ResharingParams } from "./context.ts";
export {
  AcknowledgeSubShares,
  BeginResharing,
  CompleteResharing,
  DistributeSubShare,
  FinalizeResharing,
  JoinResharing,
  ProposeResharing,
} from "./events.ts";

/** The local scripts of resharing, by role. */
export const resharingScripts = Object.freeze({ proposer, dealer, member });

/** The generated protocol of the choreography `protectedResharing`, which a device starts or joins. @tier advanced */
export const protectedResharingProtocol: typeof generatedProtectedResharing =
  generatedProtectedResharing;

/** The generated protocol of the choreography `resharing`, which a device starts or joins. @tier advanced */
export const resharingProtocol: typeof generatedResharing = generatedResharing;
