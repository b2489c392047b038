/** Implements the session tables in a SQLite file, which only one process can serve at a time. */
import { join } from "node:path";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { sqliteError } from "../../database/sqlite-errors.ts";
import { SqliteFile, targetOf } from "../../database/sqlite-file.ts";
import { lockForServing } from "../../database/sqlite-lock.ts";
import { createTables } from "../../database/tables.ts";
import { IS_EXPIRED } from "./retention-queries.ts";
import {
  DELETE_SESSION,
  INSERT_VERSION,
  SELECT_VERSION,
  SERVER,
  SQLITE_FILE,
  refuseNewerSchema,
  tables,
} from "./session-database.ts";
import type { SessionDatabase, WritesListener } from "./session-database.ts";
import { DELETED } from "./session-tables.ts";
import { SqliteWrites } from "./sqlite-writes.ts";

const TRIGGER = `
  CREATE TRIGGER aura_session_delete AFTER DELETE ON aura_sessions BEGIN
    DELETE FROM aura_session_log WHERE service = OLD.service AND id = OLD.id;
    DELETE FROM aura_session_seats WHERE service = OLD.service AND id = OLD.id;
  END;`;
const HAS_SETTINGS = "SELECT 1 FROM sqlite_schema WHERE name = 'aura_session_settings'";
const DELETE_EXPIRED = `
  DELETE FROM aura_sessions WHERE rowid IN (
    SELECT rowid FROM aura_sessions WHERE ${IS_EXPIRED} LIMIT $3)`;
/** The approximate number of rows that a session has in all tables. */
const SESSION_ROWS = 10;

/**
 * Locks and opens a folder's database. After secrets or sessions have been erased, `shrink` also
 * truncates the write-ahead log, which still holds copies of them.
 */
export async function openSqliteSessions(
  folder: string,
  clock: TimeSource,
  listener: WritesListener,
): Promise<SessionDatabase> {
  const path = targetOf(join(folder, SQLITE_FILE));
  const unlock = await lockForServing(path, clock, SERVER);
  const file = await openFile(path, clock).catch((error: unknown) => {
    unlock();
    throw sqliteError(SERVER, path, error);
  });
  const writes = new SqliteWrites(file, clock);
  let hasErased = false;
  return {
    isShared: false,
    query: (sql, parameters) => file.query(sql, parameters),
    write: async (writer, write) => {
      if (!(await writes.add(writer.service, write))) return false;
      hasErased ||= write.erasesSecrets;
      listener.onWrite(writer, write.id, write.version);
      return true;
    },
    delete: async (writer, id, stamp) => {
      // Pause first, so that a loop of deletions does not block the event loop.
      await file.nextBatch();
      const changes = await file.write(() =>
        file.run(DELETE_SESSION, [writer.service, id, Buffer.from(stamp)]),
      );
      if (changes === 0) return false;
      hasErased = true;
      listener.onWrite(writer, id, DELETED);
      return true;
    },
    deleteExpired: async (service, mark) => {
      const limit = Math.ceil((await file.nextBatch()) / SESSION_ROWS);
      const changes = await file.write(() => file.run(DELETE_EXPIRED, [service, mark, limit]));
      hasErased ||= changes > 0;
      return changes >= limit;
    },
    shrink: async () => {
      await file.shrink(false);
      if (!hasErased) return;
      hasErased = false;
      await file.truncateFiles();
    },
    close: async () => {
      const closing = file.close();
      unlock();
      await closing;
    },
  };
}

/**
 * Opens the database, and creates its tables if needed. An existing one is only read, so that it
 * opens even on a full disk.
 */
async function openFile(path: string, clock: TimeSource): Promise<SqliteFile> {
  const file = new SqliteFile(path, clock, SERVER);
  const hasTables = (): boolean => {
    if (file.all(HAS_SETTINGS).length === 0) return false;
    const [stored] = file.all(SELECT_VERSION);
    refuseNewerSchema(stored);
    return stored !== undefined;
  };
  try {
    await file.configure("serve", "PRAGMA secure_delete = ON");
    if (!(await file.read(hasTables)))
      await file.write(() =>
        file.exec(`${createTables(tables("TEXT", "BLOB"))}; ${INSERT_VERSION}; ${TRIGGER}`),
      );
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}
