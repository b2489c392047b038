/** The abort record of a device that does not have the session's version of the protocol. */
import type { AbortPayload } from "../../dsl/event.ts";
import type { SignedEvent } from "./envelope.ts";
import { abortRecord, readRecord, recordStep } from "./record.ts";
import { ProtocolError } from "../../dsl/errors.ts";

const what = "it does not have this version of the protocol";

export function unknownVersionRecord(reason: string | undefined): AbortPayload {
  const whole = reason === undefined ? what : `${what}: ${reason}`;
  return abortRecord(new ProtocolError({ code: "Outdated", what: whole, todo: "" }), []);
}

/** Such a record counts under any event name: its author cannot know the session's abort event. */
export function isUnknownVersionRecord(event: SignedEvent): boolean {
  if (recordStep(event.step)?.kind !== "aborted") return false;
  const record = readRecord(event);
  return (
    record.kind === "aborted" &&
    event.iteration === 0 &&
    record.blamed.length === 0 &&
    record.reason.startsWith(`Outdated: ${what}`)
  );
}
