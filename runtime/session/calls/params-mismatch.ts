/** Devices that compute different parameters for one call wait for each other in two sessions. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { recentSessions } from "../../ledger/live.ts";
import { childSession } from "../../origin/child-session.ts";
import type { Calling } from "../../origin/child-session.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { calledSession } from "./called-session.ts";

/**
 * If the call timed out because a peer made it with different params, an error that names that cause; otherwise
 * `error`.
 */
export function explainTimeout(error: ProtocolError, call: Calling, env: RoleEnv): ProtocolError {
  if (error.code !== "Timeout") return error;
  const { session, ledger } = env;
  const own = calledSession(env, call).id;
  const other = recentSessions(ledger)
    .filter(({ id, protocol }) => id !== own && protocol === call.script.protocol)
    .flatMap(({ id }) => ledger.events({ session: id, step: openedStep }))
    .find((event) => {
      const record = readRecord(event);
      if (record.kind !== "opened" || record.session.protocol !== call.script.protocol)
        return false;
      // It is the same call if its params give its session id at this step. They are in wire form, so no schema
      // applies.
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
