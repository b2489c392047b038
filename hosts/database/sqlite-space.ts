/**
 * Manages disk space for a SQLite database. Deleting rows takes space before it frees any, and a
 * write-ahead log that cannot be checkpointed blocks every write. So a reserve file sets space
 * aside for deletions, and appends stop before the log can get stuck.
 */
import { closeSync, openSync, rmSync, statSync, statfsSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";

const KIB = 1024;
export const RESERVE_FILE_BYTES: number = 2048 * KIB;
const LOW_BYTES = 32 * 1024 * KIB;
/** The space left free for index pages and page splits. */
const MARGIN_BYTES = 256 * KIB;
/** The most that deleting one row, or moving one page, adds to the write-ahead log. */
const LOG_BYTES_PER_ROW = 16 * KIB;
const MIN_BATCH = 16;
const MAX_BATCH = 1000;
const CHUNK_BYTES = 64 * KIB;

export class DiskSpace {
  readonly #path: string;
  readonly #reserve: string;

  constructor(databasePath: string) {
    this.#path = databasePath;
    this.#reserve = `${databasePath}.reserve`;
  }

  /** The disk's free space, or `Infinity` if the file system does not report it. */
  get freeBytes(): number {
    try {
      const { blocks, bavail, bfree, bsize } = statfsSync(dirname(this.#path));
      return blocks === 0 ? Infinity : bsize * (process.getuid?.() === 0 ? bfree : bavail);
    } catch {
      return Infinity;
    }
  }

  /** True if the disk is nearly full. */
  get isLow(): boolean {
    return this.freeBytes < LOW_BYTES;
  }

  /** The number of rows that one transaction can delete without filling the disk with its log. */
  get batchSize(): number {
    const space = this.freeBytes + this.logBytes + sizeOf(this.#reserve);
    return Math.max(MIN_BATCH, Math.min(MAX_BATCH, Math.floor(space / LOG_BYTES_PER_ROW)));
  }

  get logBytes(): number {
    return sizeOf(`${this.#path}-wal`);
  }

  /**
   * Returns true if the disk has space for `bytes` of new messages, and creates the reserve file if
   * it is missing.
   *
   * Messages normally need the reserve and twice their size: once in the write-ahead log, and once
   * in the database file. If they fit in the file's unused pages, they need no reserve. In both
   * cases the file must also be able to grow by the pages that are only in the log, since a long
   * reader can delay their checkpoint.
   * @param usage returns the database's size, including pages that are only in the log, and the
   * size of its unused pages
   */
  canStore(
    bytes: number,
    usage: () => { readonly total: number; readonly unused: number },
  ): boolean {
    const hasReserve = this.holdReserve();
    const free = this.freeBytes - MARGIN_BYTES;
    // There is room even if the whole log is new pages, so `usage` need not be read.
    if (hasReserve && free >= this.logBytes + 2 * bytes) return true;
    const { total, unused } = usage();
    const pendingGrowth = total - sizeOf(this.#path);
    if (unused >= bytes) return pendingGrowth <= 0 || free >= pendingGrowth + bytes;
    return hasReserve && free >= Math.max(0, pendingGrowth) + 2 * bytes;
  }

  /**
   * Creates the reserve file if necessary, and returns true if it exists. It requires extra free
   * space, so as not to take back what another process has just released.
   */
  holdReserve(): boolean {
    if (sizeOf(this.#reserve) >= RESERVE_FILE_BYTES) return true;
    if (this.freeBytes < 1.5 * RESERVE_FILE_BYTES) return false;
    try {
      writeIncompressible(this.#reserve);
      return true;
    } catch {
      this.releaseReserve();
      return false;
    }
  }

  /** Deletes the reserve file, and returns true if that freed any space. */
  releaseReserve(): boolean {
    try {
      rmSync(this.#reserve);
      return true;
    } catch {
      return false;
    }
  }
}

/**
 * Fills the reserve file with random bytes, because zeros would take no space on a compressing file
 * system.
 */
function writeIncompressible(path: string): void {
  const file = openSync(path, "w", 0o600);
  try {
    for (let size = 0; size < RESERVE_FILE_BYTES; size += CHUNK_BYTES)
      writeFileSync(file, systemEntropy(CHUNK_BYTES));
  } finally {
    closeSync(file);
  }
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0;
}
