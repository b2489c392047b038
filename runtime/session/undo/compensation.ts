/** Undoes a role's finished steps, the latest first, once the session's records say so. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import { stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { backoff } from "../../time/backoff.ts";
import { epochsIn } from "../../time/durations.ts";
import { Notifier } from "../../time/notifier.ts";
import { abortWatch } from "../../wait/aborts.ts";
import { answerOf } from "../../wait/user-function.ts";
import { waitFor } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Finishing } from "../finish/complete.ts";
import { isServer, serverState } from "../finish/served.ts";
import { keepAnswer } from "../journal/answers.ts";
import type { Doubt } from "../journal/doubt.ts";
import { ACTION_WITHIN } from "../journal/effects.ts";
import { tellError } from "../journal/orphan.ts";
import { loggableOrphan, withSecrets } from "../journal/orphan.ts";
import type { Orphan } from "../journal/orphan.ts";
import { actionOf } from "../journal/undo.ts";
import type { Site, Undoable, Undoer } from "../journal/undo.ts";
import { Conditions } from "./conditions.ts";
import { Verdicts } from "./verdicts.ts";
import {
  ANSWER_WITHIN,
  SERVER_WITHIN,
  completedElsewhere,
  inDoubt,
  undecided,
  undoFailed,
  unsettled,
} from "./reports.ts";
import { Sites } from "./sites.ts";
import type { UndoableStep } from "./steps.ts";

/** Seconds: the longest pause between attempts. */
const MAX_PAUSE = 3600;
/** Seconds: for an `undo` or a repeated action to answer, and for a server that shuts down to undo. */
const [UNDO_WITHIN, SHUTDOWN_WITHIN] = [600, 1];

export class Compensation implements Undoer {
  isBusy = false;
  /** An `undo` has failed too often, or a simulated role is still in doubt. */
  isUnfinished = false;
  /** Why steps of a failed role were not undone. A simulated role ends with it. */
  remark: ProtocolError | undefined;
  readonly #role: Finishing;
  readonly #steps: ReadonlyMap<string, UndoableStep>;
  readonly #off: AbortSignal | undefined;
  readonly #sites: Sites;
  readonly #queue = new Map<string, Undoable>();
  /** The queue's steps, oldest first. It is sorted again after the queue has grown. */
  #sorted: Undoable[] | undefined;
  /** Steps that only the server's record can decide: a client has no connection, or a member's lead repeats its `save`. */
  readonly #leftToServer = new Set<string>();
  readonly #changes = new Notifier();
  readonly #conditions: Conditions;
  readonly #verdicts: Verdicts;
  /** Set while a server that shuts down still undoes. */
  #cancelShutdown: (() => void) | undefined;
  #isAbandoned = false;
  #isStopped = false;

  constructor(
    role: Finishing,
    steps: ReadonlyMap<string, UndoableStep>,
    off: AbortSignal | undefined,
  ) {
    this.#role = role;
    this.#steps = steps;
    this.#off = off;
    this.#sites = new Sites(role.env);
    this.#conditions = new Conditions(role, this.#sites, () => this.changed());
    this.#verdicts = new Verdicts(role, this.#sites, this.#conditions);
  }

  get isPending(): boolean {
    return this.#queue.size > 0;
  }

