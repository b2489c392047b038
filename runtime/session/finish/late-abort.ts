/**
 * Records the abort of a role that has already stopped. A failing role writes an abort record to
 * the ledger, from which its peers learn of the failure. If that write fails too, as on a full
 * disk, the role stops without a record, and its host can write one later with `writeLateAbort`.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { abortedStep } from "../../event/record.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { hasUndoSteps } from "../../monitor/local-types.ts";
import { takesActions } from "../actions/empty-message.ts";
import { concealed } from "../actions/own-error.ts";
import { isBetweenParties, isSealed } from "../sealing/offers.ts";
import { writeRecordAlone } from "../send/write.ts";
import { abortRecord } from "../role/abort-record.ts";

type Participant = Parameters<typeof writeRecordAlone>[0];

/**
 * Checks whether the role may have steps to undo: its script has an `undo`, or leaves actions for
 * the application to pass in, which may have one.
 */
export function mayUndo(script: Script): boolean {
  return hasUndoSteps(script) || takesActions([script]);
}

/**
 * Writes the abort record of a stopped role, unless its end is already recorded.
 * @throws ProtocolError `Storage` if the disk still refuses
 */
export function writeLateAbort(
  participant: Participant,
  script: Script,
  error: ProtocolError,
): void {
  const { session, device, ledger } = participant;
  const { role } = script;
  if (recordsIn(ledger, session.id).endOf(role, device.id).hasEnded) return;
  const place = { protocol: session.protocol, role, device: device.id };
  // Keep private text from other parties, and from devices that may not read a sealed payload.
  const shown = isBetweenParties(ledger) || isSealed([script]) ? concealed(error) : error;
  const payload = abortRecord(shown, [], mayUndo(script));
  writeRecordAlone(participant, { step: abortedStep(role), event: script.abort, payload, place });
}
