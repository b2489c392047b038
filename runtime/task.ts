/**
 * Tasks: generators that yield when they have to wait. Promises drive them on a device, and a deterministic scheduler
 * does in the simulator.
 */
import type { Awaitable } from "../dsl/model/action.ts";
import { ProtocolError } from "../dsl/errors/errors.ts";
import type { ErrorPlace } from "../dsl/errors/errors.ts";

/** The value that a task yields when it has to wait. It describes the wait, and how to resume. */
export interface Pause {
  /** Arranges for `resume` to be called once, asynchronously, when the task can continue. */
  readonly until: (resume: () => void) => void;
  /**
   * Returns the conditions that would wake the task: the events or epochs that it waits for. Absent
   * while the device is busy with local work.
   */
  readonly wake?: () => readonly WakeCondition[];
  /**
   * Set if the task also waits for a user's function that is waiting for input, such as a person's
   * answer. The device then does not count as busy.
   */
  readonly isAsking?: true;
  /** @internal The promises of the user's functions that the task waits for. */
  readonly calls?: readonly Promise<unknown>[] | undefined;
  /** The step whose function keeps the device busy. */
  readonly acting?: ErrorPlace;
  /** Set if the task waits for a write to the device's storage, which nothing may interrupt. */
  readonly isWriting?: true;
  /** @internal The actions that are running or wait for their next attempt: one for each parallel block. */
  readonly attempts?: readonly ActionAttempt[];
  /** @internal For a group of tasks, the pause of each. */
  readonly parts?: readonly Pause[];
}

/** One call of a step's action. */
export interface ActionAttempt {
  readonly step: string;
  /** The attempt's number, from 1. */
  readonly attempt: number;
  /**
   * The epoch at which a pending retry starts, possibly fractional. Absent while the attempt runs.
   */
  readonly retryAt?: number;
  /** The message of the previous attempt's error. */
  readonly cause?: string;
}

/** A condition that a waiting role needs in order to continue. */
export interface WakeCondition {
  readonly kind: "EpochReached" | "TimeoutAt" | "NewEvents" | "EventMatching" | "ThresholdEvents";
  /** Label of the step that waits. */
  readonly step: string;
  /** The epoch at which the wait ends or times out. */
  readonly epoch: number;
  /** The epoch at which the wait began. */
  readonly since: number;
  /** The devices whose events the step still waits for. */
  readonly from: readonly string[];
  /** `have` of the `need` events have arrived. */
  readonly have: number;
  readonly need: number;
  /**
   * @internal Set if the role waits for a person or for its server, although `from` names no
   * device.
   */
  readonly isExternal?: true;
}

/**
 * Checks whether the wait is for something in this process, such as its store or its queue of
 * unread messages, rather than for a device or an epoch.
 */
export function isLocal({ epoch, from }: WakeCondition): boolean {
  return epoch === Infinity && from.length === 0;
}

/** A computation that yields a `Pause` whenever it has to wait, and returns a `Result`. */
export type Task<Result> = Generator<Pause, Result, void>;

/**
 * Awaits the value. The task pauses only for a promise.
 * @param flags further fields for that pause
 */
export function* settled<T>(value: Awaitable<T>, flags?: Pick<Pause, "isWriting">): Task<T> {
  if (!isPromise(value)) return value;
  let take = (): T => {
    throw new TypeError("a task resumed before its promise settled");
  };
  const until = (resume: () => void): void => {
    const succeed = (result: T): void => void (take = () => result);
    const fail = (error: unknown): void => {
      take = () => {
        throw error;
      };
    };
    void Promise.resolve(value).then(succeed, fail).then(resume);
  };
  yield { until, ...flags };
  return take();
}

/** Awaits a write to the device's storage. */
export function stored(write: Awaitable<void>): Task<void> {
  return settled(write, { isWriting: true });
}

/**
 * Runs the task, and sets `attempts` to this attempt in each of its pauses, so that observers see
 * which action is running.
 */
export function* attempting<Result>(
  attempt: ActionAttempt,
  task: Iterator<Pause, Result, void>,
): Task<Result> {
  try {
    for (;;) {
      const next = task.next();
      if (next.done === true) return next.value;
      yield { ...next.value, attempts: [attempt] };
    }
  } finally {
    task.return?.();
  }
}

/** Like `then`, but synchronous if `value` is not a promise. */
export function andThen<T, Next>(
  value: Awaitable<T>,
  map: (value: T) => Awaitable<Next>,
): Awaitable<Next> {
  return isPromise(value) ? value.then(map) : map(value);
}

