/**
 * Answers a peer's abort with this device's own abort records, in a session that this device is not
 * running. A peer that has failed after a side effect may not run that step's `undo` while another
 * device could have completed the session, so it waits for the ledger to show how the other roles
 * ended. A device does not resume an aborted session, so its roles would never record their end.
 */
import { event } from "../../../dsl/model/event.ts";
import { abortedStep } from "../../event/record.ts";
import { unendedRoles } from "../../ledger/role-records.ts";
import { abortPayload } from "../../schema.ts";
import { abortedError } from "../../wait/aborts.ts";
import { abortCauseOf, abortRecord } from "../role/abort-record.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { writeRecordAlone } from "../send/write.ts";
import type { Participant } from "../send/write.ts";
import { keepSecret } from "./encryption.ts";

/**
 * Writes an abort record for each of this device's roles that has not ended, if a peer's abort says
 * that it may have steps to undo (`hasUndo`). That peer waits for every role to record its end.
 * Call it for an aborted session that this device is not running.
 */
export function acknowledgeAbort(participant: Omit<Participant, "session">, id: string): void {
  const { ledger, device } = participant;
  const peerAbort = ledger
    .events({ session: id })
    .find((each) => abortCauseOf(each)?.hasUndo === true);
  const session = peerAbort && sessionOn(ledger, id);
  if (peerAbort === undefined || session === undefined) return;
  // Give the peer's abort as the cause of this device's.
  const aborts = { by: [], left: [], decided: true, cause: abortCauseOf(peerAbort) };
  const roles = unendedRoles(ledger, session, device.id);
  if (roles.length > 0) keepSecret({ ...participant, session });
  for (const role of roles)
    writeRecordAlone(
      { ...participant, session },
      {
        step: abortedStep(role),
        event: event(peerAbort.type, abortPayload, "device"),
        payload: abortRecord(abortedError(aborts, {}, []), []),
        place: {},
      },
    );
}
