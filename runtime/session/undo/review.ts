/**
 * Decides whether to keep, undo or report each of a role's side effects, and decides again whenever
 * an effect or the ledger changes. That decision is the effect's *fate* (`./fate.ts`). Reporting
 * and most keeping happen at once. An effect that must be undone, or whose fate must first be
 * stored, is listed in `due` for `./compensation.ts`.
 */
import { Notifier } from "../../time/notifier.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { recordSettled } from "../journal/effect.ts";
import type { Effect } from "../journal/effect.ts";
import type { Owner } from "./owner.ts";
import { fateOf } from "./fate.ts";
import type { EffectState, Fate } from "./fate.ts";
import { EffectRecords } from "./records.ts";
import { EffectReporter } from "./reporter.ts";
import { completedElsewhereError } from "./reports.ts";
import type { Undoer } from "./undoer.ts";

/** The variants of `Fate` with the given `kind`. */
export type FateOf<Kind extends Fate["kind"]> = Extract<Fate, { readonly kind: Kind }>;

export class EffectReview {
  /** The role's side effects that are not settled yet. */
  readonly table: EffectTable;
  /**
   * The facts from the journal and the ledger that decide whether each side effect is kept, undone
   * or reported.
   */
  readonly records: EffectRecords;
  readonly reporter: EffectReporter;
  /**
   * Fires when the table of side effects changes, or an effect enters or leaves `due`, `doubts` or
   * `waiting`.
   */
  readonly changes = new Notifier();
  /**
   * The side effects for which the decision to keep or undo is made, and must be durable before it
   * is carried out. They are not reviewed again.
   */
  readonly due = new Map<Effect, FateOf<"undo" | "keep">>();
  /**
   * The effects of a stopped role that are undecided because records are missing. Unlike those in
   * `waiting`, they have a time limit or are reported to the application.
   */
  readonly doubts = new Map<Effect, FateOf<"doubt">>();
  /**
   * The side effects whose keeping or undoing waits for peers' ledger records or for another
   * action.
   */
  readonly waiting = new Set<Effect>();
  /**
   * Calls the role's `undo` functions. Absent if the role has none, or its host cannot call them
   * any more.
   */
  #undoer: Undoer | undefined;
  /**
   * The side effects that have waited longer than the host's time limit for a decision to keep or
   * undo them.
   */
  readonly #overdue = new WeakSet<Effect>();

  constructor(owner: Owner, table: EffectTable, undoer: Undoer | undefined) {
    this.table = table;
    this.#undoer = undoer;
    this.reporter = new EffectReporter(table);
    this.records = new EffectRecords(owner, table, undoer, (of) => {
      if (table.options.off?.aborted !== true) this.run(of === "all" ? table.all.values() : []);
    });
  }

  /**
   * Decides whether to keep, undo or report each side effect recovered from the journal, and
   * afterwards each one that changes.
   */
  start(): void {
    this.table.watch((changed) => {
      if (changed.length > 0) this.run(changed);
      this.changes.notify();
    });
    this.run(this.table.all.values());
  }

  canUndo({ call }: Effect): boolean {
    const mayBeFinal = this.records.commits?.isUntraceable(call.key) === true;
    return !mayBeFinal && this.#undoer?.canUndo(call) === true;
  }

  /**
   * Computes whether a side effect is kept, undone, reported or must wait, without acting on that.
   */
  fateOf(effect: Effect, read = this.records.reader()): Fate {
    const { call, end, use, isJournalled } = effect;
    const { hosting, isLedgerFinal } = this.table.host;
    const undoIfNotCallable = call.undo === undefined ? "none" : "unavailable";
    const undo = this.canUndo(effect) ? "available" : undoIfNotCallable;
    const state: EffectState = { status: end?.status, use, isJournalled, undo };
    // After the host's shutdown no record can arrive, so only an effect that can still be undone
    // keeps waiting.
    const isOverdue = this.#overdue.has(effect) || (isLedgerFinal && undo !== "available");
    return fateOf(state, read(effect, isOverdue), hosting.rule);
  }

