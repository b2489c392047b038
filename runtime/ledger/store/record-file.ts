/**
 * Writes and reads an append-only file of records, and distinguishes a tail torn by a crash from
 * other damage.
 */
import { newerFormat } from "../../format.ts";
import { writeWhole } from "../../platform/files.ts";
import type { FileAccess } from "../../platform/files.ts";
import { HEADER_BYTES, hasNewerRecord, isTruncatedRecord, nextRecord, recordAt } from "./record.ts";
import type { StoredRecord } from "./record.ts";

/** The size of a disk sector. Until a flush, sectors may be written in any order. */
const SECTOR_BYTES = 512;

export interface RecordReading {
  readonly records: readonly StoredRecord[];
  /** The number of unreadable bytes that an interrupted append cannot explain. */
  readonly damaged: number;
  /**
   * The torn tail: the bytes from offset `at` that an interrupted append left. Set only if the file
   * has no other fault. `hasZeros` means that a power cut left zeros in place of some of them.
   */
  readonly torn?: { readonly at: number; readonly hasZeros: boolean };
}

/**
 * Reads every whole record, also those after damaged ones.
 *
 * @param defersSync whether the writer may append one record after another that it has not flushed. Both can then be torn
 */
export function readRecords(bytes: Uint8Array, defersSync = false): RecordReading {
  const records: StoredRecord[] = [];
  let fault: { readonly at: number; readonly index: number } | undefined;
  let damaged = 0;
  for (let at = 0; at < bytes.length;) {
    const record = recordAt(bytes, at);
    if (record !== undefined) {
      records.push(record);
      at += HEADER_BYTES + record.payload.length;
      continue;
    }
    fault ??= { at, index: records.length };
    const next = nextRecord(bytes, at + 1) ?? bytes.length;
    damaged += next - at;
    at = next;
  }
  if (fault === undefined) return { records, damaged };
  const { at, index } = fault;
  const recordsAfterFault = records.length - index;
  const isTruncated = recordsAfterFault === 0 && isTruncatedRecord(bytes.subarray(at));
  // An interrupted append explains the fault in three cases: the file ends inside its last record;
  // it does so once trailing zeros are ignored; or the writer defers syncs, a sector is all zeros,
  // and at most one record follows the fault. That record is then discarded too.
  const isTorn =
    isTruncated ||
    (recordsAfterFault === 0 &&
      isTruncatedRecord(bytes.subarray(at, bytes.findLastIndex((byte) => byte !== 0) + 1))) ||
    (defersSync && recordsAfterFault <= 1 && hasUnwrittenSector(bytes, at));
  return isTorn
    ? { records: records.slice(0, index), damaged: 0, torn: { at, hasZeros: !isTruncated } }
    : { records, damaged };
}

/**
 * Whether a sector at or after offset `from` holds only zeros, as one does that never reached the
 * disk.
 */
function hasUnwrittenSector(bytes: Uint8Array, from: number): boolean {
  for (let at = from - (from % SECTOR_BYTES); at < bytes.length; at += SECTOR_BYTES)
    if (bytes.subarray(Math.max(at, from), at + SECTOR_BYTES).every((byte) => byte === 0))
      return true;
  return false;
}

/**
 * A durable file of encoded records. A write that returns survives a power cut. One that throws may
 * have left a torn tail, so replace or recover the file before the next append.
 */
export class RecordFile {
  readonly name: string;
  readonly path: string;
  readonly #files: FileAccess;
  readonly #folder: string;

  constructor(files: FileAccess, folder: string, name: string) {
    this.name = name;
    this.path = `${folder}/${name}`;
    this.#files = files;
    this.#folder = folder;
  }

  /**
   * Reads the records of a file that was first written with `replace`, and removes a torn tail from
   * the file. That is safe because the torn append never returned to its caller. A damaged file is
   * left unchanged.
   * @throws ProtocolError `Outdated` if a newer release wrote it
   */
  recover(description = this.path): {
    readonly payloads: readonly Uint8Array[];
    readonly isDamaged: boolean;
  } {
    const bytes = this.#files.read(this.path);
    if (hasNewerRecord(bytes)) throw newerFormat(description);
    const reading = readRecords(bytes);
    const isDamaged = !isSound(reading);
    if (reading.torn !== undefined && !isDamaged) this.replace(bytes.slice(0, reading.torn.at));
    return { payloads: reading.records.map(({ payload }) => payload), isDamaged };
  }

  /**
   * Creates the file, and throws if it exists. Unlike with `replace`, a crash can leave it torn.
   */
  create(records: Uint8Array): void {
    this.#files.create(this.path, records);
    this.sync();
    this.#files.syncFolder(this.#folder);
  }

  /** Creates or overwrites the file atomically. */
  replace(records: Uint8Array): void {
    writeWhole(this.#files, this.#folder, this.name, records);
  }

  append(records: Uint8Array): void {
    this.appendUnsynced(records);
    this.sync();
  }

  /** Appends a record that is durable only after `sync`. A power cut can tear all such records: see `readRecords`. */
  appendUnsynced(record: Uint8Array): void {
    this.#files.append(this.path, record);
  }

  sync(): void {
    this.#files.sync(this.path);
  }
}

/**
 * Whether a file has at least one record and no fault but a torn tail. Use it only for a file whose
 * first record was written atomically, since no crash can leave such a file without records.
 */
export function isSound({ records, damaged }: RecordReading): boolean {
  return records.length > 0 && damaged === 0;
}
