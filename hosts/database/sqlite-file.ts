/**
 * A connection to a SQLite file that runs transactions, waits for locks and reclaims disk space.
 * "The log" is SQLite's write-ahead log. "The reserve" is a file that sets disk space aside, and is
 * deleted so that deletions still work on a full disk.
 *
 * libsql cannot reset a prepared statement. A statement that hits a lock stays active until it is
 * garbage-collected, and meanwhile later writes on the connection report success without being
 * committed. So only `exec` takes locks here, and prepared statements run in a transaction that
 * already has them.
 */
import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  lstatSync,
  openSync,
  readlinkSync,
  realpathSync,
  statSync,
} from "node:fs";
import { dirname, resolve } from "node:path";
import * as v from "valibot";
import type { Fault } from "../../dsl/errors/file-error.ts";
import { nodeFiles } from "../../runtime/platform/node-files.ts";
import type { TimeSource } from "../../runtime/time/time-source.ts";
import { DEADLINE_MS, pause } from "./connection.ts";
import { unusable } from "./owner.ts";
import type { DatabaseOwner } from "./owner.ts";
import { connectSqlite } from "./sqlite-connection.ts";
import type { SqliteConnection, Statement } from "./sqlite-connection.ts";
import {
  LONG_READ,
  isBusy,
  logConflict,
  logRemoved,
  mayLackSpace,
  noSpaceToGrow,
  noSpaceToRewrite,
  noSpaceToWrite,
  fileReplaced,
  sqliteError,
} from "./sqlite-errors.ts";
import { ChildFailure } from "./sqlite-process-errors.ts";
import {
  closeWithoutCheckpoint,
  identityOf,
  isLogTakenOver,
  logFilesOf,
  rescueLog,
  setLogAside,
} from "./sqlite-rescue.ts";
import type { LogFiles } from "./sqlite-rescue.ts";
import { DiskSpace, RESERVE_FILE_BYTES } from "./sqlite-space.ts";
import { WriteLock } from "./sqlite-write-lock.ts";

const BEGIN_READ = "BEGIN; PRAGMA schema_version";
const BEGIN_WRITE = "BEGIN IMMEDIATE";
const WRITE_KEYWORDS = /\b(?:INSERT|UPDATE|DELETE|REPLACE|CREATE|ALTER|DROP)\b/i;
/**
 * The polling interval of a writer that waits for a lock. A bulk deletion pauses for the longer
 * `PAUSE_MS` between batches, so that the writer can get in.
 */
const POLL_MS = 2;
const PAUSE_MS = 6;
/**
 * The largest database that is vacuumed while in use only to shrink it. Rewriting this much blocks
 * other writers for about a second.
 */
const QUICK_VACUUM_BYTES = 100e6;
/**
 * The size above which the write-ahead log is truncated. Only a long reader, a restore or a vacuum
 * makes it grow past this.
 */
const MAX_KEPT_LOG_BYTES = 8e6;
const MIN_RECLAIMED_BYTES = 1e6;
/** SQLite's default. */
const AUTOCHECKPOINT_PAGES = 1000;
/** The limit on symbolic links to follow, since they can form a cycle. */
const MAX_LINKS = 40;
/**
 * Selects the database's size and its unused part, in bytes. `canShrink` is 0 for a file from an
 * earlier release, which lacks incremental auto-vacuum.
 */
const USAGE = `
  SELECT page_count * page_size AS total, freelist_count * page_size AS unused, auto_vacuum AS canShrink
  FROM pragma_page_count, pragma_freelist_count, pragma_page_size, pragma_auto_vacuum`;
const usage = v.tuple([v.object({ total: v.number(), unused: v.number(), canShrink: v.number() })]);
const rows = v.array(v.unknown());
type Usage = v.InferOutput<typeof usage>[0];

/**
 * The purpose for which a database is opened: `serve` for the long-running process, and `manage`
 * for a CLI command. `exclusive` is `manage` on a full disk: SQLite then needs no WAL index file,
 * but no other connection can use the database.
 */
export type Access = "serve" | "manage" | "exclusive";

