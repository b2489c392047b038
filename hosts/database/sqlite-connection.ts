/**
 * Opens a SQLite connection in a child process (see sqlite-process.ts), or in this process if a
 * child is unnecessary or cannot be started.
 */
import { isMainThread } from "node:worker_threads";
import Sqlite from "libsql";
import * as v from "valibot";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { acrossCopies } from "../../dsl/support/across-copies.ts";
import { getOrMake } from "../../runtime/get-or-make.ts";
import { SqliteProcess } from "./sqlite-process.ts";
import { ChildFailure } from "./sqlite-process-errors.ts";
import { sqliteUri } from "./sqlite-uri.ts";
import { warn } from "../../runtime/warning.ts";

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
  /** Resolves once the warning is out, for a connection that should have had a child process. */
  readonly warned?: Promise<void>;
  readonly isOpen: () => boolean;
  /**
   * Opens another connection to the file, with these SQLite URI parameters. One that was in a child
   * never moves to this process, since the application may rely on that to use the files.
   * @throws ChildFailure if the child has ended and does not start again
   */
  readonly another: (...parameters: readonly string[]) => SqliteConnection;
  /** Runs statements in order and returns their results, stopping at the first error. */
  readonly batch: (statements: readonly Statement[]) => unknown[];
  /**
   * Rolls back the open transaction. Does nothing if SQLite has already rolled back, as it does on
   * a full disk.
   */
  readonly rollBack: () => void;
  /** Closes the connection at once. The promise waits for the end of a child that has no other. */
  readonly close: () => Promise<void>;
}

const results = v.array(v.unknown());
/** Holds this thread's latest child process, which all loaded copies of this package share. */
const shared = acrossCopies<{ child?: SqliteProcess }>("sqlite-process.2", {});
/** The warnings that were given, as for `warnOnce`, which has no codes. */
const warnings = acrossCopies("warnings.1", new Set<string>());

// A worker that ends with a connection open would leave a zombie, since no other thread can reap
// its child. If the worker continues after all, its connections open again.
if (!isMainThread) process.once("beforeExit", () => void shared.child?.end());

/** Opens a connection. If the child process does not start, it warns and uses this process. */
export function connectSqlite(path: string): SqliteConnection {
  // Windows needs no child process, because its locks belong to a handle.
  if (process.platform === "win32") return inThisProcess(path);
  try {
    return inChild(path);
  } catch (error) {
    if (!(error instanceof ChildFailure)) throw error;
    return { warned: error.fault.then(warnInProcess), ...inThisProcess(path) };
  }
}

function warnInProcess({ what, todo }: Fault): void {
  const text = `SQLite runs in this process, because ${what}. ${todo}. Otherwise open or copy the store's files only from another process.`;
  if (!warnings.has(text)) warn(text, { code: "AURA_SQLITE_IN_PROCESS" });
  warnings.add(text);
}

/** Opens a connection in the shared child process, which it starts if none is running. */
function openInChild(uri: string): readonly [child: SqliteProcess, id: number] {
  try {
    if (shared.child?.isRunning === true) return [shared.child, shared.child.open(uri)];
  } catch (error) {
    if (!(error instanceof ChildFailure)) throw error;
  }
  shared.child = new SqliteProcess();
  return [shared.child, shared.child.open(uri)];
}

function inChild(path: string, ...parameters: readonly string[]): SqliteConnection {
  const [child, id] = openInChild(sqliteUri(path, ...parameters));
  let closing: Promise<void> | undefined;
  return {
    canReopen: true,
    isOpen: () => closing === undefined && child.isRunning,
    another: (...others) => inChild(path, ...others),
    batch: (statements) => v.parse(results, child.call("batch", id, statements)),
    rollBack: () => void child.call("rollBack", id),
    close: () => (closing ??= child.close(id)),
  };
}

function inThisProcess(path: string, ...uriParameters: readonly string[]): SqliteConnection {
  const sqlite = new Sqlite(sqliteUri(path, ...uriParameters), { timeout: 0 });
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
    another: (...others) => inThisProcess(path, ...others),
    batch: (batch) => batch.map(perform),
    rollBack: () => {
      if (sqlite.inTransaction) sqlite.exec("ROLLBACK");
    },
    close: async () => {
      statements.clear();
      if (sqlite.open) sqlite.close();
    },
  };
}
