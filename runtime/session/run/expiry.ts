/** Aborts a role when its session expires, so that no device acts in it later. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { completedStep } from "../../event/record.ts";
import { startAgain } from "../../wait/aborts.ts";
import type { RoleAbort } from "../finish/abort.ts";

/**
 * A role that has already completed keeps its result.
 *
 * @returns how to cancel the timer
 * @throws ProtocolError `Timeout` if the session has already expired
 */
export function abortAtExpiry(role: RoleAbort): () => void {
  const { session, script, device, ledger, time } = role.env;
  const { id, expires, protocol } = session;
  const slot = { session: id, step: completedStep(script.role), authors: [device.id] };
  if (expires === undefined || ledger.events(slot).length > 0) return () => undefined;
  const expire = (todo: string = startAgain): ProtocolError =>
    role.abort(
      new ProtocolError({
        code: "Timeout",
        reason: "Expired",
        what: `the session expired at epoch ${expires}`,
        todo,
        where: { protocol, role: script.role, device: device.id },
      }),
    );
  if (time.epoch() >= expires)
    throw expire(
      `The clock of ${device.id} shows ${time.epoch()}: correct it, or start a session that expires later`,
    );
  return time.at(expires, () => expire());
}
