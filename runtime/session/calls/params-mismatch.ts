/**
 * Diagnoses a call of a nested choreography for which devices computed different params. Each
 * device derives the nested session's id from the params that it computed, so such devices wait for
 * each other in two different sessions. Without this diagnosis they would report only a timeout.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { openedStep, readRecord } from "../../event/record.ts";
import { recentSessions } from "../../ledger/live.ts";
import { childSession } from "../../origin/child-session.ts";
import type { Calling } from "../../origin/child-session.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { calledSession } from "./called-session.ts";

/**
 * Returns an error that names the cause if the call timed out because a peer used different params.
 * Otherwise returns `error`.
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
      // The other session is this call's if its params, used at this step, give its id. Those
      // params are already in wire form, so leave out the schema.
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
