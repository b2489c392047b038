/**
 * Follows each `once` action of a role, and of its calls, until its answer is in the role's result or has been
 * reported. The journal has an entry from before the action starts, so that this also holds across a restart.
 */
import * as v from "valibot";
import type { Awaitable } from "../../../dsl/action.ts";
import type { Session } from "../../event/session.ts";
import { andThen, drive, isPromise } from "../../task.ts";
import type { Task } from "../../task.ts";
import { keepAnswer, keptAnswer, keptError } from "./answers.ts";
import { Counts, LATER_STEPS } from "./counting.ts";
import type { Effects, TrackedRole } from "./effects.ts";
import type { Finality } from "./finality.ts";
import type { Journal } from "./journal.ts";
import { lostKey } from "./lost-blocks.ts";
import type { BlockId } from "./lost-blocks.ts";
import { reportOrphan, withSecrets } from "./orphan.ts";
import type { ActionEnd, Orphan, OrphanHandlers } from "./orphan.ts";
import { UNSETTLED } from "./undo.ts";
import type { ActionCall, Site, Undoer } from "./undo.ts";

export interface Effect {
  readonly call: ActionCall;
  /** Absent while the action runs. */
  readonly end?: ActionEnd;
  /** A restart would find all that is known of it. */
  readonly isJournalled?: true;
  /** The session that continued with its answer, and that session's callers. */
  usedBy?: readonly string[];
  isAbandoned?: true;
  isDiscarded?: true;
  /** A run before a restart discarded it. */
  readonly wasDiscarded?: boolean;
  /** A restart has cut off a call of it, which may have succeeded. */
  readonly isRepeat?: boolean;
}

/** How a role stopped: with a result, with an abort, or by a shutdown or a failed `save`. */
export type RoleEnd = "completed" | "aborted" | "interrupted";

interface RoleEffectsOptions extends Pick<OrphanHandlers, "onOrphan"> {
  readonly session: Session;
  readonly role: string;
  readonly journal: Journal;
  /** Nothing is written once it has fired. */
  readonly off?: AbortSignal | undefined;
}

const PREFIX = "effect ";
/** Marks an effect whose nested session failed, with "1", or whose block lost a race, with that block's key. */
const DISCARDED = "discarded ";
const REPORTED = "";
const entryShape = v.object({
  step: v.string(),
  idempotencyKey: v.string(),
  undo: v.optional(v.string()),
  secrets: v.optional(v.array(v.array(v.string()))),
  blocks: v.optional(
    v.array(
      v.object({
        session: v.string(),
        race: v.string(),
        iteration: v.number(),
        block: v.string(),
        arbiter: v.string(),
      }),
    ),
  ),
  /** Set between two attempts. */
  threw: v.optional(v.object({ isRepeat: v.boolean() })),
});

export class RoleEffects implements TrackedRole {
  readonly options: RoleEffectsOptions;
  readonly device: Effects;
  /** The role's end is on the ledger, so it never resumes. */
  isFinal = false;
  undoer: Undoer | undefined;
  /** Set if the protocol has commit points. */
  finality: Finality | undefined;
  readonly counts: Counts;
  readonly #effects = new Map<string, Effect>();
  /** Actions with an `undo` that are journalled as begun, but did not start. */
  readonly #void = new Set<string>();
  /** Orphans, unless a commit point that is still awaited makes them final. */
  readonly #held = new Map<ActionCall, Orphan>();
  #mayHold = true;
  #hasFailedLater = false;
  /** Actions in a race that are journalled as begun, and have yet to start. */
  readonly #intended = new Map<string, ActionCall>();
  /** The actions whose blocks have lost, each with its block's key. */
  readonly #lost = new Map<string, string>();
  #hasHandlerFailed = false;
  #end: RoleEnd | undefined;
  /** Reports and writes in progress. */
  #tasks = 0;
  #save: "running" | "abandoned" | "done" | undefined;
  #wasSaveCutOff = false;
  #isReviewing = false;

