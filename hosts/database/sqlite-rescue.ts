/**
 * Saves the commits of a SQLite connection whose files were moved or deleted. SQLite does not
 * notice that, and keeps writing to the files that it opened. "The log" is the write-ahead log
 * (-wal), and "the index" is its shared-memory index (-shm).
 */
import { renameSync, statSync, truncateSync } from "node:fs";
import type { BigIntStats } from "node:fs";
import * as v from "valibot";
import type { SqliteConnection } from "./sqlite-connection.ts";
import { warn } from "../../runtime/warning.ts";

/** The identities (device and inode) of the -wal and -shm files, or "" for a missing file. */
export interface LogFiles {
  readonly log: string;
  readonly index: string;
}

/**
 * The outcome when our write-ahead log was deleted and another program then wrote to a new one.
 * Only one log can be kept: `keptOurs` discards that program's commits, and `keptTheirs` may lose
 * ours.
 */
export type Conflict = "keptOurs" | "keptTheirs";

const completeCheckpoint = v.tuple([v.object({ busy: v.literal(0), log: v.number() })]);
const intact = v.tuple([v.object({ integrity_check: v.literal("ok") })]);

export function identityOf(path: string): string {
  const stats = statsOf(path);
  return stats === undefined ? "" : `${stats.dev} ${stats.ino}`;
}

export function logFilesOf(path: string): LogFiles {
  return { log: identityOf(`${path}-wal`), index: identityOf(`${path}-shm`) };
}

/**
 * Renames the write-ahead log of a missing or empty database, which SQLite would otherwise delete.
 */
export function setLogAside(path: string): void {
  const log = statsOf(`${path}-wal`);
  // Stat the database after the log, because another process may be creating both.
  if (log === undefined || log.size === 0n || (statsOf(path)?.size ?? 0n) > 0n) return;
  const kept = `${path}-wal.${log.mtimeMs}`;
  renameSync(`${path}-wal`, kept);
  warn(
    `${path} is missing or empty, so the store begins empty. Its latest writes are in ${kept}. To keep the data, stop this program, move the new database away with its -wal and -shm files, put yours back, and rename the kept log to ${path}-wal. Otherwise delete it.`,
    { code: "AURA_SQLITE_LOG_KEPT" },
  );
}

/**
 * Returns true if a database that replaced ours at `path` may have written to our log or its index.
 * Checkpointing could then copy that database's pages into ours.
 */
export function isLogTakenOver(path: string, opened: LogFiles): boolean {
  const database = statsOf(path);
  const { log, index } = logFilesOf(path);
  if (database === undefined) return false;
  // The other database has a log of its own, so the only risk is a shared index.
  if (log !== opened.log) return log !== "" && index === opened.index;
  // The log is still ours. Suspect any write to it since the other database was put in place.
  return (statsOf(`${path}-wal`)?.mtimeNs ?? 0n) >= database.ctimeNs;
}

/**
 * Checkpoints the commits of a connection whose log or index was deleted. Unless the result is
 * `busy`, the connection must not be used again.
 * @returns `saved` if no commit is lost, `busy` if the checkpoint could not finish, or the
 * `Conflict` if another program has written to a new log
 * @param opened the files that the connection has open
 */
export function rescueLog(
  sqlite: SqliteConnection,
  path: string,
  opened: LogFiles,
): "saved" | "busy" | Conflict {
  const { log, index } = logFilesOf(path);
  // Another connection has built a new index for the same log and may have appended to it, so leave
  // the log alone.
  if (log === opened.log && index !== "") return "saved";
  const hasSecondLog = log !== "" && log !== opened.log;
  // Our log no longer fits the main file, so checkpointing it would cause damage.
  if (hasSecondLog && !isIntact(sqlite)) return "keptTheirs";
  const [result] = sqlite.batch([["all", "PRAGMA wal_checkpoint(FULL)", []]]);
  if (!v.is(completeCheckpoint, result)) return "busy";
  sqlite.batch([["exec", "PRAGMA wal_checkpoint(TRUNCATE)"]]);
  if (!hasSecondLog || result[0].log === 0 || statSync(`${path}-wal`).size === 0) return "saved";
  // Empty the other program's log. Its pages are based on an older state, and would corrupt the
  // database.
  truncateSync(`${path}-wal`);
  return "keptOurs";
}

/**
 * Closes a connection without a checkpoint. The last connection to close would checkpoint from its
 * own index and delete the log, so a read-only connection is held open to be the last.
 */
export function closeWithoutCheckpoint(sqlite: SqliteConnection): void {
  const last = sqlite.another("mode=ro");
  try {
    last.batch([["exec", "PRAGMA schema_version"]]);
  } catch {
    // The read can fail on a stale -shm file, but by then it has taken the lock that is needed.
  }
  void Promise.allSettled([sqlite.close(), last.close()]);
}

/**
 * Runs an integrity check on the file together with the connection's log, which is the state that a
 * checkpoint would leave.
 */
function isIntact(sqlite: SqliteConnection): boolean {
  try {
    sqlite.batch([["exec", "PRAGMA shrink_memory"]]);
    return v.is(intact, sqlite.batch([["all", "PRAGMA integrity_check(1)", []]])[0]);
  } catch {
    return false;
  }
}

function statsOf(path: string): BigIntStats | undefined {
  try {
    return statSync(path, { bigint: true });
  } catch {
    return undefined;
  }
}
