/** Declining a session whose scripts this device does not have. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { event } from "../../../dsl/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { abortedStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { UNKNOWN_VERSION } from "../../event/unknown-version.ts";
import { abortPayload } from "../../schema.ts";
import { drive } from "../../task.ts";
import { abortRecord } from "../finish/abort-record.ts";
import type { Eraser } from "../journal/erase.ts";
import { hasEnded } from "../journal/secret.ts";
import { eraseRoleSecrets } from "../run/driver.ts";
import { writeRecordAlone } from "../send/write.ts";
import type { Participant } from "../send/write.ts";
import { accountSteps } from "../run/account-steps.ts";

/**
 * Aborts each role of this device, and erases its secrets if it had joined under a version it no longer has.
 *
 * @param script of another version. Its abort event names the record, which peers of earlier releases require
 */
export function declineUnknownVersion(
  participant: Participant & Eraser,
  script: Script,
  reason?: string,
): void {
  const { session, device, ledger } = participant;
  const what = reason === undefined ? UNKNOWN_VERSION : `${UNKNOWN_VERSION}: ${reason}`;
  const refusal = new ProtocolError({ code: "Outdated", reason: "Declined", what, todo: "" });
  for (const role of rolesPlayedBy(session.participants, device.id)) {
    if (hasEnded({ ledger, device: device.id }, session.id, role)) continue;
    writeRecordAlone(participant, {
      step: abortedStep(role),
      event: event(script.abort.name, abortPayload, "device"),
      payload: abortRecord(refusal, []),
      place: { protocol: session.protocol, role, device: device.id },
    });
    const ended = {
      ...participant,
      script: { ...script, role },
      inputs: undefined,
      account: accountSteps,
    };
    // If erasing fails, eraseLeftOver tries again at the next start.
    drive(eraseRoleSecrets(ended)).catch(() => undefined);
  }
}
