/** Replaces `folder-open.ts` in browser bundles (see package.json): a page without a folder never downloads its code. */
import type { StoredSession, StoredSessionOptions } from "./folder-session.ts";

export async function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  const { openStored, openTabLog } = await import("./folder-on-demand.ts");
  return openStored(openTabLog, options);
}