  /** The role is a server's or a client's, whose host does not keep a session for long after its end. */
  get #isHosted(): boolean {
    return this.#role.env.hosting.rule.decider === "server";
  }

  /** For a member on the server whose lead has not ended: the signal of that end. */
  get #playingLead(): AbortSignal | undefined {
    const { rule } = this.#role.env.hosting;
    return rule.decider === "server" && rule.leadEnd?.aborted === false ? rule.leadEnd : undefined;
  }

  intend(key: string, site: Site): void {
    this.#sites.add(key, site);
    this.#conditions.add(key, site);
  }

  answered(key: string): void {
    if (!this.#sites.has(key)) return;
    this.#conditions.request(key, this.#sites.at(key).session);
  }

  isUnsettled(key: string): boolean {
    return this.#conditions.isUnsettled(key);
  }

  take(undoable: Undoable): boolean {
    const { key, undo } = undoable.call;
    const server =
      undoable.isUnused || this.#verdicts.isDecided ? undefined : serverState(this.#role.env);
    if (server === "unknown" && this.#playingLead === undefined) return false;
    if (server === "unknown" || server === "reconnecting") this.#leftToServer.add(key);
    if (!this.#steps.has(String(undo)) || !this.#sites.has(key) || this.#isAbandoned) return false;
    if (this.#isStopped) return (this.isUnfinished = true);
    // A peer may have used a step of an optional call that failed here.
    const isShared = this.#role.env.effects.hasStopped && this.#conditions.has(key);
    const isUnused = undoable.isUnused && (!isShared || this.#conditions.isUnsent(key));
    this.#queue.set(key, { ...undoable, isUnused });
    this.#sorted = undefined;
    this.#setBusy(true);
    return true;
  }

  prune(isOld: (key: string) => boolean): (key: string) => boolean {
    const { all } = this.#role.env.effects;
    const values = this.#sites.prune((key) => !all.has(key) && !this.#queue.has(key) && isOld(key));
    const calls = this.#conditions.prune(isOld);
    return (key) => values.has(key) || calls.has(key) || this.#sites.has(actionOf(key));
  }

  changed(): void {
    this.#changes.notify();
  }

  abandon(): void {
    const { effects, time } = this.#role.env;
    if (effects.device.keepsJournals || this.#isStopped) return;
    const stop = (): void => {
      this.#isAbandoned = true;
      for (const key of this.#queue.keys()) this.#pass(key);
    };
    if (!isServer(this.#role.env)) return stop();
    this.#cancelShutdown ??= time.at(this.#after(SHUTDOWN_WITHIN), stop);
    this.changed();
  }

  /** Runs until the role has stopped and nothing is left to undo. */
  *work(): Task<void> {
    const { effects, hosting } = this.#role.env;
    // A simulated session does not stay for an action that never answers.
    const isOver = (): boolean =>
      effects.hasStopped && (!effects.isActing || hosting.settings.maxDoubt !== undefined);
    try {
      for (;;) {
        const isQuiet = (): boolean => !effects.isActing || this.#cancelShutdown !== undefined;
        if (effects.hasStopped && !isQuiet())
          yield* this.#wait(isQuiet, this.#after(ACTION_WITHIN));
        this.#settleEarly();
        while (this.isPending) if (!(yield* this.#next())) return;
        this.#setBusy(false);
        if (isOver()) return;
        const { hasStopped } = effects;
        const hasWork = (): boolean => this.isPending || this.#verdicts.early().length > 0;
        yield* this.#idle(() => hasWork() || isOver() || hasStopped !== effects.hasStopped);
      }
    } finally {
      this.#isStopped = true;
      this.#conditions.close();
      this.#cancelShutdown?.();
      this.isUnfinished ||= this.isPending;
      this.#queue.clear();
      this.#setBusy(false);
    }
  }

  /** Settles the optional calls and messages that are decided while the role still runs. */
  #settleEarly(): void {
    const { effects, session, script } = this.#role.env;
    for (const { call, end, decision } of this.#verdicts.early()) {
      const { key, step, idempotencyKey } = call;
      this.#conditions.settle(key, decision);
      if (decision === "undo") effects.release(call, end);
      else {
        const about = withSecrets(
          { session, role: script.role, step, idempotencyKey },
          call.secrets,
        );
        this.#tellKept(key, { ...about, once: true, resumes: false, ...end });
      }
    }
  }

  #tellKept(key: string, orphan: Orphan): void {
    const [call] = this.#conditions.failedCalls(key);
    if (call !== undefined) this.#tell(completedElsewhere(orphan, call.env.session));
  }

  /** Handles the latest step that is decided. Returns false if the rest must wait for the next start. */
  *#next(): Task<boolean> {
    const { effects, secret, session } = this.#role.env;
    const undoable = this.#latestDecided();
    if (undoable === undefined) {
      for (const key of this.#queue.keys()) this.#conditions.endCalls(key);
      return yield* this.#isHosted ? this.#awaitOnWeb() : this.#await();
    }
    const { call, orphan } = undoable;
    const { key } = call;
    const decision = this.#verdicts.on(undoable).decision ?? "keep";
    const isNews = this.#conditions.isUnsettled(key);
    this.#setBusy(true);
    this.#conditions.settle(key, decision);
    // Nothing is undone for an end that a crash could still take back.
    yield* secret.journal.flush();
    yield* stored(effects.device.stored());
    if (decision === "undo") {
      if (!(yield* this.#undo(undoable))) return !this.#giveUp(key);
    } else if (!effects.hasResult && !effects.isCommitted(key))
      this.#tell((this.remark = completedElsewhere(orphan, session)));
    else if (isNews) this.#tellKept(key, orphan);
    if (this.#queue.has(key)) yield* effects.forget(key);
    this.#queue.delete(key);
    if (!effects.all.has(key)) this.#conditions.forget(key);
    return true;
  }

  #latestDecided(): Undoable | undefined {
    const rankOf = ({ call }: Undoable): number => this.#sites.rankOf(call.key);
    const isQueued = ({ call }: Undoable): boolean => this.#queue.has(call.key);
    const steps = (this.#sorted ??= [...this.#queue.values()].toSorted(
      (one, other) => rankOf(one) - rankOf(other),
    ));
    // Steps that have been undone leave the cached list, so that no call scans them again.
    steps.length = steps.findLastIndex(isQueued) + 1;
    return steps.findLast(
      (step) => isQueued(step) && this.#verdicts.on(step).decision !== undefined,
    );
  }

  /** A host does not keep a session for long after its end, so steps that are still undecided then are reported. */
  *#awaitOnWeb(): Task<boolean> {
    const isOver = (): boolean => !this.isPending || this.#latestDecided() !== undefined;
    if (this.#playingLead !== undefined) {
      yield* this.#awaitLead(this.#playingLead, isOver);
      return true;
    }
    if (yield* this.#wait(isOver, this.#after(SERVER_WITHIN))) return true;
    for (const key of this.#leftToServer) this.#pass(key);
    if (!this.isPending || this.#verdicts.decideWithoutServer()) return true;
    for (const [key, step] of this.#queue) {
      const { orphan } = step;
      if (this.#verdicts.doubtAbout([step]) !== "count") {
        this.remark = undecided(orphan);
        this.#pass(key);
      } else {
        this.#tell(unsettled(orphan));
        this.#conditions.settle(key, "keep");
        this.#queue.delete(key);
        yield* this.#role.env.effects.forget(key);
      }
    }
    return true;
  }

  /** The lead can take days, in which a stored session leaves memory. */
  *#awaitLead(end: AbortSignal, isOver: () => boolean): Task<void> {
    const wake = (): void => this.changed();
    end.addEventListener("abort", wake);
    yield* this.#role.env.secret.journal.flush();
    this.#setBusy(false);
    // A step that is queued meanwhile makes it busy again.
    yield* this.#wait(() => end.aborted || this.isBusy || isOver(), Infinity);
    end.removeEventListener("abort", wake);
    this.#setBusy(true);
  }

  /** Returns false if a simulated role stays in doubt. */
  *#await(): Task<boolean> {
    const { env } = this.#role;
    const { maxDoubt = Infinity } = env.hosting.settings;
    const isOver = (): boolean => this.#latestDecided() !== undefined;
    this.#setBusy(false);
    yield* env.secret.journal.flush();
    if (yield* this.#wait(isOver, this.#after(ANSWER_WITHIN))) return true;
    const steps = [...this.#queue.values()];
    const doubt: Doubt = {
      session: env.session,
      role: env.script.role,
      steps: steps.map(({ orphan }) => orphan),
      missing: [...new Set(steps.flatMap((each) => this.#verdicts.on(each).missing))],
      settle: (given) => {
        this.#verdicts.choose(steps, given);
        this.changed();
      },
    };
    const error = inDoubt(doubt, this.#verdicts.doubtAbout(steps));
    this.#tell(error);
    if (yield* this.#wait(isOver, env.time.epoch() + maxDoubt)) return true;
    this.remark = error;
    return false;
  }

  /** Returns false if it has failed too often. */
  *#undo(undoable: Undoable): Task<boolean> {
    const { key, undo: name } = undoable.call;
    const step = this.#steps.get(String(name));
    if (step === undefined) return true;
    const orphan = yield* this.#answered(key, step, undoable.orphan);
    if (orphan.status !== "answered") {
      this.#pass(key, orphan);
      return true;
    }
    // If `undo` keeps failing, `onOrphan` needs the answer too.
    if (this.#queue.has(key)) this.#queue.set(key, { ...undoable, orphan });
    const { effects, hosting } = this.#role.env;
    for (let attempt = 1; this.#queue.has(key); attempt += 1) {
      const run = (signal: () => AbortSignal): unknown => {
        const context = this.#sites.contextAt(key, signal, { [orphan.step]: orphan.answer });
        return effects.follow(callAuthor(step.undo, context, loggableOrphan(orphan)));
      };
      const end = yield* answerOf<unknown, Error>(run, {
        ...this.#watch(orphan.step),
        deadline: this.#after(UNDO_WITHIN),
        atDeadline: () => new Error(`it did not return within ${UNDO_WITHIN} seconds`),
      });
      if (end.status === "answered") {
        this.#role.notices.tell(orphan.step, { kind: "computed", undone: true });
        break;
      }
      const isLast = attempt >= hosting.settings.undoAttempts;
      const cause = end.status === "threw" ? end.error : end.over;
      this.#tell(undoFailed(orphan, cause, !isLast || effects.device.keepsJournals));
      if (isLast) return false;
      // A host forgets a session that is not busy, but a device that closes must not wait for the next attempt.
      this.#setBusy(this.#isHosted);
      const pause = this.#after(backoff(attempt - 1, { first: 1, max: MAX_PAUSE }));
      yield* this.#wait(() => !this.#queue.has(key), pause);
      this.#setBusy(true);
    }
    return true;
  }

  /** An action that a crash cut off is finished under the same idempotency key, because `undo` needs its answer. */
  *#answered(key: string, { action }: UndoableStep, orphan: Orphan): Task<Orphan> {
    if (orphan.status !== "unknown" || this.#role.env.hosting.settings.distrustsCutOff === true)
      return orphan;
    const end = yield* answerOf(
      (signal) =>
        this.#role.env.effects.follow(callAuthor(action, this.#sites.contextAt(key, signal, {}))),
      { ...this.#watch(orphan.step), deadline: this.#after(UNDO_WITHIN), atDeadline: () => "late" },
    );
    if (end.status !== "answered") return end.status === "threw" ? { ...orphan, ...end } : orphan;
    keepAnswer(this.#role.env.secret.journal, key, end.answer);
    yield* this.#role.env.secret.journal.flush();
    return { ...orphan, ...end };
  }

  /** Returns whether the journal keeps this step and the earlier ones for the next start. */
  #giveUp(key: string): boolean {
    const { effects } = this.#role.env;
    const isKept = effects.device.keepsJournals;
    if (!isKept) this.#pass(key);
    return isKept;
  }

  /** Leaves the step to `onOrphan`. */
  #pass(key: string, orphan?: Orphan): void {
    const undoable = this.#queue.get(key);
    this.#queue.delete(key);
    if (undoable !== undefined)
      this.#role.env.effects.tell(undoable.call, orphan ?? undoable.orphan);
    this.changed();
  }

  #tell(error: ProtocolError): void {
    tellError(error, this.#role.env.effects.device.options);
  }

  #setBusy(isBusy: boolean): void {
    this.isBusy = isBusy;
    this.#role.env.effects.review();
  }

  #after(seconds: number): number {
    const { time } = this.#role.env;
    return time.epoch() + epochsIn(seconds, time);
  }

  /** Never ends by itself. Of the role's signals, only the device's shutdown still applies. */
  #watch(label: string): Watch<never, never> {
    const off = this.#off;
    const watch = abortWatch(this.#role.abort.waitAt(label));
    return { ...watch, signals: off === undefined ? [] : [off], check: () => undefined };
  }

  /** Returns whether the condition held before the deadline. */
  *#wait(condition: () => boolean, deadline: number): Task<boolean> {
    return yield* waitFor({
      ...this.#watch("undo"),
      check: () => condition() || undefined,
      deadline,
      atDeadline: () => false,
      listen: this.#changes.watch,
      // The simulator then lets the promise of a running action settle before time passes.
      ...(this.#role.env.effects.isActing && { isBusy: () => false }),
    });
  }

  /** Unlike a wait, it does not follow the ledger, and observers do not see it. */
  *#idle(condition: () => boolean): Task<void> {
    const until = (resume: () => void): void => {
      const stop = this.#changes.watch(() => {
        if (!condition()) return;
        stop();
        resume();
      });
    };
    if (!condition()) yield { until, wake: () => [] };
  }
}
