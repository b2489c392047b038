/**
 * Deterministic key derivation (DKD). A threshold of an account's devices derives a key for an
 * application and a context, and any such group of devices gets the same key.
 */
import { coordinator } from "./generated/dkd.coordinator.ts";
import { participant } from "./generated/dkd.participant.ts";
import { dkd as generatedDkd } from "./generated/dkd.protocol.ts";

export { dkd } from "./choreography.ts";
export type { Derivation, DerivedKey, DkdDevice, DkdRequest } from "./context.ts";
export { Deriver } from "./deriver.ts";
export * from "./events.ts";

/** The local scripts of DKD, by role. @tier advanced */
export const dkdScripts = Object.freeze({ coordinator, participant });

/** The generated protocol of the choreography `dkd`, which a device starts or joins. @tier advanced */
export const dkdProtocol: typeof generatedDkd = generatedDkd;
