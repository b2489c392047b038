/** One kind of follow-up work: what a part declares, and the attempts at it. */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Awaitable } from "../../../dsl/model/action.ts";
import { errorMessage } from "../../../dsl/support/built-ins.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import type { TimeSource } from "../../../runtime/index.ts";
import { backoff } from "../../../runtime/time/backoff.ts";
import type { Notifier } from "../../../runtime/time/notifier.ts";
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

interface Attempts {
  /** Successful attempts count too, so that work that stays due backs off. */
  count: number;
  isRunning: boolean;
  /** The earliest epoch at which the next attempt may start. */
  retryAt: number;
  error?: string;
}

interface TaskOptions {
  readonly time: TimeSource;
  readonly onError: (error: unknown) => void;
  readonly onAttemptEnd: () => void;
}

/** The exponential backoff between attempts, in epochs. */
const RETRY = { first: 4, max: 86_400, factor: 4 };
/**
 * After a `ClockSkew` failure, retry at least hourly, since no event signals that another device
 * has corrected its clock.
 */
const RETRY_AFTER_SKEW = { ...RETRY, max: 3600 };

export class FollowUpTask {
  readonly followUp: FollowUp;
  readonly #options: TaskOptions;
  /** By the work's subject. */
  readonly #attempts = new Map<string, Attempts>();
  #wakeAt = Infinity;

  constructor(followUp: FollowUp, options: TaskOptions) {
    this.followUp = followUp;
    this.#options = options;
  }

  /** The next epoch at which time alone can make work start. */
  get wakeAt(): number {
    return this.#wakeAt;
  }

  runsIn({ name, membership, restoring }: DeviceStanding): boolean {
    const { on } = this.followUp;
    const mayWrite = restoring === undefined || on.includes("restoring");
    return mayWrite && on.includes(name) && on.includes(membership);
  }

  async due(): Promise<ReadonlyMap<string, DueWork>> {
    try {
      return new Map((await this.followUp.due()).map((work) => [work.subject, work]));
    } catch (error) {
      this.#options.onError(error);
      return new Map();
    }
  }

  async pending(): Promise<readonly PendingWork[]> {
    const { kind, pending } = this.followUp;
    if (pending !== undefined) return pending();
    return [...(await this.due()).values()].map(({ subject, waitingFor, obstacle }) => {
      const error = obstacle?.message ?? this.#attempts.get(subject)?.error;
      return { kind, subject, waitingFor, ...present({ error }) };
    });
  }

  /** Starts each item that is neither running nor backing off. */
  start(due: ReadonlyMap<string, DueWork>): void {
    const now = this.#options.time.epoch();
    this.#forget((subject) => !due.has(subject));
    this.#wakeAt = Math.min(...(this.followUp.dueAt?.() ?? []).filter((epoch) => epoch > now));
    for (const [subject, { run }] of due) {
      if (run === undefined) continue;
      const attempts = getOrMake(this.#attempts, subject, () => ({
        count: 0,
        isRunning: false,
        retryAt: 0,
      }));
      if (attempts.isRunning) continue;
      if (attempts.retryAt > now) this.#wakeAt = Math.min(this.#wakeAt, attempts.retryAt);
      else void this.#attempt(run, attempts);
    }
  }

  /** Starts nothing, since the device's standing rules the work out. */
  rest(): void {
    this.#forget(() => true);
    this.#wakeAt = Infinity;
  }

  endBackoff(): void {
    for (const attempts of this.#attempts.values()) attempts.retryAt = 0;
  }

  #forget(isOver: (subject: string) => boolean): void {
    for (const [subject, { isRunning }] of this.#attempts)
      if (!isRunning && isOver(subject)) this.#attempts.delete(subject);
  }

  async #attempt(run: () => Promise<unknown>, attempts: Attempts): Promise<void> {
    const { time, onError, onAttemptEnd } = this.#options;
    attempts.isRunning = true;
    let retry = RETRY;
    try {
      await run();
      delete attempts.error;
    } catch (error) {
      attempts.error = errorMessage(error);
      if (error instanceof ProtocolError && error.reason === "ClockSkew") retry = RETRY_AFTER_SKEW;
      // Refusals and timeouts are expected, and already appear in `pending`.
      if (!(error instanceof ProtocolError) || error.code === "Storage") onError(error);
    }
    attempts.retryAt = time.epoch() + backoff(attempts.count++, retry);
    attempts.isRunning = false;
    onAttemptEnd();
  }
}
