/**
 * Tracks the attempts of one call of an action that has `retry` or can stall. To stall is to wait
 * for an operator's retry after the last attempt, instead of failing the session. The number of
 * failures and the time of the next attempt are journalled.
 */
import * as v from "valibot";
import { secondsOf } from "../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Retry } from "../../../dsl/model/retry.ts";
import type { Instruction } from "../../interpreter/instruction.ts";
import { attempting, isPromise } from "../../task.ts";
import type { Task, ActionAttempt } from "../../task.ts";
import { backoff } from "../../time/backoff.ts";
import { MAX_SECONDS, epochsIn } from "../../time/durations.ts";
import { nowOf } from "../../time/time-source.ts";
import { restore } from "../../value/snapshot.ts";
import { endOf, waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { keepError, keptError } from "../journal/answers.ts";
import { causeOf } from "../journal/cause.ts";
import { tellError } from "../journal/orphan.ts";
import type { Notices } from "../observe/notices.ts";
import { mayStall, stallsNow } from "../role/overdue.ts";
import { placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { StepStall, hasStalled, isRefusal } from "./step-stall.ts";

const PREFIX = "attempts ";
/** The key prefix of an answer that came after its attempt had stalled the session. */
const OVERDUE_ANSWER = "overdue ";
/** The result of the wait for a retry whose backoff has elapsed. */
const DUE = "due";
/**
 * The result of the wait for an action that has missed its step's deadline. The session then
 * stalls.
 */
export const OVERDUE = "overdue";
/**
 * The journalled retry state. `retryAt` is the epoch of the next attempt. It is 0 while no attempt
 * has failed, and absent if none follows because the step ended without an answer. `since` is the
 * epoch of the first attempt.
 */
const stateShape = v.object({
  failures: v.number(),
  retryAt: v.optional(v.number()),
  since: v.optional(v.number()),
});
type RetryState = v.InferOutput<typeof stateShape>;

type RetriedStep = Extract<Instruction, { readonly kind: "Compute" }>;

interface RetriedCall {
  /** The journal key of the action's return value. */
  readonly key: string;
  readonly label: string;
  readonly retry: Retry;
}

export class Attempts {
  /** False once the action's call has ended, so that it is not retried. */
  isOpen = true;
  readonly #env: RoleEnv;
  readonly #call: RetriedCall;
  #state: RetryState = { failures: 0, retryAt: 0 };
  #error: unknown;
  readonly #since: number;
  /** An attempt's answer that came after it had stalled the session. It spares the action another call. */
  overdueAnswer: { readonly value: unknown } | undefined;
  /** Set if a failure may stall the session instead of aborting it. */
  readonly #stall: StepStall | undefined;

  /**
   * Creates the retry tracker for a call of an action, or returns `undefined` if the action's first
   * error ends the role. Call `close` when the call has ended.
   */
  static of(
    env: RoleEnv,
    key: string,
    { label, retry, isCommon }: RetriedStep,
  ): Attempts | undefined {
    const canStall = isCommon !== true && (mayStall(env) || hasStalled(env, key));
    if (retry === undefined && !canStall) return undefined;
    const stall = canStall ? new StepStall(env, key, label) : undefined;
    return new Attempts(env, { key, label, retry: retry ?? { attempts: 1 } }, stall);
  }

  private constructor(env: RoleEnv, call: RetriedCall, stall: StepStall | undefined) {
    this.#env = env;
    this.#call = call;
    const entry = env.secret.journal.recovered(PREFIX + call.key);
    if (entry !== undefined) this.#state = v.parse(stateShape, JSON.parse(entry));
    if (this.number > 1) this.#error = keptError(env.secret.journal, call.key);
    this.#since = this.#state.since ?? env.time.epoch();
    const overdue = env.secret.journal.recovered(OVERDUE_ANSWER + call.key) ?? "";
    if (overdue !== "") this.overdueAnswer = { value: restore(overdue) };
    this.#stall = stall;
    stall?.watchDeadlines();
  }

  /** True if a failure at this moment stalls the session. */
  get canStall(): boolean {
    const env = this.#env;
    return this.#stall !== undefined && (stallsNow(env) || hasStalled(env, this.#call.key));
  }

  /** The running or next attempt, as it is shown to the operator. */
  get current(): ActionAttempt {
    const attempt = { step: this.#call.label, attempt: this.number };
    return this.number === 1 ? attempt : { ...attempt, cause: causeOf(this.#error) };
  }

  /**
   * The number of the running or next attempt, from 1. An attempt that a crash interrupted keeps
   * its number.
   */
  get number(): number {
    return this.#state.failures + 1;
  }

  /**
   * Handles an attempt's error: schedules the next attempt or stalls the session, and returns true.
   * Returns false if the error ends the role.
   */
  retries(error: unknown): boolean {
    const { attempts, delay = "1s", maxDelay = Infinity } = this.#call.retry;
    const isLast = this.#recentFailures + 1 >= attempts;
    const verdict = isLast && !this.canStall ? "final" : this.#classifyError(error);
    if (verdict === "final" || (verdict === "unknown" && !this.canStall)) {
      this.#error = undefined;
      return false;
    }
    if (isLast || verdict === "unknown") this.stall(error);
    else {
      const max = Math.min(this.#epochs(maxDelay), this.#epochs(`${MAX_SECONDS}s`));
      this.#recordFailure(
        error,
        backoff(this.#recentFailures, { first: this.#epochs(delay), max }),
      );
    }
    return true;
  }

  /** Counts the running attempt as failed, and stalls the session. */
  stall(error: unknown): void {
    this.#recordFailure(error, 0);
    this.#beginStall();
  }

  /**
   * Keeps the answer of an attempt that had used up its step's time.
   * @param plainForm gives the answer as the journal can hold it
   */
  *keepOverdue(value: unknown, plainForm: Task<string | undefined>): Task<void> {
    if (!this.isOpen || this.overdueAnswer !== undefined) return;
    const { journal } = this.#env.secret;
    const kept = (this.overdueAnswer = { value });
    const snapshot = yield* plainForm;
    if (snapshot === undefined || this.overdueAnswer !== kept) return;
    journal.record(OVERDUE_ANSWER + this.#call.key, snapshot);
    this.#env.effects.flushSoon();
  }

  /** Forgets an invalid answer if it is the overdue one, so that a retry calls the action. */
  dropIfOverdue(value: unknown): void {
    if (this.overdueAnswer === undefined || !Object.is(this.overdueAnswer.value, value)) return;
    this.overdueAnswer = undefined;
    this.#env.secret.journal.record(OVERDUE_ANSWER + this.#call.key, "");
  }

  /**
   * Makes `watch`, the wait for the action, end with `OVERDUE` once the action has missed its
   * step's deadline. Has no effect unless the call can stall.
   */
  limited(watch: Watch<unknown, unknown>): Watch<unknown, unknown> {
    const stall = this.#stall;
    if (stall === undefined) return watch;
    const { check } = watch;
    // Mutate the watch, because copying it would read the `deadline` getter, which writes to the
    // journal.
    return Object.assign(watch, {
      check: () => check() ?? (stall.isOverdue ? OVERDUE : undefined),
    });
  }

  /**
   * Waits until the next attempt is due, or the operator retries. Returns false if the step ends
   * first.
   * @param needed makes a watch that ends when the answer is not needed any more
   * @throws ProtocolError if the session ends first
   */
  *awaitNext(needed: () => Watch<unknown, unknown>, notices: Notices): Task<boolean> {
    const { retryAt } = this.#state;
    if (retryAt === undefined) return false;
    if (this.#recentFailures > 0) {
      const end = yield* this.#awaitBackoff(retryAt, this.limited(needed()), notices);
      // If the step's deadline passes during the backoff, stall instead of retrying.
      if (end !== OVERDUE) return end === DUE;
      this.#beginStall();
    }
    return this.#stall?.isWaiting !== true || (yield* this.#stall.awaitRetry(needed()));
  }

  close(): void {
    this.isOpen = false;
    this.#stall?.close();
  }

  /**
   * The number of failures since the latest stall. The operator's retry gives the action all its
   * attempts again.
   */
  get #recentFailures(): number {
    return Math.max(0, this.#state.failures - (this.#stall?.attempts ?? 0));
  }

  #recordFailure(error: unknown, pause: number): void {
    const { time, secret } = this.#env;
    this.#error = error;
    keepError(secret.journal, this.#call.key, error);
    this.#record({ failures: this.number, retryAt: nowOf(time) + pause, since: this.#since });
  }

  #beginStall(): void {
    const failure = {
      attempts: this.#state.failures,
      cause: causeOf(this.#error),
      since: this.#since,
    };
    this.#stall?.begin(failure, this.#error);
  }

  /**
   * Waits out the backoff before the next attempt. Returns `DUE`, or the result of `needed` if that
   * ends first.
   */
  *#awaitBackoff(
    retryAt: number,
    needed: Watch<unknown, unknown>,
    notices: Notices,
  ): Task<unknown> {
    const { label: step } = this.#call;
    const attempt = this.number;
    yield* this.#env.secret.journal.flush();
    const deadline = Math.floor(retryAt);
    if (retryAt > nowOf(this.#env.time))
      notices.tell(step, { kind: "waiting", from: [], have: 0, need: 0, deadline, attempt });
    const isRetryBeforeDeadline = Math.max(retryAt, nowOf(this.#env.time)) < endOf(needed);
    // If the retry comes first, end the wait then. Outages must not extend the backoff (`awaited`),
    // and the retry must run before the deadlines of the same epoch (`order`).
    const wait = waitFor({
      ...needed,
      ...(isRetryBeforeDeadline && {
        deadline: retryAt,
        awaited: undefined,
        atDeadline: () => DUE,
        order: "work",
      }),
      kind: "EpochReached",
      missing: () => [],
    });
    const end = yield* attempting({ ...this.current, retryAt }, wait);
    if (end instanceof ProtocolError) throw end;
    return end;
  }

  /**
   * Journals the end of the attempts, if any failed. If the action answered, the count is reset, so
   * that a replay that calls it again may retry as often. Otherwise a replay makes no further
   * attempt.
   */
  *end(isAnswered: boolean): Task<void> {
    const { secret } = this.#env;
    const { failures } = this.#state;
    if (failures === 0) return;
    if (isAnswered) return this.#record({ failures: 0, retryAt: 0 });
    this.#record({ failures });
    yield* secret.journal.flush();
  }

  /** Sets the action's last error as the `cause` of the error that ended the attempts. */
  explain(error: unknown): void {
    if (error instanceof ProtocolError && error.cause === undefined && this.#error !== undefined)
      Reflect.defineProperty(error, "cause", { value: this.#error, configurable: true });
  }

  /**
   * Classifies an error by the step's `retry.isFinal`. The result is `"unknown"` if that function
   * throws or returns a promise.
   */
  #classifyError(thrown: unknown): "final" | "transient" | "unknown" {
    if (isRefusal(thrown)) return "final";
    try {
      const verdict: unknown = this.#call.retry.isFinal?.(thrown);
      const isFinal = Boolean(verdict);
      if (!isPromise(verdict)) return isFinal ? "final" : "transient";
      verdict.then(undefined, () => undefined);
      this.#reportFault("returned a promise");
    } catch (cause) {
      this.#reportFault("threw", cause);
    }
    return "unknown";
  }

  #reportFault(fault: string, cause?: unknown): void {
    const error = new ProtocolError({
      code: "InvalidInput",
      what: `retry.isFinal ${fault}, so the action is not tried again`,
      todo: "Return a boolean for every error",
      where: placeOf(this.#env, this.#call.label),
      cause,
    });
    tellError(error, this.#env.effects.host.options);
  }

  #epochs(span: string | number): number {
    return typeof span === "number" ? span : epochsIn(secondsOf(span) ?? 1, this.#env.time);
  }

  #record(state: RetryState): void {
    this.#state = state;
    this.#env.secret.journal.record(PREFIX + this.#call.key, JSON.stringify(state));
  }
}
