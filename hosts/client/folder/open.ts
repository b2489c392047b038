/** Opens a client's stored session on disk, or in IndexedDB if the platform has no file system. */
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { onDisk } from "./on-disk.ts";
import { chooseStored } from "./choice.ts";
import type { FolderOptions } from "./choice.ts";
import type { StoredSession } from "./session.ts";
import type { Storage } from "./log.ts";
import { folderStorage as tabStorage, openFolder as openInTab } from "./open.browser.ts";

export function folderStorage(): Storage {
  return nodeModule("node:fs") === undefined ? tabStorage() : onDisk;
}

export function openFolder(options: FolderOptions): Promise<StoredSession> {
  return nodeModule("node:fs") === undefined ? openInTab(options) : chooseStored(onDisk, options);
}
