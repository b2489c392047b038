/** Loads the client for Automerge relays at first use. Browser bundles replace this file (see package.json). */
import type * as client from "./automerge-client.ts";

export function loadAutomergeClient(): Promise<Pick<typeof client, "connectAutomerge">> {
  return import("./automerge-client.ts");
}
