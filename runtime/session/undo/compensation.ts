/** Undoes a role's finished steps, the latest first, once the session's records say so. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import {
  Notifier,
  abortWatch,
  answerOf,
  callAuthor,
  stored,
  tellError,
  waitFor,
} from "../bridge/runtime.ts";
import type { Task } from "../../task.ts";
import type { Watch } from "../../wait/watch.ts";
import type { Finishing } from "../finish/complete.ts";
import type { Orphan } from "../journal/orphan.ts";
import type { Site, Undoable, Undoer } from "../journal/undo.ts";
import { hasEnded, outlookOf, requiredRoles, serverDecision, serverRoles } from "./decision.ts";
import type { Decision } from "./decision.ts";
import { completedElsewhere, inDoubt, undoFailed } from "./reports.ts";
import { Sites } from "./sites.ts";
import type { UndoableStep } from "./steps.ts";

const DECISION = "undo decision";
/** Seconds: for peers to answer an abort, for a running action to answer, and the longest pause between attempts. */
const [ANSWER_WITHIN, ACTION_WITHIN, MAX_PAUSE] = [2, 30, 3600];
/** Seconds: for the decision to reach a web client, and for an `undo` to answer. */
const [SERVER_WITHIN, UNDO_WITHIN] = [10, 600];
/** For a device that does not stay open. The pauses between them double from a second. */
const ATTEMPTS = 3;

export interface CompensationOptions {
  readonly off?: AbortSignal | undefined;
  /** Epochs after which a simulated role stops waiting for the decision. */
  readonly maxDoubt?: number | undefined;
}

export class Compensation implements Undoer {
  isBusy = false;
  /** An `undo` has failed too often, or a simulated role is still in doubt. */
  isUnfinished = false;
  /** Why steps of a failed role were not undone. A simulated role ends with it. */
  remark: ProtocolError | undefined;
  readonly #role: Finishing;
  readonly #steps: ReadonlyMap<string, UndoableStep>;
  readonly #options: CompensationOptions;
  readonly #sites: Sites;
  readonly #queue = new Map<string, Undoable>();
  readonly #changes = new Notifier();
  #decision: Decision | undefined;
  #isAbandoned = false;
  #isStopped = false;

  constructor(
    role: Finishing,
    steps: ReadonlyMap<string, UndoableStep>,
    options: CompensationOptions,
  ) {
    [this.#role, this.#steps, this.#options] = [role, steps, options];
    this.#sites = new Sites(role.env);
    const decided = role.env.secret.journal.recovered(DECISION);
    if (decided === "keep" || decided === "undo") this.#decision = decided;
  }

  get isPending(): boolean {
    return this.#queue.size > 0;
  }

  /** The role is a server's or a client's, whose host does not keep a session for long after its end. */
  get #isHosted(): boolean {
    return this.#role.env.effects.device.options.server !== undefined;
  }

  intend(key: string, site: Site): void {
    this.#sites.add(key, site);
  }

