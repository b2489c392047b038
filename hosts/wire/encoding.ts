/** Decodes and validates versioned CBOR that another party wrote. */
import * as v from "valibot";
import { isBytes } from "../../dsl/support/built-ins.ts";
import { readCbor } from "../../runtime/value/cbor.ts";
import { refuseNewer } from "../../runtime/format.ts";

/** The format version of contact cards, messages between parties and stored sessions. */
export const VERSION = 2;

export function binary(length?: number): v.GenericSchema<Uint8Array> {
  return v.custom<Uint8Array>(
    (value) => isBytes(value) && value.length === (length ?? value.length),
  );
}

/**
 * Decodes CBOR and validates it against a schema. Returns `undefined` if the bytes are malformed.
 * @throws ProtocolError `Outdated` for a newer version
 */
export function readAs<Value>(
  schema: v.GenericSchema<Value>,
  bytes: Uint8Array,
  subject: string,
): Value | undefined {
  const reading = readCbor(bytes, { maxBytes: 1 << 20, maxDepth: 5 });
  if (!reading.ok) return undefined;
  const value: unknown = reading.value;
  refuseNewer(subject, value, VERSION);
  return v.is(schema, value) ? value : undefined;
}
