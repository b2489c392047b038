/**
 * Stalls one call of an action, `accept` or `save`: after a failure, the call waits for an operator
 * to retry it, instead of failing the session. The stall is journalled, so a replay stops there
 * too.
 */
import * as v from "valibot";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Task } from "../../task.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Work } from "../journal/stalls.ts";
import { stepPathOf } from "../role/overdue.ts";
import type { RoleEnv } from "../role/role-env.ts";

const PREFIX = "stall ";
const RETRIED = "retried";
/**
 * A stall's journal entry. `attempts` counts the failed attempts. `waiting` is present until the
 * operator retries, which shows as the session's count of retries rising above `retries`. `since`
 * is the epoch of the first attempt, and `at` that of the stall.
 */
const entryShape = v.object({
  attempts: v.number(),
  waiting: v.optional(
    v.object({ cause: v.string(), retries: v.number(), since: v.number(), at: v.number() }),
  ),
});
type Entry = v.InferOutput<typeof entryShape>;

/**
 * Checks whether the call stalled in an earlier run. It then waits for its retry even if
 * `onFailure` has changed since.
 */
export function hasStalled({ secret }: RoleEnv, key: string): boolean {
  return secret.journal.recovered(PREFIX + key) !== undefined;
}

/**
 * Handles a step that stalled as an action, and that a deployment has since changed to a prompt.
 * Waits for the operator's retry, if a stall is pending. Returns false if the step ends first.
 */
export function* awaitEarlierStall(
  env: RoleEnv,
  key: string,
  step: string,
  needed: () => Watch<unknown, unknown>,
): Task<boolean> {
  if (!hasStalled(env, key)) return true;
  const stall = new StepStall(env, key, step);
  try {
    return yield* stall.awaitRetry(needed());
  } finally {
    stall.close();
  }
}

/** Checks whether the application threw this error deliberately, to end the session. */
export function isRefusal(thrown: unknown): boolean {
  const reason = thrown instanceof ProtocolError ? thrown.reason : undefined;
  return reason === "Declined" || reason === "Rejected";
}

/** The stall state of one call, kept in the journal and mirrored in `timeline.stalls`. */
export class StepStall {
  readonly #env: RoleEnv;
  readonly #key: string;
  readonly #step: string;
  readonly #work: Work;
  #entry: Entry;

  /**
   * Restores the call's stall from the journal, if it has one. Call `close` when the call has
   * ended.
   */
  constructor(env: RoleEnv, key: string, step: string) {
    this.#env = env;
    this.#key = PREFIX + key;
    this.#step = step;
    this.#work = { path: stepPathOf(env, step) };
    const entry = env.secret.journal.recovered(this.#key);
    this.#entry = entry === undefined ? { attempts: 0 } : v.parse(entryShape, JSON.parse(entry));
  }

  /** The number of attempts that had failed at the latest stall. */
  get attempts(): number {
    return this.#entry.attempts;
  }

  /** True while the call is stalled and waits for the operator's retry. */
  get isWaiting(): boolean {
    return this.#entry.waiting !== undefined;
  }

  /** True if the action has used up its step's time. */
  get isOverdue(): boolean {
    return this.#env.timeline.stalls.stateOf(this.#work)?.status === "overdue";
  }

  /** Registers the call as running, so that a deadline that it misses makes it overdue. */
  watchDeadlines(): void {
    this.#env.timeline.stalls.set(this.#work, { status: "running" });
  }

  /**
   * Makes the failed call wait for an operator's retry: journals the failure, and notifies the
   * host.
   * @param failure its `since` is the epoch of the first attempt. After the retry, deadlines are
   * extended by the time since then
   */
  begin(failure: { attempts: number; cause: string; since: number }, thrown: unknown): void {
    const { stalls } = this.#env.timeline;
    const { attempts, cause, since } = failure;
    const at = this.#env.time.epoch();
    this.#record({ attempts, waiting: { cause, since, at, retries: stalls.retries } });
    stalls.onStall?.({ step: this.#step, attempts, cause }, thrown);
  }

  /**
   * Waits until the operator retries. Returns false if the step ends without this call.
   * @param needed a watch that ends when the call is not needed any more
   * @throws ProtocolError if the session ends first
   */
  *awaitRetry(needed: Watch<unknown, unknown>): Task<boolean> {
    const { attempts, waiting } = this.#entry;
    if (waiting === undefined) return true;
    const { timeline, backlog, secret, time } = this.#env;
    const isRetried = (): boolean => timeline.stalls.retries > waiting.retries;
    const failure = { step: this.#step, attempts, cause: waiting.cause };
    // A server treats the stall as an outage, which extends the waits that depend on this step.
    const endOutage = backlog?.lateness?.begin(waiting.since);
    // The period runs from the first attempt until the present, and extends the session's timeouts.
    const recordStallPeriod = (): void =>
      timeline.stalls.addPeriod([Math.floor(waiting.since), waiting.at, time.epoch()]);
    try {
      timeline.stalls.set(this.#work, { status: "stalled", failure, retries: waiting.retries });
      yield* secret.journal.flush();
      const end = yield* waitFor({
        ...needed,
        check: () => needed.check() ?? (isRetried() ? RETRIED : undefined),
        // An operator may take any time to retry.
        deadline: Infinity,
        awaited: undefined,
        missing: () => [],
        isExternal: true,
      });
      if (end instanceof ProtocolError) throw end;
      if (end !== RETRIED) return false;
      // Add the stall's period before clearing its journal entry, so that the host stores both
      // together. Once the entry is cleared, a replay could not recover the period.
      recordStallPeriod();
      this.#record({ attempts });
      yield* secret.journal.flush();
      return true;
    } finally {
      endOutage?.();
      recordStallPeriod();
      this.watchDeadlines();
    }
  }

  close(): void {
    this.#env.timeline.stalls.set(this.#work, undefined);
  }

  #record(entry: Entry): void {
    this.#entry = entry;
    this.#env.secret.journal.record(this.#key, JSON.stringify(entry));
  }
}
