/** The abort record of a device that does not have the session's version of the protocol. */
import type { SignedEvent } from "./envelope.ts";
import { readRecord, recordStep } from "./record.ts";

/** Part of the record format: devices of every release recognize the record by these words. */
export const UNKNOWN_VERSION = "it does not have this version of the protocol";

/**
 * Whether an event is the abort record of a device that lacks the protocol's version. It counts
 * under any event name, because its author cannot know the protocol's abort event.
 */
export function isUnknownVersionRecord(event: SignedEvent): boolean {
  if (recordStep(event.step)?.kind !== "aborted") return false;
  const record = readRecord(event);
  return (
    record.kind === "aborted" &&
    event.iteration === 0 &&
    record.blamed.length === 0 &&
    record.reason.startsWith(`Outdated: ${UNKNOWN_VERSION}`)
  );
}
