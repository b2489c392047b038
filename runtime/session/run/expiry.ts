/** Aborts a role when its session expires, so that no device acts in it later. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { RoleAbort } from "../finish/abort.ts";
import type { RoleEnv } from "../role/role-env.ts";

/**
 * Sets a timer that aborts the role when its session expires. A role that has already completed
 * keeps its result.
 * @returns a function that cancels the timer
 * @throws ProtocolError `Timeout` if the session has already expired
 */
export function abortAtExpiry(role: RoleAbort): () => void {
  const { env } = role;
  const { session, device, time } = env;
  if (session.expires === undefined || ownEnd(env).isCompleted) return () => undefined;
  const todo = `The clock of ${device.id} shows ${time.epoch()}: correct it, or let sessions expire later. ${checkBeforeRepeat}`;
  if (time.epoch() >= session.expires) throw role.abort(expired(env, todo));
  return time.at(session.expires, () => role.abort(expired(env, checkBeforeRepeat)));
}

/**
 * Returns an error if the session has expired. The expiry timer alone is not enough, because it can
 * be late, as after the process was suspended.
 */
export function expiryError(env: RoleEnv): ProtocolError | undefined {
  const { expires } = env.session;
  const isExpired =
    expires !== undefined && env.time.epoch() >= expires && !ownEnd(env).isCompleted;
  return isExpired ? expired(env, checkBeforeRepeat) : undefined;
}

function expired({ session, script, device }: RoleEnv, todo: string): ProtocolError {
  return new ProtocolError({
    code: "Timeout",
    reason: "Expired",
    what: `the session expired at epoch ${session.expires}`,
    todo,
    where: { protocol: session.protocol, role: script.role, device: device.id },
  });
}
