/** Carries out the fates that take time: undoes a role's steps, the latest first, and bounds or reports its doubts. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import { stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { backoff } from "../../time/backoff.ts";
import { epochsIn } from "../../time/durations.ts";
import { waitFor } from "../../wait/watch.ts";
import type { WaitScope } from "../../wait/watch.ts";
import { recordSettled } from "../journal/effect.ts";
import type { Effect } from "../journal/effect.ts";
import { ACTION_WITHIN } from "../journal/effects.ts";
import type { Owner } from "./commits.ts";
import type { Decision } from "./decision.ts";
import type { Question } from "./fate.ts";
import { playingLead } from "./records.ts";
import { completedElsewhere, inDoubt, undecided, undoFailed, unsettled } from "./reports.ts";
import type { EffectReview } from "./review.ts";
import { endCall } from "./scopes.ts";
import type { Undoer } from "./undoer.ts";

/** Seconds for peers to answer an abort, before a doubt is reported. */
const ANSWER_WITHIN = 2;
/** Seconds for the decision to reach a web client. */
const SERVER_WITHIN = 10;
/** Seconds for a server that shuts down to undo. */
const SHUTDOWN_WITHIN = 1;
/** Seconds of the longest pause between two attempts at an `undo`. */
const MAX_PAUSE = 3600;

export class Compensation {
  /**
   * - `idle`: `work` is not running, and may be started.
   * - `resting`: it waits for its next attempt at an `undo`.
   * - `stopped`: the remaining work is left to the next start.
   */
  state: "idle" | "working" | "resting" | "stopped" = "idle";
  /** Why steps of a failed role were not undone. A simulated role ends with it. */
  remark: ProtocolError | undefined;
  readonly #owner: Owner;
  readonly #review: EffectReview;
  readonly #undoer: Undoer | undefined;
  /** The effects that are due, oldest first. */
  #sorted: Effect[] = [];
  /** The effects without an `undo` whose doubt has been reported. The review alone settles them. */
  readonly #announced = new WeakSet<Effect>();
  /** Set while a server that shuts down still undoes. */
  #cancelShutdown: (() => void) | undefined;

  constructor(owner: Owner, review: EffectReview, undoer: Undoer | undefined) {
    this.#owner = owner;
    this.#review = review;
    this.#undoer = undoer;
  }

  get hasWork(): boolean {
    return this.#review.due.size > 0 || this.#hasDoubts;
  }

  /** A served session stays in memory only while it is busy. A device that closes must not wait for a peer, or for the next attempt. */
  get isBusy(): boolean {
    const { due, doubts, table } = this.#review;
    const { rule } = table.device.hosting;
    if (this.state === "stopped") return false;
    if (rule.decider === "peers") return due.size > 0 && this.state !== "resting";
    return due.size > 0 || (doubts.size > 0 && playingLead(rule) === undefined);
  }

  get #hasDoubts(): boolean {
    return [...this.#review.doubts.keys()].some((effect) => !this.#announced.has(effect));
  }

