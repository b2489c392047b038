/** The attempts at one call of an action with `retry`. Their count and the time of the next are journalled. */
import * as v from "valibot";
import { secondsOf } from "../../../dsl/duration.ts";
import { ProtocolError } from "../../../dsl/errors.ts";
import type { Retry } from "../../../dsl/retry.ts";
import { attempting, isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { backoff } from "../../time/backoff.ts";
import { MAX_SECONDS, epochsIn } from "../../time/durations.ts";
import { nowOf } from "../../time/time-source.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { keepError, keptError } from "../journal/answers.ts";
import { tellError } from "../journal/orphan.ts";
import type { Notices } from "../observe/notices.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";

const PREFIX = "attempts ";
const DUE = "due";
/** Without `retryAt`, the step has ended without this action. */
const stateShape = v.object({ failures: v.number(), retryAt: v.optional(v.number()) });
type State = v.InferOutput<typeof stateShape>;

interface RetriedCall {
  /** The journal key of the answer. */
  readonly key: string;
  readonly label: string;
  readonly retry: Retry;
}

export class Attempts {
  readonly #env: RoleEnv;
  readonly #call: RetriedCall;
  #state: State = { failures: 0, retryAt: 0 };
  #error: unknown;

  constructor(env: RoleEnv, call: RetriedCall) {
    this.#env = env;
    this.#call = call;
    const entry = env.secret.journal.recovered(PREFIX + call.key);
    if (entry !== undefined) this.#state = v.parse(stateShape, JSON.parse(entry));
    if (this.number > 1) this.#error = keptError(env.secret.journal, call.key);
  }

  /** Of the running or next attempt. One that a crash cut off keeps its number. */
  get number(): number {
    return this.#state.failures + 1;
  }

  /** Schedules the next attempt. Returns false if this error is the last. */
  retries(error: unknown): boolean {
    const { time, secret } = this.#env;
    const { attempts, delay = "1s", maxDelay = Infinity } = this.#call.retry;
    const mayRetry = this.number < attempts && !this.#isFinal(error);
    this.#error = mayRetry ? error : undefined;
    if (!mayRetry) return false;
    const max = Math.min(this.#epochs(maxDelay), this.#epochs(`${MAX_SECONDS}s`));
    const pause = backoff(this.#state.failures, { first: this.#epochs(delay), max });
    keepError(secret.journal, this.#call.key, error);
    this.#record({ failures: this.number, retryAt: nowOf(time) + pause });
    return true;
  }

  /**
   * Waits for the time of the next attempt. Returns false if the step ends first.
   *
   * @param needed ends when the answer is no longer needed
   * @throws ProtocolError if the session ends first
   */
  *awaitNext(needed: Watch<unknown, unknown>, notices: Notices): Task<boolean> {
    const { retryAt } = this.#state;
    if (retryAt === undefined) return false;
    const { label: step } = this.#call;
    const attempt = this.number;
    yield* this.#env.secret.journal.flush();
    const deadline = Math.floor(retryAt);
    if (retryAt > nowOf(this.#env.time))
      notices.tell(step, { kind: "waiting", from: [], have: 0, need: 0, deadline, attempt });
    const isInTime = Math.max(retryAt, nowOf(this.#env.time)) < endOf(needed);
    const wait = waitFor({
      ...needed,
      ...(isInTime && {
        deadline: retryAt,
        awaited: undefined,
        atDeadline: () => DUE,
        order: "work",
      }),
      kind: "EpochReached",
      missing: () => [],
    });
    const end = yield* attempting({ step, attempt, retryAt }, wait);
    if (end instanceof ProtocolError) throw end;
    return end === DUE;
  }

  /** A replay that has to compute the answer again gets all attempts. One of a step that was over gets none. */
  *end(isAnswered: boolean): Task<void> {
    const { secret, effects } = this.#env;
    const { failures } = this.#state;
    if (failures === 0) return;
    if (isAnswered) return this.#record({ failures: 0, retryAt: 0 });
    this.#record({ failures });
    yield* secret.journal.flush();
    const { call, end } = effects.all.get(this.#call.key) ?? {};
    if (call !== undefined && end?.status === "threw") effects.release(call, end);
  }

  /** Gives the error that has ended the attempts the action's last error as its cause. */
  explain(error: unknown): void {
    if (error instanceof ProtocolError && error.cause === undefined && this.#error !== undefined)
      Reflect.defineProperty(error, "cause", { value: this.#error, configurable: true });
  }

  #isFinal(thrown: unknown): boolean {
    const reason = thrown instanceof ProtocolError ? thrown.reason : undefined;
    if (reason === "Declined" || reason === "Rejected") return true;
    try {
      const verdict: unknown = this.#call.retry.isFinal?.(thrown);
      if (!isPromise(verdict)) return Boolean(verdict);
      verdict.then(undefined, () => undefined);
      this.#tellFault("returned a promise");
    } catch (cause) {
      this.#tellFault("threw", cause);
    }
    return true;
  }

  #tellFault(fault: string, cause?: unknown): void {
    const error = new ProtocolError({
      code: "InvalidInput",
      what: `retry.isFinal ${fault}, so the action is not tried again`,
      todo: "Return a boolean for every error",
      where: placeOf(this.#env, this.#call.label),
      cause,
    });
    tellError(error, this.#env.effects.device.options);
  }

  #epochs(span: string | number): number {
    return typeof span === "number" ? span : epochsIn(secondsOf(span) ?? 1, this.#env.time);
  }

  #record(state: State): void {
    this.#state = state;
    this.#env.secret.journal.record(PREFIX + this.#call.key, JSON.stringify(state));
  }
}