export class SqliteFile {
  readonly #path: string;
  readonly #clock: TimeSource;
  /** The program that uses the database, which determines the wording of errors. */
  readonly #owner: DatabaseOwner;
  readonly #space: DiskSpace;
  readonly #writeLock: WriteLock;
  /** The database file's device and inode when it was opened, for noticing that it was replaced. */
  readonly #identity: string;
  #sqlite: SqliteConnection;
  /**
   * The identities of the -wal and -shm files that the connection opened. Undefined until it is set
   * up.
   */
  #logFiles: LogFiles | undefined;
  /** The PRAGMA statements from `configure`, run on each new connection. */
  #settings = "";
  /** The reason why the file cannot be used any more, if any. */
  #fatalFault: Fault | undefined;
  /** The tail of the write queue, which settles when all writes so far have. */
  #writes: Promise<unknown> = Promise.resolve();
  /**
   * The bytes added through `grow` since the last checkpoint. Infinite if the write-ahead log
   * already had content when the connection opened.
   */
  #uncheckpointedBytes = 0;

  constructor(path: string, clock: TimeSource, owner: DatabaseOwner) {
    setLogAside(path);
    // Open the file only if it does not exist yet, because closing any descriptor of it would drop
    // this process's POSIX locks on it.
    if (!existsSync(path) || statSync(path).isDirectory()) closeSync(openSync(path, "a", 0o600));
    accessSync(path, constants.R_OK | constants.W_OK);
    this.#path = path;
    this.#clock = clock;
    this.#owner = owner;
    this.#space = new DiskSpace(path);
    this.#writeLock = new WriteLock(path);
    this.#identity = identityOf(path);
    this.#sqlite = connectSqlite(path);
  }

  /**
   * Sets the SQLite connection's PRAGMAs, and connects.
   * @param pragmas additional PRAGMA statements to run on each new connection
   */
  async configure(access: Access, pragmas = ""): Promise<void> {
    this.#settings =
      access === "exclusive" ? `PRAGMA locking_mode = EXCLUSIVE; ${pragmas}` : pragmas;
    // Connect now, which creates the WAL index file. On a full disk, only a serving process may use
    // the reserve for that.
    await this.#withRetries(access === "serve", () => undefined);
    await this.#sqlite.warned;
  }

