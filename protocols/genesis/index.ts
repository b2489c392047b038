/** Distributed key generation. */
import { member } from "./generated/genesis.member.ts";

export { genesis } from "./choreography.ts";
export { genesis as genesisProtocol } from "./generated/genesis.protocol.ts";
export type { GenesisDevice, GenesisParams } from "./context.ts";
export * from "./events.ts";

/** The local scripts of genesis, by role. */
export const genesisScripts = Object.freeze({ member });
