/** Code that a client loads when it makes its first receipt. */
export { makeFixedReceipt } from "../../runtime/receipt/make.ts";
// Already loaded. Naming it here keeps a client's first load in one chunk, which compresses better than two.
export { connect } from "./index.ts";
