/**
 * Undoes a role's side effects, the latest first, as `review.ts` finds them due. A failing `undo`
 * is retried with backoff. An effect that cannot be undone is reported to the application as an
 * orphan. An effect is *in doubt* while the peers' records that decide between keeping and undoing
 * it are missing, and `doubts.ts` waits for those. An action's *answer* is its return value, which
 * its `undo` needs.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { backoff } from "../../time/backoff.ts";
import { recordSettled } from "../journal/effect.ts";
import type { Effect } from "../journal/effect.ts";
import { ACTION_GRACE_SECONDS } from "../journal/effects.ts";
import { Doubts } from "./doubts.ts";
import { completedElsewhereError, undoFailedError, outcomeUnknownError } from "./reports.ts";
import { awaitChange, epochAfter } from "./review-wait.ts";
import type { Settling } from "./review-wait.ts";
import type { EffectReview } from "./review.ts";
import type { Undoer } from "./undoer.ts";

/** The seconds that a server that is shutting down gets to undo steps. */
const SHUTDOWN_WITHIN = 1;
/** The longest pause between two attempts at an `undo`, in seconds. */
const MAX_PAUSE = 3600;

/**
 * The state of a compensation. It is `resting` between two attempts at an `undo`, and `stopped`
 * when any remaining work is left to the next start.
 */
type State = "working" | "resting" | "stopped";

export class Compensation {
  /**
   * The error that explains why steps of a failed role were not undone. A simulated role ends with
   * it.
   */
  outcomeError: ProtocolError | undefined;
  readonly #settling: Settling;
  readonly #review: EffectReview;
  readonly #undoer: Undoer;
  readonly #doubts: Doubts;
  #state: State = "working";
  /** The side effects that are due to be undone or reported, oldest first. */
  #dueInOrder: Effect[] = [];
  /** Cancels the shutdown timer. Set while a server that is shutting down still undoes steps. */
  #cancelShutdown: (() => void) | undefined;

  constructor(settling: Settling & { readonly undoer: Undoer }) {
    this.#settling = settling;
    this.#review = settling.review;
    this.#undoer = settling.undoer;
    this.#doubts = new Doubts(settling);
  }

