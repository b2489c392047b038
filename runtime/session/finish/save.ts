/**
 * Calls the application's `save` with a role's result. If it fails, a device tries again at its
 * next start. A server aborts the session, or stalls it until an operator retries.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortWatch, checkBeforeRepeat } from "../../wait/aborts.ts";
import { StepStall, isRefusal } from "../actions/step-stall.ts";
import { causeOf, Reported } from "../journal/cause.ts";
import { stallsNow } from "../role/overdue.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleAbort } from "./abort.ts";
import { isServer } from "./server-rule.ts";

/**
 * Calls `run`, the application's `save`. After a failure, a server that may stall waits for the
 * operator's retry and calls it again, unless `save` refused deliberately (`Declined` or
 * `Rejected`) or the role has already failed.
 * @param label the step at which a failure is reported
 * @throws the error of `run` if there is no retry; on a server, the role is aborted first, unless
 * the host was paused
 */
export function* save(abort: RoleAbort, label: string, run: () => Awaitable<void>): Task<void> {
  const { env } = abort;
  const stall = new StepStall(env, "save", "save");
  for (;;) {
    if (stall.isWaiting) yield* awaitRetry(abort, label, stall);
    const since = env.time.epoch();
    try {
      env.ledger.syncDeferred?.();
      return yield* settled(env.effects.saving(run()));
    } catch (error) {
      const isPaused = error instanceof ProtocolError && error.reason === "Paused";
      if (!isServer(env) || isPaused) throw error;
      if (
        !stallsNow(env) ||
        isRefusal(error instanceof Reported ? error.cause : error) ||
        abort.failure !== undefined
      ) {
        abort.abort(
          new ProtocolError({
            code: "Aborted",
            reason: "SaveFailed",
            what: "it could not save the result",
            todo: checkBeforeRepeat,
            where: placeOf(env, label),
          }),
        );
        throw error;
      }
      stall.begin({ attempts: stall.attempts + 1, cause: causeOf(error), since }, error);
    }
  }
}

function* awaitRetry(abort: RoleAbort, label: string, stall: StepStall): Task<void> {
  try {
    yield* stall.awaitRetry(abortWatch(abort.waitAt(label)));
  } catch (error) {
    throw abort.abort(abort.errorAt(label, error));
  } finally {
    stall.close();
  }
}
