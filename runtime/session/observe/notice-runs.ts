/** Tells an observer when the run behind a notice has stopped. A role that is paused gives no last notice, and may end in another process. */
import { acrossCopies } from "../../../dsl/support/across-copies.ts";
import type { Notice } from "./notices.ts";

/** Each promise resolves when its run has ended or been paused. */
export const runEnds = /* @__PURE__ */ acrossCopies(
  "runEnds.1",
  new WeakMap<Notice, Promise<unknown>>(),
);
