/** Replaces `load-calls.ts` in browser bundles (see package.json): a page whose calls have neither option never downloads them. */
import type * as calls from "./call-options.ts";

export function loadCallOptions(): Promise<typeof calls> {
  return import("./call-options.ts");
}
