/** Replaces `load-failover.ts` in browser bundles (see package.json). */
import type * as failover from "./failover.ts";

export function loadFailover(): Promise<typeof failover> {
  return import("./failover.ts");
}
