/** Calls a function again whose answer the role already has. Its error is ignored, and the wait for it is bounded. */
import type { Awaitable } from "../../../dsl/action.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import { isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { answerOf } from "../../wait/user-function.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Replay } from "../journal/replay.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { nextDeadline } from "./peers-deadline.ts";

interface Rerun {
  readonly env: RoleEnv;
  readonly replay: Replay;
  readonly label: string;
}

/**
 * @returns the new answer, if there is one in time
 * @throws ProtocolError if the session ends meanwhile
 */
export function* rerunAction(
  rerun: Rerun,
  run: (signal: () => AbortSignal) => unknown,
  watch: Watch<unknown, unknown>,
): Task<{ readonly value: unknown } | undefined> {
  if (rerun.env.script.rerun === false) return undefined;
  const end = yield* answerOf<unknown, unknown>(run, {
    ...watch,
    // The wait is not for events, so it does not last until they are read.
    backlog: undefined,
    deadline: deadlineOf(rerun),
    atDeadline: () => rerun.replay.outlasted(rerun.label),
  });
  if (end.status === "over" && end.over instanceof ProtocolError) throw end.over;
  // The loss of the role's secret is the device's failure, and not the action's.
  if (end.status === "threw" && end.error instanceof ProtocolError)
    rerun.env.secret.requireJournal();
  return end.status === "answered" ? { value: end.answer } : undefined;
}

/** The same for an `accept`. @param stopped fires when the role stops */
export function rerunCheck(
  rerun: Rerun,
  run: () => unknown,
  stopped: AbortSignal,
): Awaitable<void> {
  if (rerun.env.script.rerun === false) return undefined;
  let answer: unknown;
  try {
    answer = run();
  } catch {
    return undefined;
  }
  if (!isPromise(answer)) return undefined;
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      stopped.removeEventListener("abort", end);
      resolve();
    };
    const cancel = rerun.env.time.at(deadlineOf(rerun), () => {
      rerun.replay.outlasted(rerun.label);
      end();
    });
    stopped.addEventListener("abort", end);
    Promise.resolve(answer).then(end, end);
  });
}

function deadlineOf({ env, replay, label }: Rerun): number {
  replay.endBefore(env.session, env.time, () => nextDeadline(env));
  return replay.deadlineOf(label, env.time);
}
