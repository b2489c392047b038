/**
 * The framing of records in a file. Each has a length and a checksum, so that damage is detected.
 */

import { equalBytes, labelled } from "../../crypto/hash.ts";

/**
 * The kinds of record. Files store the index in this list, so the order must never change.
 * `document` is never written, but keeps its index.
 */
export const RECORD_KINDS = [
  "origin",
  "event",
  "state",
  "document",
  "closed",
  "checkpoint",
  "encrypted",
  "copy",
] as const;

type RecordKind = (typeof RECORD_KINDS)[number];

export interface StoredRecord {
  readonly kind: RecordKind;
  readonly payload: Uint8Array;
}

/** "aur", then 0xa0 plus the version of the framing. Later versions keep the size of the header and its length field. */
const MAGIC = Uint8Array.of(0x61, 0x75, 0x72, 0xa1);
const CHECK_BYTES = 16;
/** Magic, kind, length, checksum. */
export const HEADER_BYTES: number = 4 + 1 + 4 + CHECK_BYTES;
const MAX_PAYLOAD_BYTES = 64 * 1024 * 1024;

export function encodeRecord(kind: RecordKind, payload: Uint8Array): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES + payload.length);
  bytes.set(MAGIC);
  bytes[4] = RECORD_KINDS.indexOf(kind);
  new DataView(bytes.buffer).setUint32(5, payload.length);
  bytes.set(checksum(kind, payload), 9);
  bytes.set(payload, HEADER_BYTES);
  return bytes;
}

/** Whether the bytes begin with a record's magic number. */
export function beginsRecord(bytes: Uint8Array): boolean {
  return hasMagic(bytes, 0);
}

/**
 * Whether the file has a record of a later version or an unknown kind, which a newer release must
 * have written. A flipped bit in a header can look the same, so the record must also end at another
 * header or at the end of the file. In addition, either the next record has the same later version,
 * or the checksum fits none of the known kinds.
 */
export function hasNewerRecord(bytes: Uint8Array): boolean {
  const versionAt = (at: number): number => {
    const isHeader =
      at + HEADER_BYTES <= bytes.length &&
      equalBytes(bytes.subarray(at, at + 3), MAGIC.subarray(0, 3));
    return isHeader ? (bytes[at + 3] ?? 0) - 0xa0 : 0;
  };
  for (let at = 0, end = 0; versionAt(at) > 0; at = end) {
    end = at + HEADER_BYTES + lengthAt(bytes, at);
    if (end !== bytes.length && versionAt(end) <= 0) return false;
    if (versionAt(at) === 1 && (bytes[at + 4] ?? 0) < RECORD_KINDS.length) continue;
    if (versionAt(at) > 1 && versionAt(end) === versionAt(at)) return true;
    // After a flipped bit in the header, the checksum still fits a known kind.
    const check = bytes.subarray(at + 9, at + HEADER_BYTES);
    const payload = bytes.subarray(at + HEADER_BYTES, end);
    if (!RECORD_KINDS.some((kind) => equalBytes(check, checksum(kind, payload)))) return true;
  }
  return false;
}

/**
 * Returns the record at an offset, or `undefined` unless it is complete and its checksum matches.
 */
export function recordAt(bytes: Uint8Array, at: number): StoredRecord | undefined {
  if (!hasMagic(bytes, at) || at + HEADER_BYTES > bytes.length) return undefined;
  const kind = RECORD_KINDS[bytes[at + 4] ?? RECORD_KINDS.length];
  const length = lengthAt(bytes, at);
  const end = at + HEADER_BYTES + length;
  if (kind === undefined || length > MAX_PAYLOAD_BYTES || end > bytes.length) return undefined;
  const payload = bytes.slice(at + HEADER_BYTES, end);
  const check = bytes.subarray(at + 9, at + HEADER_BYTES);
  return equalBytes(check, checksum(kind, payload)) ? { kind, payload } : undefined;
}

/** Returns the offset of the first intact record at or after `from`, if there is one. */
export function nextRecord(bytes: Uint8Array, from: number): number | undefined {
  for (let at = bytes.indexOf(MAGIC[0] ?? 0, from); at >= 0;) {
    if (recordAt(bytes, at) !== undefined) return at;
    at = bytes.indexOf(MAGIC[0] ?? 0, at + 1);
  }
  return undefined;
}

/** Whether the bytes could be the truncated start of a record. */
export function isTruncatedRecord(rest: Uint8Array): boolean {
  if (rest.length < HEADER_BYTES) return rest.every((byte, at) => at >= 4 || byte === MAGIC[at]);
  return hasMagic(rest, 0) && HEADER_BYTES + lengthAt(rest, 0) > rest.length;
}

function hasMagic(bytes: Uint8Array, at: number): boolean {
  return MAGIC.every((byte, index) => bytes[at + index] === byte);
}

function lengthAt(bytes: Uint8Array, at: number): number {
  return new DataView(bytes.buffer, bytes.byteOffset + at + 5, 4).getUint32(0);
}

/**
 * Returns a record's checksum. It detects only accidental damage; an event's authenticity comes
 * from its signature.
 */
function checksum(kind: RecordKind, payload: Uint8Array): Uint8Array {
  return labelled("aura/store/record/v1", kind, payload).subarray(0, CHECK_BYTES);
}
