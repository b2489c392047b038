/** Adds compensation to a role whose script has an `undo`. */
import { ProtocolError } from "../../../dsl/errors.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { drive, sideBySide } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortedError } from "../../wait/aborts.ts";
import type { Finishing } from "../finish/complete.ts";
import { abortOf } from "../finish/standing.ts";
import { tellError } from "../journal/orphan.ts";
import { placeOf } from "../role/role-env.ts";
import { Compensation } from "./compensation.ts";
import type { NamedScript } from "./steps.ts";

/**
 * Runs the role with its compensation. On a device, that continues in the background after the role has failed. A
 * simulated role ends only after it, so that the scheduler sees all of it.
 *
 * @param play runs the role, or fails it with the error that it is given
 */
export function* withUndo<Result>(
  role: Finishing,
  { steps }: NamedScript,
  off: AbortSignal | undefined,
  play: (error: ProtocolError | undefined) => Task<Result>,
): Task<Result> {
  const { effects } = role.env;
  const { maxDoubt } = role.env.hosting.settings;
  const compensation = (effects.undoer = new Compensation(role, steps, off));
  if (maxDoubt === undefined) {
    (role.env.hosting.drive ?? drive)(compensation.work(), off).catch((error: unknown) => {
      if (off?.aborted !== true) tellError(storageError(role, error), effects.device.options);
    });
    return yield* play(earlierAbort(role));
  }
  let take = (): Result => {
    throw new TypeError("a role has ended without an outcome");
  };
  const played = function* (): Task<void> {
    try {
      const result = yield* play(earlierAbort(role));
      take = () => {
        if (compensation.remark?.reason === "InDoubt") throw compensation.remark;
        return result;
      };
    } catch (error) {
      take = () => {
        throw compensation.remark ?? error;
      };
    }
  };
  yield* sideBySide([played(), compensation.work()]);
  return take();
}

/** A role that has aborted before a restart must not replay: it could reach its end, and complete after all. */
function earlierAbort(role: Finishing): ProtocolError | undefined {
  const { abort: record, status } = ownEnd(role.env);
  if (record === undefined || status !== "aborted") return undefined;
  const aborts = role.records.aborts();
  // Its own record may only pass on the abort of a peer.
  if (aborts.decided) return abortedError(aborts, placeOf(role.env, record.step), []);
  return abortOf(role.env, record.step, record);
}

function storageError({ env }: Finishing, cause: unknown): ProtocolError {
  return new ProtocolError({
    code: "Storage",
    reason: "Orphaned",
    what: `the steps of session ${env.session.id} cannot be undone, because its journal cannot be written`,
    todo: "See this error's cause, and open the device again to continue",
    where: placeOf(env, "undo"),
    cause,
  });
}
