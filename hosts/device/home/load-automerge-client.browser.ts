/** Replaces `network/load-automerge-client.ts` in browser bundles (see package.json). */
import type * as chunk from "./automerge-chunk.ts";

export function loadAutomergeClient(): Promise<typeof chunk> {
  return import("./automerge-chunk.ts");
}
