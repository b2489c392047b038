/** Replaces `load.ts` in browser bundles (see package.json): a page whose roles have no `undo` never downloads it. */
import type * as undoing from "./undoing.ts";

export function loadUndoing(): Promise<typeof undoing> {
  return import("./undoing.ts");
}