  constructor(device: Effects, options: RoleEffectsOptions) {
    [this.device, this.options] = [device, options];
    const { journal, off } = options;
    this.counts = new Counts(journal, device.followCount, () => {
      if (off?.aborted !== true) this.review();
    });
    this.counts.add(LATER_STEPS);
    for (const name of journal.keys) {
      const entry = journal.recovered(name) ?? REPORTED;
      if (!name.startsWith(PREFIX) || entry === REPORTED) continue;
      const key = name.slice(PREFIX.length);
      this.counts.add(key);
      const cause = journal.recovered(DISCARDED + key) ?? "1";
      if (cause !== "1") this.#lost.set(key, cause);
      const kept = keptAnswer(journal, key);
      const { threw, ...call } = v.parse(entryShape, JSON.parse(entry));
      const unanswered: ActionEnd = threw
        ? { status: "threw", error: keptError(journal, key) }
        : { status: "unknown" };
      this.#effects.set(key, {
        call: { key, ...call },
        end: kept === undefined ? unanswered : { status: "answered", ...kept },
        isRepeat: threw?.isRepeat ?? true,
        isJournalled: true,
        wasDiscarded: journal.recovered(DISCARDED + key) !== undefined,
      });
    }
    for (const each of device.rolesOf(options.session.id, options.role))
      if (each.isDone && each.hasUndo) device.drop(each);
    device.roles.add(this);
  }

  /** `onOrphan` failed or steps are not undone yet, so the journal stays for the next start. */
  get isUnhandled(): boolean {
    return this.#hasHandlerFailed || this.hasUndo;
  }

  /** Whether there is a step that may have to be undone. */
  get hasUndo(): boolean {
    const { isPending, isUnfinished } = this.undoer ?? {};
    return isPending === true || isUnfinished === true || this.undoable.length > 0;
  }

  /** Whether a journal from before a restart has such a step, whose answer is in no result. */
  get isLeftToUndo(): boolean {
    return this.undoable.some(({ usedBy }) => usedBy === undefined);
  }

  /** Whether an action with an `undo` is running. */
  get isActing(): boolean {
    return this.undoable.some(({ end }) => end === undefined);
  }

  get hasResult(): boolean {
    return this.#end === "completed" || this.#save === "done";
  }

  get isSaving(): boolean {
    return this.#save === "running";
  }

  get hasStopped(): boolean {
    return this.#end !== undefined;
  }

  /** The steps with an `undo` that the role still holds. */
  get undoable(): readonly Effect[] {
    return [...this.#effects.values()].filter(({ call }) => call.undo !== undefined);
  }

  get isBusy(): boolean {
    const isOpen = [...this.#effects.values()].some(({ isJournalled }) => !isJournalled);
    if (this.#held.size > 0 && this.finality?.isBusy === true) return true;
    return isOpen || this.#tasks > 0 || this.#save === "running" || this.undoer?.isBusy === true;
  }

  /** Whether a peer's records must still show if a step is an orphan. */
  get awaitsRecords(): boolean {
    return this.counts.open.size > 0 || this.#held.size > 0;
  }

  /** The role has stopped, and nothing is left to report. */
  get isDone(): boolean {
    const isPending = this.undoer?.isPending === true || this.awaitsRecords;
    return this.hasStopped && !this.isBusy && !isPending;
  }

  /** Call before the journal's last flush before the action. */
  intend({ key, ...call }: ActionCall, site: Site): void {
    if (call.undo !== undefined) {
      this.undoer?.intend(key, site);
      if (!this.#effects.has(key)) this.#void.add(key);
    }
    if (call.blocks && !this.#effects.has(key)) this.#intended.set(key, { key, ...call });
    this.options.journal.record(PREFIX + key, JSON.stringify(call));
  }

  began(call: ActionCall): void {
    this.device.hasBegun = true;
    this.#intended.delete(call.key);
    this.#effects.set(call.key, { call, isRepeat: this.#isRepeat(call) });
  }

  /** The action threw, and waits for its next attempt. If that never starts, it is an orphan. */
  failed(call: ActionCall, error: unknown): void {
    const { key, ...entry } = call;
    const isRepeat = this.#isRepeat(call);
    this.#void.delete(key);
    this.#effects.set(key, { call, end: { status: "threw", error }, isRepeat, isJournalled: true });
    this.options.journal.record(PREFIX + key, JSON.stringify({ ...entry, threw: { isRepeat } }));
    this.review();
  }

  #isRepeat({ key }: ActionCall): boolean {
    return this.#effects.get(key)?.isRepeat === true;
  }

  /**
   * The action ended while it was awaited. If it threw, the role fails with its error. That is report enough, unless a
   * run before a restart may have succeeded.
   */
  ended(call: ActionCall, end: ActionEnd): void {
    const { key } = call;
    this.#void.delete(key);
    if (end.status === "answered" || this.#isRepeat(call)) this.#effects.set(key, { call, end });
    else {
      this.#effects.delete(key);
      // The role continues if the step is in an optional call. A restart must not take the action for one that it cut off.
      this.#write((journal) => journal.record(PREFIX + key, REPORTED));
    }
    this.review();
  }

  /** Call before a payload's wire form is journalled. */
  answered(key: string, answer: unknown): void {
    keepAnswer(this.options.journal, key, answer);
    this.undoer?.answered(key);
  }

  /** The role continues with the journalled answer, in the first of these sessions. */
  used(key: string, usedBy: readonly string[]): void {
    const effect = this.#effects.get(key);
    this.device.hasNewAnswer ||= this.options.journal.recovered(key) === undefined;
    if (effect !== undefined) this.#effects.set(key, { ...effect, usedBy, isJournalled: true });
    this.review();
  }

  /** The role continues without the result of this nested session. The session's records decide on the steps with an `undo`. */
  discard(session: string): void {
    for (const [key, effect] of this.#effects) {
      if (effect.usedBy?.includes(session) !== true || effect.call.undo !== undefined) continue;
      effect.isDiscarded = true;
      this.options.journal.record(DISCARDED + key, "1");
    }
  }

  /** A block has lost its race, so its steps are undone or reported. Returns whether some wait for a running action. */
  lose(block: BlockId): boolean {
    const name = lostKey(block);
    const isInside = ({ blocks = [] }: ActionCall): boolean =>
      blocks.some((each) => lostKey(each) === name);
    for (const [key, call] of this.#intended) if (isInside(call)) this.drop(key);
    for (const [key, { usedBy: _, ...effect }] of this.#effects) {
      if (!isInside(effect.call)) continue;
      this.#effects.set(key, { ...effect, wasDiscarded: true });
      this.#lost.set(key, name);
      this.options.journal.record(DISCARDED + key, name);
    }
    this.review();
    return this.#lost.size > 0;
  }

  /** The steps of lost blocks no longer wait for running actions. Those are undone when they answer. */
  releaseLost(): void {
    for (const key of this.#lost.keys())
      if (this.#effects.get(key)?.end === undefined) this.#lost.delete(key);
    this.review();
  }

  /** A running action is undone before the earlier steps of its block. */
  #reviewLost(): void {
    this.#isReviewing = true;
    const isRunning = (key: string): boolean =>
      this.#effects.get(key)?.call.undo !== undefined && this.#effects.get(key)?.end === undefined;
    const busy = new Set([...this.#lost].flatMap(([key, block]) => (isRunning(key) ? block : [])));
    for (const [key, block] of [...this.#lost].toReversed()) {
      if (busy.has(block)) continue;
      const { call, end } = this.#effects.get(key) ?? {};
      this.#lost.delete(key);
      if (call !== undefined && end !== undefined) this.release(call, end);
    }
    this.#isReviewing = false;
  }

  /** The step has ended without its action. If a restart cut that off, no late answer will come to settle it. */
  skipped(key: string): void {
    const { call, end } = this.#effects.get(key) ?? {};
    if (call === undefined || end === undefined || end.status === "threw") return;
    if (this.options.journal.recovered(key) === undefined) this.release(call, end);
  }

  /** Undoes or reports a step while the role continues. */
  release(call: ActionCall, end: ActionEnd): void {
    this.#effects.delete(call.key);
    this.#report(call, end, true, "unused");
  }

  /** The actions that the role still follows, by their journal keys. */
  get all(): ReadonlyMap<string, Effect> {
    return this.#effects;
  }

  /** The action is never reported. This is durable after the journal's next flush. */
  drop(key: string): void {
    this.#intended.delete(key);
    this.#effects.delete(key);
    this.options.journal.record(PREFIX + key, REPORTED);
  }

  /** An action ended when it was no longer awaited. */
  late(call: ActionCall, end: ActionEnd, once: boolean): void {
    // An action that resumes usually throws only because its signal fired.
    const isNews = end.status === "answered" || (once && !this.#resumes);
    if (once) this.#effects.delete(call.key);
    this.#void.delete(call.key);
    if (once && this.isFinal && end.status === "answered") this.#keep(call, end.answer);
    if (isNews) this.#report(call, end, once, "unused");
    this.review();
  }

  /** Follows the role's `save`. If that succeeds, the effects are in a result, whatever happens to the role. */
  saving(saved: Awaitable<void>): Awaitable<void> {
    const finish = (save?: "done"): void => {
      this.#save = save;
      this.review();
    };
    this.#save = isPromise(saved) ? "running" : undefined;
    if (isPromise(saved))
      void saved.then(
        () => finish("done"),
        () => finish(),
      );
    return saved;
  }

  /** @param isRecorded whether the role's end is on the ledger */
  end(end: RoleEnd, isRecorded: boolean): void {
    [this.#end, this.isFinal] = [end, isRecorded];
    for (const key of this.#void)
      if (isRecorded && !this.#effects.has(key))
        this.options.journal.record(PREFIX + key, REPORTED);
    this.review();
  }

  /** For a role that completed before a restart: its result had the journalled answers. */
  assumeUsed(): void {
    for (const [key, effect] of this.#effects) {
      const isSettled = (this.options.journal.recovered(UNSETTLED + key) ?? "") === "";
      // An answer that came too late has no entry under the action's own key.
      const wasAwaited = this.options.journal.recovered(key) !== undefined;
      if (wasAwaited && effect.wasDiscarded !== true && isSettled) effect.usedBy = [];
    }
  }

  abandon(): void {
    if (this.#save === "running") [this.#save, this.#wasSaveCutOff] = ["abandoned", true];
    this.reportRunning();
    this.undoer?.abandon();
    this.#mayHold &&= this.device.keepsJournals;
    this.review();
  }

  reportRunning(): void {
    for (const effect of this.#effects.values()) {
      if (effect.end !== undefined || effect.isAbandoned) continue;
      effect.isAbandoned = true;
      this.#report(effect.call, { status: "unknown" }, true, "running");
    }
  }

  isCommitted(key: string): boolean {
    return this.finality?.isFinal(key) === true;
  }

  /** Reports the steps that still wait for a commit point. */
  endHolding(): void {
    this.#mayHold = false;
    this.review();
  }

  /** Forgets the final steps. An optional message or call must count first. */
  dropCommitted(): void {
    for (const [key, { isDiscarded, wasDiscarded }] of this.#effects) {
      if (!this.isCommitted(key) || (isDiscarded ?? wasDiscarded) === true) continue;
      if (!this.counts.open.has(key) && !this.#isUnsettled(key)) this.drop(key);
    }
  }

  #isUnsettled(key: string): boolean {
    return (
      this.undoer?.isUnsettled(key) ??
      (this.options.journal.recovered(UNSETTLED + key) ?? "") !== ""
    );
  }

  #reviewHeld(finality: Finality): void {
    for (const [call, orphan] of this.#held) {
      if (this.#mayHold && !this.device.isLedgerFinal && finality.missing(call.key).length > 0)
        continue;
      this.#held.delete(call);
      if (this.isCommitted(call.key)) this.#write(() => this.drop(call.key));
      else this.tell(call, orphan);
    }
    if (this.#held.size === 0) return;
    const { session, role } = this.options;
    finality.hold(() => {
      const missing = new Set([...this.#held.keys()].flatMap(({ key }) => finality.missing(key)));
      return { session, role, steps: [...this.#held.values()], missing: [...missing] };
    });
  }

  /** The step is undone, or kept for good. */
  forget(key: string): Task<void> {
    this.options.journal.record(PREFIX + key, REPORTED);
    return this.options.journal.flush();
  }

  get #resumes(): boolean {
    return this.#resumesAfter(this.#end);
  }

  #resumesAfter(end: RoleEnd | undefined): boolean {
    return end !== undefined && !this.isFinal && this.device.keepsJournals;
  }

  /** Once the role has stopped, reports the finished actions that neither a result nor a later run accounts for. */
  review(): void {
    // Each report asks for a review, which would nest as deep as there are effects.
    if (this.#isReviewing) return;
    if (this.#lost.size > 0 && !this.hasStopped) this.#reviewLost();
    if (this.counts.open.size > 0) this.#reviewCounts();
    if (this.finality !== undefined) this.dropCommitted();
    if (this.#end !== undefined && this.#save !== "running") {
      this.#isReviewing = true;
      const isPaused = this.#end === "interrupted" && this.#resumes;
      for (const [key, effect] of this.#effects) {
        const { call, end, usedBy, isJournalled, isDiscarded, wasDiscarded } = effect;
        if (end === undefined || this.counts.open.has(key)) continue;
        if (usedBy !== undefined && !isDiscarded && this.counts.open.has(LATER_STEPS)) continue;
        this.#effects.delete(key);
        const isUsed = usedBy !== undefined && this.undoer?.isUnsettled(key) !== true;
        const isKept = isPaused ? isJournalled === true : this.hasResult && isUsed;
        const isUnused =
          isDiscarded ??
          (wasDiscarded === true || this.#end === "completed" || this.#wasNeverUsed(effect));
        if (!isKept || isDiscarded) this.#report(call, end, true, isUnused ? "unused" : undefined);
        else if (this.#hasFailedLater) this.#report(call, end, true);
      }
      if (this.finality !== undefined) this.#reviewHeld(this.finality);
      this.#isReviewing = false;
    }
    if (this.finality !== undefined && this.isDone) this.finality.close();
    if (this.isDone && !this.isFinal) this.device.roles.delete(this);
    this.undoer?.changed();
    this.device.changes.notify();
  }

  /** Whether a run before a restart began the action, and the role ended without its answer. No result can hold it then. */
  #wasNeverUsed({ call, usedBy, isJournalled }: Effect): boolean {
    const isAwaited =
      usedBy !== undefined || this.options.journal.recovered(call.key) !== undefined;
    return this.isFinal && isJournalled === true && !isAwaited;
  }

  /** Reports the messages that nobody has counted. Those of a role that has stopped without a result share its fate. */
  #reviewCounts(): void {
    this.#isReviewing = true;
    this.#reviewLaterSteps();
    for (const [key, count] of this.counts.open) {
      if (key === LATER_STEPS) continue;
      const { call, end, usedBy, isDiscarded } = this.#effects.get(key) ?? {};
      const isCommitted = this.isCommitted(key);
      const isUsed =
        (isCommitted || (usedBy !== undefined && !this.#hasFailedLater)) && !isDiscarded;
      const stands = isUsed && (this.hasResult || isCommitted) && this.isFinal;
      const isLeft = this.hasStopped && this.#save !== "running" && !stands;
      // A later run must still find the message, in case it does not count.
      if (isLeft && isCommitted && this.#resumes) this.#effects.delete(key);
      const isCounted = isUsed && !isLeft ? count.isCounted() : undefined;
      if (call === undefined || isLeft || isCounted !== undefined || this.device.isLedgerFinal)
        this.counts.close(key);
      if (isCounted === false && call !== undefined && end !== undefined) this.release(call, end);
    }
    this.#isReviewing = false;
  }

  #reviewLaterSteps(): void {
    const count = this.counts.open.get(LATER_STEPS);
    if (count === undefined || !this.hasStopped) return;
    const isKept = this.#end !== "completed" || count.isCounted();
    this.#hasFailedLater = isKept === false;
    if (isKept !== undefined || this.device.isLedgerFinal) this.counts.close(LATER_STEPS);
  }

  /** @param state `unused` if no result can hold the answer, and `running` if the action may still give one */
  #report(call: ActionCall, end: ActionEnd, once: boolean, state?: "unused" | "running"): void {
    const { session, role } = this.options;
    const { step, idempotencyKey } = call;
    const isRunning = state === "running";
    // The next start finishes a running action, and undoes it.
    const resumes =
      (isRunning && call.undo !== undefined && this.device.keepsJournals) ||
      this.#resumesAfter(this.#end ?? (isRunning ? "interrupted" : undefined));
    const orphan = withSecrets(
      { session, role, step, idempotencyKey, once, resumes, ...end },
      call.secrets,
    );
    const isUnused = state === "unused";
    // A `save` that was cut off may still succeed, and a role that resumes may still use its answer.
    const isUndone = !(this.#wasSaveCutOff || resumes || isRunning || end.status === "threw");
    if (isUndone && this.undoer?.take({ call, orphan, isUnused }) === true) return;
    const mayBeFinal = isUndone && !isUnused && (this.finality?.missing(call.key).length ?? 0) > 0;
    if (mayBeFinal) this.#held.set(call, orphan);
    else this.tell(call, orphan, isRunning);
  }

  /** For what a user's function has returned, if `close` waits for it. */
  follow<Value>(returned: Awaitable<Value>): Awaitable<Value> {
    return this.device.callbacks.follow(this.options.session.id, returned);
  }

  /** Gives the orphan to `onOrphan`. */
  tell({ key }: ActionCall, orphan: Orphan, isRunning = false): void {
    const { options } = this.device;
    const { onOrphan = options.onOrphan } = this.options;
    const isFinal = orphan.once && !orphan.resumes;
    const report = (): Awaitable<boolean> =>
      this.follow(reportOrphan(orphan, { ...options, onOrphan }));
    // Nothing is undone for an end that a crash could still take back.
    const stored = isFinal ? this.device.hosting.flush?.() : undefined;
    this.#track(
      andThen(stored?.then(report, () => false) ?? report(), (isHandled) => {
        this.#hasHandlerFailed ||= orphan.once && !isHandled;
        if (isFinal && isHandled && !isRunning)
          this.#write((journal) => journal.record(PREFIX + key, REPORTED));
      }),
    );
  }

  /** Journals an answer that came after the role's end, in case it has to be reported again. */
  #keep({ key }: ActionCall, answer: unknown): void {
    this.#write((journal) => keepAnswer(journal, key, answer));
  }

  /** If this fails, a later report is a repetition, or says "unknown". */
  #write(record: (journal: Journal) => void): void {
    const { journal, off } = this.options;
    if (off?.aborted === true) return;
    record(journal);
    this.#track(drive(journal.flush()).catch(() => undefined));
  }

  #track(work: Awaitable<void>): void {
    this.#tasks += 1;
    void andThen(work, () => {
      this.#tasks -= 1;
      this.review();
    });
  }
}
