/**
 * Settles one role's side effects, each of which ends up kept, undone or reported to the
 * application as an orphan. It connects three parts: `EffectTable` lists the unsettled effects,
 * `EffectReview` decides on each, and `Compensation` calls `undo`. The host (`table.host`) reads
 * from this object which work is left.
 */
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { actionOf, labelIn } from "../journal/effect.ts";
import type { Site } from "../journal/effect.ts";
import type { TrackedRole } from "../journal/effects.ts";
import type { Commits } from "./commits.ts";
import type { Owner } from "./owner.ts";
import { Compensation } from "./compensation.ts";
import { wasUnsettled } from "./conditions.ts";
import { Doubts } from "./doubts.ts";
import { journalFailedError } from "./reports.ts";
import { EffectReview } from "./review.ts";
import type { Undoer } from "./undoer.ts";

export class RoleSettlement implements TrackedRole {
  readonly options: EffectTable["options"];
  /** Calls the role's `undo` functions. Absent if it has none, or if this run lacks its scripts. */
  readonly undoer: Undoer | undefined;
  /**
   * Undoes the role's steps. It is set if `undoer` is, and the driver runs it beside the script.
   */
  readonly compensation: Compensation | undefined;
  readonly #table: EffectTable;
  readonly #review: EffectReview;
  /**
   * Waits for the peers' ledger records that decide whether side effects without an `undo` are kept
   * or reported.
   */
  readonly #doubts: Doubts;
  /**
   * Set while `#doubts` waits in the background for the peers' records that decide on side effects.
   */
  #doubting: Promise<void> | undefined;

