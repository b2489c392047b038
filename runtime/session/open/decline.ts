/** Declining a session whose scripts this device does not have. */
import { event } from "../../../dsl/event.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { abortedStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { unknownVersionRecord } from "../../event/unknown-version.ts";
import { abortPayload } from "../../schema.ts";
import { CausalPast } from "../role/causal-past.ts";
import { forgetPart } from "../run/driver.ts";
import { hasEnded } from "../journal/secret.ts";
import { drive } from "../../task.ts";
import { lastEpoch, writeEvent } from "../send/write.ts";
import type { Announcement } from "../send/write.ts";

/**
 * Aborts each role of this device, and erases its secrets if it had joined under a version it no longer has.
 *
 * @param script of another version. Its abort event names the record, which format 1 peers require
 */
export function declineUnknownVersion(part: Announcement, script: Script, reason?: string): void {
  const { session, device, ledger, time } = part;
  for (const role of rolesPlayedBy(session.participants, device.id)) {
    if (hasEnded({ ledger, device: device.id }, session.id, role)) continue;
    writeEvent({
      ledger,
      device,
      session,
      past: new CausalPast(ledger),
      step: abortedStep(role),
      iteration: 0,
      event: event(script.abort.name, abortPayload, "device"),
      payload: unknownVersionRecord(reason),
      epoch: Math.max(time.epoch(), lastEpoch(ledger, device.id, session.id)),
      place: { protocol: session.protocol, role, device: device.id },
    });
    const ended = { session, device, ledger, time, script: { ...script, role }, inputs: undefined };
    // If erasing fails, eraseLeftOver tries again at the next start.
    drive(forgetPart(ended)).catch(() => undefined);
  }
}
