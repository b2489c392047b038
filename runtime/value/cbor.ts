/**
 * Canonical CBOR: RFC 8949 with the core deterministic encoding requirements of its section 4.2.1.
 *
 * The data model is deliberately narrow: integers, text, bytes, booleans, null, arrays and maps with
 * text keys. No floats, no tags, no `undefined`: one value has one encoding in every language, and
 * one encoding has one value.
 *
 * The reader and writer are this package's own. With cborg and the checks that it needs for this model, a message costs
 * about 9% more on one ledger and 13% more between two replicas (`npm run bench -- message`). Tests compare the two.
 */
import { isError } from "../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { CborReader, NotCanonical } from "./cbor-reader.ts";
import type { CborValue } from "./cbor-reader.ts";
import { CborWriter } from "./cbor-writer.ts";

export type { CborValue };

export interface CborLimits {
  /** The maximum length of the encoding, in bytes. */
  readonly maxBytes: number;
  /** The maximum nesting of arrays and maps. A bare integer has depth 0. */
  readonly maxDepth: number;
}

/** The reason why bytes could not be decoded. */
export type CborFault = "TooLarge" | "Malformed" | "NotCanonical";

export type CborReading =
  | { readonly ok: true; readonly value: CborValue }
  | { readonly ok: false; readonly fault: CborFault; readonly detail: string };

const MAX_ENCODED_DEPTH = 32;

/**
 * The canonical encoding of a value.
 *
 * A bigint in the safe integer range encodes, and so comes back, as a number.
 *
 * @throws ProtocolError `InvalidInput` for a value outside the data model, or nested too deep
 */
export function encode(value: unknown): Uint8Array {
  const writer = new CborWriter();
  try {
    writer.write(value, MAX_ENCODED_DEPTH);
    return writer.finish();
  } finally {
    writer.wipe();
  }
}

/**
 * Decodes canonical CBOR into a frozen value that shares no memory with the bytes.
 * @throws ProtocolError `NotAdmitted` for bytes that are too long, malformed or not canonical
 */
export function decode(bytes: Uint8Array, limits: CborLimits): CborValue {
  const reading = readCbor(bytes, limits);
  if (reading.ok) return reading.value;
  throw new ProtocolError({
    code: "NotAdmitted",
    what: `CBOR refused (${reading.fault}): ${reading.detail}`,
    todo: "ask the sender for canonical CBOR (RFC 8949, section 4.2.1) within the limits",
  });
}

/** Like {@link decode}, but returns the fault instead of throwing. */
export function readCbor(bytes: Uint8Array, limits: CborLimits): CborReading {
  if (bytes.length > limits.maxBytes) {
    const detail = `${bytes.length} bytes, at most ${limits.maxBytes} are read`;
    return { ok: false, fault: "TooLarge", detail };
  }
  try {
    return { ok: true, value: new CborReader(bytes, true).read(limits.maxDepth) };
  } catch (error) {
    const detail = isError(error) ? error.message : "not CBOR";
    return {
      ok: false,
      fault: error instanceof NotCanonical ? "NotCanonical" : "Malformed",
      detail,
    };
  }
}
