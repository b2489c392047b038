/** Opens a stored session in the file system or, without one, in the browser's database. */
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { openDiskLog } from "./on-disk.ts";
import { openStored } from "./session.ts";
import type { StoredSession, StoredSessionOptions } from "./session.ts";
import { openTabLog } from "./in-tab.ts";

export function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  return openStored(nodeModule("node:fs") === undefined ? openTabLog : openDiskLog, options);
}
