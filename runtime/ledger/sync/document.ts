/**
 * Encodes events as an Automerge document, which any Automerge tool, storage or server can hold: a
 * map from each event's hash to its bytes. The change that adds an event depends only on that
 * event, so independently made documents merge into their union, and no change can be forged or
 * duplicated. A document is only a copy: its events pass admission like any other bytes.
 *
 * These changes are encoded by hand because they are a wire format: relay mailboxes accept them
 * byte for byte, and refuse all others without decoding them. Devices also store them without
 * loading WebAssembly. Anything else in a document is left to Automerge.
 *
 * Format: https://automerge.org/automerge-binary-format-spec/
 */

import { eventsInChunk } from "../automerge/saved.ts";
import {
  concatBytes,
  equalBytes,
  joinBytes,
  sha256,
  toHex,
  utf8ToBytes,
} from "../../crypto/hash.ts";

const MAGIC = Uint8Array.of(0x85, 0x6f, 0x4a, 0x83);
const CHECKSUM_BYTES = 4;
const ACTOR_BYTES = 16;
const DOCUMENT_CHUNK = 0;
const CHANGE_CHUNK = 1;
/** The run-length prefix for one literal value: −1 in signed LEB128. */
const ONE_LITERAL = 0x7f;
/** The offset of the event's length within a change's body. */
const LENGTH_AT = 24 + 9;
/** The number of bytes that follow the event in a change. */
const TRAILER_BYTES = 2;
/**
 * Automerge's type code for a byte string, stored in the low four bits below the value's length.
 */
const BYTES_TYPE_CODE = 7;

/**
 * Encodes events as an Automerge document. Concatenating two such documents gives one with the
 * events of both.
 */
export function documentOf(events: readonly { readonly bytes: Uint8Array }[]): Uint8Array {
  return joinBytes(events.map(({ bytes }) => encodeChange(bytes)));
}

/** The result of reading an Automerge document of events. */
export interface DocumentReading {
  /** The bytes of the document's events, not yet decoded or verified. */
  readonly events: readonly Uint8Array[];
  /** The number of bytes that could not be read. */
  readonly damaged: number;
}

/**
 * Reads every event that was put into a document, even if it was deleted since. On Node, it loads Automerge for
 * documents that Automerge has written, saved, compacted or merged. Elsewhere it reads those of {@link documentOf}.
 * For a saved document in a browser, use `replicateWith(ledger, repo.import(saved))`.
 *
 * On Node, pass only bytes that you would give to `Automerge.load`: a stranger's may be a compression bomb.
 */
export function readDocument(document: Uint8Array): DocumentReading {
  return readChunks(document, eventsInChunk);
}

/** Reads only the changes that {@link documentOf} writes, and decodes no others: they may be compression bombs. */
export function readEventChanges(changes: Uint8Array): readonly Uint8Array[] {
  return readChunks(changes, () => []).events;
}

/**
 * Collects the events of a document's chunks, and skips damaged bytes. A chunk that
 * {@link documentOf} did not write goes to `readOther`.
 */
function readChunks(document: Uint8Array, readOther: typeof eventsInChunk): DocumentReading {
  const events: (readonly Uint8Array[])[] = [];
  let damaged = 0;
  let at = 0;
  while (at < document.length) {
    const chunk = chunkAt(document, at);
    const bytes = document.subarray(at, chunk?.end ?? nextChunk(document, at + 1));
    const isDocument = bytes[MAGIC.length + CHECKSUM_BYTES] === DOCUMENT_CHUNK;
    const event = chunk && decodeChange(bytes, chunk.body - at);
    const found = event ? [event] : chunk && readOther(bytes, isDocument);
    if (found) events.push(found);
    else if (!chunk || isDocument) damaged += bytes.length;
    at += bytes.length;
  }
  return { events: events.flat(), damaged };
}

/**
 * Returns the first event of a document that {@link documentOf} wrote, without decoding the others. Returns `undefined`
 * unless all of its chunks are changes that match their checksums.
 */
export function firstEventIfIntact(document: Uint8Array): Uint8Array | undefined {
  for (let at = 0; at < document.length;) {
    const chunk = chunkAt(document, at);
    if (chunk === undefined || document[at + MAGIC.length + CHECKSUM_BYTES] !== CHANGE_CHUNK)
      return undefined;
    at = chunk.end;
  }
  const first = chunkAt(document, 0);
  return first && decodeChange(document.subarray(0, first.end), first.body);
}

