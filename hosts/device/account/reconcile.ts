/**
 * A reconciliation loop for an account's follow-up work, such as resharing after a removal. Nothing
 * is queued: each pass derives the work from the current state, so a crash or an offline device can
 * delay it but not lose it.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import { errorMessage } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/index.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { openedStep, recordStep } from "../../../runtime/event/record.ts";
import { FORMAT_SESSION } from "../../../runtime/ledger/format-support.ts";
import type { Ledger, TimeSource } from "../../../runtime/index.ts";
import { lossReports } from "../../../runtime/membership/loss.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import { Notifier } from "../../../runtime/time/notifier.ts";
import { waitUntil } from "../../../runtime/time/wait-until.ts";
import type { DeviceStanding, Standing } from "./standing.ts";

/** Follow-up work that is not done yet, or a call that is waiting. @tier advanced */
export interface PendingWork {
  /** The kind of work, such as `reshare`, `guardians` or `session-epoch`. */
  readonly kind: string;
  /** The key, secret or session that the pending work concerns. */
  readonly subject: string;
  /** Ids of the members that must come online, answer or upgrade first. */
  readonly waitingFor: readonly string[];
  /** Why the last attempt failed, or what else blocks the work. */
  readonly error?: string;
}

/** One item of background work that is due. */
export interface DueWork extends Pick<PendingWork, "subject" | "waitingFor"> {
  /**
   * Does the work. Absent while the work cannot start or is another device's job. It is retried
   * with backoff for as long as the work stays due.
   */
  readonly run?: (() => Promise<unknown>) | undefined;
  /** A reason why the work fails that the ledger shows, so that every member can report it. */
  readonly obstacle?: ProtocolError | undefined;
}

/** One kind of background work, as registered with `Reconciler.add`. */
export interface FollowUp {
  readonly kind: string;
  /** The standings in which this work runs. A device that is left behind or restoring must have a listed membership too. */
  readonly on: readonly Standing[];
  /** Derives the work from the ledger and the device's storage. Called often: it must be cheap and change nothing. */
  readonly due: () => Awaitable<readonly DueWork[]>;
  /**
   * Returns the epochs at which work becomes due through the passing of time, so that the
   * reconciler can set a timer.
   */
  readonly dueAt?: () => readonly number[];
  /** Subscribes to further changes on which only this work depends. */
  readonly watch?: Notifier["watch"];
  /** The entries for `status().pending`, where the due work would be the wrong thing to show. */
  readonly pending?: () => readonly PendingWork[];
}

// Work goes on while a device is left behind, since a stolen voter can announce a change that never happened.
export const ON_VOTERS: readonly Standing[] = ["voter", "left-behind"];
export const ON_MEMBERS: readonly Standing[] = [...ON_VOTERS, "guardian", "awaiting-recovery"];

/** The reconciler as an account's operations use it. Their work, listeners and waits end with the account. */
export interface AccountReconciler extends Pick<
  Reconciler,
  "add" | "show" | "shown" | "pending" | "wake" | "retry" | "watch"
> {
  /**
   * Waits for a condition, checking it each time that the reconciler wakes.
   * @returns false if the deadline comes first
   * @throws ProtocolError `Aborted` if the signal fires or the device closes first
   */
  readonly until: (condition: () => Awaitable<boolean>, options?: WaitOptions) => Promise<boolean>;
}

interface ReconcilerOptions {
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly signal: AbortSignal;
  readonly standing: () => DeviceStanding;
  readonly onError: (error: unknown) => void;
}

interface WaitOptions {
  readonly deadline?: number;
  readonly signal?: AbortSignal | undefined;
}

interface RetryState {
  readonly followUp: FollowUp;
  /**
   * The number of attempts at this follow-up work so far. Successful ones count too, so that work
   * that stays due backs off.
   */
  count: number;
  isRunning: boolean;
  /** The earliest epoch at which the next attempt may start. */
  retryAt: number;
  error?: string;
}

type DueItem = DueWork & { readonly followUp: FollowUp };

/** The exponential backoff between attempts, in epochs. */
const RETRY = { first: 4, max: 86_400, factor: 4 };
/**
 * After a `ClockSkew` failure, retry at least hourly, since no event signals that another device
 * has corrected its clock.
 */
const RETRY_AFTER_SKEW = { ...RETRY, max: 3600 };

