/** Opens a client's stored session on disk, or in IndexedDB if the platform has no file system. */
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { onDisk } from "./on-disk.ts";
import { chooseStored } from "./choice.ts";
import type { FolderOptions } from "./choice.ts";
import type { StoredSession } from "./session.ts";
import { openFolder as openInTab } from "./open.browser.ts";

export function openFolder(options: FolderOptions): Promise<StoredSession> {
  return nodeModule("node:fs") === undefined ? openInTab(options) : chooseStored(onDisk, options);
}
