/**
 * Lets the roles of one host catch up on a session after a restart or a suspension, in the order in
 * which things would have happened. Otherwise all overdue timers would fire at once, and a race
 * could be won by the block with the later deadline. There are three phases:
 *
 * - `replaying`: the roles run up to the point where they stopped. Peers' aborts are hidden, and
 *   nothing new begins.
 * - `behind`: overdue deadlines and new steps queue by their times. Whenever the roles are idle,
 *   the earliest are released, as in a discrete-event simulation. A late timer also leads here
 *   without a restart.
 * - `live`: nothing is held back.
 */
import type { SignedEvent } from "../../event/envelope.ts";
import { getOrMake } from "../../get-or-make.ts";
import { isLocal } from "../../task.ts";
import type { Pause, Task } from "../../task.ts";
import { epochsIn } from "../../time/durations.ts";
import { Notifier } from "../../time/notifier.ts";
import { nowOf } from "../../time/time-source.ts";
import type { TimeSource } from "../../time/time-source.ts";
import { abortWatch } from "../../wait/aborts.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import type { Backlog } from "../../wait/backlog.ts";
import { waitFor } from "../../wait/watch.ts";
import { waitsForEarlier } from "./resume-rules.ts";
import { Stalls } from "./stalls.ts";

/**
 * The order of queue entries within one epoch: timers fire, then race blocks end, and only then
 * does a step start.
 */
const RANKS = { timer: 0, end: 1, step: 2 } as const;

/**
 * The seconds for which one running function of the application, such as an `accept`, may hold up
 * the queue. `MAX_BUSY_SECONDS_BEFORE_TIMER` applies if a timer is queued.
 */
const MAX_BUSY_SECONDS = 5;
const MAX_BUSY_SECONDS_BEFORE_TIMER = 30;

/**
 * Work that waits for its place in logical time: a timeout, the end of a race block, or the start
 * of a step.
 */
interface QueueEntry {
  readonly kind: keyof typeof RANKS;
  /**
   * The epoch at which the queued work was due. It is a whole number, because the ends of sleeps
   * are stored as such.
   */
  readonly epoch: number;
}

/** A role that runs on this timeline, with the id of the device that plays it. */
interface FollowedRole {
  readonly device: string;
  /**
   * True while the role's code is executing or about to. False while its task is suspended in a
   * `Pause`.
   */
  isRunning: boolean;
  /** The waits in which the role's task was last suspended: one for each parallel block. */
  parts: readonly Pause[];
}

/**
 * A handle that keeps the timeline from advancing, without a time limit, while a replay calls an
 * action or `accept` again.
 */
export interface Hold {
  /**
   * Records that the repeated call hangs. The replay then stops hiding peers' aborts, so that the
   * session can still be cancelled.
   */
  readonly reportHang: (cause: string) => void;
  readonly release: () => void;
}

export class Timeline {
  /**
   * The failed actions that wait for an operator's retry. Such a wait is a *stall*, and it extends
   * the roles' deadlines.
   */
  readonly stalls: Stalls = new Stalls();
  readonly #time: TimeSource;
  readonly #roles = new Set<FollowedRole>();
  /**
   * The active holds, each of which pauses the timeline while a replay repeats a call. The value is
   * the cause if that call hangs.
   */
  readonly #holds = new Map<Hold, string | undefined>();
  /**
   * The time at which each running function of the application was first seen, keyed by its
   * `Pause.acting`.
   */
  readonly #busySince = new WeakMap<object, number>();
  readonly #changes = new Notifier();
  readonly #onResumed: (() => void)[] = [];
  #phase: "replaying" | "behind" | "live" = "live";
  #queue: QueueEntry[] = [];
  /**
   * The clock's time at which the replay ended and the session began to catch up on overdue work
   * (the `behind` phase).
   */
  #behindSince = 0;
  /**
   * The base of `position`, the session's logical time: the `epoch` that it has caught up to, and
   * the clock's time `at` that moment. From there, both advance together.
   */
  #reached = { epoch: 0, at: 0 };
  /**
   * The epoch of the latest overdue deadline that the catch-up queue has let fire. Deadlines up to
   * it do not queue again.
   */
  #releasedUntil = -Infinity;
  /**
   * The running attempts of actions in races that started while the roles were catching up on
   * overdue deadlines (the current `behind` phase).
   */
  readonly #lateAttempts = new Set<Task<unknown>>();
  /** Cancels the timer that advances the queue when a busy role's time limit is up. */
  #cancelTimer: (() => void) | undefined;

