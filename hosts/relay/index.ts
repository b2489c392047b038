/** The relay server, for Node. */
export type { RelayCredential, RelayCredentials } from "./credentials.ts";
export type { RelayServerOptions } from "./options.ts";
export { startRelay } from "./server.ts";
export type { RelayServer } from "./server.ts";
