/**
 * Tracks the side effects of a role and of its calls. The table has a row for each call of a `once`
 * action, from before it starts until it is settled: kept, undone, or reported to the application
 * as an orphan. `../undo/fate.ts` decides how each row is settled.
 *
 * A row's `end` says how the action ended, its `use` whether the role continued with the answer
 * (the action's return value), and `earlier` how a previous attempt ended. Normally a row passes
 * through `intend`, `began`, `ended` and `used`. `failed` precedes a retry, and `late` replaces
 * `ended` if the role has stopped waiting.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Session } from "../../event/session.ts";
import { getOrMake } from "../../get-or-make.ts";
import { andThen, drive, isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { keepAnswer, keepError } from "./answers.ts";
import {
  recordDiscard,
  recordIntent,
  recordSettled,
  recordThrow,
  recoverEffects,
  reportsLastThrow,
} from "./effect.ts";
import type { ActionCall, Effect } from "./effect.ts";
import type { Effects } from "./effects.ts";
import type { Journal } from "./journal.ts";
import { lostKey } from "./lost-blocks.ts";
import type { BlockId } from "./lost-blocks.ts";
import type { ActionEnd, OrphanHandlers } from "./orphan.ts";

/**
 * The way in which a role stopped: with a result, with an abort, or by a shutdown or a failed
 * `save`.
 */
export type RoleEnd = "completed" | "aborted" | "interrupted";

/**
 * The state of a role, as far as it matters for its side effects.
 *
 * - `running`: the role or its `save` is running.
 * - `paused`: the role was interrupted, and a later run resumes it.
 * - `unrecorded`: the role has aborted but could not record that, so a later run resumes it too.
 * - `succeeded`: the role has completed, or its `save` has returned.
 * - `failed`: the role has no result, and never resumes.
 * - `unknown`: a shutdown has interrupted the role's `save`, which may still succeed.
 */
export type RolePhase = "running" | "paused" | "unrecorded" | "succeeded" | "failed" | "unknown";

interface TableOptions extends Pick<OrphanHandlers, "onOrphan"> {
  readonly session: Session;
  readonly role: string;
  readonly journal: Journal;
  /** The host's shutdown signal. Nothing is written once it has fired. */
  readonly off?: AbortSignal | undefined;
}

/** Receives the rows that have changed or left the table. */
type Listener = (changed: readonly Effect[]) => void;

/** The key prefix of the journal entries that `dependOn` writes. */
const DEPENDENCY = "counted ";

export class EffectTable {
  readonly options: TableOptions;
  /** The side-effect state of the host, which all its roles share. */
  readonly host: Effects;
  readonly #rows = new Map<string, Effect>();
  readonly #running = new Set<Effect>();
  /** The actions that are journalled as begun, but have not started yet. */
  readonly #intended = new Map<string, ActionCall>();
  /** The attempts without `once` that are running or whose answer is not stored yet, by their call's key. */
  readonly #underway = new Map<string, Set<number>>();
  readonly #dependencies = new Map<string, string>();
  readonly #listeners: Listener[] = [];
  /** Set once the role has stopped. `isRecorded` is true if its end is on the ledger. */
  #stop: { readonly end: RoleEnd; readonly isRecorded: boolean } | undefined;
  /**
   * The state of the role's `save`. It is `cutOff` if a shutdown interrupted it, and absent before
   * it starts or after it fails.
   */
  #save: "running" | "cutOff" | "done" | undefined;
  /** The number of `onOrphan` reports and journal flushes in progress. */
  #pendingTasks = 0;

  constructor(host: Effects, options: TableOptions) {
    this.host = host;
    this.options = options;
    for (const effect of recoverEffects(options.journal)) this.#rows.set(effect.call.key, effect);
  }

  /** The role's unsettled side effects by their journal keys, oldest first. */
  get all(): ReadonlyMap<string, Effect> {
    return this.#rows;
  }

