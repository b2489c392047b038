/**
 * Lists the `once` actions of a role and of its calls, from before each starts until it is kept, undone or reported.
 * The table records how each action ended and whether the role used its answer. `../undo/fate.ts` decides on the rows.
 */
import type { Awaitable } from "../../../dsl/model/action.ts";
import type { Session } from "../../event/session.ts";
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

/** How a role stopped: with a result, with an abort, or by a shutdown or a failed `save`. */
export type RoleEnd = "completed" | "aborted" | "interrupted";

/**
 * - `running`: the role or its `save` runs.
 * - `paused`: it was interrupted, and a later run resumes it.
 * - `unrecorded`: it has aborted but could not record that, so a later run resumes it too.
 * - `succeeded`: it has completed, or its `save` has returned.
 * - `failed`: it has no result, and never resumes.
 * - `unknown`: a shutdown has cut off its `save`, which may still succeed.
 */
export type RolePhase = "running" | "paused" | "unrecorded" | "succeeded" | "failed" | "unknown";

interface TableOptions extends Pick<OrphanHandlers, "onOrphan"> {
  readonly session: Session;
  readonly role: string;
  readonly journal: Journal;
  /** Nothing is written once it has fired. */
  readonly off?: AbortSignal | undefined;
}

/** Gets the rows that have changed or left the table. */
type Listener = (changed: readonly Effect[]) => void;

const DEPENDENCY = "counted ";

export class EffectTable {
  readonly options: TableOptions;
  readonly device: Effects;
  readonly #rows = new Map<string, Effect>();
  readonly #running = new Set<Effect>();
  /** Actions that are journalled as begun, and have yet to start. */
  readonly #intended = new Map<string, ActionCall>();
  readonly #dependencies = new Map<string, string>();
  readonly #listeners: Listener[] = [];
  #stop: { readonly end: RoleEnd; readonly isRecorded: boolean } | undefined;
  #save: "running" | "cutOff" | "done" | undefined;
  /** The number of reports and writes in progress. */
  #tasks = 0;

  constructor(device: Effects, options: TableOptions) {
    this.device = device;
    this.options = options;
    for (const effect of recoverEffects(options.journal)) this.#rows.set(effect.call.key, effect);
  }

  /** The rows by their journal keys, oldest first. */
  get all(): ReadonlyMap<string, Effect> {
    return this.#rows;
  }

