/**
 * The rewrap protocol, which rotates and distributes the data keys of an account's devices when its
 * members change.
 */
import { keeper } from "./generated/rewrap.keeper.ts";
import { member } from "./generated/rewrap.member.ts";
import { rewrap as generatedRewrap } from "./generated/rewrap.protocol.ts";

export { rewrap } from "./choreography.ts";
export type { RewrapDevice, RewrapParams } from "./context.ts";
export * from "./events.ts";
export { Keyring } from "./keyring.ts";

/** The local scripts of rewrapping, by role. */
export const rewrapScripts = Object.freeze({ keeper, member });

/** The generated protocol of the choreography `rewrap`, which a device starts or joins. @tier advanced */
export const rewrapProtocol: typeof generatedRewrap = generatedRewrap;
