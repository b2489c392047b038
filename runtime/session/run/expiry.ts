/** A session that has run out of time: its devices give up, so that none of them acts in it later. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { completedStep } from "../../event/record.ts";
import type { ProtocolContext } from "./context.ts";
import { startAgain } from "../receive/quorum.ts";

/**
 * Gives the role up when its session has run out of time. One that had completed before keeps its result.
 *
 * @returns how to let go of the clock
 * @throws ProtocolError `Timeout` where that time has come already
 */
export function giveUpInTime(context: ProtocolContext): () => void {
  const { session, script, device, ledger, time } = context.options;
  const { id, expires, protocol } = session;
  const slot = { session: id, step: completedStep(script.role), authors: [device.id] };
  if (expires === undefined || ledger.events(slot).length > 0) return () => undefined;
  const giveUp = (todo: string = startAgain): ProtocolError =>
    context.abort(
      new ProtocolError({
        code: "Timeout",
        what: `the session expired at epoch ${expires}`,
        todo,
        where: { protocol, role: script.role, device: device.id },
      }),
    );
  if (time.epoch() >= expires)
    throw giveUp(
      `The clock of ${device.id} shows ${time.epoch()}: correct it, or start a session that expires later`,
    );
  return time.at(expires, () => giveUp());
}
