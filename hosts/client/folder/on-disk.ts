/**
 * Stores client sessions in Node. Each has a subfolder with a lock and one file of checksummed
 * records.
 */
import { fileError } from "../../../dsl/errors/file-error.ts";
import { joinBytes } from "../../../runtime/crypto/hash.ts";
import { RecordFile, readRecords } from "../../../runtime/ledger/store/record-file.ts";
import { fs, requireNodeModule } from "../../../runtime/platform/node-host.ts";
import { encodeRecord } from "../../../runtime/ledger/store/record.ts";
import { lockFolder, nodeFileAccess as files } from "../../../runtime/platform/node/index.ts";
import { checkStoreFolder } from "../../../runtime/platform/store-location.ts";
import { isAbandoned } from "./expiry.ts";
import { alreadyOpen, damaged } from "./log.ts";
import type { SessionLog, Storage } from "./log.ts";

const LOG = "log";
const KEY = /^(session-[0-9a-f]{32}(-\d+)?(\.[0-9a-f]{32})?|orphan(-[0-9a-f]{32}){2})$/;

export const onDisk: Storage = {
  open: openDiskLog,
  keys: async (folder) => {
    try {
      return fs().existsSync(folder) ? keysIn(folder) : [];
    } catch (error) {
      throw unusable(folder, error);
    }
  },
};

function keysIn(folder: string): readonly string[] {
  return fs()
    .readdirSync(folder)
    .filter((name) => KEY.test(name));
}

function unusable(folder: string, error: unknown): Error {
  return fileError("Storage", `the session cannot be stored in ${folder}`, error);
}

async function openDiskLog(given: string, key: string): Promise<SessionLog> {
  const folder = requireNodeModule("node:path").resolve(given);
  const sessionFolder = `${folder}/${key}`;
  checkStoreFolder("the option folder", given, (name) => KEY.test(name));
  let unlock: (() => void) | undefined;
  try {
    files.makeFolder(sessionFolder);
    const release = (unlock = lockFolder(sessionFolder, (holder) => alreadyOpen(holder, given)));
    const file = new RecordFile(files, sessionFolder, LOG);
    const found = files.list(sessionFolder).includes(LOG)
      ? file.recover(`the stored ${key} in ${folder}`)
      : undefined;
    if (found?.isDamaged === true) throw damaged(folder, key);
    removeUnused(folder, lastUse(sessionFolder));
    return {
      records: found?.payloads ?? [],
      write: async (added, isReplacement) => {
        try {
          const bytes = joinBytes(added.map((record) => encodeRecord("state", record)));
          if (isReplacement) file.replace(bytes);
          else file.append(bytes);
        } catch (error) {
          throw unusable(given, error);
        }
      },
      close: async (isRemoved) => (isRemoved ? remove(sessionFolder, release) : release()),
    };
  } catch (error) {
    unlock?.();
    throw unusable(given, error);
  }
}

function remove(sessionFolder: string, unlock: () => void): void {
  try {
    fs().rmSync(`${sessionFolder}/${LOG}`, { force: true });
    files.syncFolder(sessionFolder);
    // Windows cannot remove an open file, so unlock first there. Elsewhere keep the lock, or this
    // call could delete the next run's files.
    if (process.platform === "win32") unlock();
    fs().rmSync(sessionFolder, { recursive: true });
  } finally {
    unlock();
  }
}

/**
 * Returns the latest modification time in a session's folder. Taking the lock writes a file, so for
 * an open session this is the file system's current time.
 */
function lastUse(sessionFolder: string): number {
  return Math.max(
    0,
    ...files.list(sessionFolder).map((name) => fs().statSync(`${sessionFolder}/${name}`).mtimeMs),
  );
}

/** Deletes the folder's sessions that are unlocked and abandoned. */
function removeUnused(folder: string, now: number): void {
  for (const name of keysIn(folder)) {
    const other = `${folder}/${name}`;
    try {
      const unusedMs = now - (lastUse(other) || fs().statSync(other).mtimeMs);
      if (isAbandoned(unusedMs, () => recordsIn(other))) remove(other, lockFolder(other));
    } catch {
      // The session is locked or already gone. Any other failure is retried by the next run.
    }
  }
}

/** Reads another session's log. It takes no lock, because that would count as a use. */
function recordsIn(sessionFolder: string): readonly Uint8Array[] {
  if (!files.list(sessionFolder).includes(LOG)) return [];
  return readRecords(files.read(`${sessionFolder}/${LOG}`)).records.map(({ payload }) => payload);
}
