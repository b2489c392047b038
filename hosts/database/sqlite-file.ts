/**
 * A connection to a SQLite file: transactions, waiting for locks, and giving space back.
 *
 * libsql cannot reset a prepared statement. One that meets a lock stays active until it is garbage-collected, and
 * meanwhile later writes on the connection report success without being committed. So only `exec` takes locks here, and
 * prepared statements run in a transaction that already has them.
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
  isBusy,
  logConflict,
  logRemoved,
  mayLackSpace,
  noSpaceToGrow,
  noSpaceToWrite,
  replaced,
  sqliteError,
} from "./sqlite-errors.ts";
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
import { WriteTurn } from "./sqlite-turn.ts";

const READ = "BEGIN; PRAGMA schema_version";
const WRITE = "BEGIN IMMEDIATE";
const WRITES = /\b(?:INSERT|UPDATE|DELETE|REPLACE|CREATE|ALTER|DROP)\b/i;
/** A bulk deletion pauses for longer than a waiting writer polls, so that the writer gets its turn. */
const POLL_MS = 2;
const PAUSE_MS = 6;
/** Rewriting this much blocks other writers for about a second. */
const QUICK_VACUUM_BYTES = 100e6;
/** A log grows past this only through a long reader, a restore or a rewrite. */
const MAX_KEPT_LOG_BYTES = 8e6;
const MIN_RECLAIMED_BYTES = 1e6;
/** Links can form a cycle. */
const MAX_LINKS = 40;
const USAGE = `
  SELECT page_count * page_size AS total, freelist_count * page_size AS unused, auto_vacuum AS canShrink
  FROM pragma_page_count, pragma_freelist_count, pragma_page_size, pragma_auto_vacuum`;
const usage = v.tuple([v.object({ total: v.number(), unused: v.number(), canShrink: v.number() })]);
const rows = v.array(v.unknown());
type Usage = v.InferOutput<typeof usage>[0];

/** With `exclusive`, SQLite needs no index file, but no other connection can use the database. */
export type Access = "serve" | "manage" | "exclusive";

export class SqliteFile {
  readonly #path: string;
  readonly #clock: TimeSource;
  readonly #owner: DatabaseOwner;
  readonly #space: DiskSpace;
  readonly #turn: WriteTurn;
  readonly #identity: string;
  #sqlite: SqliteConnection;
  /** The log and its index as the connection opened them, once it is set up. */
  #logFiles: LogFiles | undefined;
  #settings = "";
  /** Why the file can no longer be used. */
  #end: Fault | undefined;
  /** Settles when the writes so far have. */
  #writes: Promise<unknown> = Promise.resolve();
  /** Infinite for a log that the connection has inherited. */
  #uncheckpointedBytes = 0;

  constructor(path: string, clock: TimeSource, owner: DatabaseOwner) {
    setLogAside(path);
    // Closing any descriptor of an existing file would drop this process's locks on it.
    if (!existsSync(path) || statSync(path).isDirectory()) closeSync(openSync(path, "a", 0o600));
    accessSync(path, constants.R_OK | constants.W_OK);
    this.#path = path;
    this.#clock = clock;
    this.#owner = owner;
    this.#space = new DiskSpace(path);
    this.#turn = new WriteTurn(path);
    this.#identity = identityOf(path);
    this.#sqlite = connectSqlite(path);
  }

  /** @param pragmas further settings of the connection */
  async configure(access: Access, pragmas = ""): Promise<void> {
    this.#settings =
      access === "exclusive" ? `PRAGMA locking_mode = EXCLUSIVE; ${pragmas}` : pragmas;
    // The set-up creates the index file, for which only a serving process takes the reserve.
    await this.#attempt(access === "serve", () => undefined);
  }

