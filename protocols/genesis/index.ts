/** Distributed key generation. */
import { member } from "./generated/genesis.member.ts";
import { genesis as generatedGenesis } from "./generated/genesis.protocol.ts";

export { genesis } from "./choreography.ts";
export type { GenesisDevice, GenesisParams } from "./context.ts";
export * from "./events.ts";

/** The local scripts of genesis, by role. @tier advanced */
export const genesisScripts = Object.freeze({ member });

/** The generated protocol of the choreography `genesis`, which a device starts or joins. @tier advanced */
export const genesisProtocol: typeof generatedGenesis = generatedGenesis;
