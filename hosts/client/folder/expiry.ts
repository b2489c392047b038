/**
 * Decides when a run may delete another session in its folder as abandoned. That session may belong
 * to another protocol, so its own runs store in its log how long it can still be waiting.
 */
import * as v from "valibot";
import { UNKNOWN_DATE } from "../../../runtime/session/role/duration.ts";
import { readCbor } from "../../../runtime/value/cbor.ts";
import { binary } from "../../wire/encoding.ts";

export const DAY_MS = 86_400_000;
/** How long a stored session is kept after its last write, or after its last deadline if that is later. */
const UNUSED_MS = 90 * DAY_MS;
/** The name of the record with the whole days from the log's last write to its last deadline. */
export const WAIT_DAYS = "wait days";
/** The days that this record has for a session without a last deadline. */
export const ENDLESS_DAYS = 1_000_000_000;

/** The name of the record that holds a kept orphan, which never expires. */
export const ORPHAN = "orphan";

export const recordShape: v.GenericSchema<{ name: string; value: Uint8Array }> = v.object({
  name: v.string(),
  value: binary(),
});

/**
 * @param unusedMs the time since the log's last write
 * @param records reads the log. It is called only for a session that is old enough
 */
export function isAbandoned(unusedMs: number, records: () => readonly Uint8Array[]): boolean {
  if (unusedMs <= UNUSED_MS) return false;
  const values = new Map(
    records()
      .flatMap((record) => read(recordShape, record) ?? [])
      .map(({ name, value }) => [name, value]),
  );
  if (values.has(ORPHAN)) return false;
  const stored = values.get(WAIT_DAYS);
  const days = stored && read(v.object({ days: v.number() }), stored)?.days;
  // Version 0.4 stored no deadline. Its session can have one only if a server has admitted it.
  const unknownMs = values.has("welcome") ? UNKNOWN_DATE * 1000 : 0;
  return unusedMs > UNUSED_MS + (days === undefined ? unknownMs : days * DAY_MS);
}

/** Unlike `readAs`, it accepts a record of a later release, which must not fail the run that cleans up. */
function read<Value>(shape: v.GenericSchema<Value>, bytes: Uint8Array): Value | undefined {
  const reading = readCbor(bytes, { maxBytes: 1 << 20, maxDepth: 5 });
  const value: unknown = reading.ok ? reading.value : undefined;
  return v.is(shape, value) ? value : undefined;
}