  /** Whether an action with an `undo` is running. */
  get #isActing(): boolean {
    return this.#review.table.running.some(({ call }) => call.undo !== undefined);
  }

  /** For a server that loses its journals: it undoes for a moment, and then reports the rest. */
  shutDown(): void {
    const end = (): void => this.#review.endUndoing();
    this.#cancelShutdown ??= this.#owner.time.at(this.#after(SHUTDOWN_WITHIN), end);
    this.#review.changes.notify();
  }

  /** Runs until the role has stopped and no work is left. */
  *work(): Task<void> {
    const { table, due } = this.#review;
    // A simulated session does not stay for an action that never answers.
    const isSimulated = table.device.hosting.settings.maxDoubt !== undefined;
    const isOver = (): boolean => table.hasStopped && (!this.#isActing || isSimulated);
    const isQuiet = (): boolean => !this.#isActing || this.#cancelShutdown !== undefined;
    try {
      for (;;) {
        if (table.hasStopped && !isQuiet()) yield* this.#wait(isQuiet, this.#after(ACTION_WITHIN));
        while (this.hasWork)
          if (!(yield* due.size > 0 ? this.#settleLatest() : this.#awaitRecords())) return;
        if (isOver()) return;
        const { hasStopped } = table;
        yield* this.#idle(() => this.hasWork || isOver() || hasStopped !== table.hasStopped);
      }
    } finally {
      this.#cancelShutdown?.();
      this.#enter(table.hasStopped && !this.hasWork && !this.#isActing ? "idle" : "stopped");
    }
  }

  /** Returns false if this step and the earlier ones must wait for the next start. */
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
    // Nothing is undone for an end that a crash could still take back.
    yield* journal.flush();
    yield* stored(table.device.stored());
    if (fate.kind === "undo") {
      const end = yield* this.#undo(effect);
      if (end === "failed" && table.device.keepsJournals) return false;
      if (end !== "undone") review.giveUp(effect);
    } else if (fate.as === "elsewhere")
      reporter.tell((this.remark = completedElsewhere(reporter.orphanOf(effect), session)));
    else if (fate.as === "unknown") reporter.tell(unsettled(reporter.orphanOf(effect)));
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

  /** Sorts again only if the list has changed by more than its last effect, so that a long list takes linear time. */
  #latestDue(): Effect | undefined {
    const { due } = this.#review;
    const rankOf = ({ call }: Effect): number => this.#undoer?.sites.rankOf(call.key) ?? 0;
    if (this.#sorted.length !== due.size)
      this.#sorted = [...due.keys()].toSorted((one, other) => rankOf(one) - rankOf(other));
    return this.#sorted.pop();
  }

  *#undo(effect: Effect): Task<"undone" | "failed" | "impossible"> {
    const { due, reporter, table } = this.#review;
    const undoer = this.#undoer;
    if (undoer === undefined) return "impossible";
    if (effect.end?.status === "unknown") effect.end = yield* undoer.finish(effect.call);
    const orphan = reporter.orphanOf(effect);
    for (let attempt = 1; orphan.status === "answered" && due.has(effect); attempt += 1) {
      const failure = yield* undoer.undo(effect.call, orphan);
      if (failure === undefined) return "undone";
      const isLast = attempt >= table.device.hosting.settings.undoAttempts;
      reporter.tell(undoFailed(orphan, failure.cause, !isLast || table.device.keepsJournals));
      if (isLast) return "failed";
      this.#enter("resting");
      const pause = backoff(attempt - 1, { first: 1, max: MAX_PAUSE });
      yield* this.#wait(() => !due.has(effect), this.#after(pause));
      this.#enter("working");
    }
    return "impossible";
  }

  /** Waits until an effect in doubt is decided. Returns false if a simulated role stays in doubt. */
  *#awaitRecords(): Task<boolean> {
    const review = this.#review;
    const { table, doubts, due, records } = review;
    const { rule } = table.device.hosting;
    for (const { call } of new Set(doubts.keys()))
      for (const scope of records.conditions.callsAround(call.key)) endCall(scope);
    const isDecided = (): boolean => {
      review.run();
      return due.size > 0 || !this.#hasDoubts;
    };
    const lead = playingLead(rule);
    if (rule.decider === "peers" || lead !== undefined) yield* table.options.journal.flush();
    if (rule.decider === "peers") return yield* this.#awaitPeers(isDecided);
    if (lead !== undefined) yield* this.#wait(() => lead.aborted || isDecided(), Infinity, lead);
    else if (!(yield* this.#wait(isDecided, this.#after(SERVER_WITHIN)))) this.#endDoubts();
    return true;
  }

  /** A served session is not kept for long after its end. */
  #endDoubts(): void {
    const review = this.#review;
    const { doubts, records, reporter } = review;
    if (this.#question() === "session" && records.decideWithoutServer()) return;
    for (const [effect, { about }] of doubts)
      if (about !== "count" && review.canUndo(effect) && !records.isLeftToServer)
        this.remark = undecided(reporter.orphanOf(effect));
    review.endDoubts(doubts.keys());
  }

  *#awaitPeers(isDecided: () => boolean): Task<boolean> {
    const review = this.#review;
    const { table, doubts, reporter } = review;
    if (yield* this.#wait(isDecided, this.#after(ANSWER_WITHIN))) return true;
    const effects = [...doubts.keys()];
    const doubt = {
      session: table.options.session,
      role: table.options.role,
      steps: effects.map((effect) => reporter.orphanOf(effect)),
      missing: [...new Set([...doubts.values()].flatMap(({ missing }) => missing))],
      settle: (decision: Decision) => this.#choose(effects, decision),
    };
    const error = inDoubt(doubt, this.#question());
    for (const effect of effects) if (!review.canUndo(effect)) this.#announced.add(effect);
    reporter.tell(error);
    const { maxDoubt = Infinity } = table.device.hosting.settings;
    if (yield* this.#wait(isDecided, this.#owner.time.epoch() + maxDoubt)) return true;
    this.remark = error;
    return false;
  }

  /** Applies the application's choice to those of the effects that the ledger has not decided. */
  #choose(effects: readonly Effect[], decision: Decision): void {
    const review = this.#review;
    review.run();
    const open = effects.filter((effect) => review.doubts.has(effect));
    if (open.length === 0) return;
    review.table.flushSoon();
    review.records.choose(this.#question(), open, decision);
    review.run();
  }

  /** The open question that must be answered first. */
  #question(): Question {
    const open = new Set([...this.#review.doubts.values()].map(({ about }) => about));
    return (["session", "commit"] as const).find((each) => open.has(each)) ?? "count";
  }

  #enter(state: Compensation["state"]): void {
    this.state = state;
    this.#review.changes.notify();
  }

  #after(seconds: number): number {
    const { time } = this.#owner;
    return time.epoch() + epochsIn(seconds, time);
  }

  /** Returns whether the condition held before the deadline. */
  *#wait(condition: () => boolean, deadline: number, signal?: AbortSignal): Task<boolean> {
    const { ledger, time } = this.#owner;
    const { session, off } = this.#review.table.options;
    const scope: Omit<WaitScope, "signals"> = this.#undoer?.watchAt("undo") ?? {
      ledger,
      time,
      sessions: [session.id],
      place: {},
      onWaiting: () => undefined,
    };
    return yield* waitFor({
      ...scope,
      signals: [off, signal].filter((each) => each !== undefined),
      check: () => condition() || undefined,
      deadline,
      atDeadline: () => false,
      listen: this.#review.changes.watch,
      kind: "NewEvents",
      need: 0,
      missing: () => [],
      // The simulator then lets the promise of a running action settle before time passes.
      ...(this.#isActing && { isBusy: () => false }),
    });
  }

  /** Unlike a wait, it does not follow the ledger, and observers do not see it. */
  *#idle(condition: () => boolean): Task<void> {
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
