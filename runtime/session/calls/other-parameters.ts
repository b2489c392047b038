/** Devices that compute different parameters for one call wait for each other in two sessions. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { childSession } from "../../event/session.ts";
import type { Calling, Session } from "../../event/session.ts";
import type { Ledger } from "../../ledger/ledger.ts";
import { recentSessions } from "../../ledger/live.ts";

/** `error`, or, where others have made the same call with other parameters, an error that says so. */
export function explained(
  error: ProtocolError,
  call: Calling,
  { session, ledger }: { readonly session: Session; readonly ledger: Ledger },
): ProtocolError {
  if (error.code !== "Timeout") return error;
  const own = childSession(session, call).id;
  const other = recentSessions(ledger)
    .filter(({ id, protocol }) => id !== own && protocol === call.script.protocol)
    .flatMap(({ id }) => ledger.events({ session: id, step: openedStep }))
    .find((event) => {
      const record = readRecord(event);
      if (record.kind !== "opened" || record.session.protocol !== call.script.protocol)
        return false;
      // The id of a session is made of its parameters and its place: with those it is the same.
      // Without the schema: these params are as they were sent.
      const script = {
        protocol: call.script.protocol,
        digest: call.script.digest,
        format: 2,
      } as const;
      return (
        childSession(session, { ...call, script, params: record.session.params }).id ===
        event.session
      );
    });
  if (other === undefined) return error;
  return new ProtocolError({
    code: "Infeasible",
    what: `${other.author} called ${call.script.protocol} with other parameters than this device`,
    todo: "Compute params from Agreed values, without clocks or randomness",
    where: { protocol: session.protocol, step: call.label },
    cause: error,
  });
}
