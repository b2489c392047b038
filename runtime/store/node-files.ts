/** Node's file system with its folder lock, which a page never needs. */
import type { Files } from "./files.ts";
import { lockFolder } from "./folder-lock.ts";
import { nodeFileAccess } from "./node-file-access.ts";
import { openFolder } from "./open.ts";
import type { OpenLedger, OpenLedgerOptions } from "./open.ts";

export const nodeFiles: Files = Object.freeze({ ...nodeFileAccess, lock: lockFolder });

/**
 * Opens the ledger in a folder of the disk, as {@link openFolder} does.
 *
 * @throws ProtocolError as there
 */
export function openLedger(folder: string, options: OpenLedgerOptions): OpenLedger {
  return openFolder(nodeFiles, folder, options);
}