  /** Runs one statement in a transaction of its own. Parameters are written `$1`, `$2` and so on. */
  query(sql: string, parameters: readonly unknown[] = []): Promise<unknown[]> {
    if (WRITES.test(sql)) return this.write(() => this.all(sql, parameters));
    return this.#attempt(false, () => {
      const results = this.#orRollBack(() =>
        this.batch([
          ["exec", READ],
          ["all", sql, parameters],
          ["exec", "COMMIT"],
        ]),
      );
      return v.parse(rows, results[1]);
    });
  }

  /** Runs statements with one call to the connection's process. Only for the work of a transaction. */
  batch(statements: readonly Statement[]): unknown[] {
    return this.#sqlite.batch(
      statements.map(([kind, sql, parameters = []]) => [
        kind,
        sql.replaceAll("$", "?"),
        parameters,
      ]),
    );
  }

  /** Returns a statement's rows. Only for the work of a transaction. */
  all(sql: string, parameters: readonly unknown[] = []): unknown[] {
    return v.parse(rows, this.batch([["all", sql, parameters]])[0]);
  }

  /** Returns how many rows a statement has changed. Only for the work of `write` or `grow`. */
  run(sql: string, parameters: readonly unknown[]): number {
    return Number(this.batch([["run", sql, parameters]])[0]);
  }

  exec(sql: string): void {
    this.#sqlite.batch([["exec", sql]]);
  }

  read<T>(work: () => T): Promise<T> {
    return this.#attempt(false, () => this.#transaction(READ, work));
  }

  /** A write that stores no messages. It may use the reserve. */
  write<T>(work: () => T): Promise<T> {
    return this.#inTurn(true, () => this.#transaction(WRITE, work));
  }

  /** A write that stores this many bytes of messages. */
  grow<T>(bytes: number, work: () => T): Promise<T> {
    return this.#inTurn(false, () => {
      const result = this.#transaction(WRITE, () => {
        if (!this.#space.canStore(bytes, () => this.#usage()))
          throw unusable(this.#owner, this.#path, noSpaceToGrow(this.#owner));
        return work();
      });
      // The reserve must cover a checkpoint, should another program fill the disk.
      this.#uncheckpointedBytes += bytes;
      if (this.#uncheckpointedBytes > RESERVE_FILE_BYTES / 2) this.#checkpoint("PASSIVE");
      return result;
    });
  }

  async nextBatch(): Promise<number> {
    await pause(this.#clock, PAUSE_MS);
    return this.#space.batchSize;
  }

  /** Returns unused pages to the file system: all of them, or only if they are a quarter of the file. */
  async shrink(isThorough: boolean): Promise<void> {
    const { total, unused, canShrink } = await this.read(() => this.#usage());
    if (unused > (isThorough ? 0 : worthReclaiming(total))) {
      if (canShrink !== 0) await this.#freePages();
      else if (total - unused <= QUICK_VACUUM_BYTES) await this.#vacuum(total - unused);
    }
    if (this.#space.logBytes > MAX_KEPT_LOG_BYTES) await this.truncateFiles();
    this.#space.holdReserve();
  }

  /** Rewrites an earlier release's file of any size, if a quarter of it is unused. Other writers wait meanwhile. */
  async convert(): Promise<void> {
    const { total, unused, canShrink } = await this.read(() => this.#usage());
    if (canShrink === 0 && unused > worthReclaiming(total)) await this.#vacuum(total - unused);
  }

  close(): void {
    try {
      if (this.#end === undefined) this.#checkFiles();
      // Closing alone does not checkpoint while another connection is open. This is optional, so it risks no race.
      if (this.#end === undefined) this.#turn.take((isLocked) => isLocked && this.#emptyLog());
    } catch {
      // The check has saved what it could, and a process that has the turn checkpoints later.
    }
    this.#end ??= this.#owner.closed;
    this.#turn.close();
    this.#sqlite.close();
  }

  async #freePages(): Promise<void> {
    for (let freed = 1; freed > 0;) {
      const sql = `PRAGMA incremental_vacuum(${await this.nextBatch()})`;
      freed = await this.write(() => this.all(sql).length);
    }
    await this.truncateFiles();
  }

  /** A file from an earlier release must be rewritten once, before it can shrink in steps. */
  async #vacuum(liveBytes: number): Promise<void> {
    if (this.#space.freeBytes < 2 * liveBytes) return;
    const store = liveBytes > QUICK_VACUUM_BYTES ? "FILE" : "MEMORY";
    await this.#inTurn(true, () =>
      this.exec(
        `PRAGMA temp_store = ${store}; PRAGMA auto_vacuum = INCREMENTAL; VACUUM; PRAGMA temp_store = DEFAULT`,
      ),
    );
    await this.truncateFiles();
  }

  /** The database file shrinks at a checkpoint, and the log loses its copies of deleted data. */
  truncateFiles(): Promise<void> {
    return this.#inTurn(true, () => this.#emptyLog());
  }

  #inTurn<T>(mayUseReserve: boolean, work: () => T): Promise<T> {
    const deadline = this.#clock.epoch() + DEADLINE_MS;
    const write = (): T =>
      this.#turn.take((isLocked) => {
        // After a checkpoint the log is overwritten from its start. It then needs no new space, and no commit follows
        // inherited pages, which Linux does not write again if their fsync has failed.
        const isInherited = isLocked && this.#uncheckpointedBytes === Infinity;
        if (this.#space.isLow || isInherited) this.#emptyLog();
        return work();
      });
    const result = this.#writes.then(() => this.#attempt(mayUseReserve, write, deadline));
    this.#writes = result.catch(() => undefined);
    return result;
  }

  async #attempt<T>(
    mayUseReserve: boolean,
    work: () => T,
    deadline: number = this.#clock.epoch() + DEADLINE_MS,
  ): Promise<T> {
    for (;;) {
      if (this.#end !== undefined) throw unusable(this.#owner, this.#path, this.#end);
      try {
        this.#checkFiles();
        this.#connect();
        return work();
      } catch (error) {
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

  /** Sets the connection up, after replacing it if it has been closed or its process has ended. */
  #connect(): void {
    if (!this.#sqlite.isOpen()) {
      this.#logFiles = undefined;
      this.#sqlite = connectSqlite(this.#path);
    }
    if (this.#logFiles !== undefined) return;
    // On macOS, plain fsync leaves a commit in the drive's cache. Other systems ignore this setting.
    this.exec(`PRAGMA fullfsync = ON; ${this.#settings}`);
    if (statSync(this.#path).size === 0) this.exec("PRAGMA auto_vacuum = INCREMENTAL");
    this.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
    this.exec(`PRAGMA journal_size_limit = ${MAX_KEPT_LOG_BYTES}`);
    this.#transaction(READ, () => undefined);
    // SQLite also recovers a commit whose writer died before its fsync, and a repeated request is acknowledged by reading it.
    if (this.#space.logBytes > 0) {
      nodeFiles.sync(`${this.#path}-wal`);
      this.#uncheckpointedBytes = Infinity;
    }
    this.#logFiles = logFilesOf(this.#path);
  }

  /** Ensures that the database file, wherever it is now, and its log have every commit so far. */
  #checkFiles(): void {
    const path = this.#path;
    const owner = this.#owner;
    const opened = this.#sqlite.isOpen() ? this.#logFiles : undefined;
    if (identityOf(path) !== this.#identity) {
      // The log stays, because a move to another disk makes a copy, which this checkpoint does not reach.
      if (opened !== undefined && !isLogTakenOver(path, opened)) this.#checkpoint("FULL");
      throw unusable(owner, path, replaced(owner));
    }
    const { log, index } = logFilesOf(path);
    if (opened === undefined || (log === opened.log && index === opened.index)) return;
    const outcome = rescueLog(this.#sqlite, path, opened);
    if (outcome === "busy") throw unusable(owner, path, logRemoved(owner));
    if (outcome !== "saved") this.#end = logConflict(owner, outcome);
    else if (!this.#sqlite.canReopen) this.#end = logRemoved(owner);
    closeWithoutCheckpoint(this.#sqlite, path);
    if (this.#end !== undefined) throw unusable(owner, path, this.#end);
  }

  #transaction<T>(begin: string, work: () => T): T {
    const result = this.#orRollBack(() => {
      this.exec(begin);
      const value = work();
      this.exec("COMMIT");
      return value;
    });
    try {
      if (begin === WRITE) this.#checkFiles();
    } catch (error) {
      // Converted here, so that the committed work is not attempted again.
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
        this.#sqlite.close();
      }
      throw error;
    }
  }

  /** On a full disk a log of ordinary size keeps its space, for the next deletion. */
  #emptyLog(): void {
    const isKept = this.#space.isLow && this.#space.logBytes <= MAX_KEPT_LOG_BYTES;
    this.#checkpoint(isKept ? "PASSIVE" : "TRUNCATE");
  }

  #checkpoint(mode: "PASSIVE" | "FULL" | "TRUNCATE"): void {
    try {
      if (this.#sqlite.isOpen()) this.exec(`PRAGMA wal_checkpoint(${mode})`);
      this.#uncheckpointedBytes = 0;
    } catch {
      // The commits stay in the log, and the next write meets and reports the cause.
    }
  }

  #usage(): Usage {
    return v.parse(usage, this.all(USAGE))[0];
  }
}

/** SQLite keeps its log beside the target of a link, also while that target is missing. */
export function targetOf(path: string, links = 0): string {
  if (!isLink(path)) return path;
  if (existsSync(path)) return realpathSync(path);
  const target = resolve(realpathSync(dirname(path)), readlinkSync(path));
  // The folder may be on a disk that is not mounted, so opening must fail instead of creating it.
  return existsSync(dirname(target)) && links < MAX_LINKS ? targetOf(target, links + 1) : path;
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink();
  } catch {
    return false;
  }
}

function worthReclaiming(totalBytes: number): number {
  return Math.max(MIN_RECLAIMED_BYTES, totalBytes / 4);
}
