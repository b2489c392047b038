/** The recovery protocol, in which guardians restore an account whose devices are lost. */
import { guardian } from "./generated/recovery.guardian.ts";
import { owner } from "./generated/recovery.owner.ts";
import { seeker } from "./generated/recovery.seeker.ts";
import { sponsor } from "./generated/recovery.sponsor.ts";
import { recovery as generatedRecovery } from "./generated/recovery.protocol.ts";

export { recovery } from "./choreography.ts";
export type { NewDevice, RecoveryDevice, RecoveryParams, RecoveryRequest } from "./context.ts";
export * from "./events.ts";

/** The local scripts of recovery, by role. */
export const recoveryScripts = Object.freeze({ sponsor, guardian, seeker, owner });

/** The generated protocol of the choreography `recovery`, which a device starts or joins. @tier advanced */
export const recoveryProtocol: typeof generatedRecovery = generatedRecovery;
