/**
 * `waitFor`, the primitive with which a role waits inside a session: until a check gives an answer,
 * or until a deadline.
 */
import type { ErrorPlace } from "../../dsl/errors/errors.ts";
import type { Ledger } from "../ledger/ledger.ts";
import type { Task, WakeCondition } from "../task.ts";
import { nowOf } from "../time/time-source.ts";
import type { DueOrder, TimeSource } from "../time/time-source.ts";
import type { Backlog } from "./backlog.ts";
import type { AwaitedMessages, Lateness } from "./lateness.ts";
import { afterStalls, stalledTime } from "./stall-periods.ts";

/** The sources of change that wake every wait of a role. */
export interface WaitScope {
  readonly ledger: Ledger;
  /**
   * The ids of the role's session and of its callers. Each event in one of them makes a wait check
   * its condition again.
   */
  readonly sessions: readonly string[];
  readonly time: TimeSource;
  /** Signals that fire when this device aborts the role's session or one of its callers. */
  readonly signals: readonly AbortSignal[];
  /** Called before each pause. `condition` is lazy because most roles have no observer. */
  readonly onWaiting: (condition: () => WakeCondition) => void;
  /** The protocol, role and step of the wait, for errors and observers. */
  readonly place: ErrorPlace;
  /**
   * The host's reasons to delay a timeout: events that it has yet to read, stalls (a server's
   * failed step waits for an operator's retry) and a server's outages.
   */
  readonly backlog?: Backlog | undefined;
}

/**
 * The description of one wait: its check, its deadline, and how observers see it. `Answer` is the
 * wait's result if the check succeeds, and `Late` its result at the deadline.
 */
export interface Watch<Answer, Late> extends WaitScope {
  /**
   * Runs before each `check`, to decide which of the newly arrived events count towards the wait.
   * It may pause, for example for an asynchronous schema.
   */
  readonly judge?: () => Task<unknown>;
  /** Returns the wait's result, or `undefined` to keep waiting. */
  readonly check: () => Answer | undefined;
  /**
   * The epoch at which the wait times out, or `Infinity`. Events that arrive at that moment still
   * count.
   */
  readonly deadline: number;
  /**
   * Identifies the awaited messages. If set, the deadline is extended by stalls, in which a failed
   * step waits for an operator's retry, and usually by a server's outages.
   */
  readonly awaited?: AwaitedMessages | undefined;
  /** Returns the wait's result if it times out. */
  readonly atDeadline: () => Late;
  /**
   * Orders the deadline's timer within its epoch. Defaults to `"deadline"`, which runs after
   * ordinary work.
   */
  readonly order?: DueOrder;
  /**
   * Subscribes to further changes that should wake the wait, and returns a function that
   * unsubscribes.
   */
  readonly listen?: (wake: () => void) => () => void;
  /**
   * Set while a user's function runs. Returns true if the function is computing, so that the pause
   * counts as local work (`Pause.acting`), and false if it may be waiting for input
   * (`Pause.isAsking`).
   */
  readonly isBusy?: () => boolean;
  /** The promise of the user's function that the role waits for. */
  readonly call?: Promise<unknown>;
  /** Set if this wait ends with another role's wait, so that observers see only the other. */
  readonly isPassive?: true;
  /**
   * The kind of wait. This and the following fields only describe the wait to observers and to the
   * simulator.
   */
  readonly kind: WakeCondition["kind"];
  /** The number of events that the wait needs, of which `have` returns how many have arrived. */
  readonly need: number;
  /** Set if the role waits for a person or for its server. */
  readonly isExternal?: true;
  readonly have?: () => number;
  /** Returns the devices whose events have not arrived. */
  readonly missing: () => readonly string[];
}

/**
 * Waits until `check` gives an answer, or else returns `atDeadline()`. It checks after each event
 * that is admitted or retracted, and once more at the deadline.
 *
 * `judge`, `check` and `isDue` can themselves cause a change, and `judge` can pause. No wake-up is
 * armed meanwhile, so the loop counts changes, and checks again before it times out or pauses. On a
 * server, a wait with a deadline also registers with `Lateness`, which detects an outage by an
 * overdue timer.
 */
