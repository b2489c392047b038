/** Replaces `account/operations/load-initiator.ts` in browser bundles (see package.json). */
export { loadOnDemand as loadInitiator } from "./load.ts";
