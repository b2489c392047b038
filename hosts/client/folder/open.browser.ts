/** Replaces `open.ts` in browser bundles (see package.json), because a page has no file system. */
import { inTab } from "./in-tab.ts";
import { chooseStored } from "./choice.ts";
import type { FolderOptions } from "./choice.ts";
import type { StoredSession } from "./session.ts";

export function openFolder(options: FolderOptions): Promise<StoredSession> {
  return chooseStored(inTab, options);
}
