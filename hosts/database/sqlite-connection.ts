/**
 * Opens a SQLite connection in a child process (see sqlite-process.ts), or in this process if a
 * child is unnecessary or cannot be started.
 */
import { basename } from "node:path";
import Sqlite from "libsql";
import * as v from "valibot";
import { acrossCopies } from "../../dsl/support/across-copies.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { requireNodeModule } from "../../runtime/platform/node-host.ts";
import { SqliteProcess } from "./sqlite-process.ts";
import { sqliteUri } from "./sqlite-uri.ts";

/**
 * An SQL statement and how to run it. `all` returns the rows, and `run` the number of changed rows.
 * `exec` takes several statements, and no parameters.
 */
export type Statement = readonly [
  kind: "exec" | "all" | "run",
  sql: string,
  parameters?: readonly unknown[],
];

/**
 * A synchronous SQLite connection. Calls never wait for a lock, since that would block the event
 * loop.
 */
export interface SqliteConnection {
  /**
   * True if the database can be opened again after this connection closes. It is false for an
   * in-process connection, because libsql keeps its files open after closing, and a new connection
   * would share its stale WAL index.
   */
  readonly canReopen: boolean;
  readonly isOpen: () => boolean;
  /** Runs statements in order and returns their results, stopping at the first error. */
  readonly batch: (statements: readonly Statement[]) => unknown[];
  /**
   * Rolls back the open transaction. Does nothing if SQLite has already rolled back, as it does on
   * a full disk.
   */
  readonly rollBack: () => void;
  readonly close: () => void;
}

const results = v.array(v.unknown());
/**
 * Holds the one child process, which all loaded copies of this package share. `"none"` means that
 * SQLite runs in this process.
 */
const shared = acrossCopies<{ child?: SqliteProcess | "none" }>("sqlite-process.1", {});

/**
 * Opens a connection with these SQLite URI parameters. Starts a new child process if the shared one
 * has ended.
 */
export function connectSqlite(path: string, ...parameters: readonly string[]): SqliteConnection {
  const uri = sqliteUri(path, ...parameters);
  const child = (shared.child ??= firstChild());
  if (child === "none") return inThisProcess(uri);
  try {
    return inChild(child, uri);
  } catch (error) {
    if (child.isRunning) throw error;
    shared.child = new SqliteProcess(driverPath());
    return inChild(shared.child, uri);
  }
}

/**
 * Starts the child process that all connections share, or returns `"none"` if SQLite is to run in
 * this process.
 */
function firstChild(): SqliteProcess | "none" {
  // Windows needs no child process, because its locks belong to a handle. In Electron or a packaged
  // program, spawning `execPath` would start the application again.
  if (process.platform === "win32" || !/^node(?:js)?[-\d.]*$/.test(basename(process.execPath)))
    return "none";
  try {
    return new SqliteProcess(driverPath());
  } catch (error) {
    process.emitWarning(
      `SQLite runs in this process, because its own did not start: ${errorMessage(error)}. Open or copy the store's files only from another process.`,
      { code: "AURA_SQLITE_IN_PROCESS" },
    );
    return "none";
  }
}

/**
 * Returns the path of libsql's main file. The module cache is searched first, because in a bundle
 * `import.meta.url` may be missing or refer to the build machine.
 */
function driverPath(): string {
  const { createRequire } = requireNodeModule("node:module");
  const loaded = Object.values(createRequire(process.execPath).cache);
  return (
    loaded.find((module) => module?.exports === Sqlite)?.filename ??
    createRequire(import.meta.url).resolve("libsql")
  );
}

function inChild(child: SqliteProcess, uri: string): SqliteConnection {
  const id = Number(child.call("open", 0, uri));
  let isClosed = false;
  return {
    canReopen: true,
    isOpen: () => !isClosed && child.isRunning,
    batch: (statements) => v.parse(results, child.call("batch", id, statements)),
    rollBack: () => void child.call("rollBack", id),
    close: () => {
      if (isClosed) return;
      isClosed = true;
      try {
        child.call("close", id);
      } catch (error) {
        if (child.isRunning) throw error;
      }
    },
  };
}

function inThisProcess(uri: string): SqliteConnection {
  const sqlite = new Sqlite(uri, { timeout: 0 });
  const statements = new Map<string, Sqlite.Statement>();
  const perform = ([kind, sql, parameters = []]: Statement): unknown => {
    if (kind === "exec") return void sqlite.exec(sql);
    const prepared = getOrMake(statements, sql, () => sqlite.prepare(sql));
    try {
      return kind === "all" ? prepared.all(parameters) : prepared.run(parameters).changes;
    } catch (error) {
      // Discard the prepared statement, because libsql cannot reset one that has failed. The child
      // process does the same.
      statements.delete(sql);
      throw error;
    }
  };
  return {
    canReopen: false,
    isOpen: () => sqlite.open,
    batch: (batch) => batch.map(perform),
    rollBack: () => {
      if (sqlite.inTransaction) sqlite.exec("ROLLBACK");
    },
    close: () => {
      statements.clear();
      if (sqlite.open) sqlite.close();
    },
  };
}
