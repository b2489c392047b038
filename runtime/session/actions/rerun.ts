/**
 * Calls a function again whose answer the role already has. Its error is ignored. The role waits for it only for a
 * while, unless it may leave state on `device`. If such a call hangs, the session is stalled, and the call is repeated.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { aMoment, isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { answerOf } from "../../wait/user-function.ts";
import { tellError } from "../journal/orphan.ts";
import type { Replay } from "../journal/replay.ts";
import type { Hold } from "../journal/timeline.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { DeviceUse } from "./device-use.ts";
import { nextDeadline } from "./peers-deadline.ts";

interface Rerun {
  readonly env: RoleEnv;
  readonly replay: Replay;
  readonly label: string;
  readonly use: DeviceUse;
}

/**
 * What the role waits for. Once an optional message has been sent, only `state` on `device` is worth a wait. If its step
 * ended without the first call, `nothing` is.
 */
export type Needs = "answer" | "state" | "nothing";

/** The first limit of a call that the role must wait for. It doubles with each attempt, so that a slow one succeeds. */
const STALL_SECONDS = 60;

/**
 * @returns the new answer, if there is one in time
 * @throws ProtocolError if the session ends meanwhile
 */
export function* rerunAction(
  rerun: Rerun,
  run: (signal: () => AbortSignal) => unknown,
  wait: SessionWait,
  needs: Needs,
): Task<{ readonly value: unknown } | undefined> {
  const { env, use } = rerun;
  if (env.script.rerun === false) return undefined;
  const aborted = abortWatch(wait);
  const hold = env.timeline.hold();
  try {
    for (let attempt = 1; ; attempt += 1) {
      const end = yield* answerOf<unknown, unknown>(run, {
        ...aborted,
        // The wait is not for events, so it does not last until they are read.
        backlog: undefined,
        check: () =>
          needs === "nothing" || (needs === "state" && !use.mayLeaveState)
            ? "unneeded"
            : aborted.check(),
        // It is read after the call, which shows whether the action uses `device`.
        get deadline() {
          return deadlineOf(rerun, attempt);
        },
        atDeadline: () => "late",
      });
      if (end.status === "answered") return { value: end.answer };
      if (end.status === "threw") {
        // The loss of the role's secret is the device's failure, and not the action's.
        if (end.error instanceof ProtocolError) env.secret.requireJournal();
        return undefined;
      }
      if (end.over instanceof ProtocolError) throw end.over;
      if (end.over !== "late" || !repeats(rerun, attempt, hold)) return undefined;
      const error = aborted.check();
      if (error !== undefined) throw error;
    }
  } finally {
    hold.release();
  }
}

/** The same for an `accept`. @param stops fire when the role or the step's block stops */
export function rerunCheck(
  rerun: Rerun,
  run: () => unknown,
  stops: readonly AbortSignal[],
): Awaitable<void> {
  const { script, time, timeline } = rerun.env;
  const first = script.rerun === false ? undefined : ignoringError(run);
  if (first === undefined || stops.some(({ aborted }) => aborted)) return undefined;
  const hold = timeline.hold();
  return new Promise((resolve) => {
    let cancel = (): void => undefined;
    const end = (): void => {
      cancel();
      for (const stop of stops) stop.removeEventListener("abort", end);
      resolve();
      // The role must continue before the timeline takes its long pause for the end of the replay.
      void aMoment().then(hold.release);
    };
    const follow = (call: Promise<unknown> | undefined, attempt: number): void => {
      cancel = time.at(deadlineOf(rerun, attempt), () =>
        repeats(rerun, attempt, hold) ? follow(ignoringError(run), attempt + 1) : end(),
      );
      void Promise.resolve(call).then(end);
    };
    for (const stop of stops) stop.addEventListener("abort", end);
    follow(first, 1);
  });
}

/** Returns a promise only if the function does. */
function ignoringError(run: () => unknown): Promise<unknown> | undefined {
  try {
    const answer = run();
    return isPromise(answer) ? Promise.resolve(answer).catch(() => undefined) : undefined;
  } catch {
    return undefined;
  }
}

function deadlineOf({ env, replay, label, use }: Rerun, attempt: number): number {
  const { session, time } = env;
  if (use.mayLeaveState) return nowOf(time) + epochsIn(STALL_SECONDS * 2 ** (attempt - 1), time);
  replay.endBefore(session, time, () => nextDeadline(env));
  return replay.deadlineOf(label, time);
}

/** Handles a call that has outlasted its limit. Returns whether to make it again. */
function repeats({ env, replay, label, use }: Rerun, attempt: number, hold: Hold): boolean {
  if (!use.mayLeaveState) {
    replay.outlasted(label);
    return false;
  }
  const cause = `a function of ${label} uses device, and has not returned on replay`;
  hold.stall(cause);
  const error = new ProtocolError({
    code: "InvalidState",
    reason: "Stalled",
    what: `session ${env.session.id} is stalled after attempt ${attempt}: ${cause}`,
    todo: "Correct the function, which is called again. If later steps need no state on device, write rerun: false in the choreography's head",
    where: placeOf(env, label),
  });
  tellError(error, env.effects.device.options);
  return true;
}
