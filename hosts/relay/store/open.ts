/** Opens the database that the options name. Each driver is loaded on demand. */
import { existsSync, statSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { fileError } from "../../../dsl/errors/file-error.ts";
import { FORMAT_FILE, refuseNewerFolder } from "../../../runtime/ledger/store/folder-format.ts";
import { nodeFiles } from "../../../runtime/platform/node-files.ts";
import { checkStoreFolder } from "../../../runtime/platform/store-location.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { isPostgresUrl } from "../../database/connection.ts";
import { isConnectionString } from "../../database/connection-string.ts";
import { withDriver } from "../../database/driver.ts";
import type { Database, DatabaseUse } from "./database.ts";

export const SQLITE_FILE = "relay.db";

/**
 * Opens PostgreSQL if `url` is given, and otherwise SQLite in `folder`.
 * @param clock counts milliseconds, for the deadlines of database calls
 */
export async function openDatabase(
  folder: string,
  url: string | undefined,
  clock: TimeSource,
  use: DatabaseUse = "manage",
): Promise<Database> {
  requireFolder(folder);
  if (url !== undefined && !isPostgresUrl(url)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the database URL does not begin with postgres://",
      todo: "Use postgres://user:password@host/database, or omit it to use SQLite in the relay's folder",
    });
  }
  // Any file counts, since the oldest releases' folders have no database file.
  if (use === "serve" && url === undefined)
    checkStoreFolder("the relay's folder", folder, () => true);
  const oldDocuments = join(folder, "documents");
  try {
    if (existsSync(join(folder, FORMAT_FILE))) refuseNewerFolder(nodeFiles, folder);
    if (url !== undefined) {
      const { openPostgres } = await withDriver("pg", import("./postgres.ts"));
      return { ...(await openPostgres(url, clock, use)), oldDocuments };
    }
    nodeFiles.makeFolder(folder);
    const { openSqlite } = await withDriver("libsql", import("./sqlite.ts"));
    const access = use === "serve" ? use : "manage";
    return { ...(await openSqlite(resolve(folder, SQLITE_FILE), clock, access)), oldDocuments };
  } catch (error) {
    throw fileError("Storage", `the relay cannot use ${folder}`, error);
  }
}

/**
 * Throws if `folder` is a database URL or file, which are often passed by mistake. The error does
 * not quote a URL, because it may hold a password.
 */
export function requireFolder(folder: string, cwd = "."): void {
  if (typeof folder !== "string")
    throw notFolder("is not given as a string", "Pass its path. For a file URL, use fileURLToPath");
  const path = resolve(cwd, folder);
  // Accept any existing folder even if its name looks like a URL, since the oldest releases'
  // folders have no database file to recognise them by.
  if (isConnectionString(folder, ".", cwd))
    throw notFolder(
      "is a database URL",
      "Pass it as database (--database) if it begins with postgres://. For SQLite, pass the plain path of a folder",
    );
  if (basename(folder) === SQLITE_FILE && existsSync(path) && statSync(path).isFile())
    throw notFolder(`${folder} is a database file`, "Pass the folder that it is in");
}

function notFolder(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Storage", what: `the relay's folder ${what}`, todo });
}