  /** The rows whose actions are running. */
  get running(): readonly Effect[] {
    return [...this.#running];
  }

  /** The running actions that have an `undo`. Earlier steps are undone only after them. */
  get acting(): readonly Effect[] {
    return this.running.filter(({ call }) => call.undo !== undefined);
  }

  /** Whether there is a step that may have to be undone. */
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

  /** Whether the role's end is on the ledger, so that it never resumes. */
  get isEndRecorded(): boolean {
    return this.#stop?.isRecorded === true;
  }

  /** Whether the role has stopped, and a later run continues from its journal. */
  get resumes(): boolean {
    return this.hasStopped && !this.isEndRecorded && this.device.keepsJournals;
  }

  get isSaving(): boolean {
    return this.#save === "running";
  }

  /** Whether an action, `save`, a report or a write is in progress. */
  get isBusy(): boolean {
    return this.#running.size > 0 || this.isSaving || this.#tasks > 0;
  }

  watch(listener: Listener): void {
    this.#listeners.push(listener);
  }

  has(effect: Effect): boolean {
    return this.#rows.get(effect.call.key) === effect;
  }

  /** Call before the journal's last flush before the action. */
  intend(call: ActionCall): void {
    if (!this.#rows.has(call.key)) this.#intended.set(call.key, call);
    recordIntent(this.options.journal, call);
  }

  /**
   * Returns the attempt's row, which replaces that of an earlier attempt.
   *
   * @param sessions the step's session and its callers
   */
  began(call: ActionCall, sessions: readonly string[]): Effect {
    const effect = Object.assign(this.#add(call, true), { sessions });
    this.device.hasBegun = true;
    this.#intended.delete(call.key);
    this.#running.add(effect);
    return effect;
  }

  /** The action threw, and may be called again. If it never answers, it is an orphan. */
  failed(call: ActionCall, error: unknown): void {
    recordThrow(this.options.journal, call);
    keepError(this.options.journal, call.key, error);
    this.#update(call.key, { end: { status: "threw", error }, isJournalled: true });
  }

  /** An attempt that has stalled its step has an answer, which was overdue or invalid. The role does not use it, but `undo` may need it. */
  setAside(attempt: Effect, answer: unknown): void {
    const { key } = attempt.call;
    const effect = this.#rows.get(key);
    if (effect === undefined || (effect !== attempt && effect.end?.status === "answered")) return;
    effect.earlier = { status: "answered", answer };
    this.answered(key, answer);
    this.flushSoon();
    if (effect === attempt || effect.end !== undefined)
      this.#update(key, { end: effect.earlier, isJournalled: true });
  }

  /**
   * An attempt has ended after it used up its step's time.
   *
   * @param isStepOpen whether the step may still be retried in this run
   */
  overdue(attempt: Effect, end: ActionEnd, isStepOpen: boolean): void {
    if (this.has(attempt) && !isStepOpen) return this.late(attempt.call, end, true);
    if (end.status === "answered") return this.setAside(attempt, end.answer);
    if (end.status !== "threw" || !this.has(attempt)) return;
    this.failed(attempt.call, end.error);
    this.flushSoon();
  }

  /** The action ended while it was awaited. If its only call threw, the role fails with that error, which is report enough. */
  ended(call: ActionCall, end: ActionEnd): void {
    const { earlier } = this.#rows.get(call.key) ?? {};
    if (end.status === "answered" && earlier?.status === "answered")
      this.answered(call.key, end.answer);
    if (end.status !== "threw") return this.#update(call.key, { end });
    const mayHaveRun =
      earlier?.status === "answered" ||
      (earlier && reportsLastThrow(this.options.journal, call.key));
    if (mayHaveRun === true) this.failed(call, end.error);
    else this.drop(call.key);
    // A restart must not take the action for one that it cut off.
    this.flushSoon();
  }

  /** An action ended when it was no longer awaited. */
  late(call: ActionCall, end: ActionEnd, once: boolean): void {
    const effect = this.#rows.get(call.key) ?? this.#add(call, once);
    // An action that resumes usually throws only because its signal fired.
    if (end.status !== "answered" && (!once || this.resumes)) {
      this.remove(effect);
      return this.#changed([effect]);
    }
    if (once && this.isEndRecorded && end.status === "answered") {
      this.answered(call.key, end.answer);
      this.flushSoon();
    }
    this.#update(call.key, { end, use: this.hasStopped ? "late" : "unused" });
  }

  /** Call before a payload's wire form is journalled. */
  answered(key: string, answer: unknown): void {
    keepAnswer(this.options.journal, key, answer);
  }

  /** The role continues with the journalled answer, in the first of these sessions. */
  used(key: string, sessions: readonly string[]): void {
    this.device.hasNewAnswer ||= !this.wasAwaited(key);
    if (this.#rows.get(key)?.use === "pending")
      this.#update(key, { use: "used", sessions, isJournalled: true });
  }

  /** Whether an earlier run had the answer in time. A late one has no entry under the action's own key. */
  wasAwaited(key: string): boolean {
    return this.options.journal.recovered(key) !== undefined;
  }

  /** The step has ended without its action. One that still runs is left to `late`. */
  skipped(key: string): void {
    if (this.#rows.get(key)?.end !== undefined && !this.wasAwaited(key))
      this.#update(key, { use: "unused" });
  }

  /** The role continues without the result of this nested session. The session's records decide on answers with an `undo`. */
  *discard(session: string): Task<void> {
    const discarded = [...this.#rows.values()].filter(
      ({ call, end, sessions = [] }) =>
        (sessions.includes(session) || call.key.startsWith(`action ${session} `)) &&
        (call.undo === undefined || end?.status === "threw"),
    );
    if (discarded.length === 0) return;
    for (const { call } of discarded) recordDiscard(this.options.journal, call.key);
    // Until the failure is journalled, a replay could succeed with these steps.
    yield* this.options.journal.flush();
    for (const effect of discarded) effect.use = "unused";
    this.#changed(discarded);
  }

  /** A block has lost its race. Returns its actions with an `undo` that are still running. */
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
    this.#changed(lost.toReversed());
    return this.acting.filter(({ call }) => isInside(call));
  }

  /** The earlier steps of a lost block or a failed call no longer wait for these running actions, which are undone when they answer. */
  stopAwaiting(effects: readonly Effect[]): void {
    for (const effect of effects) effect.use = "unused";
    this.#changed(effects);
  }

  /** Journals the records that an effect depends on, in the form of `../undo/dependencies.ts`. The first entry stands. */
  dependOn(key: string, entry: string): void {
    if (this.dependencyOf(key) !== undefined) return;
    this.#dependencies.set(key, entry);
    this.options.journal.record(DEPENDENCY + key, entry);
  }

  dependencyOf(key: string): string | undefined {
    return this.#dependencies.get(key) ?? this.options.journal.recovered(DEPENDENCY + key);
  }

  /** Follows the role's `save`. If that succeeds, the effects are in a result, whatever happens to the role. */
  saving(saved: Awaitable<void>): Awaitable<void> {
    if (!isPromise(saved)) return saved;
    this.#save = "running";
    void saved.then(
      () => this.#endSave("done"),
      // A host that shuts down rejects in place of the `save` that it has cut off.
      () => this.#endSave(this.#save === "cutOff" ? "cutOff" : undefined),
    );
    return saved;
  }

  /** The process may exit before a running `save` returns. */
  cutOffSave(): void {
    if (this.isSaving) this.#endSave("cutOff");
  }

  /** @param isRecorded whether the role's end is on the ledger */
  end(end: RoleEnd, isRecorded: boolean): void {
    const rows = [...this.#rows.values()];
    if (isRecorded) {
      for (const key of this.#intended.keys()) this.drop(key);
      for (const effect of rows)
        if (effect.use === "pending" && effect.isJournalled && !this.wasAwaited(effect.call.key))
          effect.use = "late";
    }
    this.#stop = { end, isRecorded };
    this.#changed(rows);
  }

  /** Removes the row for this run only. */
  remove(effect: Effect): void {
    this.#running.delete(effect);
    if (!this.has(effect)) return;
    this.#rows.delete(effect.call.key);
    this.#dependencies.delete(effect.call.key);
  }

  /** The action needs no fate, and is never reported. This is durable after the journal's next flush. */
  drop(key: string): void {
    const effect = this.#rows.get(key);
    this.#intended.delete(key);
    recordSettled(this.options.journal, key);
    if (effect === undefined) return;
    this.remove(effect);
    this.#changed([effect]);
  }

  /** Lets `close` wait for the promise that a user's function has returned. */
  follow<Value>(returned: Awaitable<Value>): Awaitable<Value> {
    return this.device.callbacks.follow(this.options.session.id, returned);
  }

  /** Flushes the journal in the background. If that fails, a later report is a repetition, or says "unknown". */
  flushSoon(): void {
    const { journal, off } = this.options;
    if (off?.aborted !== true) this.track(() => drive(journal.flush()).catch(() => undefined));
  }

  /** The role is busy until the work is done. */
  track(work: () => Awaitable<void>): void {
    this.#tasks += 1;
    void andThen(work(), () => {
      this.#tasks -= 1;
      this.#changed([]);
    });
  }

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

  /** For a row whose action has ended. */
  #update(key: string, change: Partial<Effect>): void {
    const effect = this.#rows.get(key);
    if (effect === undefined) return;
    this.#running.delete(effect);
    Object.assign(effect, change);
    if (effect.end?.status === "threw" && effect.earlier?.status === "answered")
      effect.end = effect.earlier;
    this.#changed([effect]);
  }

  #endSave(save: "cutOff" | "done" | undefined): void {
    this.#save = save;
    this.#changed(this.hasStopped ? [...this.#rows.values()] : []);
  }

  #changed(effects: readonly Effect[]): void {
    for (const listener of this.#listeners) listener(effects);
  }
}
