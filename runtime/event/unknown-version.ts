/** The abort record of a device that does not have the session's version of the protocol. */
import type { SignedEvent } from "./envelope.ts";
import { readRecord, recordStep } from "./record.ts";

/** Part of the record format: devices of every release recognize the record by these words. */
export const UNKNOWN_VERSION = "it does not have this version of the protocol";

/** Such a record counts under any event name: its author cannot know the session's abort event. */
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