  /** Runs one statement in a transaction of its own. Parameters are written `$1`, `$2` and so on. */
  query(sql: string, parameters: readonly unknown[] = []): Promise<unknown[]> {
    if (WRITE_KEYWORDS.test(sql)) return this.write(() => this.all(sql, parameters));
    return this.#withRetries(false, () => {
      const results = this.#orRollBack(() =>
        this.batch([
          ["exec", BEGIN_READ],
          ["all", sql, parameters],
          ["exec", "COMMIT"],
        ]),
      );
      return v.parse(rows, results[1]);
    });
  }

  /**
   * Runs statements in one round trip to the connection's process. Call this only inside a
   * transaction's `work`.
   */
  batch(statements: readonly Statement[]): unknown[] {
    return this.#sqlite.batch(
      statements.map(([kind, sql, parameters = []]) => [
        kind,
        sql.replaceAll("$", "?"),
        parameters,
      ]),
    );
  }

  /** Returns a statement's rows. Call this only inside a transaction's `work`. */
  all(sql: string, parameters: readonly unknown[] = []): unknown[] {
    return v.parse(rows, this.batch([["all", sql, parameters]])[0]);
  }

  /**
   * Returns the number of rows that a statement changed. Call this only inside the `work` of
   * `write` or `grow`.
   */
  run(sql: string, parameters: readonly unknown[]): number {
    return Number(this.batch([["run", sql, parameters]])[0]);
  }

  exec(sql: string): void {
    this.#sqlite.batch([["exec", sql]]);
  }

  /** Runs `work` in a read transaction, retrying while the database is locked. */
  read<T>(work: () => T): Promise<T> {
    return this.#withRetries(false, () => this.#transaction(BEGIN_READ, work));
  }

  /**
   * Runs a write transaction that adds no bulk data, such as a deletion. On a full disk it may use
   * the reserve.
   */
  write<T>(work: () => T): Promise<T> {
    return this.#queueWrite(true, () => this.#transaction(BEGIN_WRITE, work));
  }

  /**
   * Runs a write transaction that adds about `bytes` of data, such as the relay's messages. It
   * fails if the disk has too little space, and never uses the reserve.
   */
  grow<T>(bytes: number, work: () => T): Promise<T> {
    return this.#queueWrite(false, () => {
      const result = this.#transaction(BEGIN_WRITE, () => {
        if (!this.#space.canStore(bytes, () => this.#usage()))
          throw unusable(this.#owner, this.#path, noSpaceToGrow(this.#owner));
        return work();
      });
      // Checkpoint often enough that the reserved disk space can cover a checkpoint if another
      // program fills the disk.
      this.#uncheckpointedBytes += bytes;
      if (this.#uncheckpointedBytes > RESERVE_FILE_BYTES / 2) this.#checkpoint("PASSIVE");
      return result;
    });
  }

  /**
   * Pauses to let other writers in, and returns how many rows or pages the next batch of a bulk
   * deletion may handle.
   */
  async nextBatch(): Promise<number> {
    await pause(this.#clock, PAUSE_MS);
    return this.#space.batchSize;
  }

  /**
   * Returns unused pages to the file system. Unless `isThorough`, it does so only if they make up a
   * quarter of the file. It also truncates an oversized log, and recreates the reserve.
   */
  async shrink(isThorough: boolean): Promise<void> {
    const { total, unused, canShrink } = await this.read(() => this.#usage());
    if (unused > (isThorough ? 0 : reclaimThreshold(total))) {
      if (canShrink !== 0) await this.#freePages();
      else if (total - unused <= QUICK_VACUUM_BYTES) await this.#vacuum(total - unused);
    }
    if (this.#space.logBytes > MAX_KEPT_LOG_BYTES) await this.truncateFiles();
    this.#space.holdReserve();
  }

  /**
   * Converts an earlier release's file so that it can shrink in steps, by vacuuming it whatever its
   * size. Does so only if a quarter of the file is unused. Other writers wait meanwhile.
   */
  async convert(): Promise<void> {
    const { total, unused, canShrink } = await this.read(() => this.#usage());
    if (canShrink === 0 && unused > reclaimThreshold(total)) await this.#vacuum(total - unused);
  }

  /**
   * Rewrites the file and empties its log, so that neither holds any part of a deleted row. Other
   * writers wait meanwhile. `secure_delete` is not enough: it misses the copies that SQLite leaves
   * in a page when it moves rows to another, and all that was deleted before it was set.
   * @param afterwards a statement to run directly after the rewrite, before any other write
   */
  async overwriteDeleted(afterwards: string): Promise<void> {
    const { total, unused } = await this.read(() => this.#usage());
    const lacking = this.#bytesLackingToVacuum(total - unused);
    if (lacking > 0) throw unusable(this.#owner, this.#path, noSpaceToRewrite(lacking));
    // A long reader would keep the old pages. Find that out before the log grows by the whole file.
    await this.#truncateLogFully();
    await this.#queueWrite(true, () => {
      // Delay the checkpoint, so that other processes hardly see the rewrite without `afterwards`.
      this.exec("PRAGMA wal_autocheckpoint = 0");
      try {
        this.exec(vacuumSql(total - unused));
        this.exec(afterwards);
      } finally {
        this.exec(`PRAGMA wal_autocheckpoint = ${AUTOCHECKPOINT_PAGES}`);
      }
    });
    await this.#truncateLogFully();
    this.#space.holdReserve();
  }

  /** Closes the file at once. The promise waits for the end of a child process that is left idle. */
  close(): Promise<void> {
    try {
      if (this.#fatalFault === undefined) this.#checkFiles();
      // Checkpoint explicitly, since closing does not while another connection is open. This is
      // optional, so skip it without the write lock.
      if (this.#fatalFault === undefined)
        this.#writeLock.take((isLocked) => isLocked && this.#emptyLog());
    } catch {
      // Ignore the failure: `#checkFiles` has saved what it could, and the process that holds the
      // write lock will checkpoint later.
    }
    this.#fatalFault ??= this.#owner.closed;
    this.#writeLock.close();
    return this.#sqlite.close();
  }

  async #freePages(): Promise<void> {
    for (let freed = 1; freed > 0;) {
      const sql = `PRAGMA incremental_vacuum(${await this.nextBatch()})`;
      freed = await this.write(() => this.all(sql).length);
    }
    await this.truncateFiles();
  }

  /**
   * Rewrites the file with incremental auto-vacuum enabled, unless the disk lacks the space. A file
   * from an earlier release needs this once before it can shrink in steps.
   */
  async #vacuum(liveBytes: number): Promise<void> {
    if (this.#bytesLackingToVacuum(liveBytes) > 0) return;
    await this.#queueWrite(true, () => this.exec(vacuumSql(liveBytes)));
    await this.truncateFiles();
  }

  /** A vacuum writes the data twice: to a temporary file, and to the log, whose space it reuses. */
  #bytesLackingToVacuum(liveBytes: number): number {
    return 2 * liveBytes - this.#space.freeBytes - this.#space.logBytes;
  }

  /** Like `truncateFiles`, but waits for readers until the deadline, and fails if the log stays. */
  async #truncateLogFully(): Promise<void> {
    const truncate = (): boolean => {
      this.exec("PRAGMA wal_checkpoint(TRUNCATE)");
      if (this.#space.logBytes > 0) return false;
      nodeFiles.sync(`${this.#path}-wal`);
      return true;
    };
    const deadline = this.#clock.epoch() + DEADLINE_MS;
    while (!(await this.#queueWrite(true, truncate))) {
      if (this.#clock.epoch() >= deadline) throw unusable(this.#owner, this.#path, LONG_READ);
      await pause(this.#clock, PAUSE_MS);
    }
  }

  /**
   * Checkpoints and truncates the write-ahead log, which shrinks the database file and removes the
   * log's copies of deleted data.
   */
  truncateFiles(): Promise<void> {
    return this.#queueWrite(true, () => this.#emptyLog());
  }

  /**
   * Runs a write after all earlier ones, under the lock that keeps other processes from writing or
   * checkpointing.
   * @param mayUseReserve true to delete the reserve file, which sets disk space aside, if the disk
   * is full
   */
  #queueWrite<T>(mayUseReserve: boolean, work: () => T): Promise<T> {
    const deadline = this.#clock.epoch() + DEADLINE_MS;
    const write = (): T =>
      this.#writeLock.take((isLocked) => {
        // Checkpoint first in two cases. On a nearly full disk, the write can then reuse the log's
        // space. With a log from an earlier process, the commit then does not depend on pages whose
        // fsync may have failed, which Linux does not write again.
        const hasInheritedLog = isLocked && this.#uncheckpointedBytes === Infinity;
        if (this.#space.isLow || hasInheritedLog) this.#emptyLog();
        return work();
      });
    const result = this.#writes.then(() => this.#withRetries(mayUseReserve, write, deadline));
    this.#writes = result.catch(() => undefined);
    return result;
  }

  /**
   * Runs `work` on a checked connection. It retries until the deadline while the database is
   * locked, and converts any other failure to a `ProtocolError`.
   */
  async #withRetries<T>(
    mayUseReserve: boolean,
    work: () => T,
    deadline: number = this.#clock.epoch() + DEADLINE_MS,
  ): Promise<T> {
    for (;;) {
      if (this.#fatalFault !== undefined) throw unusable(this.#owner, this.#path, this.#fatalFault);
      try {
        this.#checkFiles();
        this.#connect();
        return work();
      } catch (error) {
        if (error instanceof ChildFailure)
          throw unusable(this.#owner, this.#path, await error.fault);
        if (mayLackSpace(error)) {
          if (mayUseReserve && this.#space.releaseReserve()) continue;
          if (this.#space.freeBytes < RESERVE_FILE_BYTES)
            throw unusable(this.#owner, this.#path, noSpaceToWrite(this.#space.logBytes));
        }
        if (!isBusy(error) || this.#clock.epoch() >= deadline)
          throw sqliteError(this.#owner, this.#path, error);
      }
      await pause(this.#clock, POLL_MS);
    }
  }

  /**
   * Ensures that the connection is open and configured, reopening it if it was closed or its child
   * process has ended.
   */
  #connect(): void {
    if (!this.#sqlite.isOpen()) {
      this.#logFiles = undefined;
      this.#sqlite = this.#sqlite.another();
    }
    if (this.#logFiles !== undefined) return;
    // On macOS, plain fsync leaves a commit in the drive's cache. Other systems ignore this setting.
    this.exec(`PRAGMA fullfsync = ON; ${this.#settings}`);
    if (statSync(this.#path).size === 0) this.exec("PRAGMA auto_vacuum = INCREMENTAL");
    this.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
    this.exec(`PRAGMA journal_size_limit = ${MAX_KEPT_LOG_BYTES}`);
    this.#transaction(BEGIN_READ, () => undefined);
    // Sync an existing log. SQLite recovers even a commit whose writer died before its fsync, and a
    // retried request would be acknowledged from that commit.
    if (this.#space.logBytes > 0) {
      nodeFiles.sync(`${this.#path}-wal`);
      this.#uncheckpointedBytes = Infinity;
    }
    this.#logFiles = logFilesOf(this.#path);
  }

  /**
   * Throws if the database file was moved, replaced or deleted. If only its log or WAL index was,
   * this closes the connection so that the next call reopens it, and throws if that is not safe. In
   * both cases it first tries to save the commits so far to the database file.
   */
  #checkFiles(): void {
    const path = this.#path;
    const owner = this.#owner;
    const opened = this.#sqlite.isOpen() ? this.#logFiles : undefined;
    if (identityOf(path) !== this.#identity) {
      // Keep the write-ahead log after this checkpoint, because a move to another disk makes a copy
      // that the checkpoint does not reach.
      if (opened !== undefined && !isLogTakenOver(path, opened)) this.#checkpoint("FULL");
      throw unusable(owner, path, fileReplaced(owner));
    }
    const { log, index } = logFilesOf(path);
    if (opened === undefined || (log === opened.log && index === opened.index)) return;
    const outcome = rescueLog(this.#sqlite, path, opened);
    if (outcome === "busy") throw unusable(owner, path, logRemoved(owner));
    if (outcome !== "saved") this.#fatalFault = logConflict(owner, outcome);
    else if (!this.#sqlite.canReopen) this.#fatalFault = logRemoved(owner);
    closeWithoutCheckpoint(this.#sqlite);
    if (this.#fatalFault !== undefined) throw unusable(owner, path, this.#fatalFault);
  }

  #transaction<T>(begin: string, work: () => T): T {
    const result = this.#orRollBack(() => {
      this.exec(begin);
      const value = work();
      this.exec("COMMIT");
      return value;
    });
    try {
      if (begin === BEGIN_WRITE) this.#checkFiles();
    } catch (error) {
      // Convert the error here, so that `#withRetries` does not retry work that has already
      // committed.
      throw sqliteError(this.#owner, this.#path, error);
    }
    return result;
  }

  #orRollBack<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      try {
        this.#sqlite.rollBack();
      } catch {
        this.#sqlite.close().catch(() => undefined);
      }
      throw error;
    }
  }

  /**
   * Checkpoints the write-ahead log and truncates it. On a nearly full disk, a log of ordinary size
   * keeps its space for the next deletion.
   */
  #emptyLog(): void {
    const keepsLogSpace = this.#space.isLow && this.#space.logBytes <= MAX_KEPT_LOG_BYTES;
    this.#checkpoint(keepsLogSpace ? "PASSIVE" : "TRUNCATE");
  }

  #checkpoint(mode: "PASSIVE" | "FULL" | "TRUNCATE"): void {
    try {
      if (this.#sqlite.isOpen()) this.exec(`PRAGMA wal_checkpoint(${mode})`);
      this.#uncheckpointedBytes = 0;
    } catch {
      // Ignore a failed checkpoint. The commits stay safe in the write-ahead log, and the next
      // write will hit and report the same problem.
    }
  }

  #usage(): Usage {
    return v.parse(usage, this.all(USAGE))[0];
  }
}

/**
 * Resolves symbolic links to the database's real path, even if the target is missing. SQLite keeps
 * its log beside that target.
 */
export function targetOf(path: string, links = 0): string {
  if (!isLink(path)) return path;
  if (existsSync(path)) return realpathSync(path);
  const target = resolve(realpathSync(dirname(path)), readlinkSync(path));
  // Keep the link's path if the target's folder is missing. It may be on an unmounted disk, so
  // opening must fail instead of creating it.
  return existsSync(dirname(target)) && links < MAX_LINKS ? targetOf(target, links + 1) : path;
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink();
  } catch {
    return false;
  }
}

function vacuumSql(liveBytes: number): string {
  const store = liveBytes > QUICK_VACUUM_BYTES ? "FILE" : "MEMORY";
  return `PRAGMA temp_store = ${store}; PRAGMA auto_vacuum = INCREMENTAL; VACUUM; PRAGMA temp_store = DEFAULT`;
}

function reclaimThreshold(totalBytes: number): number {
  return Math.max(MIN_RECLAIMED_BYTES, totalBytes / 4);
}