  /**
   * Decides again whether to keep, undo or report the `changed` side effects, and all that wait or
   * are in doubt.
   */
  run(changed: Iterable<Effect> = []): void {
    const read = this.records.reader();
    let hasChanged = false;
    for (const effect of new Set([...changed, ...this.waiting, ...this.doubts.keys()])) {
      if (this.due.has(effect)) continue;
      const before = this.#listOf(effect);
      const fate = this.table.has(effect) ? this.fateOf(effect, read) : undefined;
      this.waiting.delete(effect);
      this.doubts.delete(effect);
      if (fate !== undefined) this.#apply(effect, fate);
      hasChanged ||= before !== this.#listOf(effect);
    }
    if (hasChanged) this.changes.notify();
  }

  /**
   * Stops waiting for the peers' ledger records that would decide whether these side effects are
   * kept.
   */
  endDoubts(effects: Iterable<Effect>): void {
    for (const effect of effects) this.#overdue.add(effect);
    this.run();
  }

  /** Stops calling `undo`, and reports the effects that needed one as orphans. */
  endUndoing(): void {
    const due = [...this.due.keys()];
    this.#undoer = undefined;
    for (const effect of due) this.reportAsOrphan(effect);
    this.endDoubts(this.table.all.values());
  }

  /** Reports a side effect that was due to be undone to `onOrphan` instead. */
  reportAsOrphan(effect: Effect): void {
    if (this.due.delete(effect)) this.reporter.report(effect);
    this.changes.notify();
  }

  /**
   * Records that the peers used an effect's optional calls and message, so that these can no longer
   * cause an undo. If one of those calls has failed on this device, it tells `onError` that the
   * call completed elsewhere.
   */
  confirm(effect: Effect): void {
    const { conditions } = this.records;
    const { key } = effect.call;
    const [failed] = conditions.isUnsettled(key) ? conditions.failedCalls(key) : [];
    conditions.settle(key, "keep");
    if (failed !== undefined)
      this.reporter.tell(
        completedElsewhereError(this.reporter.orphanOf(effect), failed.env.session),
      );
  }

  /**
   * Carries out a fate, or lists the effect for later. A waiting effect is handled by what it waits
   * for:
   *
   * - A restart: it leaves the table, and the next run recovers it from the journal.
   * - Its role's end: only the role's failure can still undo it, so its conditions are confirmed.
   * - The use of its answer, or its own running action: nothing, because the table reports that
   *   change.
   * - Peers' records, or another action: it joins `waiting`, which every review revisits.
   */
  #apply(effect: Effect, fate: Fate): void {
    this.#note(effect, fate);
    if (fate.kind === "undo") this.due.set(effect, fate);
    else if (fate.kind === "report") this.reporter.report(effect);
    else if (fate.kind === "keep") this.#keep(effect, fate);
    else if (fate.kind === "doubt") this.doubts.set(effect, fate);
    else if (fate.on === "restart") this.table.remove(effect);
    else if (fate.on === "role") this.confirm(effect);
    else if (fate.on !== "use" && effect.end !== undefined) this.waiting.add(effect);
  }

  #note({ call, once, end }: Effect, { kind }: Fate): void {
    const { host, options, hasStopped } = this.table;
    const isDecided = kind !== "wait" && kind !== "doubt";
    if (!once || !(isDecided || (hasStopped && end === undefined))) return;
    const known = kind === "keep" ? "kept" : "reversed";
    const fate = end?.status === "answered" ? known : "unknown";
    host.hosting.shared?.bookkeeper?.onFate(options.role, call, fate);
  }

  /**
   * Keeps a side effect. Normally it leaves the effect table at once, and `onError` is told if only
   * a peer's result includes it (`elsewhere`). But if the role has stopped and could undo the
   * effect, a decision that rests on peers' records must first be stored, so the effect is queued
   * in `due`.
   */
  #keep(effect: Effect, fate: FateOf<"keep">): void {
    const { table } = this;
    const { key } = effect.call;
    const needsRecording = fate.as === "elsewhere" || this.records.conditions.isUnsettled(key);
    if (needsRecording && table.hasStopped && this.canUndo(effect))
      return void this.due.set(effect, fate);
    if (fate.as === "elsewhere") return this.reporter.reportKept(effect);
    table.remove(effect);
    if (fate.as === "final") recordSettled(table.options.journal, key);
    this.confirm(effect);
  }

  /** Returns the collection that currently holds the effect, in order to detect a change. */
  #listOf(effect: Effect): unknown {
    return [this.due, this.doubts, this.waiting, this.table].find((list) => list.has(effect));
  }
}