  /**
   * Set while steps wait to be undone: `pending` in this run, or `unfinished` until the next start.
   */
  get undoing(): "pending" | "unfinished" | undefined {
    if (this.#review.due.size === 0 && this.#doubts.effects.length === 0) return undefined;
    return this.#state === "stopped" ? "unfinished" : "pending";
  }

  /**
   * True while the host must keep the session loaded, because steps are due or briefly in doubt.
   * The pause between two attempts at an `undo` counts only on a server or its clients, where the
   * session would otherwise leave memory. A peer that is closing does not wait for that pause.
   */
  get isBusy(): boolean {
    const { due, table } = this.#review;
    if (this.#state === "stopped") return false;
    if (this.#state === "resting") return table.host.hosting.rule.decider === "server";
    return due.size > 0 || this.#doubts.isBusy;
  }

  /**
   * True if a server with a store is shutting down, and leaves the next attempt at an `undo` to the
   * next process.
   */
  get #isHandingOver(): boolean {
    const { hosting, holdsNewActions, keepsJournals } = this.#review.table.host;
    return holdsNewActions && keepsJournals && hosting.rule.decider === "server";
  }

  /**
   * Reports the steps that are not undone yet as orphans, when a host without stored journals shuts
   * down. A server first gets `SHUTDOWN_WITHIN` to undo what it can.
   */
  abandon(): void {
    const { owner, review } = this.#settling;
    if (this.#state === "stopped") return;
    if (owner.device.id !== review.table.host.hosting.rule.server) return review.endUndoing();
    const end = epochAfter(this.#settling, SHUTDOWN_WITHIN);
    this.#cancelShutdown ??= owner.time.at(end, () => review.endUndoing());
    review.changes.notify();
  }

  /** Undoes side effects as they become due, until the role has stopped and no work is left. */
  *work(): Task<void> {
    const { table, due } = this.#review;
    // A simulated session does not wait for an action that never answers.
    const isSimulated = table.host.hosting.settings.maxDoubt !== undefined;
    const isFinished = (): boolean =>
      table.hasStopped && (table.acting.length === 0 || isSimulated);
    const mayStartUndoing = (): boolean =>
      table.acting.length === 0 || this.#cancelShutdown !== undefined;
    try {
      for (;;) {
        // Let running actions answer first, because they are later steps and must be undone first.
        if (table.hasStopped && !mayStartUndoing())
          yield* this.#wait(mayStartUndoing, ACTION_GRACE_SECONDS);
        while (this.undoing !== undefined)
          if (!(yield* due.size > 0 ? this.#settleLatest() : this.#awaitRecords())) return;
        if (isFinished()) return;
        const { hasStopped } = table;
        yield* this.#idleUntil(
          () => this.undoing !== undefined || isFinished() || hasStopped !== table.hasStopped,
        );
      }
    } finally {
      this.#cancelShutdown?.();
      this.#enter("stopped");
    }
  }

  /**
   * Undoes or keeps the latest due effect. The application is told of a kept effect if the session
   * completed only elsewhere, or its outcome is unknown. Returns false if an `undo` has failed and
   * will be retried at the next start, so that the earlier effects must wait too.
   */
  *#settleLatest(): Task<boolean> {
    const review = this.#review;
    const { table, due, records, reporter } = review;
    const { journal, session } = table.options;
    review.run();
    const effect = this.#latestDue();
    const fate = effect && due.get(effect);
    if (effect === undefined || fate === undefined) return true;
    const { key } = effect.call;
    if (fate.kind === "undo") records.conditions.settle(key, "undo");
    // Make the role's end durable first, so that nothing is undone for an end that a crash could
    // still take back.
    yield* journal.flush();
    yield* stored(table.host.whenDurable());
    if (fate.kind === "undo") {
      const end = yield* this.#undo(effect);
      if (end === "failed" && table.host.keepsJournals) return false;
      if (end !== "undone") review.reportAsOrphan(effect);
    } else if (fate.as === "elsewhere")
      reporter.tell(
        (this.outcomeError = completedElsewhereError(reporter.orphanOf(effect), session)),
      );
    else if (fate.as === "unknown") reporter.tell(outcomeUnknownError(reporter.orphanOf(effect)));
    else review.confirm(effect);
    if (due.has(effect)) {
      recordSettled(journal, key);
      yield* journal.flush();
    }
    due.delete(effect);
    table.remove(effect);
    review.changes.notify();
    return true;
  }

  /**
   * Takes the latest due effect from `#dueInOrder`. The list is sorted again only if its length
   * differs from that of `due`, so that settling many effects takes linear time.
   */
  #latestDue(): Effect | undefined {
    const { due } = this.#review;
    const rankOf = ({ call }: Effect): number => this.#undoer.sites.rankOf(call.key);
    if (this.#dueInOrder.length !== due.size)
      this.#dueInOrder = [...due.keys()].toSorted((one, other) => rankOf(one) - rankOf(other));
    return this.#dueInOrder.pop();
  }

  /**
   * Calls an effect's `undo`, with retries. The result is `failed` if the attempts ran out, and
   * `impossible` if the action has no answer, the `undo` needs a stale share or erased entropy, or undoing was abandoned.
   */
  *#undo(effect: Effect): Task<"undone" | "failed" | "impossible"> {
    const { due, reporter, table } = this.#review;
    const undoer = this.#undoer;
    // A crash interrupted the action. Repeat it, because `undo` needs its answer.
    if (effect.end?.status === "unknown") effect.end = yield* undoer.finish(effect.call);
    const orphan = reporter.orphanOf(effect);
    for (let attempt = 1; orphan.status === "answered" && due.has(effect); attempt += 1) {
      const failure = yield* undoer.undo(effect.call, orphan);
      if (failure === undefined) return "undone";
      if (failure.isFinal === true) {
        reporter.tell(undoFailedError(orphan, failure.cause, false));
        return "impossible";
      }
      const isLast = attempt >= table.host.hosting.settings.undoAttempts;
      reporter.tell(undoFailedError(orphan, failure.cause, !isLast || table.host.keepsJournals));
      if (isLast) return "failed";
      this.#enter("resting");
      const pause = backoff(attempt - 1, { first: 1, max: MAX_PAUSE });
      yield* this.#wait(() => !due.has(effect) || this.#isHandingOver, pause);
      this.#enter("working");
      if (due.has(effect) && this.#isHandingOver) return "failed";
    }
    return "impossible";
  }

  /**
   * Waits for the peers' records that decide the undecided effects. Returns false if a simulated
   * role's time limit passes first.
   */
  *#awaitRecords(): Task<boolean> {
    const error = yield* this.#doubts.awaitRecords();
    this.outcomeError = error ?? this.outcomeError;
    return error === undefined || this.#doubts.effects.length === 0;
  }

  #enter(state: State): void {
    this.#state = state;
    this.#review.changes.notify();
  }

  #wait(condition: () => boolean, seconds: number): Task<boolean> {
    return awaitChange(this.#settling, condition, epochAfter(this.#settling, seconds));
  }

  /**
   * Pauses until the condition holds. Unlike a wait, this does not follow the ledger, and observers
   * do not see it.
   */
  *#idleUntil(condition: () => boolean): Task<void> {
    const until = (resume: () => void): void => {
      const stop = this.#review.changes.watch(() => {
        if (!condition()) return;
        stop();
        resume();
      });
    };
    if (!condition()) yield { until, wake: () => [] };
  }
}
