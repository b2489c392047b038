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
import type { Membership } from "./standing.ts";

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
  /** The devices that do this work, by their membership. By default, all but a removed one. */
  readonly on?: readonly Membership[] | "all";
  /** Derives the work from the ledger and the device's storage. Called often: it must be cheap and change nothing. */
  readonly due: () => Awaitable<readonly DueWork[]>;
  /**
   * Returns the epochs at which work becomes due through the passing of time, so that the
   * reconciler can set a timer.
   */
  readonly dueAt?: () => readonly number[];
}

interface ReconcilerOptions {
  readonly ledger: Ledger;
  readonly time: TimeSource;
  readonly signal: AbortSignal;
  /** Returns the error for waits to fail with while a restored device is read-only. */
  readonly suspension: () => ProtocolError | undefined;
  readonly membership: () => Membership;
  readonly onError: (error: unknown) => void;
}

interface WaitOptions {
  readonly deadline?: number;
  readonly signal?: AbortSignal | undefined;
}

interface RetryState {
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

/** The exponential backoff between attempts, in epochs. */
const RETRY = { first: 4, max: 86_400, factor: 4 };
/**
 * After a `ClockSkew` failure, retry at least hourly, since no event signals that another device
 * has corrected its clock.
 */
const RETRY_AFTER_SKEW = { ...RETRY, max: 3600 };

export class Reconciler {
  readonly #options: ReconcilerOptions;
  readonly #followUps: FollowUp[] = [];
  readonly #attempts = new Map<string, RetryState>();
  readonly #changes = new Notifier();
  /** Calls back whenever the account's `pending` follow-up work may have changed. */
  readonly watch: Notifier["watch"] = this.#changes.watch;
  /**
   * The entries of `pending` that were added with `show`, for waits that cannot be derived from the
   * ledger.
   */
  readonly #shown = new Set<() => PendingWork>();
  #needsPass = false;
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
    this.#followUps.push(followUp);
    this.wake();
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
    this.#needsPass = true;
    if (this.#isDraining) return;
    this.#isDraining = true;
    // Defer the pass, since the ledger may be in the middle of notifying its subscribers.
    void Promise.resolve().then(() => this.#drain());
  }

  /**
   * Schedules a reconciliation pass that ignores backoff, because the cause of a failure may be
   * gone.
   */
  retry(): void {
    for (const attempts of this.#attempts.values()) attempts.retryAt = 0;
    this.wake();
  }

  /**
   * Waits for a condition, checking it each time that the reconciler wakes.
   * @returns false if the deadline comes first
   * @throws ProtocolError `Aborted` if the signal fires or the device closes first
   */
  until(
    condition: () => Awaitable<boolean>,
    { deadline = Infinity, signal }: WaitOptions = {},
  ): Promise<boolean> {
    const { time, signal: closing } = this.#options;
    const check = (): Awaitable<boolean> => {
      if (closing.aborted)
        throw (
          this.#options.suspension() ??
          aborted(
            "Paused",
            "the device was closed",
            "Open it again: unfinished work then continues",
          )
        );
      if (signal?.aborted === true)
        throw aborted("Cancelled", "the call was cancelled", "Call it again if it is still wanted");
      return condition();
    };
    return waitUntil(check, {
      watch: this.#changes.watch,
      deadline: { time, epoch: deadline },
      signal,
    });
  }

  /**
   * Lists the account's follow-up work that is due, and the waits added with `show`, for
   * `status()`.
   */
  async pending(): Promise<readonly PendingWork[]> {
    const due = [...(await this.#due())].map(([id, { kind, subject, waitingFor, obstacle }]) => {
      const error = obstacle?.message ?? this.#attempts.get(id)?.error;
      return { kind, subject, waitingFor, ...present({ error }) };
    });
    return [...due, ...this.shown()];
  }

  /** Lists the waits added with `show`. */
  shown(): readonly PendingWork[] {
    return [...this.#shown].map((describe) => describe());
  }

  #ownFollowUps(): readonly FollowUp[] {
    const membership = this.#options.membership();
    return this.#followUps.filter(({ on }) =>
      on === undefined ? membership !== "removed" : on === "all" || on.includes(membership),
    );
  }

  async #due(): Promise<ReadonlyMap<string, DueWork & { readonly kind: string }>> {
    const all = new Map<string, DueWork & { readonly kind: string }>();
    for (const { kind, due } of this.#ownFollowUps()) {
      try {
        for (const work of await due()) all.set(`${kind} ${work.subject}`, { ...work, kind });
      } catch (error) {
        this.#report(error);
      }
    }
    return all;
  }

  /**
   * Finds and starts the due follow-up work, and repeats that if a wake-up has arrived meanwhile.
   */
  async #drain(): Promise<void> {
    const { signal } = this.#options;
    while (this.#needsPass && !signal.aborted) {
      this.#needsPass = false;
      const due = await this.#due();
      this.#start(due);
    }
    this.#isDraining = false;
  }

  /**
   * Starts each due item that is neither running nor backing off, and sets a timer for the next.
   * Does nothing if the state changed while `due` was being computed.
   */
  #start(due: ReadonlyMap<string, DueWork>): void {
    const { time, signal } = this.#options;
    if (this.#needsPass || signal.aborted) return;
    for (const [id, { isRunning }] of this.#attempts) {
      if (!isRunning && !due.has(id)) this.#attempts.delete(id);
    }
    const timed = this.#ownFollowUps().flatMap(({ dueAt }) => dueAt?.() ?? []);
    let next = Math.min(...timed.filter((epoch) => epoch > time.epoch()));
    for (const [id, { run }] of due) {
      const attempts = this.#attempts.get(id) ?? { count: 0, isRunning: false, retryAt: 0 };
      if (run === undefined || attempts.isRunning) continue;
      this.#attempts.set(id, attempts);
      if (attempts.retryAt > time.epoch()) next = Math.min(next, attempts.retryAt);
      else void this.#attempt(run, attempts);
    }
    this.#cancelTimer();
    if (next < Infinity) this.#cancelTimer = time.at(next, () => this.wake());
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
      if (!isExpected) this.#report(error);
    }
    const delay = backoff(attempts.count++, retry);
    attempts.retryAt = this.#options.time.epoch() + delay;
    attempts.isRunning = false;
    this.wake();
  }

  #report(error: unknown): void {
    if (!this.#options.signal.aborted) this.#options.onError(error);
  }
}

function aborted(reason: "Paused" | "Cancelled", what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "Aborted", reason, what, todo });
}
