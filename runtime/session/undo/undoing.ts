/**
 * Runs a role whose script has an `undo` together with its compensation: the task that calls those
 * functions when steps must be reversed.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { sideBySide } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortedError } from "../../wait/aborts.ts";
import type { Finishing } from "../finish/complete.ts";
import { errorOfAbortRecord } from "../finish/role-progress.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleSettlement } from "./role-settlement.ts";

/**
 * Runs the role with its compensation, if it has one. On a device, the compensation continues in
 * the background after the role has failed. A simulated role ends only after it, so that the
 * scheduler sees all of it.
 * @param play runs the role, or fails it with the error that it is given
 */
export function* withUndo<Result>(
  role: Finishing,
  settlement: RoleSettlement,
  play: (error: ProtocolError | undefined) => Task<Result>,
): Task<Result> {
  const { compensation } = settlement;
  if (compensation === undefined) return yield* play(undefined);
  // Only simulated roles have `maxDoubt`, a time limit for learning whether to keep or undo.
  if (role.env.hosting.settings.maxDoubt === undefined) {
    void settlement.inBackground(compensation.work());
    return yield* play(earlierAbort(role));
  }
  // Hold back the role's result or error until the compensation has ended. The compensation's
  // error, which explains why steps were not undone, replaces the role's error. It replaces a
  // result only if it is `InDoubt`: the session's outcome is still unknown.
  let takeOutcome = (): Result => {
    throw new TypeError("a role has ended without an outcome");
  };
  const playAndCapture = function* (): Task<void> {
    try {
      const result = yield* play(earlierAbort(role));
      takeOutcome = () => {
        if (compensation.outcomeError?.reason === "InDoubt") throw compensation.outcomeError;
        return result;
      };
    } catch (error) {
      takeOutcome = () => {
        throw compensation.outcomeError ?? error;
      };
    }
  };
  yield* sideBySide([playAndCapture(), compensation.work()]);
  return takeOutcome();
}

/**
 * Returns the error of a role that aborted before a restart. It must not replay, because it could
 * reach its end and complete after all.
 */
function earlierAbort(role: Finishing): ProtocolError | undefined {
  const { abort: record, status } = ownEnd(role.env);
  if (record === undefined || status !== "aborted") return undefined;
  const aborts = role.records.aborts();
  // Prefer the session's aborts, because the role's own record may only forward a peer's.
  if (aborts.decided) return abortedError(aborts, placeOf(role.env, record.step), []);
  return errorOfAbortRecord(role.env, record.step, record);
}