export function* waitFor<Answer, Late>(watch: Watch<Answer, Late>): Task<Answer | Late> {
  const { time, deadline, judge, check, atDeadline, onWaiting, order, isBusy } = watch;
  const lateness = deadline === Infinity ? undefined : watch.backlog?.lateness;
  let removeTimer: (() => void) | undefined;
  let changes = 0;
  let isTimeoutHeld = false;
  let wakeUp = (): void => undefined;
  let disarm = (): void => undefined;
  // Observers are not notified of a change in the backlog alone, unless a stall has moved the
  // deadline.
  let mustNotify = true;
  let reportedStallTime = 0;
  const wake = (): void => {
    changes += 1;
    wakeUp();
  };
  const unwatchBacklog = watch.backlog?.watch(wake);
  const stops = subscribe(watch, () => {
    mustNotify = true;
    wake();
  });
  const unwatchOutages = latenessOf(watch) && lateness?.watch(wake);
  const since = time.epoch();
  const condition = (): WakeCondition => conditionOf(watch, since);
  const until = (resume: () => void): void => {
    wakeUp = () => {
      disarm();
      resume();
    };
    const isTimed = deadline !== Infinity && !isTimeoutHeld;
    if (isTimed)
      removeTimer ??= lateness?.addTimer(() => endOf(watch), latenessOf(watch) && watch.awaited);
    const cancel = isTimed ? time.at(endOf(watch), wakeUp, order ?? "deadline") : () => undefined;
    disarm = () => {
      wakeUp = () => undefined;
      cancel();
    };
  };
  try {
    for (;;) {
      const seen = changes;
      if (judge !== undefined) yield* judge();
      if (removeTimer !== undefined && nowOf(time) >= deadline) lateness?.checkTimers();
      const answer = check();
      if (answer !== undefined) return answer;
      if (changes !== seen) continue;
      if (isDue(watch)) return atDeadline();
      if (changes !== seen) continue;
      // A held-back timeout needs no timer, because the backlog wakes the wait on its release.
      isTimeoutHeld = watch.backlog?.isStalled?.() === true || (isPast(watch) && isHeldBack(watch));
      const stalled = stalledTime(watch.backlog?.stallPeriods?.() ?? []);
      const shouldReport = mustNotify || stalled !== reportedStallTime;
      reportedStallTime = stalled;
      mustNotify = false;
      if (shouldReport) onWaiting(condition);
      const calls = watch.call && [watch.call];
      const asking = isBusy === undefined ? {} : ({ isAsking: true } as const);
      yield isBusy?.() === true
        ? { until, calls, acting: watch.place }
        : { until, calls, ...asking, wake: () => (watch.isPassive ? [] : [condition()]) };
    }
  } finally {
    disarm();
    removeTimer?.();
    unwatchOutages?.();
    unwatchBacklog?.();
    for (const stop of stops) stop();
  }
}

/**
 * Checks whether the wait times out now. That is normally so once its extended deadline has passed.
 * The timeout is held back while the awaited events may be unread, and this call may instead stall
 * the server's overdue action.
 */
export function isDue(watch: Timing): boolean {
  return isPast(watch) && !isHeldBack(watch) && watch.awaited?.stallAuthor?.() !== true;
}

/**
 * Checks whether a wait's deadline, extended by stalls and server outages, has passed. The
 * extension is computed only after the original deadline, since it never shortens a wait.
 */
export function isPast(watch: Timing): boolean {
  if (watch.deadline === Infinity) return false;
  const now = nowOf(watch.time);
  return now >= watch.deadline && now >= endOf(watch);
}

/**
 * Returns the deadline, extended by stalls and by the server's outages. A calendar date for a
 * person's answer is not extended.
 */
export function endOf(timing: Omit<Timing, "time">): number {
  const { deadline, awaited, backlog } = timing;
  if (awaited === undefined) return deadline;
  if (awaited.isDated && backlog?.lateness?.hasPromptFor(awaited) === true) return deadline;
  const outages = latenessOf(timing)?.outagesFor(awaited);
  return afterStalls(backlog?.stallPeriods?.() ?? [], deadline, awaited.since, outages);
}

/**
 * Returns the tracker of the server's outages, or `undefined` if outages do not extend this wait.
 */
export function latenessOf({
  awaited,
  backlog,
}: Pick<Timing, "awaited" | "backlog">): Lateness | undefined {
  return awaited === undefined || awaited.ignoresLateness ? undefined : backlog?.lateness;
}

/** The fields of a `Watch` that determine when it times out. */
type Timing = Pick<Watch<unknown, unknown>, "time" | "deadline" | "awaited" | "backlog">;

/**
 * Checks whether a wait must not time out yet: the session is stalled, events are unread, or the
 * host has earlier work to do first.
 */
function isHeldBack(watch: Timing): boolean {
  const { backlog } = watch;
  if (backlog?.isStalled?.() === true) return true;
  return backlog?.isUnread() === true || backlog?.holds?.(endOf(watch)) === true;
}

function subscribe(
  { ledger, sessions, signals, listen }: Watch<unknown, unknown>,
  wake: () => void,
): readonly (() => void)[] {
  const stops = listen === undefined ? [] : [listen(wake)];
  for (const signal of signals) {
    signal.addEventListener("abort", wake);
    stops.push(() => signal.removeEventListener("abort", wake));
  }
  for (const session of sessions)
    stops.push(ledger.subscribe(wake, { session }), ledger.onRetract(wake, { session }));
  return stops;
}

function conditionOf(watch: Watch<unknown, unknown>, since: number): WakeCondition {
  const { kind, place, need, missing, have = () => 0 } = watch;
  const { step = "" } = place;
  const epoch = Math.floor(endOf(watch));
  const condition = { kind, step, epoch, from: missing(), have: have(), need, since };
  return watch.isExternal ? { ...condition, isExternal: true } : condition;
}
