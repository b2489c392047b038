/** Replaces `folder-open.ts` in browser bundles (see package.json): a page without a folder never downloads its code. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { StoredSession, StoredSessionOptions } from "./session.ts";

export async function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  const { openStored, openTabLog } = await import("./on-demand.ts").catch((cause: unknown) => {
    throw new ProtocolError({
      code: "Storage",
      what: "the code for folder did not load",
      todo: "Reload the page",
      cause,
    });
  });
  return openStored(openTabLog, options);
}
