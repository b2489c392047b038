/**
 * Where steps stall, an `accept` that throws does not fail the session. The session stalls:
 * it waits for an operator's retry, which checks the message again.
 */
import type { Awaitable, Verdict } from "../../../dsl/model/action.ts";
import { settled } from "../../task.ts";
import type { Task } from "../../task.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { isUserError, originalError, withAuthor } from "../actions/own-error.ts";
import { StepStall, hasStalled, isRefusal } from "../actions/step-stall.ts";
import { causeOf } from "../journal/cause.ts";
import { mayStall, stallsNow } from "../role/overdue.ts";
import type { RoleEnv } from "../role/role-env.ts";

interface Check {
  readonly label: string;
  /** The hash of the message that `accept` checks. */
  readonly hash: string;
  /** Calls the step's `accept` on the message. */
  readonly judge: () => Awaitable<Verdict>;
  /** Returns the signals and aborts that end a wait at this step. */
  readonly waitAt: (label: string) => SessionWait;
}

/**
 * Runs an `accept` check. If it throws and the host allows stalls, it waits for the operator and
 * runs the check again.
 * @throws ProtocolError if the session ends during a stall
 */
export function* judgeOrStall(env: RoleEnv, { label, hash, judge, waitAt }: Check): Task<Verdict> {
  const key = `accept ${env.session.id} ${hash}`;
  if (!mayStall(env) && !hasStalled(env, key)) return yield* settled(judge());
  const stall = new StepStall(env, key, label);
  for (;;) {
    try {
      if (stall.isWaiting) yield* stall.awaitRetry(abortWatch(waitAt(label)));
    } finally {
      stall.close();
    }
    const since = env.time.epoch();
    try {
      return yield* settled(judge());
    } catch (error) {
      const { signals, aborts } = waitAt(label);
      const isOver = signals.some(({ aborted }) => aborted) || aborts().decided;
      const canStall = stallsNow(env) || hasStalled(env, key);
      if (isOver || !canStall || !isUserError(error) || isRefusal(error)) throw error;
      const thrown = originalError(error);
      const cause = withAuthor(causeOf(thrown), error);
      stall.begin({ attempts: stall.attempts + 1, cause, since }, thrown);
    }
  }
}
