/**
 * Work that says when it has to wait. It does not know who drives it: on a device promises do, and in a
 * simulation a scheduler that decides who goes on first.
 */
import type { Awaitable } from "../dsl/action.ts";
import { ProtocolError } from "../dsl/errors.ts";
import type { ErrorPlace } from "../dsl/errors.ts";

/** Why a task stands still. */
interface Pause {
  /** Has `resume` called once, when the task may go on; not from within this call. */
  readonly until: (resume: () => void) => void;
  /** What it waits for in its world; absent while the device itself is busy. */
  readonly wake?: () => readonly WakeCondition[];
  /** An action of the author's is open meanwhile, and waits for the world as well. */
  readonly isAsking?: true;
  /** Where an action of the author's keeps the device busy. */
  readonly acting?: ErrorPlace;
}

/** What lets a role go on; the kinds are those of the specification, section 3.2. */
export interface WakeCondition {
  readonly kind: "EpochReached" | "TimeoutAt" | "NewEvents" | "EventMatching" | "ThresholdEvents";
  /** Label of the step that waits. */
  readonly step: string;
  /** At this epoch it goes on in any case. */
  readonly epoch: number;
  /** The epoch at which it came to the step. */
  readonly since: number;
  /** Devices that have not been heard. */
  readonly from: readonly string[];
  /** So many of those that are needed have been. */
  readonly have: number;
  readonly need: number;
}

export type Task<Result> = Generator<Pause, Result, void>;

/** The value, once it is there: the task pauses only for a promise. */
export function* settled<T>(value: Awaitable<T>): Task<T> {
  if (!isPromise(value)) return value;
  let take = (): T => {
    throw new TypeError("a task went on before what it waits for was there");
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
  yield { until };
  return take();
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

/** As long as promises take that wait for nothing but each other. */
export async function aMoment(): Promise<void> {
  for (let turn = 0; turn < 32; turn += 1) await Promise.resolve();
}

/**
 * Runs the task to its end, as promises do: in turns of the event loop, the first of which is to come.
 *
 * @param off when it has fired, the task is let go as soon as it goes on
 * @throws ProtocolError `Aborted` then
 */
export async function drive<Result>(task: Task<Result>, off?: AbortSignal): Promise<Result> {
  let take = (): Result => {
    throw new TypeError("a task has ended without a result");
  };
  const running = keep(task, (result) => void (take = () => result));
  await Promise.resolve();
  for (let next = running.next(); next.done !== true; next = running.next()) {
    const { until } = next.value;
    await new Promise<void>((resolve) => until(resolve));
    if (off?.aborted !== true) continue;
    running.return();
    throw new ProtocolError({
      code: "Aborted",
      // A signal that fires with an error says why the task will not resume.
      reason: (off.reason instanceof ProtocolError ? off.reason.reason : undefined) ?? "Paused",
      what: "this device was switched off",
      todo: "Open it again and join the session's invitation to resume",
    });
  }
  return take();
}

/** Runs tasks side by side, to the end of all; where one throws, the others are let go. */
export function* sideBySide<Result>(tasks: readonly Task<Result>[]): Task<readonly Result[]> {
  const results: Result[] = [];
  const running = tasks.map((task, index) => keep(task, (result) => (results[index] = result)));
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
      yield pauseOf([...paused.values()], (resume) => {
        // One event can wake several: whoever drives this is to go on once.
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

function* keep<Result>(task: Task<Result>, into: (result: Result) => void): Task<void> {
  into(yield* task);
}

/** Of several tasks: busy while one of them is. */
function pauseOf(pauses: readonly Pause[], until: Pause["until"]): Pause {
  const wakes = pauses.flatMap(({ wake }) => wake ?? []);
  const acting = pauses.find((pause) => pause.acting !== undefined)?.acting;
  if (wakes.length < pauses.length) return acting === undefined ? { until } : { until, acting };
  const asking = pauses.some(({ isAsking }) => isAsking) ? ({ isAsking: true } as const) : {};
  return { until, ...asking, wake: () => wakes.flatMap((wake) => wake()) };
}
