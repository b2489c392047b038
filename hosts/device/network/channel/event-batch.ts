/** The content of one mailbox message: a list of events. */
import { readCbor } from "../../../../runtime/value/cbor.ts";
import { EVENT_LIMITS } from "../../../../runtime/event/envelope.ts";
import { bytes, fits, list } from "../../../../runtime/schema.ts";

export const MAX_BATCH_EVENTS = 128;
export const MAX_BATCH_BYTES: number = 256 * 1024;

const batch = list(bytes({ max: EVENT_LIMITS.maxBytes }), { max: MAX_BATCH_EVENTS });

export function readBatch(encoded: Uint8Array | undefined): readonly Uint8Array[] | undefined {
  const reading = encoded && readCbor(encoded, { maxBytes: 2 * MAX_BATCH_BYTES, maxDepth: 1 });
  return reading?.ok === true && fits(batch, reading.value) ? reading.value : undefined;
}
