/** Declining a session whose scripts this device does not have. */
import type { Script } from "../../../dsl/projection/script.ts";
import { drive } from "../../task.ts";
import type { Eraser } from "../journal/erase.ts";
import { eraseRoleSecrets } from "../run/driver.ts";
import type { Participant } from "../send/write.ts";
import { abortUnknownVersion } from "./unknown-abort.ts";

/** Aborts each role of this device, and erases its secrets if it had joined under a version it no longer has. */
export function declineUnknownVersion(
  participant: Participant & Eraser,
  script: Script,
  reason?: string,
): void {
  for (const role of abortUnknownVersion(participant, script, reason)) {
    const ended = { ...participant, script: { ...script, role }, inputs: undefined };
    // If erasing fails, eraseLeftOver tries again at the next start.
    drive(eraseRoleSecrets(ended)).catch(() => undefined);
  }
}
