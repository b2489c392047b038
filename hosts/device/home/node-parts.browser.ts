/** Replaces `node-parts.ts` in browser bundles (see package.json), so that a page does not download them. */
export { loadOnDemand as loadNodeParts } from "./load.ts";
