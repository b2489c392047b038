/** Opens a stored session. Node imports this code statically, so that no real time passes under a virtual clock. */
import { nodeModule } from "../../../runtime/node-module.ts";
import { openDiskLog } from "./folder-on-disk.ts";
import { openStored } from "./folder-session.ts";
import type { StoredSession, StoredSessionOptions } from "./folder-session.ts";
import { openTabLog } from "./folder-in-tab.ts";

export function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  return openStored(nodeModule("node:fs") === undefined ? openTabLog : openDiskLog, options);
}