  constructor(time: TimeSource) {
    this.#time = time;
    this.stalls.watch(() => {
      // Drop the queued timers, because a stall moves deadlines. Those that are still overdue
      // afterwards queue again.
      this.#queue = this.#queue.filter(({ kind }) => kind !== "timer");
      this.#changes.notify();
    });
  }

  /** True while the roles run up to the point where they stopped before a restart. */
  get isReplaying(): boolean {
    return this.#phase === "replaying";
  }

  /**
   * The reason why the replay after a restart cannot continue, if one of the application's
   * functions hangs.
   */
  get hang(): string | undefined {
    return [...this.#holds.values()].find((cause) => cause !== undefined);
  }

  /**
   * The session's logical time: the epoch at which a host that was never late would have reached
   * the roles' current state.
   */
  get position(): number {
    const now = nowOf(this.#time);
    const { epoch, at } = this.#reached;
    if (this.#phase === "live") return now;
    return Math.min(Math.ceil(now), this.isReplaying ? epoch : epoch + Math.floor(now - at));
  }

  /**
   * Returns an event's logical time, which orders race blocks that end together. Normally that is
   * the event's epoch. An event that these roles wrote while catching up carries the clock's later
   * time, so the current `position` is used instead.
   */
  epochOf({ author, epoch }: SignedEvent): number {
    const isLate = this.#phase === "behind" && epoch >= Math.floor(this.#behindSince);
    const isOwn = isLate && [...this.#roles].some(({ device }) => device === author);
    return isOwn ? this.position : epoch;
  }

  /**
   * Runs a role, and tracks when it is idle. It counts as running from this call on, so that no
   * other role of the host gets ahead of it.
   */
  follow<Result>(device: string, task: Task<Result>): Task<Result> {
    const role: FollowedRole = { device, isRunning: true, parts: [] };
    this.#roles.add(role);
    return this.#trackPauses(role, task);
  }

  /**
   * Enters the `replaying` phase, in which the roles run up to the point where they stopped.
   * @param lastActive an epoch that the role had reached before it stopped
   */
  beginReplay(lastActive: number): void {
    this.#phase = "replaying";
    this.#setPosition(Math.max(lastActive, this.#reached.epoch));
  }

  /**
   * Calls back once, when the replay is over and each role has reached a lasting wait, so that the
   * prompts that it shows to a person are open again.
   */
  whenResumed(callback: () => void): void {
    this.#onResumed.push(callback);
  }

  /**
   * Keeps the queue of overdue deadlines and steps from advancing, and a replay from ending, until
   * the returned hold is released.
   */
  hold(): Hold {
    const hold: Hold = {
      reportHang: (cause) => {
        this.#holds.set(hold, cause);
        this.#changes.notify();
      },
      release: () => {
        if (this.#holds.delete(hold)) this.#advanceQueue();
      },
    };
    this.#holds.set(hold, undefined);
    return hold;
  }

  /**
   * Returns the host's `Backlog`, the object that every wait asks whether it may time out yet,
   * extended so that timeouts fire in the queue's order and not during a stall.
   */
  ordering(host: Backlog | undefined): Backlog {
    return {
      ...host,
      ...(host?.of && { of: host.of.bind(host) }),
      isUnread: () => host?.isUnread() === true,
      // A stall holds only the roles' own waits, which ask while their role is running.
      isStalled: () => (host?.isStalled?.() ?? this.stalls.isStalled) && this.#isRunning(),
      stallPeriods: host?.stallPeriods ?? (() => this.stalls.periods),
      holds: (deadline) => host?.holds?.(deadline) === true || this.#holdsTimer(deadline),
      watch: (wake) => {
        const stops = [this.#changes.watch(wake), host?.watch(wake)];
        return () => stops.forEach((stop) => stop?.());
      },
    };
  }

  /**
   * Starts catching up (the `behind` phase) if a deadline has passed whose wait has not run yet, as
   * after the process was suspended.
   */
  findOverdue(): void {
    if (this.#phase !== "live" || !this.#isRunning()) return;
    const now = this.#time.epoch();
    if (!this.#allPauses().some(({ wake }) => wake?.().some(({ epoch }) => epoch < now) === true))
      return;
    this.#fallBehind();
    this.#changes.notify();
  }

  /**
   * Queues work while the session catches up after a restart or suspension, and waits until the
   * replay is over and all earlier work is released, or until the role stops. It returns at once in
   * the `live` phase.
   * @param due the epoch at which the work was due. It is clamped between `position` and the clock,
   * so 0 queues at the current position, and `Infinity` behind all overdue work
   * @param waitOf returns the signals and aborts that end the wait
   */
  *awaitEarlierWork(kind: QueueEntry["kind"], due: number, waitOf: () => SessionWait): Task<void> {
    if (this.#phase === "live" || !this.#isRunning()) return;
    const { position } = this;
    const epoch = Math.ceil(Math.min(due, nowOf(this.#time)));
    const entry: QueueEntry = { kind, epoch: waitsForEarlier(epoch, position) ? epoch : position };
    const wait = waitOf();
    const isOver = (): boolean =>
      !this.#queue.includes(entry) || wait.signals.some(({ aborted }) => aborted);
    this.#queue.push(entry);
    try {
      yield* waitFor({ ...abortWatch(wait), check: () => isOver() || undefined });
    } finally {
      this.#queue = this.#queue.filter((each) => each !== entry);
    }
  }

  /**
   * Runs one attempt of an action in a race. An attempt that starts late still gets the time that
   * it would have had on a punctual host. For example, if it was due 10 epochs before a rival
   * block's timer, that overdue timer waits 10 epochs for it.
   */
  *attempt<Result>(task: Task<Result>): Task<Result> {
    if (this.#phase !== "behind") return yield* task;
    this.#lateAttempts.add(task);
    try {
      return yield* task;
    } finally {
      this.#lateAttempts.delete(task);
    }
  }

  /** Runs a role's task, and records each time that it pauses or is woken. */
  *#trackPauses<Result>(role: FollowedRole, task: Iterator<Pause, Result, void>): Task<Result> {
    try {
      for (;;) {
        const next = task.next();
        if (next.done === true) return next.value;
        let resume: (() => void) | undefined;
        next.value.until(() => {
          role.isRunning = true;
          resume?.();
        });
        this.#notePause(role, next.value);
        // Continue at once if the pause has released one of the role's own queue entries.
        if (role.isRunning) continue;
        const until = (wake: () => void): void => {
          resume = wake;
          if (role.isRunning) void Promise.resolve().then(wake);
        };
        yield { ...next.value, until };
      }
    } finally {
      task.return?.();
      this.#roles.delete(role);
      this.#advanceQueue();
    }
  }

  /**
   * Marks a role as idle in this pause, starts the time limits of its running application
   * functions, and tries to advance the queue.
   */
  #notePause(role: FollowedRole, pause: Pause): void {
    role.isRunning = false;
    role.parts = pause.parts ?? [pause];
    for (const { acting } of role.parts)
      if (acting !== undefined) getOrMake(this.#busySince, acting, () => nowOf(this.#time));
    this.#advanceQueue();
  }

  /**
   * Decides whether a wait whose deadline has expired must hold its timeout back, and if so queues
   * a timer. Only the roles' own waits are held, which are recognised by a role running during the
   * call. A wait outside the roles, such as that of an `undo`, never is.
   */
  #holdsTimer(deadline: number): boolean {
    const now = nowOf(this.#time);
    const epoch = Math.ceil(deadline);
    // A live session falls behind only if the timer is at least one epoch late.
    if (!this.#isRunning() || (this.#phase === "live" && now < deadline + 1)) return false;
    // The queue has already released this deadline, or a later one.
    if (!this.isReplaying && !waitsForEarlier(epoch, this.#releasedUntil)) return false;
    if (this.#phase === "live") this.#fallBehind();
    if (!this.#queue.some((entry) => entry.kind === "timer" && entry.epoch === epoch))
      this.#queue.push({ kind: "timer", epoch });
    return true;
  }

  /**
   * Enters the `behind` phase. Logical time starts to advance again from the last epoch that it had
   * reached.
   */
  #fallBehind(): void {
    this.#phase = "behind";
    this.#lateAttempts.clear();
    this.#behindSince = nowOf(this.#time);
    this.#setPosition(this.#reached.epoch);
  }

  #setPosition(epoch: number): void {
    this.#reached = { epoch, at: nowOf(this.#time) };
  }

  /**
   * Releases the queued overdue deadlines and new steps in time order, for as long as the roles are
   * idle.
   */
  #advanceQueue(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    while (this.#phase !== "live" && !this.#isRunning()) {
      this.#queue.sort(byTime);
      // Once all roles have ended, nothing holds up the queue.
      const end = this.#roles.size === 0 ? -Infinity : this.#busyUntil();
      if (end > nowOf(this.#time)) {
        if (end < Infinity) this.#cancelTimer = this.#time.at(end, () => this.#advanceQueue());
        break;
      }
      // All roles are idle, so the replay is over.
      if (this.isReplaying) this.#fallBehind();
      this.#releaseFirst();
      this.#changes.notify();
    }
    // The rest runs the `whenResumed` callbacks, once no role is replaying, running or about to
    // continue by itself.
    if (this.#onResumed.length === 0 || this.isReplaying || this.#isRunning()) return;
    if (!this.#allPauses().some(isTransient)) for (const call of this.#onResumed.splice(0)) call();
  }

  /**
   * Returns the epoch until which the roles' pending work holds up the first entry of the catch-up
   * queue. It is `Infinity` during a `hold` or a write to storage. A role that waits for a message
   * or a time holds up nothing, and the application's code does so only for a limited time.
   */
  #busyUntil(): number {
    if (this.#holds.size > 0) return Infinity;
    const timers = this.#queue.filter(({ kind }) => kind === "timer");
    const maxBusyEpochs = epochsIn(
      timers.length > 0 ? MAX_BUSY_SECONDS_BEFORE_TIMER : MAX_BUSY_SECONDS,
      this.#time,
    );
    const ends = this.#allPauses().map(({ wake, calls, acting }) => {
      // A wait for a message or a time (`wake`) holds up nothing. A wait for a promise of the
      // application (`calls`) holds up only a replay.
      if (wake !== undefined || (calls !== undefined && !this.isReplaying)) return -Infinity;
      // `acting` marks a running function of the application. Without it, the role is waiting for
      // its own storage, which has no time limit.
      return ((acting && this.#busySince.get(acting)) ?? Infinity) + maxBusyEpochs;
    });
    const [first] = this.#queue;
    // An action that started late holds back overdue entries, but not a deadline that expired after
    // the catching up began, such as its own.
    const hasFreshTimer = timers.some(({ epoch }) => epoch > Math.ceil(this.#behindSince));
    if (first !== undefined && this.#lateAttempts.size > 0 && !hasFreshTimer) {
      const span = first.epoch - this.#reached.epoch;
      // A queued timer waits for all the time that the late action would have had. Any other queue
      // entry waits only briefly, because a message or an answer may be meant to interrupt the
      // action.
      ends.push(this.#reached.at + (first.kind === "timer" ? span : Math.min(span, maxBusyEpochs)));
    }
    return Math.max(...ends);
  }

  /**
   * Releases the earliest of the queued timers and steps, and returns to the phase `live` once the
   * queue is empty.
   */
  #releaseFirst(): void {
    const [first] = this.#queue;
    if (first !== undefined) {
      // Only an overdue entry advances the logical time. A new step must not, because the host may
      // still be holding back earlier timers.
      const isLate = first.kind === "timer" || first.epoch < this.#behindSince;
      if (isLate && first.epoch > this.position) this.#setPosition(first.epoch);
      if (first.kind === "timer") this.#releasedUntil = Math.max(this.#releasedUntil, first.epoch);
      this.#queue = this.#queue.filter((entry) => byTime(entry, first) > 0);
    }
    // No overdue work is left, so the session has caught up.
    if (this.#queue.length === 0) this.#phase = "live";
  }

  #isRunning(): boolean {
    return [...this.#roles].some(({ isRunning }) => isRunning);
  }

  #allPauses(): readonly Pause[] {
    return [...this.#roles].flatMap(({ parts }) => parts);
  }
}

function byTime(a: QueueEntry, b: QueueEntry): number {
  return a.epoch - b.epoch || RANKS[a.kind] - RANKS[b.kind];
}

/**
 * Checks whether a pause will soon end by itself, because it waits only for the host, and not for a
 * message, a time, a person or the application's code. A pause without `wake` conditions is local
 * work, such as a write.
 */
function isTransient({ wake, acting, isAsking }: Pause): boolean {
  if (acting !== undefined || isAsking === true) return false;
  return wake?.().some((each) => isLocal(each) && each.isExternal !== true) ?? true;
}
