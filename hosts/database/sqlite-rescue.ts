/** Saves the commits of a connection whose files were moved or deleted. SQLite keeps using the files that it opened. */
import { renameSync, statSync, truncateSync } from "node:fs";
import type { BigIntStats } from "node:fs";
import * as v from "valibot";
import { connectSqlite } from "./sqlite-connection.ts";
import type { SqliteConnection } from "./sqlite-connection.ts";

/** The identities of the -wal and -shm files. That of a missing file is empty. */
export interface LogFiles {
  readonly log: string;
  readonly index: string;
}

/** Another program has written to a second log, and only one of the two logs could be kept. */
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

/** Acts only if the database is missing or empty. SQLite would then delete its log. */
export function setLogAside(path: string): void {
  const log = statsOf(`${path}-wal`);
  // The database comes second, because another process may be creating both.
  if (log === undefined || log.size === 0n || (statsOf(path)?.size ?? 0n) > 0n) return;
  const kept = `${path}-wal.${log.mtimeMs}`;
  renameSync(`${path}-wal`, kept);
  process.emitWarning(
    `${path} is missing or empty, so the store begins empty. Its latest writes are in ${kept}. To keep the data, stop this program, move the new database away with its -wal and -shm files, put yours back, and rename the kept log to ${path}-wal. Otherwise delete it.`,
    { code: "AURA_SQLITE_LOG_KEPT" },
  );
}

/** Whether a database that has replaced ours at `path` may have written to our log or its index. */
export function isLogTakenOver(path: string, opened: LogFiles): boolean {
  const database = statsOf(path);
  const { log, index } = logFilesOf(path);
  if (database === undefined) return false;
  if (log !== opened.log) return log !== "" && index === opened.index;
  return (statsOf(`${path}-wal`)?.mtimeNs ?? 0n) >= database.ctimeNs;
}

/** For a connection whose log or index was deleted. Unless the result is `busy`, it must not be used again. */
export function rescueLog(
  sqlite: SqliteConnection,
  path: string,
  opened: LogFiles,
): "saved" | "busy" | Conflict {
  const { log, index } = logFilesOf(path);
  // Another connection has indexed the same log, and may have added to it.
  if (log === opened.log && index !== "") return "saved";
  const hasSecondLog = log !== "" && log !== opened.log;
  if (hasSecondLog && !isIntact(sqlite)) return "keptTheirs";
  const [result] = sqlite.batch([["all", "PRAGMA wal_checkpoint(FULL)", []]]);
  if (!v.is(completeCheckpoint, result)) return "busy";
  sqlite.batch([["exec", "PRAGMA wal_checkpoint(TRUNCATE)"]]);
  if (!hasSecondLog || result[0].log === 0 || statSync(`${path}-wal`).size === 0) return "saved";
  // Its pages were made from an older state, and would damage the database.
  truncateSync(`${path}-wal`);
  return "keptOurs";
}

/** The last connection to close checkpoints by its own index and deletes the log, unless it is read-only. */
export function closeWithoutCheckpoint(sqlite: SqliteConnection, path: string): void {
  const last = connectSqlite(path, "mode=ro");
  try {
    last.batch([["exec", "PRAGMA schema_version"]]);
  } catch {
    // A stale index can fail the read, which has taken its lock by then.
  }
  sqlite.close();
  last.close();
}

/** Checks the file together with the connection's log, which is what a checkpoint would leave. */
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
