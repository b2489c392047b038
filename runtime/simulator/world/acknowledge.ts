/** As on a device, a role that has ended records its abort in the calls that it never entered, for peers that must decide on an `undo`. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { recentSessions } from "../../ledger/live.ts";
import { hasUndoSteps } from "../../monitor/local-types.ts";
import { abortCauseOf } from "../../session/finish/abort-record.ts";
import { acknowledgeAbort } from "../../session/open/acknowledge.ts";
import type { RoleOptions } from "../../session/run/options.ts";

/** @param later runs the work unless the device has restarted, or still runs a role */
export function acknowledgeCalls(options: RoleOptions, later: (work: () => void) => void): void {
  const { ledger, session: own, scripts = {} } = options;
  if (!Object.values(scripts).some(hasUndoSteps)) return;
  const acknowledge = (session: string): void => {
    try {
      if (ledger.state.session(session)?.status === "Aborted") acknowledgeAbort(options, session);
    } catch (error) {
      // After a failed write, the next start tries again.
      if (!(error instanceof ProtocolError)) throw error;
    }
  };
  const answer = (event: SignedEvent): void => {
    if (event.session !== own.id && abortCauseOf(event)?.hasUndo === true)
      later(() => acknowledge(event.session));
  };
  for (const { id } of recentSessions(ledger)) ledger.events({ session: id }).forEach(answer);
  ledger.subscribe(answer);
}
