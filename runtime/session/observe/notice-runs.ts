/**
 * Lets an observer detect that the run behind a notice has stopped. A paused role gives no last
 * notice, and may end in another process.
 */
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import type { Notice } from "./notices.ts";

/**
 * Maps each progress notice to a promise that resolves when the run that gave it has ended or been
 * paused.
 */
export const runEnds = /* @__PURE__ */ acrossCopies(
  "runEnds.1",
  new WeakMap<Notice, Promise<unknown>>(),
);
