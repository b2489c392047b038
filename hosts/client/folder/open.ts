/** Opens a stored session. Node imports this code statically, so that no real time passes under a virtual clock. */
import { nodeModule } from "../../../runtime/platform/node-module.ts";
import { openDiskLog } from "./on-disk.ts";
import { openStored } from "./session.ts";
import type { StoredSession, StoredSessionOptions } from "./session.ts";
import { openTabLog } from "./in-tab.ts";

export function openFolder(options: StoredSessionOptions): Promise<StoredSession> {
  return openStored(nodeModule("node:fs") === undefined ? openTabLog : openDiskLog, options);
}