export class Reconciler {
  readonly #options: ReconcilerOptions;
  /** Each follow-up, with the next epoch at which time alone can make it start work. */
  readonly #followUps = new Map<FollowUp, number>();
  /** The follow-ups whose work must be derived again. */
  readonly #stale = new Set<FollowUp>();
  /** The follow-ups of the device's current account. */
  #ofAccount: readonly FollowUp[] = [];
  readonly #attempts = new Map<string, RetryState>();
  readonly #changes = new Notifier();
  /** Calls back whenever the account's `pending` follow-up work may have changed. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  /**
   * The entries of `pending` that were added with `show`, for waits that cannot be derived from the
   * ledger.
   */
  readonly #shown = new Set<() => PendingWork>();
  #isDraining = false;
  #cancelTimer = (): void => undefined;

  constructor(options: ReconcilerOptions) {
    this.#options = options;
    const { ledger, signal } = options;
    const stop = ledger.subscribe(({ session, step }) => {
      if (
        session === ledger.account ||
        session === FORMAT_SESSION ||
        session === lossReports.session ||
        step === openedStep ||
        recordStep(step) !== undefined
      )
        this.wake();
    });
    signal.addEventListener(
      "abort",
      () => {
        stop();
        this.#cancelTimer();
        this.wake();
      },
      { once: true },
    );
  }

