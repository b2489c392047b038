/**
 * Reads a SQLite database while another process may be serving it, without creating or changing any
 * file.
 */
import { accessSync, constants, existsSync, statSync } from "node:fs";
import Sqlite from "libsql";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS, pause } from "./connection.ts";
import type { DatabaseConnection } from "./connection.ts";
import { unusable } from "./owner.ts";
import type { DatabaseOwner } from "./owner.ts";
import { isTransientForReader, sqliteError } from "./sqlite-errors.ts";
import { targetOf } from "./sqlite-file.ts";
import { sqliteUri } from "./sqlite-uri.ts";

const RETRY_MS = 20;

/**
 * The URI parameter for each state of the write-ahead log (-wal) and its index (-shm). Plain
 * `mode=ro` would create a missing log and index, which the server's user might then be unable to
 * write. See https://www.sqlite.org/uri.html
 * - `shared`: both exist, so a server may be running. Use its index without writing to it.
 * - `withoutLog`: the log is missing or empty. Read only the main file.
 * - `withoutIndex`: a log has content but no index. Build a private index in memory.
 */
const MODES = {
  shared: "readonly_shm=1",
  withoutLog: "immutable=1",
  withoutIndex: "vfs=unix-none",
} as const;

interface FileState {
  readonly mode: keyof typeof MODES;
  /** A fingerprint of the database's files. When it changes, the connection must be reopened. */
  readonly stamp: string;
}

/**
 * Returns a read-only connection, whose queries take PostgreSQL-style placeholders such as `$1`. If
 * a server starts or stops during a query, the result may be inconsistent, so the query is repeated
 * on a new connection.
 */
export function sqliteReader(
  file: string,
  clock: TimeSource,
  owner: DatabaseOwner,
): DatabaseConnection {
  const path = targetOf(file);
  let open: { readonly sqlite: Sqlite.Database; readonly stamp: string } | undefined;
  const close = (): void => {
    open?.sqlite.close();
    open = undefined;
  };
  const query: DatabaseConnection["query"] = async (sql, parameters = []) => {
    for (const deadline = clock.epoch() + DEADLINE_MS; clock.epoch() < deadline;) {
      const { mode, stamp } = stateOf(path);
      try {
        open ??= { sqlite: connect(path, mode), stamp };
        const rows = open.sqlite.prepare(sql.replaceAll("$", "?")).all([...parameters]);
        if (stateOf(path).stamp === open.stamp) return rows;
      } catch (error) {
        const areFilesUnchanged = stateOf(path).stamp === (open?.stamp ?? stamp);
        if (areFilesUnchanged && !isTransientForReader(error))
          throw sqliteError(owner, path, error);
      }
      close();
      await pause(clock, RETRY_MS);
    }
    throw unusable(owner, path, { what: "another program keeps it busy", todo: "Try again" });
  };
  return { isShared: true, query, close: async () => close() };
}

function connect(path: string, mode: FileState["mode"]): Sqlite.Database {
  for (const each of [path, `${path}-wal`, `${path}-shm`].filter(existsSync))
    accessSync(each, constants.R_OK);
  const sqlite = new Sqlite(sqliteUri(path, "mode=ro", MODES[mode]), { timeout: 0 });
  // Exclusive locking mode keeps the WAL index in memory. It blocks nobody, because the `unix-none`
  // VFS takes no locks.
  if (mode === "withoutIndex") sqlite.exec("PRAGMA locking_mode = EXCLUSIVE");
  return sqlite;
}

/**
 * Chooses the read mode from the files that exist. Without a WAL index no server is running, but
 * one may start during a read, which the stamp detects.
 */
function stateOf(path: string): FileState {
  const [main, log, index] = ["", "-wal", "-shm"].map((end) =>
    statSync(path + end, { throwIfNoEntry: false }),
  );
  // Open an empty database as immutable, or SQLite would delete its log.
  if (main?.size === 0) return { mode: "withoutLog", stamp: "empty" };
  if (log !== undefined && index !== undefined) return { mode: "shared", stamp: `${index.ino}` };
  const mode = (log?.size ?? 0) === 0 ? "withoutLog" : "withoutIndex";
  return { mode, stamp: `${main?.mtimeMs} ${log?.mtimeMs}` };
}