  constructor(owner: Owner, table: EffectTable, undoer?: Undoer) {
    this.options = table.options;
    this.undoer = undoer;
    this.#table = table;
    const review = (this.#review = new EffectReview(owner, table, undoer));
    this.compensation = undoer && new Compensation({ owner, review, undoer });
    this.#doubts = new Doubts({ owner, review });
  }

  /**
   * Tracks which effects are final because a commit point, a message after which nothing is undone,
   * has followed them. Absent if the protocol has none.
   */
  get commits(): Commits | undefined {
    return this.#review.records.commits;
  }

  /**
   * True while an action, `save`, `undo`, report or wait for records is in progress, or a running
   * role has an answer that is not journalled yet.
   */
  get isBusy(): boolean {
    const table = this.#table;
    if (table.isBusy || this.compensation?.isBusy === true) return true;
    if (this.#doubts.isBusy && this.options.off?.aborted !== true) return true;
    const rows = table.hasStopped ? [] : [...table.all.values()];
    return rows.some(({ use, isJournalled }) => use === "pending" && !isJournalled);
  }

  get hasUndo(): boolean {
    return this.#table.hasUndo;
  }

  /**
   * True if the role's journal must stay for the next start, because `onOrphan` has failed or a
   * step may need its `undo`.
   */
  get hasUnsettledEffects(): boolean {
    return this.#review.reporter.hasFailed || this.hasUndo;
  }

  /**
   * Set if steps wait to be undone: `pending` in this run, or `unfinished` until the next start.
   */
  get undoing(): TrackedRole["undoing"] {
    return this.compensation?.undoing;
  }

  /**
   * True while an effect that cannot be undone needs a peer's records to show whether it is an
   * orphan.
   */
  get awaitsRecords(): boolean {
    const review = this.#review;
    return [...review.waiting, ...review.doubts.keys()].some((each) => !review.canUndo(each));
  }

  /** True if the role has stopped, and this run has nothing left to do for its effects. */
  get isDone(): boolean {
    const table = this.#table;
    if (!table.hasStopped || this.isBusy) return false;
    return table.all.size === 0 || (this.undoing === "unfinished" && !this.awaitsRecords);
  }

  /**
   * True if a role that ended before a restart has a step with an `undo` that is not known to be
   * kept.
   */
  get needsUndo(): boolean {
    return [...this.#table.all.values()].some(
      (effect) => effect.call.undo !== undefined && this.#review.fateOf(effect).kind !== "keep",
    );
  }

  /** Registers the role with its host, and begins to keep, undo or report its side effects. */
  start(): void {
    const { host } = this.#table;
    host.add(this);
    host.hosting.shared?.bookkeeper?.onEarlier(this.options.role, this.#keptEarlier());
    this.#review.changes.watch(() => this.#changed());
    this.#review.start();
    if (this.#table.hasStopped) this.#changed();
  }

  /** Unsubscribes from the ledger. */
  close(): void {
    this.#review.records.close();
  }

  /**
   * Journals what a step's `undo` needs after a restart: the action's context, the calls around the
   * step, and whether it is in an optional call or message. Call it before the action.
   */
  prepareUndo(key: string, site: Site): void {
    this.undoer?.sites.add(key, site);
    this.undoer?.scopes.add(site.session);
    this.#review.records.conditions.add(key, site);
  }

  /**
   * Checks whether the action with this journal key is an orphan that `onOrphan` has not handled
   * yet, so that its journal entries must stay.
   */
  isUnreported(key: string): boolean {
    return this.#review.reporter.unhandled.has(key);
  }

  /** Runs work that outlives the role. It never rejects, but reports a failure to `onError`. */
  async inBackground(work: Task<unknown>): Promise<void> {
    const { off } = this.options;
    const run = this.#table.host.hosting.drive ?? drive;
    await run(work, off).catch((error: unknown) => {
      if (off?.aborted !== true)
        this.#review.reporter.tell(journalFailedError(this.options, error));
    });
  }

  /**
   * Frees the settled steps of a stream (an unbounded loop, which runs in segments). `isOld`
   * selects the keys of the earlier segments.
   * @returns a predicate for the journal entries that the remaining steps need for their `undo`, or
   * `undefined` if no commit point can free any
   */
  prune(isOld: (key: string) => boolean): ((key: string) => boolean) | undefined {
    const { undoer, commits } = this;
    const { conditions } = this.#review.records;
    commits?.prune();
    if (undoer === undefined || commits === undefined) {
      conditions.prune();
      return undefined;
    }
    const { sites, scopes } = undoer;
    const values = sites.prune((key) => !this.#table.all.has(key) && isOld(key));
    const calls = scopes.prune(sites.sessions, isOld);
    conditions.prune();
    return (key) => values.has(key) || calls.has(key) || sites.has(actionOf(key));
  }

  /** Wakes the compensation when the host stops starting new actions, as for a shutdown. */
  onHold(): void {
    this.#review.changes.notify();
  }

  /**
   * Reports the running actions as orphans, because the process may exit. A host that will lose its
   * journals also stops waiting for records, and reports the steps that it has not undone.
   */
  abandon(): void {
    const table = this.#table;
    const review = this.#review;
    this.reportRunning();
    table.cutOffSave();
    if (table.host.keepsJournals) return;
    review.endDoubts([...table.all.values()].filter((effect) => !review.canUndo(effect)));
    this.compensation?.abandon();
  }

  reportRunning(): void {
    this.#review.reporter.reportRunning();
  }

  /**
   * Decides again whether to keep, undo or report the side effects that wait for peers' ledger
   * records or are in doubt.
   */
  review(): void {
    this.#review.run();
  }

  /** Returns the labels of the side effects that earlier runs have kept as final. */
  #keptEarlier(): readonly string[] {
    return (this.commits?.finalKeys() ?? [])
      .filter((key) => !this.#table.all.has(key) && !wasUnsettled(this.options.journal, key))
      .map(labelIn);
  }

  /**
   * Reacts to a change in the role's side effects: starts the wait for the ledger records that
   * decide them, and closes this object once all are settled.
   */
  #changed(): void {
    const { host, isEndRecorded, running } = this.#table;
    // The role has ended for good, so report the actions that have exceeded their step's time and
    // may never return.
    if (isEndRecorded)
      this.#review.reporter.reportRunning(running.filter((each) => each.isOverdue));
    if (!this.#doubting && this.#doubts.effects.length > 0 && this.options.off?.aborted !== true)
      this.#doubting = this.inBackground(this.#doubts.awaitAll()).finally(
        () => (this.#doubting = undefined),
      );
    if (this.isDone) {
      this.close();
      // A role whose end is recorded stays registered until the host erases its journal.
      if (!isEndRecorded) host.drop(this);
    }
    host.changes.notify();
  }
}
