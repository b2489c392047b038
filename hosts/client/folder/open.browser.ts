/** Replaces `open.ts` in browser bundles (see package.json). A page has no file system. */
import { openTabLog } from "./in-tab.ts";
import { openStored } from "./session.ts";
import type { StoredSession, StoredSessionOptions } from "./session.ts";

export function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  return openStored(openTabLog, options);
}
