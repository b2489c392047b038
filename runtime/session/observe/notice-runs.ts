/**
 * Lets an observer of notices (a role's progress reports) detect that the run which gave them has
 * stopped, for example to end its open tracing spans. A role that completes or aborts says so in a
 * last notice. A role whose host shuts down gives none, and may resume and end in another process.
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
