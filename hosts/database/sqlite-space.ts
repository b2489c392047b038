/**
 * Disk space for a SQLite database. Deleting rows takes space before it frees any, and a write-ahead log that cannot be
 * checkpointed blocks every write. So a reserve file is held for deletions, and appends stop before the log can get stuck.
 */
import { closeSync, openSync, rmSync, statSync, statfsSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { systemEntropy } from "../../runtime/crypto/system-entropy.ts";

const KIB = 1024;
export const RESERVE_FILE_BYTES: number = 2048 * KIB;
const LOW_BYTES = 32 * 1024 * KIB;
/** For index pages and page splits. */
const MARGIN_BYTES = 256 * KIB;
/** Deleting a row, or moving a page, logs up to this much. */
const LOGGED_BYTES = 16 * KIB;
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

  /** `Infinity` on a file system that does not tell. */
  get freeBytes(): number {
    try {
      const { blocks, bavail, bfree, bsize } = statfsSync(dirname(this.#path));
      return blocks === 0 ? Infinity : bsize * (process.getuid?.() === 0 ? bfree : bavail);
    } catch {
      return Infinity;
    }
  }

  get isLow(): boolean {
    return this.freeBytes < LOW_BYTES;
  }

  /** How many rows one transaction can delete without filling the disk with its log. */
  get batchSize(): number {
    const space = this.freeBytes + this.logBytes + sizeOf(this.#reserve);
    return Math.max(MIN_BATCH, Math.min(MAX_BATCH, Math.floor(space / LOGGED_BYTES)));
  }

  get logBytes(): number {
    return sizeOf(`${this.#path}-wal`);
  }

  /**
   * Whether messages of this size can be logged and then checkpointed, along with all that the log holds already: a long
   * reader can hold the checkpoint back.
   */
  canStore(
    bytes: number,
    usage: () => { readonly total: number; readonly unused: number },
  ): boolean {
    const hasReserve = this.holdReserve();
    const free = this.freeBytes - MARGIN_BYTES;
    if (hasReserve && free >= this.logBytes + 2 * bytes) return true;
    const { total, unused } = usage();
    const owed = total - sizeOf(this.#path);
    if (unused >= bytes) return owed <= 0 || free >= owed + bytes;
    return hasReserve && free >= Math.max(0, owed) + 2 * bytes;
  }

  /** It needs more than its own size, so that it does not take back the space that another process has just released. */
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

  /** Returns whether this freed any space. */
  releaseReserve(): boolean {
    try {
      rmSync(this.#reserve);
      return true;
    } catch {
      return false;
    }
  }
}

/** Zeros would take no space on a compressing file system. */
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