  add(followUp: FollowUp): void {
    this.#followUps.set(followUp, Infinity);
    followUp.watch?.(() => this.#schedule([followUp]));
    this.#changes.notify();
    this.#schedule([followUp]);
  }

  /**
   * Returns the reconciler for the device's account, and drops the work of the account before it.
   * @param stopped fires when the account closes or is suspended
   */
  forAccount(stopped: AbortSignal, standing: () => DeviceStanding): AccountReconciler {
    const own: FollowUp[] = [];
    for (const followUp of this.#ofAccount) this.#followUps.delete(followUp);
    for (const [id, { followUp }] of this.#attempts)
      if (!this.#followUps.has(followUp)) this.#attempts.delete(id);
    this.#ofAccount = own;
    const changes = new Notifier();
    const unwatch = this.watch(() => changes.notify());
    stopped.addEventListener("abort", () => {
      unwatch();
      changes.notify();
    });
    return {
      add: (followUp) => {
        own.push(followUp);
        this.add(followUp);
      },
      show: (describe) => this.show(describe),
      shown: () => this.shown(),
      pending: () => this.pending(),
      wake: () => this.wake(),
      retry: () => this.retry(),
      watch: changes.watch,
      until: (condition, { deadline = Infinity, signal } = {}) => {
        const check = (): Awaitable<boolean> => {
          if (stopped.aborted) throw stoppedError(standing());
          if (signal?.aborted === true)
            throw aborted(
              "Cancelled",
              "the call was cancelled",
              "Call it again if it is still wanted",
            );
          return condition();
        };
        const { time } = this.#options;
        return waitUntil(check, {
          watch: changes.watch,
          deadline: { time, epoch: deadline },
          signal,
        });
      },
    };
  }

  /**
   * Adds an entry to `pending` for a wait that cannot be derived from the ledger. Returns a
   * function that removes the entry.
   */
  show(describe: () => PendingWork): () => void {
    this.#shown.add(describe);
    this.#changes.notify();
    return () => {
      this.#shown.delete(describe);
      this.#changes.notify();
    };
  }

  /**
   * Schedules a pass. Account events, and the start and end of any session, call this
   * automatically.
   */
  wake(): void {
    this.#changes.notify();
    this.#schedule(this.#followUps.keys());
  }

  #schedule(followUps: Iterable<FollowUp>): void {
    for (const followUp of followUps) this.#stale.add(followUp);
    if (this.#isDraining) return;
    this.#isDraining = true;
    // Defer the pass, since the ledger may be in the middle of notifying its subscribers.
    void Promise.resolve().then(() => this.#drain());
  }

  /**
   * Schedules a pass in which the account's work ignores its backoff, because the member that it
   * lacked may be online now.
   */
  retry(): void {
    for (const attempts of this.#attempts.values())
      if (this.#ofAccount.includes(attempts.followUp)) attempts.retryAt = 0;
    this.wake();
  }

  /**
   * Lists the work that is due for the device's membership, also while it cannot run yet, and the
   * waits added with `show`.
   */
  async pending(): Promise<readonly PendingWork[]> {
    const { membership } = this.#options.standing();
    const own = [...this.#followUps.keys()].filter(({ on }) => on.includes(membership));
    const due = await this.#due(own.filter(({ pending }) => pending === undefined));
    const listed = [...due].map(([id, { followUp, subject, waitingFor, obstacle }]) => {
      const error = obstacle?.message ?? this.#attempts.get(id)?.error;
      return { kind: followUp.kind, subject, waitingFor, ...present({ error }) };
    });
    return [...listed, ...this.shown(), ...own.flatMap(({ pending }) => pending?.() ?? [])];
  }

  /** Lists the waits added with `show`. */
  shown(): readonly PendingWork[] {
    return [...this.#shown].map((describe) => describe());
  }

  async #due(followUps: readonly FollowUp[]): Promise<ReadonlyMap<string, DueItem>> {
    const all = new Map<string, DueItem>();
    for (const followUp of followUps) {
      try {
        for (const work of await followUp.due())
          all.set(`${followUp.kind} ${work.subject}`, { ...work, followUp });
      } catch (error) {
        this.#report(error, followUp);
      }
    }
    return all;
  }

  /** Derives and starts the work of the stale follow-ups, until none is stale. */
  async #drain(): Promise<void> {
    const { signal, standing } = this.#options;
    while (this.#stale.size > 0 && !signal.aborted) {
      const pass = [...this.#followUps.keys()].filter((followUp) => this.#stale.has(followUp));
      this.#stale.clear();
      const before = standing();
      const due = await this.#due(pass.filter((followUp) => runsIn(before, followUp)));
      if (signal.aborted) break;
      // Work that was derived from a state that has changed meanwhile must not start.
      const isCurrent = (one: FollowUp): boolean =>
        this.#followUps.has(one) && !this.#stale.has(one);
      const after = standing();
      for (const followUp of pass.filter(isCurrent)) this.#start(followUp, due, after);
      this.#setTimer();
    }
    this.#isDraining = false;
  }

  /** Starts each due item of the follow-up that is neither running nor backing off. */
  #start(followUp: FollowUp, due: ReadonlyMap<string, DueItem>, standing: DeviceStanding): void {
    const now = this.#options.time.epoch();
    for (const [id, attempts] of this.#attempts)
      if (attempts.followUp === followUp && !attempts.isRunning && !due.has(id))
        this.#attempts.delete(id);
    const mayRun = runsIn(standing, followUp);
    const timed = mayRun ? (followUp.dueAt?.() ?? []) : [];
    let next = Math.min(...timed.filter((epoch) => epoch > now));
    for (const [id, { run, followUp: owner }] of mayRun ? due : []) {
      const attempts = this.#attempts.get(id) ?? {
        followUp,
        count: 0,
        isRunning: false,
        retryAt: 0,
      };
      if (owner !== followUp || run === undefined || attempts.isRunning) continue;
      this.#attempts.set(id, attempts);
      if (attempts.retryAt > now) next = Math.min(next, attempts.retryAt);
      else void this.#attempt(run, attempts);
    }
    this.#followUps.set(followUp, next);
  }

  #setTimer(): void {
    const next = Math.min(...this.#followUps.values());
    this.#cancelTimer();
    if (next < Infinity) this.#cancelTimer = this.#options.time.at(next, () => this.wake());
  }

  async #attempt(run: () => Promise<unknown>, attempts: RetryState): Promise<void> {
    attempts.isRunning = true;
    let retry = RETRY;
    try {
      await run();
      delete attempts.error;
    } catch (error) {
      attempts.error = errorMessage(error);
      if (error instanceof ProtocolError && error.reason === "ClockSkew") retry = RETRY_AFTER_SKEW;
      // Refusals and timeouts are expected and already appear in `pending`, so only other errors go
      // to `onError`.
      const isExpected = error instanceof ProtocolError && error.code !== "Storage";
      if (!isExpected) this.#report(error, attempts.followUp);
    }
    const delay = backoff(attempts.count++, retry);
    attempts.retryAt = this.#options.time.epoch() + delay;
    attempts.isRunning = false;
    this.wake();
  }

  /** Work fails as a matter of course once the device has closed or become read-only. */
  #report(error: unknown, followUp: FollowUp): void {
    const { standing, onError } = this.#options;
    const { name, restoring } = standing();
    const isStopped =
      name === "closed" || (restoring !== undefined && !followUp.on.includes("restoring"));
    if (!isStopped && this.#followUps.has(followUp)) onError(error);
  }
}

function runsIn({ name, membership, restoring }: DeviceStanding, { on }: FollowUp): boolean {
  const mayWrite = restoring === undefined || on.includes("restoring");
  return mayWrite && on.includes(name) && on.includes(membership);
}

function stoppedError({ name, restoring }: DeviceStanding): ProtocolError {
  if (restoring !== undefined && name !== "closed") return restoring.error;
  return aborted(
    "Paused",
    "the device was closed",
    "Open it again: unfinished work then continues",
  );
}

function aborted(reason: "Paused" | "Cancelled", what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Aborted", reason, what, todo });
}
