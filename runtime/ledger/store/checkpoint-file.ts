/**
 * Encodes and decodes the checkpoint, the saved index that lets a ledger reopen without verifying
 * every event. The file is a header record, then the index tables in pieces. All of it can be
 * rebuilt from the other files.
 */
import * as v from "valibot";
import { isBytes } from "../../../dsl/support/built-ins.ts";
import { joinBytes } from "../../crypto/hash.ts";
import { encode, readCbor } from "../../value/cbor.ts";
import { FORMAT, refuseNewer } from "../../format.ts";
import type { Checkpoint } from "../archive/checkpoint.ts";
import type { RecordCodec } from "./codec.ts";

export interface StoredCheckpoint extends Checkpoint {
  /** The id of the key that encrypted the checkpoint; empty without encryption. */
  readonly keyId: string;
  /**
   * The id of the first archive segment (a file of old events) that uses `keyId`. Segments with
   * lower ids use another key or none, and are due to be rewritten.
   */
  readonly keyFrom: number;
}

/**
 * The most bytes of an index table in one record. A whole table could exceed the size limit of a
 * record.
 */
const PIECE_BYTES = 16 * 1024 * 1024;
const LIMITS = { maxBytes: 64 * 1024 * 1024, maxDepth: 8 };

const text = v.string();
const count = v.number();
const counts = v.array(v.tuple([text, count]));
const steps = v.array(
  v.object({ step: text, type: text, first: count, last: count, decided: count }),
);
/**
 * The schema of the first record: the fields of `StoredCheckpoint`, with counts in place of the
 * tables.
 */
const header = v.object({
  constitution: text,
  admitted: v.array(text),
  waiting: v.array(text),
  succeeded: v.array(text),
  lengths: counts,
  depths: counts,
  digests: v.array(v.tuple([text, v.custom<Uint8Array<ArrayBuffer>>(isBytes, "not bytes")])),
  segments: v.array(v.object({ id: count, bytes: count, oldest: count, steps })),
  /** The number of records into which each of the checkpoint's index tables is split. */
  tables: v.array(count),
  keyId: text,
  keyFrom: count,
});

export function encodeCheckpoint(codec: RecordCodec, checkpoint: StoredCheckpoint): Uint8Array {
  const tables = checkpoint.tables.map((table) =>
    Array.from({ length: Math.ceil(table.length / PIECE_BYTES) }, (_, at) =>
      table.subarray(at * PIECE_BYTES, (at + 1) * PIECE_BYTES),
    ),
  );
  const first = encode({
    ...checkpoint,
    version: FORMAT,
    tables: tables.map(({ length }) => length),
  });
  return joinBytes([first, ...tables.flat()].map((payload) => codec.encode("checkpoint", payload)));
}

/**
 * Decodes a checkpoint file. Returns `undefined` if it is damaged.
 * @throws ProtocolError as {@link RecordCodec.read}
 */
export function readCheckpoint(
  codec: RecordCodec,
  path: string,
  bytes: Uint8Array,
): StoredCheckpoint | undefined {
  const { records, damaged } = codec.read(path, bytes);
  const [first, ...pieces] = records.map(({ payload }) => payload);
  const reading = first && readCbor(first, LIMITS);
  if (damaged > 0 || reading?.ok !== true) return undefined;
  refuseNewer(path, reading.value);
  const parsed = v.safeParse(header, reading.value);
  if (!parsed.success || parsed.output.tables.reduce((a, b) => a + b, 0) !== pieces.length)
    return undefined;
  return {
    ...parsed.output,
    tables: parsed.output.tables.map((length) => joinBytes(pieces.splice(0, length))),
  };
}
