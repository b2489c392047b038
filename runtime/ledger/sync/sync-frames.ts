/**
 * The messages of the replication protocol, with which two replicas compare and exchange their sets
 * of events.
 */

import * as v from "valibot";
import { isBytes } from "../../../dsl/support/built-ins.ts";

import { fromHex, joinBytes, toHex } from "../../crypto/hash.ts";
import { type CborLimits, encode, readCbor } from "../../value/cbor.ts";
import { DEVICE_ID, EVENT_LIMITS, SESSION_ID } from "../../event/envelope.ts";

/** The maximum number of hash prefixes that one frame compares. */
export const MAX_PARTS = 64;
/**
 * The maximum number of event hashes that a sync frame lists for one hash prefix. `MAX_HASHES`
 * limits those that one frame lists or requests.
 */
export const MAX_LISTED = 64;
export const MAX_HASHES = 512;
/**
 * The maximum number of leaves in one frame. A leaf identifies one of the events that the account's
 * snapshot of a closed session covers.
 */
export const MAX_CLOSED_EVENTS = 8000;
/** The maximum number of peer ids in a frame's `sentTo`. */
export const MAX_SENT_TO = 128;
/**
 * The maximum number of closed sessions that one frame asks about. It is low because the answers
 * can be long.
 */
export const MAX_SESSIONS = 16;
/** Longest frame, in bytes. */
export const MAX_FRAME_BYTES = 512 * 1024;

const LIMITS: CborLimits = Object.freeze({ maxBytes: MAX_FRAME_BYTES, maxDepth: 4 });
const MAX_EVENTS = 4096;
export const HASH_BYTES = 32;
const LEAF_BYTES = 2 * HASH_BYTES;

const bytes = (isValidLength: (length: number) => boolean) =>
  v.custom<Uint8Array>((value) => isBytes(value) && isValidLength(value.length));
const digest = bytes((length) => length === HASH_BYTES);
const hashes = (most: number) =>
  bytes((length) => length % HASH_BYTES === 0 && length / HASH_BYTES <= most);
const prefix = v.pipe(v.string(), v.regex(/^[0-9a-f]{0,64}$/));
const session = v.pipe(v.string(), v.regex(SESSION_ID));
const device = v.pipe(v.string(), v.regex(DEVICE_ID));

/** All of the sender's event hashes with one prefix. */
const list = v.strictObject({ prefix, hashes: hashes(MAX_LISTED) });

const frame = v.variant("kind", [
  /** Digests of the sender's event hashes, one per prefix. */
  v.strictObject({
    kind: v.literal("compare"),
    parts: v.pipe(v.array(v.strictObject({ prefix, digest })), v.maxLength(MAX_PARTS)),
  }),
  /**
   * The sender's event hashes for some prefixes. With `isAnswer`, the receiver does not reply with
   * its own lists.
   */
  v.strictObject({
    kind: v.literal("have"),
    parts: v.pipe(v.array(list), v.maxLength(MAX_PARTS)),
    isAnswer: v.boolean(),
  }),
  /** Asks the other replica for the events with these hashes. */
  v.strictObject({ kind: v.literal("want"), hashes: hashes(MAX_HASHES) }),
  /** Events, with the ids of the other peers that they were sent to. */
  v.strictObject({
    kind: v.literal("events"),
    events: v.pipe(
      v.array(bytes((length) => length <= EVENT_LIMITS.maxBytes)),
      v.maxLength(MAX_EVENTS),
    ),
    sentTo: v.pipe(v.array(device), v.maxLength(MAX_SENT_TO)),
  }),
  /**
   * Asks which events the snapshots of these closed sessions cover. The sender's own events do not
   * match those snapshots, so it cannot compact the sessions.
   */
  v.strictObject({
    kind: v.literal("unclosed"),
    sessions: v.pipe(v.array(session), v.maxLength(MAX_SESSIONS)),
  }),
  /**
   * The answer to an `unclosed` frame: one Merkle leaf for each event that the session's snapshot
   * covers.
   */
  v.strictObject({
    kind: v.literal("closed"),
    session,
    leaves: bytes((size) => size % LEAF_BYTES === 0 && size / LEAF_BYTES <= MAX_CLOSED_EVENTS),
  }),
]);

export type Frame = v.InferOutput<typeof frame>;

export type FrameReading =
  | { readonly ok: true; readonly frame: Frame }
  | { readonly ok: false; readonly detail: string };

/**
 * The frames that this process encoded, keyed by the identity of their byte array. A receiver in
 * the same process need not decode them.
 */
const encodedHere = new WeakMap<Uint8Array, Frame>();

export function encodeFrame(value: Frame): Uint8Array {
  const encoded = encode(value);
  encodedHere.set(encoded, value);
  return encoded;
}

export function readFrame(encoded: Uint8Array): FrameReading {
  const own = encodedHere.get(encoded);
  if (own !== undefined) return { ok: true, frame: own };
  const reading = readCbor(encoded, LIMITS);
  if (!reading.ok) return { ok: false, detail: reading.detail };
  const parsed = v.safeParse(frame, reading.value, { abortEarly: true });
  if (parsed.success) return { ok: true, frame: parsed.output };
  const [issue] = parsed.issues;
  return { ok: false, detail: `${v.getDotPath(issue) ?? "frame"}: ${issue.message}` };
}

/** Concatenates hex hashes into the byte string that a frame carries. */
export function packHashes(hex: readonly string[]): Uint8Array {
  return joinBytes(hex.map(fromHex));
}

export function unpackHashes(packed: Uint8Array): readonly string[] {
  return unpack(packed, HASH_BYTES);
}

/**
 * Splits a frame's byte string into hex leaves, each of which identifies an event in a closed
 * session's snapshot.
 */
export function unpackLeaves(packed: Uint8Array): readonly string[] {
  return unpack(packed, LEAF_BYTES);
}

function unpack(packed: Uint8Array, size: number): readonly string[] {
  return Array.from({ length: packed.length / size }, (_, at) =>
    toHex(packed.subarray(at * size, (at + 1) * size)),
  );
}
