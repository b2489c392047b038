/**
 * Opens a session store read-only, for `aura sessions`. Unlike a server, it creates nothing. Each
 * driver is loaded on demand.
 */
import { statSync } from "node:fs";
import { join } from "node:path";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { wallClock } from "../../../runtime/time/wall-clock.ts";
import { isPostgresUrl } from "../../database/connection.ts";
import type { DatabaseConnection } from "../../database/connection.ts";
import { withDriver } from "../../database/driver.ts";
import { retentionQueries } from "./retention-queries.ts";
import { SERVER, SQLITE_FILE } from "./session-database.ts";
import { sessionQueries } from "./session-queries.ts";
import type { SessionTables } from "./session-tables.ts";

const OWNER = { ...SERVER, subject: "this command cannot read the session store" };

/**
 * Connects to an existing store for reading.
 * @param store a folder, or a PostgreSQL URL
 */
export async function openReadOnly(store: string): Promise<DatabaseConnection> {
  const clock = wallClock({ epochMs: 1 });
  if (isPostgresUrl(store)) {
    const { postgresReader } = await withDriver("pg", import("./postgres-reader.ts"));
    return postgresReader(store, clock, OWNER);
  }
  const path = databaseIn(store);
  const { sqliteReader } = await withDriver("libsql", import("../../database/sqlite-reader.ts"));
  return sqliteReader(path, clock, OWNER);
}

function databaseIn(folder: string): string {
  const path = join(folder, SQLITE_FILE);
  const lenient = { throwIfNoEntry: false } as const;
  try {
    if (
      statSync(folder, lenient)?.isDirectory() === true &&
      statSync(path, lenient)?.isFile() === true
    )
      return path;
  } catch (error) {
    throw fileError("Storage", `${OWNER.subject} ${folder}`, error);
  }
  throw new ProtocolError({
    code: "InvalidInput",
    what: `there is no session store in ${folder}`,
    todo: "Pass the store option of serve: the folder that holds sessions.db, or a postgres:// URL",
  });
}

/**
 * Returns a service's tables, with every write refused.
 * @param service the service's hashed name, as stored in the tables
 */
export function readOnlyTables(
  { query, close }: DatabaseConnection,
  service: string,
): SessionTables {
  const writes = {
    write: refuseWrite,
    delete: refuseWrite,
    truncate: refuseWrite,
    expire: refuseWrite,
  };
  return {
    ...sessionQueries(query, service),
    ...retentionQueries(query, service),
    ...writes,
    service,
    isShared: true,
    opening: "",
    close,
  };
}

function refuseWrite(): never {
  throw new TypeError("the session store is open for reading only");
}