  answered(key: string, answer: unknown): void {
    if (this.#sites.has(key)) this.#sites.keepAnswer(key, answer);
  }

  take(undoable: Undoable): boolean {
    const { key, undo } = undoable.call;
    if (!this.#steps.has(String(undo)) || !this.#sites.has(key) || this.#isAbandoned) return false;
    if (this.#isStopped) return (this.isUnfinished = true);
    this.#queue.set(key, undoable);
    this.#setBusy(true);
    return true;
  }

  changed(): void {
    this.#changes.notify();
  }

  abandon(): void {
    this.#isAbandoned = this.#role.env.effects.device.options.isVolatile === true;
    if (!this.#isAbandoned) return;
    for (const key of this.#queue.keys()) this.#pass(key);
  }

  /** Runs until the role has stopped and nothing is left to undo. */
  *work(): Task<void> {
    const { effects } = this.#role.env;
    // A simulated session does not stay for an action that never answers.
    const isOver = (): boolean =>
      effects.hasStopped && (!effects.isActing || this.#options.maxDoubt !== undefined);
    try {
      for (;;) {
        if (effects.hasStopped && effects.isActing)
          yield* this.#wait(() => !effects.isActing, this.#after(ACTION_WITHIN));
        while (this.isPending) if (!(yield* this.#next())) return;
        this.#setBusy(false);
        if (isOver()) return;
        const { hasStopped } = effects;
        yield* this.#idle(() => this.isPending || isOver() || hasStopped !== effects.hasStopped);
      }
    } finally {
      this.#isStopped = true;
      this.isUnfinished ||= this.isPending;
      this.#queue.clear();
      this.#setBusy(false);
    }
  }

  /** Handles the latest step in the queue. Returns false if the rest must wait for the next start. */
  *#next(): Task<boolean> {
    const { effects, secret } = this.#role.env;
    const isUndecided = [...this.#queue.values()].every(({ isUnused }) => !isUnused);
    if (isUndecided)
      this.#decision ??= yield* this.#isHosted ? this.#decideOnWeb() : this.#decide();
    if (this.remark?.reason === "InDoubt") return false;
    const isOpen = this.#decision === undefined;
    const ready = new Map([...this.#queue].filter(([, { isUnused }]) => isUnused || !isOpen));
    const undoable = this.#queue.get(this.#sites.latest(ready) ?? "");
    if (undoable === undefined) return true;
    this.#setBusy(true);
    // Nothing is undone for an end that a crash could still take back.
    if (this.#decision !== undefined) secret.journal.record(DECISION, this.#decision);
    yield* secret.journal.flush();
    yield* stored(effects.device.stored());
    const { key } = undoable.call;
    if (this.#isKept(undoable)) this.#tell((this.remark = completedElsewhere(undoable.orphan)));
    else if (!(yield* this.#undo(undoable))) return !this.#giveUp(key);
    if (this.#queue.has(key)) yield* effects.forget(key);
    this.#queue.delete(key);
    return true;
  }

  /** A role that the session went on without undoes what no peer has heard of. */
  #isKept({ isUnused, call }: Undoable): boolean {
    if (isUnused || this.#decision !== "keep") return false;
    const isRequired = requiredRoles(this.#role).includes(this.#role.env.script.role);
    return isRequired || this.#sites.isPublished(call.key);
  }

  /** A client's connection ends soon after its role. If no decision has come by then, its steps go to `onOrphan`. */
  *#decideOnWeb(): Task<Decision | undefined> {
    const role = this.#role;
    if (role.env.device.id === role.env.effects.device.options.server) return "undo";
    const hasServer = serverRoles(role).length > 0;
    const known = (): Decision | undefined =>
      hasServer ? serverDecision(role) : outlookOf(role).decision;
    yield* this.#wait(() => known() !== undefined, this.#after(SERVER_WITHIN));
    const decision = known() ?? (outlookOf(role).decision === "undo" ? "undo" : undefined);
    if (decision === undefined)
      for (const [key, { isUnused }] of this.#queue) if (!isUnused) this.#pass(key);
    return decision;
  }

  /** `undefined` if a step has arrived meanwhile that needs no decision. */
  *#decide(): Task<Decision | undefined> {
    const { env } = this.#role;
    const { maxDoubt = Infinity } = this.#options;
    let chosen: Decision | undefined;
    const decision = (): Decision | undefined => outlookOf(this.#role).decision ?? chosen;
    const isOver = (): boolean =>
      decision() !== undefined || [...this.#queue.values()].some(({ isUnused }) => isUnused);
    if (isOver()) return decision();
    this.#setBusy(false);
    yield* env.secret.journal.flush();
    if (yield* this.#wait(isOver, this.#after(ANSWER_WITHIN))) return decision();
    const open = outlookOf(this.#role).deciders.filter((each) => !hasEnded(each));
    const error = inDoubt({
      session: env.session,
      role: env.script.role,
      steps: [...this.#queue.values()].map(({ orphan }) => orphan),
      missing: [...new Set(open.map(({ device }) => device))],
      settle: (given) => {
        if (!["keep", "undo"].includes(given)) throw new TypeError('settle takes "keep" or "undo"');
        chosen ??= given;
        this.changed();
      },
    });
    this.#tell(error);
    if (!(yield* this.#wait(isOver, env.time.epoch() + maxDoubt))) this.remark = error;
    return decision();
  }

  /** Returns false if it has failed too often. */
  *#undo({ call: { key, undo: name }, orphan: known }: Undoable): Task<boolean> {
    const step = this.#steps.get(String(name));
    if (step === undefined) return true;
    const orphan = yield* this.#answered(key, step, known);
    if (orphan.status !== "answered") {
      this.#pass(key, orphan);
      return true;
    }
    const { isVolatile } = this.#role.env.effects.device.options;
    const isEndless = this.#options.off !== undefined && !this.#isHosted;
    for (let attempt = 1; this.#queue.has(key); attempt += 1) {
      const run = (signal: () => AbortSignal): unknown => {
        const context = this.#sites.contextAt(key, signal, { [orphan.step]: orphan.answer });
        return callAuthor(step.undo, context, orphan);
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
      const isLast = !isEndless && attempt >= ATTEMPTS;
      const cause = end.status === "threw" ? end.error : end.over;
      this.#tell(undoFailed(orphan, cause, !isLast || isVolatile !== true));
      if (isLast) return false;
      // A host forgets a session that is not busy, but a device that closes must not wait for the next attempt.
      this.#setBusy(this.#isHosted);
      const pause = this.#after(Math.min(2 ** (attempt - 1), MAX_PAUSE));
      yield* this.#wait(() => !this.#queue.has(key), pause);
      this.#setBusy(true);
    }
    return true;
  }

  /** An action that a crash cut off is finished under the same idempotency key, because `undo` needs its answer. */
  *#answered(key: string, { action }: UndoableStep, orphan: Orphan): Task<Orphan> {
    const kept = this.#sites.answerAt(key);
    if (kept !== undefined && orphan.status !== "threw")
      return { ...orphan, status: "answered", ...kept };
    if (orphan.status !== "unknown") return orphan;
    const end = yield* answerOf(
      (signal) => callAuthor(action, this.#sites.contextAt(key, signal, {})),
      this.#watch(orphan.step),
    );
    if (end.status !== "answered") return end.status === "threw" ? { ...orphan, ...end } : orphan;
    this.#sites.keepAnswer(key, end.answer);
    yield* this.#role.env.secret.journal.flush();
    return { ...orphan, ...end };
  }

  /** Returns whether the journal keeps this step and the earlier ones for the next start. */
  #giveUp(key: string): boolean {
    const { effects } = this.#role.env;
    const isKept = effects.device.options.isVolatile !== true;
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
    return time.epoch() + Math.ceil((seconds * 1000) / (time.epochMs ?? 1000));
  }

  /** Never ends by itself. Of the role's signals, only the device's shutdown still applies. */
  #watch(label: string): Watch<never, never> {
    const { off } = this.#options;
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
