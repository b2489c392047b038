/**
 * Under `rerun: true`, calls a function again during a replay, although the role already has its
 * answer, because the function may keep state on `device` (the private inputs) that later steps
 * need. Errors are ignored. The role waits only briefly, unless the function reads `device`. If such
 * a call hangs, the session is reported as blocked, and the call is repeated.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { flushMicrotasks, isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { nowOf } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { awaitUserFunction } from "../../wait/user-function.ts";
import { tellError } from "../journal/orphan.ts";
import type { Replay } from "../journal/replay.ts";
import type { Hold } from "../journal/timeline.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { reruns } from "./call-kind.ts";
import type { Compute } from "./call-kind.ts";
import type { DeviceUse } from "./device-use.ts";
import { nextDeadline } from "./peers-deadline.ts";

interface Rerun {
  readonly env: RoleEnv;
  readonly replay: Replay;
  readonly label: string;
  readonly use: DeviceUse;
}

/**
 * The reason to wait for a repeated call.
 * - `"answer"`: always wait for it, up to the time limit.
 * - `"state"`: its optional message is already sent, so wait only if the call may leave state on
 *   `device`.
 * - `"nothing"`: its step ended without an answer before the restart, so start the call and do not
 *   wait.
 */
export type Needs = "answer" | "state" | "nothing";

/**
 * The first time limit of a repeated call that the role must wait for. It doubles with each
 * attempt, so that a slow call eventually succeeds.
 */
const STALL_SECONDS = 60;

/** The journal prefix that marks a call that answered without reading `device`. */
const STATELESS = "stateless ";

/**
 * Spares a call that has answered without reading `device` from being repeated, unless the header
 * asks for that. A step with `retry` or `commits` is spared even then, since it usually reaches
 * another system. The entry is durable after the journal's next flush.
 * @param key identifies the call in the journal
 */
export function noteAnswered(
  env: RoleEnv,
  key: string,
  use: DeviceUse,
  { retry, commits }: Pick<Compute, "retry" | "commits"> = {},
): void {
  const isUnasked = env.script.rerun === undefined && env.rules.guardsActions;
  if (reruns(env) && (isUnasked || (retry ?? commits) !== undefined) && !use.mayLeaveState)
    env.secret.journal.record(STATELESS + key, "");
}

/** Checks whether a replay must repeat a call that has answered. */
export function needsRerun(env: RoleEnv, key: string, use: DeviceUse): boolean {
  if (!reruns(env)) return false;
  return use.mayLeaveState || env.secret.journal.recovered(STATELESS + key) === undefined;
}

/**
 * Calls an action again during a replay.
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
  const aborted = abortWatch(wait);
  const hold = env.timeline.hold();
  try {
    for (let attempt = 1; ; attempt += 1) {
      const end = yield* awaitUserFunction<unknown, unknown>(run, {
        ...aborted,
        // This wait is not for events, so unread events must not extend it.
        backlog: undefined,
        check: () =>
          needs === "nothing" || (needs === "state" && !use.mayLeaveState)
            ? "unneeded"
            : aborted.check(),
        // A getter, because the limit depends on whether the call turns out to use `device`.
        get deadline() {
          return rerunDeadline(rerun, attempt);
        },
        atDeadline: () => "late",
      });
      if (end.status === "answered") return { value: end.answer };
      if (end.status === "threw") {
        // Do not ignore the loss of the role's secret, which is the device's failure and not the
        // action's.
        if (end.error instanceof ProtocolError) env.secret.requireJournal();
        return undefined;
      }
      if (end.over instanceof ProtocolError) throw end.over;
      if (end.over !== "late" || !handleOverrun(rerun, attempt, hold)) return undefined;
      const error = aborted.check();
      if (error !== undefined) throw error;
    }
  } finally {
    hold.release();
  }
}

/**
 * Calls an `accept` again during a replay, like `rerunAction`.
 * @param stops fire when the role or the step's block stops
 */
export function rerunCheck(
  rerun: Rerun,
  run: () => unknown,
  stops: readonly AbortSignal[],
): Awaitable<void> {
  const { time, timeline } = rerun.env;
  const first = ignoringError(run);
  if (first === undefined || stops.some(({ aborted }) => aborted)) return undefined;
  const hold = timeline.hold();
  return new Promise((resolve) => {
    let cancel = (): void => undefined;
    const end = (): void => {
      cancel();
      for (const stop of stops) stop.removeEventListener("abort", end);
      resolve();
      // Release the hold only after the role has continued. The host ends the replay once all roles
      // are idle, and would mistake this pause for that.
      void flushMicrotasks().then(hold.release);
    };
    const follow = (call: Promise<unknown> | undefined, attempt: number): void => {
      cancel = time.at(rerunDeadline(rerun, attempt), () =>
        handleOverrun(rerun, attempt, hold) ? follow(ignoringError(run), attempt + 1) : end(),
      );
      void Promise.resolve(call).then(end);
    };
    for (const stop of stops) stop.addEventListener("abort", end);
    follow(first, 1);
  });
}

/** Calls a function and swallows its error. Returns a promise only if the function does. */
function ignoringError(run: () => unknown): Promise<unknown> | undefined {
  try {
    const answer = run();
    return isPromise(answer) ? Promise.resolve(answer).catch(() => undefined) : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Returns the epoch until which the role waits for a repeated call. A call that reads `device` gets
 * a long limit. Any other gets the replay's short one, so that the peers do not time out meanwhile.
 */
function rerunDeadline({ env, replay, label, use }: Rerun, attempt: number): number {
  const { session, time } = env;
  if (use.mayLeaveState) return nowOf(time) + epochsIn(STALL_SECONDS * 2 ** (attempt - 1), time);
  replay.endBefore(session, time, () => nextDeadline(env));
  return replay.deadlineOf(label, time);
}

/**
 * Handles a function call that was repeated during a replay and has exceeded its time limit.
 * Returns true if it must be made again.
 */
function handleOverrun({ env, replay, label, use }: Rerun, attempt: number, hold: Hold): boolean {
  if (!use.mayLeaveState) {
    replay.outlasted(label);
    return false;
  }
  const cause = `a function of ${label} uses device, and has not returned on replay`;
  hold.reportHang(cause);
  const error = new ProtocolError({
    code: "InvalidState",
    reason: "Blocked",
    what: `session ${env.session.id} is blocked after attempt ${attempt}: ${cause}`,
    todo: "Correct the function, which is called again. If later steps need no state on device, write rerun: false in the choreography's header",
    where: placeOf(env, label),
  });
  tellError(error, env.effects.host.options);
  return true;
}
