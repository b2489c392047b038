/**
 * Waits for the records that decide a stopped role's side effects that are *in doubt*. Such an
 * effect can be neither kept nor undone, because a silent peer may have completed the session or
 * used the effect. A served session (one between a server and its clients) waits only briefly.
 * Among peers, the doubt is reported to the application, which may decide it. Steps with and
 * without an `undo` wait separately, so that a failing `undo` delays no report.
 */
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Task } from "../../task.ts";
import type { Effect } from "../journal/effect.ts";
import type { Decision } from "./decision.ts";
import type { Question } from "./fate.ts";
import { runningServerSignal } from "./records.ts";
import { inDoubtError, noServerDecisionError } from "./reports.ts";
import { awaitChange, epochAfter } from "./review-wait.ts";
import type { Settling } from "./review-wait.ts";
import { endCall } from "./scopes.ts";

/**
 * The seconds that peers get to answer an abort, before the application is told that side effects
 * can be neither kept nor undone.
 */
const ANSWER_WITHIN = 2;
/** The seconds that a web client waits for the server's decision. */
const SERVER_WITHIN = 10;

export class Doubts {
  readonly #settling: Settling;

  /**
   * Creates the wait for the records that decide whether to keep or undo the side effects of one
   * group of steps.
   * @param settling with an `undoer` for the steps that can be undone, and without one for the
   * others
   */
  constructor(settling: Settling) {
    this.#settling = settling;
  }

  /**
   * The side effects that cannot yet be kept or undone, in this object's group of steps: either
   * those that can be undone, or the others.
   */
  get effects(): readonly Effect[] {
    const { review, undoer } = this.#settling;
    return [...review.doubts.keys()].filter(
      (each) => review.canUndo(each) === (undoer !== undefined),
    );
  }

  /**
   * True if effects are in doubt and the host should keep the session loaded, because the wait is
   * limited to `SERVER_WITHIN`. That is so in a served session, except for a family member that the
   * server plays: it first waits for the server's own roles, which can take days.
   */
  get isBusy(): boolean {
    const { rule } = this.#settling.review.table.host.hosting;
    return (
      rule.decider === "server" &&
      runningServerSignal(rule) === undefined &&
      this.effects.length > 0
    );
  }

  /**
   * Waits until no step without an `undo` is in doubt, that is, waiting for the records that decide
   * whether it is kept.
   */
  *awaitAll(): Task<void> {
    while (this.effects.length > 0) yield* this.awaitRecords();
  }

  /**
   * Waits until the peers' ledger records leave no side effect in doubt, or one can be undone.
   * Returns an error if the time limit passes first.
   */
  *awaitRecords(): Task<ProtocolError | undefined> {
    const settling = this.#settling;
    const { table, records } = settling.review;
    const { rule } = table.host.hosting;
    // A crash can leave a nested call without the end record that decides whether its side effects
    // are kept, so write that first.
    for (const { call } of this.effects)
      for (const scope of records.conditions.callsAround(call.key)) endCall(scope);
    if (settling.undoer !== undefined && !this.isBusy) yield* table.options.journal.flush();
    if (rule.decider === "peers") return yield* this.#awaitPeers();
    const serverStopped = runningServerSignal(rule);
    if (serverStopped !== undefined)
      yield* awaitChange(
        settling,
        () => serverStopped.aborted || this.#isDecided(),
        Infinity,
        serverStopped,
      );
    const isDecided = yield* awaitChange(
      settling,
      this.#isDecided,
      epochAfter(settling, SERVER_WITHIN),
    );
    return isDecided ? undefined : this.#endUndecided();
  }

  readonly #isDecided = (): boolean => {
    const { review, undoer } = this.#settling;
    review.run();
    return this.effects.length === 0 || (undoer !== undefined && review.due.size > 0);
  };

  /**
   * Ends the wait when the server's decision has not arrived in time. Unless the client can tell by
   * itself that the session has failed, the effects become overdue, so that they are reported or
   * kept. Returns an error if the application should ask the server for the outcome.
   */
  #endUndecided(): ProtocolError | undefined {
    const { review } = this.#settling;
    const { doubts, records, reporter } = review;
    if (this.#question() === "session" && records.decideWithoutServer()) return undefined;
    // An effect that only waits to learn whether its optional call or message counts causes no
    // error here.
    const last = this.effects.findLast((effect) => doubts.get(effect)?.about !== "count");
    review.endDoubts(this.effects);
    return last && !records.isLeftToServer
      ? noServerDecisionError(reporter.orphanOf(last))
      : undefined;
  }

  /**
   * Waits for the peers' ledger records that decide whether side effects are kept, and reports an
   * `InDoubt` error if they do not come soon. Returns that error only if a simulated role's time
   * limit passes.
   */
  *#awaitPeers(): Task<ProtocolError | undefined> {
    const settling = this.#settling;
    const { table, doubts, reporter } = settling.review;
    if (yield* awaitChange(settling, this.#isDecided, epochAfter(settling, ANSWER_WITHIN)))
      return undefined;
    const { effects } = this;
    const doubt = {
      session: table.options.session,
      role: table.options.role,
      steps: effects.map((effect) => reporter.orphanOf(effect)),
      missing: [...new Set(effects.flatMap((effect) => doubts.get(effect)?.missing ?? []))],
      settle: (decision: Decision) => this.#choose(effects, decision),
    };
    const error = inDoubtError(doubt, this.#question());
    reporter.tell(error);
    const { maxDoubt = Infinity } = table.host.hosting.settings;
    const deadline = settling.undoer ? settling.owner.time.epoch() + maxDoubt : Infinity;
    return (yield* awaitChange(settling, this.#isDecided, deadline)) ? undefined : error;
  }

  /**
   * Applies the application's choice, keep or undo, to the side effects that the ledger has not
   * decided.
   */
  #choose(effects: readonly Effect[], decision: Decision): void {
    const { review } = this.#settling;
    review.run();
    const open = effects.filter((effect) => review.doubts.has(effect));
    if (open.length === 0) return;
    review.table.flushSoon();
    review.records.choose(this.#question(), open, decision);
    review.run();
  }

  /**
   * Returns the first open question on which keeping or undoing the side effects depends, in this
   * order: whether the session completed, whether a commit point was sent, and whether an optional
   * step was used.
   */
  #question(): Question {
    const open = new Set(this.effects.map((each) => this.#settling.review.doubts.get(each)?.about));
    return (["session", "commit"] as const).find((each) => open.has(each)) ?? "count";
  }
}
