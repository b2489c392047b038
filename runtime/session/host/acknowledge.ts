/** Records the end of a role that is not running, for a peer that needs it to decide about its `undo`. */
import { event } from "../../../dsl/model/event.ts";
import { abortedStep } from "../../event/record.ts";
import { rolesPlayedBy } from "../../event/session.ts";
import { recordsIn } from "../../ledger/role-records.ts";
import { abortPayload } from "../../schema.ts";
import { abortedError } from "../../wait/aborts.ts";
import { abortCauseOf, abortRecord } from "../role/abort-record.ts";
import { sessionOn } from "../journal/opened-session.ts";
import { writeRecordAlone } from "../send/write.ts";
import type { Participant } from "../send/write.ts";

/**
 * Writes this device's abort records, if a peer's abort has the `[undo]` tag, which asks every role
 * to record its end. Call it for an aborted session that this device is not running.
 */
export function acknowledgeAbort(participant: Omit<Participant, "session">, id: string): void {
  const { ledger, device } = participant;
  const asking = ledger
    .events({ session: id })
    .find((each) => abortCauseOf(each)?.hasUndo === true);
  const session = asking && sessionOn(ledger, id);
  if (asking === undefined || session === undefined) return;
  const aborts = { by: [], left: [], decided: true, cause: abortCauseOf(asking) };
  for (const role of rolesPlayedBy(session.participants, device.id))
    if (!recordsIn(ledger, id).endOf(role, device.id).hasEnded)
      writeRecordAlone(
        { ...participant, session },
        {
          step: abortedStep(role),
          event: event(asking.type, abortPayload, "device"),
          payload: abortRecord(abortedError(aborts, {}, []), []),
          place: {},
        },
      );
}
