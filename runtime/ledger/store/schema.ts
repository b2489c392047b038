/** The schemas of the records in a ledger folder, which are encoded as canonical CBOR. */

import * as v from "valibot";
import { isBytes } from "../../../dsl/support/built-ins.ts";

import { type CborLimits, encode, readCbor } from "../../value/cbor.ts";
import type { ClosedSession } from "../snapshot.ts";
import { DEVICE_ID, SESSION_ID } from "../../event/envelope.ts";
import { QUARANTINE_REASONS, type Quarantined } from "../quarantine.ts";
import { constitutionDocument } from "../../account/constitution-schema.ts";
import type { ConstitutionDocument } from "../../account/constitution.ts";

const LIMITS: CborLimits = Object.freeze({ maxBytes: 64 * 1024 * 1024, maxDepth: 8 });
/** The number of bytes that are stored of each rejected input. */
const MAX_KEPT_BYTES = 4 * 1024;

type StoredSchema<Value> = v.GenericSchema<unknown, Value>;

const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const bytes = v.custom<Uint8Array>(isBytes);
const sessionId = v.pipe(v.string(), v.regex(SESSION_ID));
const deviceId = v.pipe(v.string(), v.regex(DEVICE_ID));

/** The header of a log file. It identifies the account, the device and the file itself. */
export interface Origin {
  readonly account: string;
  /** The number of times that the ledger had been opened when this file was begun. */
  readonly incarnation: number;
  /**
   * The file's number among the log files of its `incarnation` (one opening of the ledger), from 0.
   */
  readonly part: number;
  readonly device: string;
  /**
   * The membership that the device trusted without votes when the file was begun, and in `earlier`
   * those that it trusted before. The whole folder is replayed with the newest file's.
   */
  readonly constitution: ConstitutionDocument;
  readonly earlier: readonly ConstitutionDocument[];
  /**
   * Earlier files whose last write failed, each with its valid length. Bytes beyond that length are
   * ignored.
   */
  readonly cut: readonly FileLength[];
}

export interface FileLength {
  readonly file: string;
  readonly bytes: number;
}

/**
 * The state file: a summary of the folder when it was last open, by which lost files and events are
 * noticed.
 */
export interface StoredState {
  readonly account: string;
  readonly device: string;
  readonly incarnation: number;
  /**
   * The files that the folder must still have, with their lengths. Automerge copies are listed with
   * length 0.
   */
  readonly files: readonly FileLength[];
  /**
   * The files whose last write failed, as in {@link Origin}. Repeated here because no later log
   * file may have been begun.
   */
  readonly cut: readonly FileLength[];
  /** The number of events that the ledger had when its folder was last open. */
  readonly events: number;
  /** The pending events, which may be admitted later. */
  readonly waiting: readonly Uint8Array[];
  /** The inputs that the ledger rejected (its quarantine), kept for diagnosis. */
  readonly refusals: readonly Quarantined[];
}

const files = v.array(v.strictObject({ file: v.string(), bytes: count }));

// Fields that earlier releases did not write are optional, so that their folders still open.
const origin: StoredSchema<Origin> = v.strictObject({
  account: sessionId,
  incarnation: count,
  part: count,
  device: deviceId,
  constitution: constitutionDocument,
  earlier: v.array(constitutionDocument),
  cut: v.optional(files, []),
});

const refusal = v.strictObject({
  reason: v.picklist(QUARANTINE_REASONS),
  detail: v.string(),
  bytes,
});

const state: StoredSchema<StoredState> = v.strictObject({
  account: sessionId,
  device: deviceId,
  incarnation: count,
  files,
  cut: v.optional(files, []),
  events: count,
  waiting: v.optional(v.array(bytes), []),
  refusals: v.array(refusal),
});

/**
 * The schema of the record that remains of a closed session after its events are dropped: one
 * Merkle leaf per event.
 */
const closed: StoredSchema<ClosedSession> = v.strictObject({
  session: sessionId,
  leaves: v.array(v.pipe(v.string(), v.regex(/^[0-9a-f]{128}$/))),
});

export function encodeOrigin(value: Origin): Uint8Array {
  return encode(value);
}

export function encodeState(value: StoredState): Uint8Array {
  return encode(value);
}

/** Truncates a quarantine entry for storage. */
export function storedRefusal({ reason, detail, bytes: refused }: Quarantined) {
  return { reason, detail: wellFormed(detail), bytes: refused.slice(0, MAX_KEPT_BYTES) };
}

export function readLogOrigin(payload: Uint8Array): Origin | undefined {
  return parse(origin, payload);
}

export function readState(payload: Uint8Array): StoredState | undefined {
  return parse(state, payload);
}

export function encodeClosed({ session, leaves }: ClosedSession): Uint8Array {
  return encode({ session, leaves });
}

export function readClosed(payload: Uint8Array): ClosedSession | undefined {
  return parse(closed, payload);
}

function parse<Value>(schema: StoredSchema<Value>, payload: Uint8Array): Value | undefined {
  const reading = readCbor(payload, LIMITS);
  if (!reading.ok) return undefined;
  const parsed = v.safeParse(schema, reading.value, { abortEarly: true });
  return parsed.success ? parsed.output : undefined;
}

/**
 * Replaces lone surrogates, which cannot be encoded. A refusal's detail can quote text from a peer.
 */
function wellFormed(text: string): string {
  return text.replaceAll(/\p{Surrogate}/gu, "\u{fffd}");
}
