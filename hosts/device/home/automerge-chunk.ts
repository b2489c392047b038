/** Code that a page loads when its relay is an Automerge sync server. */
export { connectAutomerge } from "../compat/automerge-client.ts";
// Already loaded. Naming them here keeps the code that both use in the device's one chunk, as in `on-demand.ts`.
export { createAccount } from "./create.ts";
export { Home } from "./home.ts";
