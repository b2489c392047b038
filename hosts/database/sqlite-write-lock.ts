/**
 * A lock under which one process at a time writes to a database or checkpoints it.
 *
 * Before SQLite 3.51.3, a checkpoint that races another process's write can skip committed pages and damage the file:
 * https://www.sqlite.org/wal.html#walresetbug. SQLite's own write lock does not cover checkpoints.
 */
import { closeSync, existsSync, openSync } from "node:fs";
import Sqlite from "libsql";
import { isBusy } from "./sqlite-errors.ts";

export class WriteLock {
  readonly #path: string;
  #lock: Sqlite.Database | undefined;

  constructor(database: string) {
    this.#path = lockPathOf(database);
  }

  /**
   * Runs `work` while holding the lock, or without it if the lock file is missing or unusable.
   * @param work receives true if the lock is held
   * @throws Error that `isBusy` accepts, while another process holds the lock
   */
  take<T>(work: (isLocked: boolean) => T): T {
    const lock = this.#acquire();
    try {
      return work(lock !== undefined);
    } finally {
      lock?.exec("ROLLBACK");
    }
  }

  close(): void {
    this.#lock?.close();
    this.#lock = undefined;
  }

  /**
   * Takes the lock, or returns `undefined` if its file is missing or unusable. That must not block
   * writes, such as a purge on a full disk.
   */
  #acquire(): Sqlite.Database | undefined {
    try {
      if (existsSync(this.#path)) this.#lock ??= new Sqlite(this.#path, { timeout: 0 });
      // The transaction never commits, so the file stays empty.
      this.#lock?.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE");
    } catch (error) {
      if (isBusy(error)) throw error;
      this.close();
    }
    return this.#lock;
  }
}

/**
 * Creates the lock file. Only the serving process does so, since a CLI command may run as another
 * user.
 */
export function createWriteLock(database: string): void {
  const path = lockPathOf(database);
  if (!existsSync(path)) closeSync(openSync(path, "a", 0o600));
}

function lockPathOf(database: string): string {
  return `${database}.lock/turn.db`;
}