/** Whether the bytes are exactly one change as {@link documentOf} writes it. */
export function isEventChange(bytes: Uint8Array): boolean {
  const chunk = chunkAt(bytes, 0);
  return chunk !== undefined && decodeChange(bytes, chunk.body) !== undefined;
}

/** Whether the bytes begin with Automerge's magic number. */
export function beginsDocument(bytes: Uint8Array): boolean {
  return equalBytes(bytes.subarray(0, MAGIC.length), MAGIC);
}

/**
 * Encodes the Automerge change that stores an event under its hash. It is the only change of an
 * actor derived from that hash.
 */
function encodeChange(event: Uint8Array): Uint8Array {
  const hash = sha256(event);
  const columns = [
    [0x15, Uint8Array.of(ONE_LITERAL, 64, ...utf8ToBytes(toHex(hash)))], // Column: the map key.
    [0x34, Uint8Array.of(1)], // Column: the insert flag, false.
    [0x42, Uint8Array.of(ONE_LITERAL, 1)], // Column: the action, "set".
    [0x56, Uint8Array.of(ONE_LITERAL, ...encodeLeb128(event.length * 16 + BYTES_TYPE_CODE))],
    [0x57, event],
    [0x70, Uint8Array.of(ONE_LITERAL, 0)], // Column: the number of overwritten operations, 0.
  ] as const;
  const actor = hash.subarray(0, ACTOR_BYTES);
  const body = concatBytes(
    // The change's header: no dependencies, the actor, sequence number 1, first operation 1, and no
    // time, message or other actors.
    Uint8Array.of(0, ACTOR_BYTES, ...actor, 1, 1, 0, 0, 0, columns.length),
    Uint8Array.from(columns.flatMap(([name, { length }]) => [name, ...encodeLeb128(length)])),
    ...columns.map(([, data]) => data),
  );
  const hashed = concatBytes(Uint8Array.of(CHANGE_CHUNK, ...encodeLeb128(body.length)), body);
  return concatBytes(MAGIC, sha256(hashed).subarray(0, CHECKSUM_BYTES), hashed);
}

/**
 * Extracts the event from a change. Returns `undefined` unless the change is exactly that event's
 * encoding.
 */
function decodeChange(change: Uint8Array, body: number): Uint8Array | undefined {
  const length = readLeb128(change, body + LENGTH_AT)?.value;
  if (length === undefined || length + TRAILER_BYTES > change.length) return undefined;
  const event = change.slice(change.length - TRAILER_BYTES - length, -TRAILER_BYTES);
  return equalBytes(encodeChange(event), change) ? event : undefined;
}

interface Chunk {
  /** The offsets at which the chunk's content begins (`body`) and ends (`end`). */
  readonly body: number;
  readonly end: number;
}

/**
 * Parses the Automerge chunk at an offset. Returns `undefined` unless it is complete and its
 * checksum matches.
 */
function chunkAt(bytes: Uint8Array, at: number): Chunk | undefined {
  const start = at + MAGIC.length + CHECKSUM_BYTES;
  const length = readLeb128(bytes, start + 1);
  if (length === undefined || !equalBytes(bytes.subarray(at, at + MAGIC.length), MAGIC)) {
    return undefined;
  }
  const end = length.end + length.value;
  const checksum = bytes.subarray(at + MAGIC.length, start);
  const isWhole =
    end <= bytes.length &&
    equalBytes(sha256(bytes.subarray(start, end)).subarray(0, CHECKSUM_BYTES), checksum);
  return isWhole ? { body: length.end, end } : undefined;
}

/** Returns the offset of the next intact chunk, or the length of the bytes if there is none. */
function nextChunk(bytes: Uint8Array, from: number): number {
  for (let at = bytes.indexOf(MAGIC[0] ?? 0, from); at >= 0;) {
    if (chunkAt(bytes, at) !== undefined) return at;
    at = bytes.indexOf(MAGIC[0] ?? 0, at + 1);
  }
  return bytes.length;
}

/** Encodes an integer as unsigned LEB128. */
function encodeLeb128(value: number): readonly number[] {
  return value < 0x80
    ? [value]
    : [(value % 0x80) + 0x80, ...encodeLeb128(Math.floor(value / 0x80))];
}

function readLeb128(bytes: Uint8Array, at: number) {
  let value = 0;
  for (let place = 0; place < 5; place += 1) {
    const byte = bytes[at + place];
    if (byte === undefined) return undefined;
    value += (byte % 0x80) * 0x80 ** place;
    if (byte < 0x80) return { value, end: at + place + 1 };
  }
  return undefined;
}
