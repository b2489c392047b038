/** Opens the database that the options name. Each driver is loaded on demand. */
import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { ProtocolError } from "../../../dsl/errors.ts";
import { fileError } from "../../../dsl/file-error.ts";
import { FORMAT_FILE, refuseNewerFolder } from "../../../runtime/store/folder-format.ts";
import { nodeFiles } from "../../../runtime/store/node-files.ts";
import type { TimeSource } from "../../../runtime/time/time-source.ts";
import type { Database } from "./database.ts";

export const SQLITE_FILE = "relay.db";

/**
 * @param clock counts milliseconds, for the deadlines of database calls
 * @param use only one process at a time may `serve` from a SQLite folder
 */
export async function openDatabase(
  folder: string,
  url: string | undefined,
  clock: TimeSource,
  use: "serve" | "manage" = "manage",
): Promise<Database> {
  if (url !== undefined && !/^postgres(?:ql)?:\/\//.test(url)) {
    throw new ProtocolError({
      code: "InvalidInput",
      what: "the database URL does not begin with postgres://",
      todo: "Use postgres://user:password@host/database, or omit it to use SQLite in the relay's folder",
    });
  }
  try {
    if (existsSync(join(folder, FORMAT_FILE))) refuseNewerFolder(nodeFiles, folder);
    if (url !== undefined) return await (await import("./postgres.ts")).openPostgres(url, clock);
    nodeFiles.makeFolder(folder);
    const { openSqlite } = await import("./sqlite.ts");
    return await openSqlite(resolve(folder, SQLITE_FILE), clock, use);
  } catch (error) {
    throw fileError("Storage", `the relay cannot use ${folder}`, error);
  }
}
