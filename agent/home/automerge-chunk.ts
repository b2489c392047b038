/** Code that a page loads when its relay is an Automerge sync server. */
export { connectAutomerge } from "../network/automerge-client.ts";
// Already loaded. Naming them here keeps the code that both use in the device's one chunk, as in `on-demand.ts`.
export { deriveFormat0Key, evaluateFormat0Share, format0Account } from "../format0-derivation.ts";
export { checkPartyReceipt } from "../parties/contacts/receipt.ts";
export { createAccount } from "./create.ts";
export { Home } from "./home.ts";
