/**
 * Declines a session that was opened with a version of its protocol that this device lacks. A role
 * normally writes its own abort record, but without the matching script it cannot run. This file
 * writes the records directly, so that the peers need not wait for a timeout.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { event } from "../../../dsl/model/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { abortedStep } from "../../event/record.ts";
import { UNKNOWN_VERSION } from "../../event/unknown-version.ts";
import { unendedRoles } from "../../ledger/role-records.ts";
import { abortPayload } from "../../schema.ts";
import { abortRecord } from "../role/abort-record.ts";
import { writeRecordAlone } from "../send/write.ts";
import type { Participant } from "../send/write.ts";
import { keepSecret } from "./encryption.ts";

/**
 * Aborts this device's roles in a session whose protocol version it lacks.
 * @param script a script from another version. The record takes the name of its abort event, which
 * peers require
 */
export function abortUnknownVersion(
  participant: Participant,
  script: Script,
  reason?: string,
): void {
  const { session, device, ledger } = participant;
  const what = reason === undefined ? UNKNOWN_VERSION : `${UNKNOWN_VERSION}: ${reason}`;
  const refusal = new ProtocolError({ code: "Outdated", reason: "Declined", what, todo: "" });
  const roles = unendedRoles(ledger, session, device.id);
  if (roles.length > 0) keepSecret(participant);
  for (const role of roles)
    writeRecordAlone(participant, {
      step: abortedStep(role),
      event: event(script.abort.name, abortPayload, "device"),
      payload: abortRecord(refusal, []),
      place: { protocol: session.protocol, role, device: device.id },
    });
}
