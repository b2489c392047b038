/** A client session in Node: a subfolder with a lock, and one file of checksummed records. */
import { fileError } from "../../../dsl/file-error.ts";
import { concatBytes } from "../../../runtime/crypto/hash.ts";
import { newerFormat } from "../../../runtime/format.ts";
import { writeWhole } from "../../../runtime/platform/files.ts";
import { fs, needed } from "../../../runtime/platform/node-host.ts";
import { encodeRecord, hasNewerRecord, readRecords } from "../../../runtime/ledger/store/record.ts";
import { lockFolder, nodeFileAccess as files } from "../../../runtime/platform/node/index.ts";
import { UNUSED_MS, alreadyOpen, damaged } from "./log.ts";
import type { SessionLog } from "./log.ts";

const LOG = "log";

export async function openDiskLog(given: string, key: string): Promise<SessionLog> {
  const folder = needed("node:path").resolve(given);
  const own = `${folder}/${key}`;
  const unusable = (error: unknown): Error =>
    fileError("Storage", `the session cannot be stored in ${given}`, error);
  let unlock: (() => void) | undefined;
  try {
    files.makeFolder(own);
    const release = (unlock = lockFolder(own, (holder) => alreadyOpen(holder, given)));
    const records = readLog(folder, key);
    removeUnused(folder, lastUse(own));
    return {
      records,
      write: async (added, isReplacement) => {
        try {
          write(own, added, isReplacement);
        } catch (error) {
          throw unusable(error);
        }
      },
      close: async (isRemoved) => (isRemoved ? remove(own, release) : release()),
    };
  } catch (error) {
    unlock?.();
    throw unusable(error);
  }
}

/** Cuts off a record that a crash left unfinished. Nothing depended on it yet. */
function readLog(folder: string, key: string): readonly Uint8Array[] {
  const own = `${folder}/${key}`;
  if (!files.list(own).includes(LOG)) return [];
  const bytes = files.read(`${own}/${LOG}`);
  if (hasNewerRecord(bytes)) throw newerFormat(`the stored ${key} in ${folder}`);
  const reading = readRecords(bytes);
  const records = reading.records.map(({ payload }) => payload);
  const isCut = reading.torn || reading.zeroFilledAt !== undefined;
  // The first record is never appended, so no crash cuts it.
  if (records.length === 0 || (reading.damaged > 0 && !isCut)) throw damaged(folder, key);
  if (isCut) write(own, records, true);
  return records;
}

function write(own: string, records: readonly Uint8Array[], isReplacement: boolean): void {
  const bytes = concatBytes(...records.map((record) => encodeRecord("state", record)));
  if (isReplacement) return writeWhole(files, own, LOG, bytes);
  files.append(`${own}/${LOG}`, bytes);
  files.sync(`${own}/${LOG}`);
}

function remove(own: string, unlock: () => void): void {
  try {
    fs().rmSync(`${own}/${LOG}`, { force: true });
    files.syncFolder(own);
    // Windows cannot remove an open file. Elsewhere the lock must last, or it could remove the next run's files.
    if (process.platform === "win32") unlock();
    fs().rmSync(own, { recursive: true });
  } finally {
    unlock();
  }
}

/** Taking the lock writes to its file, so the times all come from the file system's clock. */
function lastUse(own: string): number {
  return Math.max(0, ...files.list(own).map((name) => fs().statSync(`${own}/${name}`).mtimeMs));
}

function removeUnused(folder: string, now: number): void {
  for (const name of fs().readdirSync(folder)) {
    const other = `${folder}/${name}`;
    try {
      if (!/^session-[0-9a-f]{32}$/.test(name)) continue;
      if ((lastUse(other) || fs().statSync(other).mtimeMs) < now - UNUSED_MS)
        remove(other, lockFolder(other));
    } catch {
      // It is in use or gone, or the next run tries again.
    }
  }
}