/** Like `Promise.all`, but synchronous if there is no promise. */
export function allOf<T>(values: readonly Awaitable<T>[]): Awaitable<readonly T[]> {
  const ready = values.filter((value): value is T => !isPromise(value));
  return ready.length === values.length
    ? ready
    : Promise.all(values.map((value) => Promise.resolve(value)));
}

export function isPromise<T>(value: Awaitable<T>): value is Promise<T> {
  return (
    typeof value === "object" &&
    value !== null &&
    "then" in value &&
    typeof value.then === "function"
  );
}

/** Lets a short chain of already settled promises run. */
export async function flushMicrotasks(): Promise<void> {
  for (let turn = 0; turn < 32; turn += 1) await Promise.resolve();
}

/**
 * Runs the task to its end. It starts asynchronously.
 * @param dropSignal once it has fired, the task is closed at the end of its current pause instead
 * of continuing
 * @param onPause called with each pause, when it begins
 * @param onWake called when a pause ends, before the task continues
 * @throws ProtocolError `Aborted` if it is dropped
 */
export async function drive<Result>(
  task: Task<Result>,
  dropSignal?: AbortSignal,
  onPause?: (pause: Pause) => void,
  onWake?: () => void,
): Promise<Result> {
  let take = (): Result => {
    throw new TypeError("a task has ended without a result");
  };
  const running = withResultCallback(task, (result) => void (take = () => result));
  await Promise.resolve();
  for (let next = running.next(); next.done !== true; next = running.next()) {
    const { until } = next.value;
    onPause?.(next.value);
    await new Promise<void>((resolve) => until(() => resolve(onWake?.())));
    if (dropSignal?.aborted !== true) continue;
    running.return();
    throw new ProtocolError({
      code: "Aborted",
      // If `dropSignal` fired with a `ProtocolError`, its `reason` says why the task will not
      // resume. Any other abort reason counts as a pause.
      reason:
        (dropSignal.reason instanceof ProtocolError ? dropSignal.reason.reason : undefined) ??
        "Paused",
      what: "this device was closed",
      todo: "Open it again to resume; a session of your own comes back as an invitation",
    });
  }
  return take();
}

/** Runs tasks concurrently until all have ended. If one throws, the others are dropped. */
export function* sideBySide<Result>(tasks: readonly Task<Result>[]): Task<readonly Result[]> {
  const results: Result[] = [];
  const running = tasks.map((task, index) =>
    withResultCallback(task, (result) => (results[index] = result)),
  );
  const paused = new Map<Task<void>, Pause>();
  const ready = new Set(running);
  let wake = (): void => undefined;
  try {
    for (;;) {
      for (const task of ready) {
        ready.delete(task);
        const next = task.next();
        if (next.done === true) {
          paused.delete(task);
          continue;
        }
        paused.set(task, next.value);
        next.value.until(() => {
          ready.add(task);
          wake();
        });
      }
      if (paused.size === 0) return results;
      yield combinePauses([...paused.values()], (resume) => {
        // One event can wake several tasks, but the driver must resume only once.
        wake = () => {
          wake = () => undefined;
          resume();
        };
      });
    }
  } finally {
    for (const task of paused.keys()) task.return();
  }
}

function* withResultCallback<Result>(
  task: Task<Result>,
  into: (result: Result) => void,
): Task<void> {
  into(yield* task);
}

/**
 * Combines the pauses of concurrent tasks into one. If any of them is busy with local work, which
 * means that it has no `wake`, so is the result.
 */
function combinePauses(pauses: readonly Pause[], until: Pause["until"]): Pause {
  const wakes = pauses.flatMap(({ wake }) => wake ?? []);
  const acting = pauses.find((pause) => pause.acting !== undefined)?.acting;
  const calls = pauses.flatMap((pause) => pause.calls ?? []);
  const parts = pauses.flatMap((pause) => pause.parts ?? pause);
  const common = { until, calls, parts, attempts: pauses.flatMap((pause) => pause.attempts ?? []) };
  if (wakes.length < pauses.length) return acting === undefined ? common : { ...common, acting };
  const asking = pauses.some(({ isAsking }) => isAsking) ? ({ isAsking: true } as const) : {};
  return { ...common, ...asking, wake: () => wakes.flatMap((wake) => wake()) };
}
