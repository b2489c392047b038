/**
 * Waits for the records that decide a stopped role's effects that are in doubt: they can be neither
 * kept nor undone, because a silent peer may have completed the session or used them. A served
 * session waits only briefly, and a device reports the doubt to the application. Steps with and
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

/** The seconds that peers get to answer an abort, before a doubt is reported. */
const ANSWER_WITHIN = 2;
/** The seconds that a web client waits for the server's decision. */
const SERVER_WITHIN = 10;

export class Doubts {
  readonly #settling: Settling;

  /**
   * Creates the wait for one group of steps.
   * @param settling with an `undoer` for the steps that can be undone, and without one for the
   * others
   */
  constructor(settling: Settling) {
    this.#settling = settling;
  }

  get effects(): readonly Effect[] {
    const { review, undoer } = this.#settling;
    return [...review.doubts.keys()].filter(
      (each) => review.canUndo(each) === (undoer !== undefined),
    );
  }

  /**
   * True if the wait is short, so that the host stays for it. It is not short for a member on the
   * server while the server's own roles run, which can take days.
   */
  get isBusy(): boolean {
    const { rule } = this.#settling.review.table.device.hosting;
    return (
      rule.decider === "server" &&
      runningServerSignal(rule) === undefined &&
      this.effects.length > 0
    );
  }

  /** Waits until none of the steps without an `undo` is in doubt. */
  *awaitAll(): Task<void> {
    while (this.effects.length > 0) yield* this.awaitRecords();
  }

  /**
   * Waits until no effect is in doubt, or one can be undone. Returns an error if the time limit
   * passes first.
   */
  *awaitRecords(): Task<ProtocolError | undefined> {
    const settling = this.#settling;
    const { table, records } = settling.review;
    const { rule } = table.device.hosting;
    for (const { call } of this.effects)
      for (const scope of records.conditions.callsAround(call.key)) endCall(scope);
    if (settling.undoer !== undefined && !this.isBusy) yield* table.options.journal.flush();
    if (rule.decider === "peers") return yield* this.#awaitPeers();
    const lead = runningServerSignal(rule);
    if (lead !== undefined)
      yield* awaitChange(settling, () => lead.aborted || this.#isDecided(), Infinity, lead);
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
   * Ends the wait without a decision from the server, because a served session is not kept for long
   * after its end.
   */
  #endUndecided(): ProtocolError | undefined {
    const { review } = this.#settling;
    const { doubts, records, reporter } = review;
    if (this.#question() === "session" && records.decideWithoutServer()) return undefined;
    const last = this.effects.findLast((effect) => doubts.get(effect)?.about !== "count");
    review.endDoubts(this.effects);
    return last && !records.isLeftToServer
      ? noServerDecisionError(reporter.orphanOf(last))
      : undefined;
  }

  /**
   * Waits for the peers' records, and reports an `InDoubt` error if they do not come soon. Returns
   * that error only if a simulated role's time limit passes.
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
    const { maxDoubt = Infinity } = table.device.hosting.settings;
    const deadline = settling.undoer ? settling.owner.time.epoch() + maxDoubt : Infinity;
    return (yield* awaitChange(settling, this.#isDecided, deadline)) ? undefined : error;
  }

  /** Applies the application's choice to the effects that the ledger has not decided. */
  #choose(effects: readonly Effect[], decision: Decision): void {
    const { review } = this.#settling;
    review.run();
    const open = effects.filter((effect) => review.doubts.has(effect));
    if (open.length === 0) return;
    review.table.flushSoon();
    review.records.choose(this.#question(), open, decision);
    review.run();
  }

  /** Returns the open question that must be answered first. */
  #question(): Question {
    const open = new Set(this.effects.map((each) => this.#settling.review.doubts.get(each)?.about));
    return (["session", "commit"] as const).find((each) => open.has(each)) ?? "count";
  }
}