  /** The side effects whose actions are running. */
  get running(): readonly Effect[] {
    return [...this.#running];
  }

  /** The running actions that have an `undo`. Earlier steps are undone only after them. */
  get acting(): readonly Effect[] {
    return this.running.filter(({ call }) => call.undo !== undefined);
  }

  /** True if the role has a step that may have to be undone. */
  get hasUndo(): boolean {
    return [...this.#rows.values()].some(({ call }) => call.undo !== undefined);
  }

  get phase(): RolePhase {
    if (this.#stop === undefined || this.isSaving) return "running";
    const isSaved = this.#save === "done";
    if (this.resumes) return this.#stop.end === "aborted" && !isSaved ? "unrecorded" : "paused";
    if (this.#stop.end === "completed" || isSaved) return "succeeded";
    return this.#save === "cutOff" ? "unknown" : "failed";
  }

  get hasStopped(): boolean {
    return this.#stop !== undefined;
  }

  /** True if the role's end is on the ledger, so that it never resumes. */
  get isEndRecorded(): boolean {
    return this.#stop?.isRecorded === true;
  }

  /** True if the role has stopped, and a later run will continue from its journal. */
  get resumes(): boolean {
    return this.hasStopped && !this.isEndRecorded && this.host.keepsJournals;
  }

  get isSaving(): boolean {
    return this.#save === "running";
  }

  /** True while an action, `save`, a report or a write is in progress. */
  get isBusy(): boolean {
    return this.#running.size + this.#underway.size > 0 || this.isSaving || this.#pendingTasks > 0;
  }

  watch(listener: Listener): void {
    this.#listeners.push(listener);
  }

  /**
   * Checks that a side effect's row is still in the table: neither removed nor replaced by a later
   * attempt's.
   */
  has(effect: Effect): boolean {
    return this.#rows.get(effect.call.key) === effect;
  }

  /**
   * Journals the intent to call an action. Call it before the last flush that precedes the action.
   */
  intend(call: ActionCall): void {
    if (!this.#rows.has(call.key)) this.#intended.set(call.key, call);
    recordIntent(this.options.journal, call);
  }

  /**
   * Records that an attempt of a `once` action has started, and returns its row in the effect
   * table, which replaces the row of an earlier attempt.
   * @param sessions the step's session and its callers
   */
  began(call: ActionCall, sessions: readonly string[]): Effect {
    const effect = Object.assign(this.#add(call, true), { sessions });
    this.host.hasBegun = true;
    this.#intended.delete(call.key);
    this.#running.add(effect);
    return effect;
  }

  /**
   * Counts the role as busy during an action without `once`, so that a host that closes waits for
   * the answer. It would otherwise call the action again.
   */
  beginAttempt(key: string, attempt: number): void {
    getOrMake(this.#underway, key, () => new Set<number>()).add(attempt);
  }

  /** Ends one attempt of a call. An earlier one that is overdue may still answer. */
  endAttempt(key: string, attempt: number): void {
    const attempts = this.#underway.get(key);
    if (attempts?.delete(attempt) === true && attempts.size === 0) this.endCall(key);
  }

  endCall(key: string): void {
    if (this.#underway.delete(key)) this.#notifyListeners([]);
  }

  /** Records that the action threw and may be retried. If it never answers, it is an orphan. */
  failed(call: ActionCall, error: unknown): void {
    recordThrow(this.options.journal, call);
    keepError(this.options.journal, call.key, error);
    this.#update(call.key, { end: { status: "threw", error }, isJournalled: true });
  }

  /**
   * Keeps an answer that the role does not use, because it came too late or was invalid and the
   * step waits for an operator's retry. The side effect has happened, so `undo` may need the
   * answer.
   */
  setAside(attempt: Effect, answer: unknown): void {
    const { key } = attempt.call;
    const effect = this.#rows.get(key);
    // The side effect is already settled, or a later attempt has an answer, which takes precedence.
    if (effect === undefined || (effect !== attempt && effect.end?.status === "answered")) return;
    effect.earlier = { status: "answered", answer };
    this.answered(key, answer);
    this.flushSoon();
    // While a later attempt is still running, the answer stays only in `earlier`.
    if (effect === attempt || effect.end !== undefined)
      this.#update(key, { end: effect.earlier, isJournalled: true });
  }

  /**
   * Records the end of an attempt that had used up its step's time, and so stalled the session. If
   * the step is over, the attempt is treated as `late`. Otherwise its answer is set aside, or its
   * error recorded.
   * @param isStepOpen true if the step may still be retried in this run
   */
  overdue(attempt: Effect, end: ActionEnd, isStepOpen: boolean): void {
    if (this.has(attempt) && !isStepOpen) return this.late(attempt.call, end, true);
    if (end.status === "answered") return this.setAside(attempt, end.answer);
    if (end.status !== "threw" || !this.has(attempt)) return;
    this.failed(attempt.call, end.error);
    this.flushSoon();
  }

  /**
   * Records that an awaited action has ended. If it threw and no earlier attempt may have had an
   * effect, the row is dropped: the role fails with that error, which is report enough.
   */
  ended(call: ActionCall, end: ActionEnd): void {
    const { earlier } = this.#rows.get(call.key) ?? {};
    // Overwrite the earlier attempt's answer in the journal.
    if (end.status === "answered" && earlier?.status === "answered")
      this.answered(call.key, end.answer);
    if (end.status !== "threw") return this.#update(call.key, { end });
    // An earlier attempt may have had an effect, even one without an answer. `reportsLastThrow`
    // exempts only some journals of release 0.3.
    const mayHaveRun =
      earlier?.status === "answered" ||
      (earlier && reportsLastThrow(this.options.journal, call.key));
    if (mayHaveRun === true) this.failed(call, end.error);
    else this.drop(call.key);
    // Flush, so that a restart does not mistake the action for one that was interrupted.
    this.flushSoon();
  }

  /**
   * Records the end of an action that the role had stopped waiting for.
   * @param once false for a step without `once`, which gets a row only so that its late answer is
   * reported
   */
  late(call: ActionCall, end: ActionEnd, once: boolean): void {
    const effect = this.#rows.get(call.key) ?? this.#add(call, once);
    // Ignore the error if the role will resume, because the action usually threw only because its
    // signal fired.
    if (end.status !== "answered" && (!once || this.resumes)) {
      this.remove(effect);
      return this.#notifyListeners([effect]);
    }
    // The role never runs again, so journal the answer for an `undo` or a report after a restart.
    if (once && this.isEndRecorded && end.status === "answered") {
      this.answered(call.key, end.answer);
      this.flushSoon();
    }
    this.#update(call.key, { end, use: this.hasStopped ? "late" : "unused" });
  }

  /** Journals an action's original answer. Call it before a payload's wire form is journalled. */
  answered(key: string, answer: unknown): void {
    keepAnswer(this.options.journal, key, answer);
  }

  /**
   * Records that the role continues with an action's journalled answer. `sessions` has the step's
   * session and its callers.
   */
  used(key: string, sessions: readonly string[]): void {
    if (this.#rows.get(key)?.use === "pending")
      this.#update(key, { use: "used", sessions, isJournalled: true });
  }

  /**
   * Checks whether an earlier run got the action's answer in time. A late answer has no journal
   * entry under the action's own key. A backup cannot rule out that the answer came, and was used.
   */
  wasAwaited(key: string): boolean {
    const { journal } = this.options;
    return journal.mayBeBehind || journal.recovered(key) !== undefined;
  }

  /**
   * Records that the step ended without its action's answer. An action that is still running is
   * left to `late`.
   */
  skipped(key: string): void {
    if (this.#rows.get(key)?.end !== undefined && !this.wasAwaited(key))
      this.#update(key, { use: "unused" });
  }

  /**
   * Marks the effects of a failed optional call as unused, and journals that. An action with an
   * `undo` is left alone unless it threw, because the end records of the call's roles decide
   * whether it is undone.
   */
  *discard(session: string): Task<void> {
    const discarded = [...this.#rows.values()].filter(
      ({ call, end, sessions = [] }) =>
        (sessions.includes(session) || call.key.startsWith(`action ${session} `)) &&
        (call.undo === undefined || end?.status === "threw"),
    );
    if (discarded.length === 0) return;
    for (const { call } of discarded) recordDiscard(this.options.journal, call.key);
    // Flush first, because until the failure is journalled, a replay could succeed with these
    // steps.
    yield* this.options.journal.flush();
    for (const effect of discarded) effect.use = "unused";
    this.#notifyListeners(discarded);
  }

  /**
   * Marks the effects of a block that has lost its race. Returns its actions with an `undo` that
   * are still running.
   */
  lose(block: BlockId): readonly Effect[] {
    const name = lostKey(block);
    const isInside = ({ blocks = [] }: ActionCall): boolean =>
      blocks.some((each) => lostKey(each) === name);
    for (const call of this.#intended.values()) if (isInside(call)) this.drop(call.key);
    const lost = [...this.#rows.values()].filter(({ call }) => isInside(call));
    for (const effect of lost) {
      effect.use = "lost";
      effect.lostBlock = name;
      recordDiscard(this.options.journal, effect.call.key, name);
    }
    this.#notifyListeners(lost.toReversed());
    return this.acting.filter(({ call }) => isInside(call));
  }

  /**
   * Stops waiting for the running actions of a lost block or a failed call, so that its earlier
   * steps can be undone. The actions are undone when they answer.
   */
  stopAwaiting(effects: readonly Effect[]): void {
    for (const effect of effects) effect.use = "unused";
    this.#notifyListeners(effects);
  }

  /**
   * Journals which of the peers' records decide whether an effect is kept, in the format of
   * `../undo/dependencies.ts`. Only the first entry for a key is stored.
   */
  dependOn(key: string, entry: string): void {
    if (this.dependencyOf(key) !== undefined) return;
    this.#dependencies.set(key, entry);
    this.options.journal.record(DEPENDENCY + key, entry);
  }

  dependencyOf(key: string): string | undefined {
    return this.#dependencies.get(key) ?? this.options.journal.recovered(DEPENDENCY + key);
  }

  /**
   * Tracks the application's `save` of the role's result. If it succeeds, the role's side effects
   * are part of a result, whatever happens to the role.
   */
  saving(saved: Awaitable<void>): Awaitable<void> {
    if (!isPromise(saved)) return saved;
    this.#save = "running";
    void saved.then(
      () => this.#endSave("done"),
      // Keep the state `cutOff`, because a host that shuts down rejects this promise while the real
      // `save` may continue.
      () => this.#endSave(this.#save === "cutOff" ? "cutOff" : undefined),
    );
    return saved;
  }

  /**
   * Marks a running `save` as having an unknown outcome, because the process may exit before it
   * returns.
   */
  cutOffSave(): void {
    if (this.isSaving) this.#endSave("cutOff");
  }

  /**
   * Records that the role has stopped. If it never resumes, the actions that have not started are
   * dropped, and a journalled outcome that the role was not waiting for becomes `late`.
   * @param isRecorded true if the role's end is on the ledger
   */
  end(end: RoleEnd, isRecorded: boolean): void {
    const rows = [...this.#rows.values()];
    if (isRecorded) {
      for (const key of this.#intended.keys()) this.drop(key);
      for (const effect of rows)
        if (effect.use === "pending" && effect.isJournalled && !this.wasAwaited(effect.call.key))
          effect.use = "late";
    }
    this.#stop = { end, isRecorded };
    this.#notifyListeners(rows);
  }

  /** Removes a side effect's row from memory, but leaves its journal entry for a later run. */
  remove(effect: Effect): void {
    this.#running.delete(effect);
    if (!this.has(effect)) return;
    this.#rows.delete(effect.call.key);
    this.#dependencies.delete(effect.call.key);
  }

  /**
   * Marks an action as settled, so that it is never undone or reported. This is durable after the
   * journal's next flush.
   */
  drop(key: string): void {
    const effect = this.#rows.get(key);
    this.#intended.delete(key);
    recordSettled(this.options.journal, key);
    if (effect === undefined) return;
    this.remove(effect);
    this.#notifyListeners([effect]);
  }

  /** Lets `close` wait for the promise that a user's function has returned. */
  follow<Value>(returned: Awaitable<Value>): Awaitable<Value> {
    return this.host.callbacks.follow(this.options.session.id, returned);
  }

  /**
   * Flushes the journal in the background. If that fails, a restart at worst repeats a report, or
   * reports the outcome as unknown.
   */
  flushSoon(): void {
    const { journal, off } = this.options;
    if (off?.aborted !== true) this.track(() => drive(journal.flush()).catch(() => undefined));
  }

  /** Runs `work`, and counts the role as busy until it is done. */
  track(work: () => Awaitable<void>): void {
    this.#pendingTasks += 1;
    void andThen(work(), () => {
      this.#pendingTasks -= 1;
      this.#notifyListeners([]);
    });
  }

  /**
   * Adds a row to the table of side effects for one call of an action. If it replaces the row of an
   * earlier attempt, it keeps that attempt's outcome as `earlier`.
   */
  #add(call: ActionCall, once: boolean): Effect {
    const replaced = this.#rows.get(call.key);
    if (replaced !== undefined) this.#running.delete(replaced);
    const earlier: Effect["earlier"] =
      replaced && (replaced.end ?? replaced.earlier ?? { status: "unknown" });
    const effect: Effect = {
      call,
      once,
      end: undefined,
      use: "pending",
      isJournalled: false,
      earlier,
    };
    this.#rows.set(call.key, effect);
    return effect;
  }

  /**
   * Updates the row of an action that has ended, and notifies the listeners. An earlier attempt's
   * answer takes precedence over a later error, because its side effect has happened.
   */
  #update(key: string, change: Partial<Effect>): void {
    const effect = this.#rows.get(key);
    if (effect === undefined) return;
    this.#running.delete(effect);
    Object.assign(effect, change);
    if (effect.end?.status === "threw" && effect.earlier?.status === "answered")
      effect.end = effect.earlier;
    this.#notifyListeners([effect]);
  }

  #endSave(save: "cutOff" | "done" | undefined): void {
    this.#save = save;
    this.#notifyListeners(this.hasStopped ? [...this.#rows.values()] : []);
  }

  #notifyListeners(effects: readonly Effect[]): void {
    for (const listener of this.#listeners) listener(effects);
  }
}
