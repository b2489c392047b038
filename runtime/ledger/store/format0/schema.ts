/**
 * Parses the records of a ledger folder in format 0, the library's oldest storage format. Each
 * reader returns `undefined` for a malformed record.
 */
import * as v from "valibot";
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import { labelled, toHex } from "../../../crypto/hash.ts";
import type { SignedEvent } from "../../../event/envelope.ts";
import { encode, readCbor } from "../../../value/cbor.ts";

export interface Format0Device {
  readonly id: string;
  readonly signingKey: Uint8Array;
  readonly sealingKey: Uint8Array;
}

/** An account's id is the hash of its first devices. */
export function format0AccountId(devices: readonly Format0Device[]): string {
  const sorted = devices.toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return toHex(labelled("aura/account/genesis/v1", encode(sorted)));
}

/** The first record of a file, which names the account and the device that owns the folder. */
export interface Format0Origin {
  readonly account: string;
  readonly device: string;
  /** The number of times that the device had opened the ledger when it wrote the file. */
  readonly incarnation: number;
  /** The devices that the account was created with. */
  readonly devices: readonly Format0Device[];
}

/**
 * A decoded format 0 event. Unlike a current one, it has no link to its author's previous event,
 * and may be authorized by the account's threshold signature instead of votes.
 */
export interface Format0Body extends Omit<
  SignedEvent,
  "authorization" | "hash" | "bytes" | "previous"
> {
  readonly authorization:
    | { readonly kind: "device" | "guardian" }
    | { readonly kind: "threshold"; readonly generation: number };
  readonly signature: Uint8Array;
}

/** A session whose events were deleted by compaction, with their hashes. */
export interface Format0Closed {
  readonly session: string;
  readonly hashes: readonly string[];
}

/**
 * The number of events and the files that the folder had when it was last open, by which losses are
 * detected.
 */
interface Format0State {
  readonly events: number;
  readonly files: readonly { readonly file: string }[];
}

const bytes = v.custom<Uint8Array>(isBytes);

export function readFormat0Origin(payload: Uint8Array): Format0Origin | undefined {
  const devices = v.array(v.object({ id: v.string(), signingKey: bytes, sealingKey: bytes }));
  const schema = v.object({
    account: v.string(),
    device: v.string(),
    incarnation: v.number(),
    devices,
  });
  const origin = parse(schema, payload);
  return origin !== undefined && format0AccountId(origin.devices) === origin.account
    ? origin
    : undefined;
}

export function readFormat0State(payload: Uint8Array): Format0State | undefined {
  return parse(
    v.object({ events: v.number(), files: v.array(v.object({ file: v.string() })) }),
    payload,
  );
}

export function readFormat0Closed(payload: Uint8Array): Format0Closed | undefined {
  return parse(v.object({ session: v.string(), hashes: v.array(v.string()) }), payload);
}

export function readFormat0Body(payload: Uint8Array): Format0Body | undefined {
  const schema = v.strictObject({
    version: v.literal(1),
    account: v.string(),
    session: v.string(),
    step: v.string(),
    iteration: v.number(),
    author: v.string(),
    nonce: v.number(),
    parents: v.array(v.string()),
    epoch: v.number(),
    type: v.string(),
    payload: v.unknown(),
    authorization: v.union([
      v.strictObject({ kind: v.picklist(["device", "guardian"]) }),
      v.strictObject({ kind: v.literal("threshold"), generation: v.number() }),
    ]),
    signature: bytes,
  });
  return parse(schema, payload);
}

function parse<Value>(
  schema: v.GenericSchema<unknown, Value>,
  payload: Uint8Array,
): Value | undefined {
  const reading = readCbor(payload, { maxBytes: payload.length, maxDepth: 16 });
  const parsed = v.safeParse(schema, reading.ok ? reading.value : undefined);
  return parsed.success ? parsed.output : undefined;
}
