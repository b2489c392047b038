/** Code that a page loads when it first passes a folder. */
export { openStored } from "./session.ts";
export { openTabLog } from "./in-tab.ts";
// Already loaded. Naming it here keeps a client's first load in one chunk, which compresses better than two.
export { connect } from "../index.ts";
