/** Deterministic key derivation. */
import { coordinator } from "./generated/dkd.coordinator.ts";
import { participant } from "./generated/dkd.participant.ts";

export { dkd } from "./choreography.ts";
export { dkd as dkdProtocol } from "./generated/dkd.protocol.ts";
export type { Derivation, DerivedKey, DkdDevice, DkdRequest } from "./context.ts";
export { Deriver } from "./deriver.ts";
export type { DeriverOptions } from "./deriver.ts";
export * from "./events.ts";

/** The local scripts of DKD, by role. */
export const dkdScripts = Object.freeze({ coordinator, participant });
