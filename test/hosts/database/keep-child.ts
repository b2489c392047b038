/** Saves tests that restart many servers from starting SQLite's child process each time. */
import { devNull } from "node:os";
import { connectSqlite } from "../../../hosts/database/sqlite-connection.ts";
import type { SqliteConnection } from "../../../hosts/database/sqlite-connection.ts";

let idle: SqliteConnection | undefined;

/** Holds a connection that is never used or closed, so that no other is the child's last. */
export function keepSqliteChild(): void {
  if (idle?.isOpen() !== true) idle = connectSqlite(devNull);
}
