/**
 * Settles one role's side effects, each of which ends up kept, undone or reported. It connects the
 * table of effects to their review, which decides, and to the compensation, which calls `undo`. It
 * also shows the host which work is left.
 */
import { drive } from "../../task.ts";
import type { Task } from "../../task.ts";
import type { EffectTable } from "../journal/effect-table.ts";
import { actionOf } from "../journal/effect.ts";
import type { Site } from "../journal/effect.ts";
import type { TrackedRole } from "../journal/effects.ts";
import type { Commits } from "./commits.ts";
import type { Owner } from "./owner.ts";
import { Compensation } from "./compensation.ts";
import { Doubts } from "./doubts.ts";
import { journalFailedError } from "./reports.ts";
import { EffectReview } from "./review.ts";
import type { Undoer } from "./undoer.ts";

export class RoleSettlement implements TrackedRole {
  readonly options: EffectTable["options"];
  readonly undoer: Undoer | undefined;
  /**
   * Undoes the role's steps. It is set if `undoer` is, and the driver runs it beside the script.
   */
  readonly compensation: Compensation | undefined;
  readonly #table: EffectTable;
  readonly #review: EffectReview;
  /** The wait for the peers' records that decide the undecided steps without an `undo`. */
  readonly #doubts: Doubts;
  /** Set while the wait of `#doubts` runs in the background. */
  #doubting: Promise<void> | undefined;

  constructor(owner: Owner, table: EffectTable, undoer?: Undoer) {
    this.options = table.options;
    this.undoer = undoer;
    this.#table = table;
    const review = (this.#review = new EffectReview(owner, table, undoer));
    this.compensation = undoer && new Compensation({ owner, review, undoer });
    this.#doubts = new Doubts({ owner, review });
  }

  /** The role's commit tracking. Set if the protocol has commit points. */
  get commits(): Commits | undefined {
    return this.#review.records.commits;
  }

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
   * True if the journal must stay for the next start, because `onOrphan` has failed or a step may
   * need its `undo`.
   */
  get isUnhandled(): boolean {
    return this.#review.reporter.hasFailed || this.hasUndo;
  }

  get undoing(): TrackedRole["undoing"] {
    return this.compensation?.undoing;
  }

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

  /** Registers the role with its host, and begins to settle its effects. */
  start(): void {
    this.#table.device.add(this);
    this.#review.changes.watch(() => this.#changed());
    this.#review.start();
    if (this.#table.hasStopped) this.#changed();
  }

  close(): void {
    this.#review.records.close();
  }

  /** Journals the context and the conditions of a step with an `undo`. Call it before the action. */
  prepareUndo(key: string, site: Site): void {
    this.undoer?.sites.add(key, site);
    this.undoer?.scopes.add(site.session);
    this.#review.records.conditions.add(key, site);
  }

  /** Checks whether the action is an orphan that a later start may have to report again. */
  isUnreported(key: string): boolean {
    return this.#review.reporter.unhandled.has(key);
  }

  /** Runs work that outlives the role. It never rejects, but reports a failure to `onError`. */
  async inBackground(work: Task<unknown>): Promise<void> {
    const { off } = this.options;
    const run = this.#table.device.hosting.drive ?? drive;
    await run(work, off).catch((error: unknown) => {
      if (off?.aborted !== true)
        this.#review.reporter.tell(journalFailedError(this.options, error));
    });
  }

  /**
   * Frees the settled steps of a stream's old segments.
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
    if (table.device.keepsJournals) return;
    review.endDoubts([...table.all.values()].filter((effect) => !review.canUndo(effect)));
    this.compensation?.abandon();
  }

  reportRunning(): void {
    this.#review.reporter.reportRunning();
  }

  review(): void {
    this.#review.run();
  }

  /**
   * Reacts to a change in the effects: starts the wait for missing records, and closes this object
   * once nothing is left.
   */
  #changed(): void {
    const { device, isEndRecorded, running } = this.#table;
    if (isEndRecorded)
      this.#review.reporter.reportRunning(running.filter((each) => each.isOverdue));
    if (!this.#doubting && this.#doubts.effects.length > 0 && this.options.off?.aborted !== true)
      this.#doubting = this.inBackground(this.#doubts.awaitAll()).finally(
        () => (this.#doubting = undefined),
      );
    if (this.isDone) {
      this.close();
      if (!isEndRecorded) device.drop(this);
    }
    device.changes.notify();
  }
}
