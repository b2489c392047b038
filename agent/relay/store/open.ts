/** Opens the database that the options name. Each driver is loaded on demand. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { ProtocolError } from "../../../dsl/errors.ts";
import { FORMAT_FILE, refuseNewerFolder } from "../../../runtime/store/folder-format.ts";
import { nodeFiles } from "../../../runtime/store/node-files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import { databaseError } from "./database.ts";
import type { Database } from "./database.ts";

export const SQLITE_FILE = "relay.db";

export async function openDatabase(
  folder: string,
  url: string | undefined,
  time: TimeSource,
): Promise<Database> {
  if (url !== undefined && !/^postgres(?:ql)?:\/\//.test(url)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the database URL does not begin with postgres://",
      todo: "Use postgres://user:password@host/database, or omit it to use SQLite in the relay's folder",
    });
  }
  if (existsSync(join(folder, FORMAT_FILE))) refuseNewerFolder(nodeFiles, folder);
  try {
    if (url !== undefined) return await (await import("./postgres.ts")).openPostgres(url, time);
    nodeFiles.makeFolder(folder);
    return (await import("./sqlite.ts")).openSqlite(resolve(folder, SQLITE_FILE));
  } catch (error) {
    throw databaseError(error);
  }
}
