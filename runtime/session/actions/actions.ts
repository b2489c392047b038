/**
 * Calls the user's actions for a role, and journals their answers (return values), so that a replay
 * after a restart continues with the same values. An action is called until it has answered, and
 * starts only when all that it can read is stored. A `once` action is undone or reported if its
 * session fails, so its intent is journalled first. A failed action may be retried, or stall the
 * session until an operator retries it.
 *
 * An unencrypted payload is not journalled, because the ledger holds it. A payload that never
 * reached the ledger is computed again, which FROST relies on: a commitment must not outlive its
 * nonces, and those stay in memory.
 *
 * Terms:
 * - `step.open` is set for a step that can end without this device's message, such as an optional
 *   message or a quorum's `collect`.
 * - A step is *over* once no role can use its answer.
 * - A *shared computation* (`isCommon`) is a function that every device runs, without its private
 *   inputs.
 * - A step is *derived* if its answer may depend on a value that every role computes. If devices
 *   disagree on that value, the answer can differ too.
 * - A *watch* describes a wait: the condition that ends it, and its deadline.
 * - A *block* is one of the competing sequences of steps in a race.
 * - The *timeline* queues a host's work during a replay, or while it catches up with overdue
 *   timers, so that the work runs in the order in which it was due.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import type {
  InstructionResult,
  InterpreterState,
  OpenStep,
} from "../../interpreter/instruction.ts";
import { hasPassedSteps } from "../../monitor/local-types.ts";
import { attempting, drive, stored } from "../../task.ts";
import type { ActionAttempt, Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { snapshotOf } from "../../value/snapshot.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { awaitUserFunction } from "../../wait/user-function.ts";
import { endOf } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { SKIPPED } from "../journal/answers.ts";
import { noteRun } from "../journal/ran.ts";
import { replayOf } from "../journal/replay.ts";
import type { Replay } from "../journal/replay.ts";
import type { ActionCall, Site } from "../journal/effect.ts";
import type { Notices } from "../observe/notices.ts";
import { blockAt, countedName, placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { awaitBacklog } from "../role/catch-up.ts";
import { branchWritten, contributionState } from "../role/written.ts";
import { EncodedPayload, encodePayload } from "../send/payload.ts";
import { actionContext, idempotencyKeyOf, payloadCall } from "./action-context.ts";
import { withActionDeadline } from "./action-deadline.ts";
import { isAsk } from "./asking.ts";
import type { PromptHost, PromptRequest } from "./asking.ts";
import { Attempts, OVERDUE } from "./attempts.ts";
import { isMarkedOnce, kindOf, reruns } from "./call-kind.ts";
import type { CallKind } from "./call-kind.ts";
import { parseResult } from "./check-answer.ts";
import { recordAttempt, wasCutOff } from "./cut-off.ts";
import { DeviceUse } from "./device-use.ts";
import { hasAction, isForEmptyMessage } from "./empty-message.ts";
import { memberOf } from "./entropy.ts";
import { nextDate } from "./next-writes.ts";
import { rethrowUserError } from "./own-error.ts";
import { needsRerun, noteAnswered, rerunAction } from "./rerun.ts";
import type { Needs } from "./rerun.ts";
import { callOverError, isCallOver, isStepOver, needsTallies } from "./step-over.ts";
import { awaitEarlierStall } from "./step-stall.ts";
import type { Compute } from "./call-kind.ts";
import { bindContext, followed } from "./bind-action.ts";
import { effectOf, journalKey, noteEarlierRun, runOf } from "./call-records.ts";
import {
  isDecidedAlone,
  isJournalled,
  journalAnswer,
  overdueSnapshot,
  recoveredAnswer,
  requirePlain,
} from "./journalled-answers.ts";
import type { Answer } from "./journalled-answers.ts";

interface ActionsHooks {
  readonly notices: Notices;
  readonly waits: {
    /** Returns a watch that ends when the action's answer is not needed any more. */
    answerWatch(
      label: string,
      open: OpenStep | undefined,
      isWritten: boolean,
    ): Watch<unknown, unknown>;
    /** Checks whether this device's own wait for the step already has enough contributions. */
    hasQuorum(open: OpenStep): Task<boolean>;
    /** Shortens this role's own wait in a collect that the other roles have already left. */
    hurry(open: OpenStep): void;
  };
  /** The ids of the role's session and of its callers. */
  readonly sessions: readonly string[];
  /** Waits until an action may start. Throws if the session has ended. */
  readonly mayAct: (label: string, kind: CallKind) => Task<void>;
  /** Returns the options that all waits at this step share. */
  readonly waitAt: (label: string) => SessionWait;
  /** Returns the error that the role has aborted with, if any. */
  readonly failure: () => ProtocolError | undefined;
  readonly abort: (error: ProtocolError) => void;
  /** Called when an action has computed a value that all devices must agree on. */
  readonly onAgreed: (call: string, label: string, value: unknown) => void;
  /** Called just before an action with an `undo` is journalled as begun. */
  readonly prepareUndo: (key: string, site: Site) => void;
  /**
   * Called when a `once` action has returned a message's payload, so that the role can track
   * whether that message counts.
   */
  readonly onPayload: (effect: ActionCall, site: Pick<Site, "call" | "to">) => void;
  /**
   * Asks the receivers to record which messages they counted, so that a prompt can close once they
   * have a quorum without it.
   */
  readonly requestTallies: () => void;
  /** The destination of the role's prompts. */
  readonly promptHost: PromptHost;
}

/** A call whose answer the role still needs from its action. */
interface PendingCall {
  readonly step: Compute;
  readonly call: string;
  /**
   * The interpreter's state at the step. Absent if an answer from before the restart exists, and
   * the action is called only to rebuild its state.
   */
  readonly state: InterpreterState | undefined;
  /** True if the step is `open` and this device's message for it is already on the ledger. */
  readonly isWritten: boolean;
}

/**
 * Performs the `Compute` instructions of one role. `run` is the entry point. A call that has no
 * earlier answer passes through `#callWithRetries`, `#attempt`, `#startAttempt` and `#invoke`, in
 * that order.
 */
export class Actions {
  readonly #env: RoleEnv;
  readonly #hooks: ActionsHooks;
  /** The number of calls so far of each action, from which the calls are named. */
  readonly #counts = new Map<string, number>();
  /**
   * True once the action of a `local` step was skipped, so that later actions that could read its
   * value are skipped too.
   */
  #lacksLocal = false;

  constructor(env: RoleEnv, hooks: ActionsHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /**
   * Performs a `Compute` instruction: calls the action, or replays its answer.
   * @param onEffect called with the journal key of a `once` action whose answer the role continues
   * with
   */
  *run(
    given: Compute,
    state?: InterpreterState,
    onEffect?: (key: string) => void,
  ): Task<InstructionResult> {
    const { notices, onAgreed } = this.#hooks;
    const { label, firsts, isAgreed } = given;
    const call = this.#nameCall(given);
    // A call that is journalled as a side effect stays `once`, even if a deployment has removed the
    // `undo` that made it so.
    const step: Compute = this.#env.effects.all.has(journalKey(this.#env, call))
      ? { ...given, once: true }
      : given;
    const { computed, rules } = this.#env;
    if (step.writes !== undefined) computed.writing.set(label, step);
    if (isAgreed === true && rules.comparesResults) computed.beforeSharedStep(step);
    // If the role's first message of a branch is already on the ledger, the role made this choice
    // before a restart. That does not work for a choice that every role computes, where the same
    // message may follow another branch.
    const decided =
      firsts === undefined || isAgreed === true ? undefined : branchWritten(this.#env, firsts);
    let answer: Answer | undefined = { value: decided };
    try {
      if (decided === undefined) answer = yield* this.#getAnswer(step, call, state);
      else if (!isAsk(step.action)) noteEarlierRun(this.#env, step, call);
    } finally {
      this.#env.effects.endCall(journalKey(this.#env, call));
    }
    if (answer === undefined)
      return step.open === undefined
        ? { kind: "Computed", value: undefined }
        : { kind: "Overtaken" };
    if (step.once === true) {
      onEffect?.(journalKey(this.#env, call));
      this.#env.effects.used(journalKey(this.#env, call), this.#hooks.sessions);
    }
    const { value, diverged }: Answer = answer;
    if (isAgreed === true) onAgreed(call, label, value);
    // Notify observers only once the answer is durable, because they may rely on it.
    if (decided === undefined)
      this.#env.secret.journal.whenSynced(() =>
        notices.tell(label, { kind: "computed", ...(diverged !== undefined && { diverged }) }),
      );
    return { kind: "Computed", value };
  }

  /**
   * Calls an action again during a replay, although the caller already has its answer from the
   * journal.
   */
  *repeat(step: Compute, replay: Replay): Task<InstructionResult> {
    try {
      const answer = yield* this.#rerun(step, this.#nameCall(step), replay, "answer");
      return { kind: "Computed", value: answer?.value };
    } catch (error) {
      if (error instanceof ProtocolError) return { kind: "Failed", error };
      throw error;
    }
  }

  /**
   * Calls an action again during a replay, so that it can rebuild its state on `device`. Returns
   * the new answer, if the call was needed and answered in time.
   */
  *#rerun(step: Compute, call: string, replay: Replay, needs: Needs): Task<Answer | undefined> {
    const env = this.#env;
    const { label } = step;
    const use = new DeviceUse(env, label);
    const key = journalKey(this.#env, call);
    // Without a completed call, it is unknown which values the action reads, so assume that the
    // step is derived.
    if (!needsRerun(env, key, use)) return void env.computed.derived.add(label);
    // The host treats the replay as finished once all roles are idle. Prevent that, because
    // `mayAct` can leave this role idle while unread events are fetched.
    const hold = env.timeline.hold();
    try {
      yield* this.#hooks.mayAct(label, "repeatable");
    } finally {
      hold.release();
    }
    const run = bindContext(this.#env, step, call, use);
    const wait = this.#hooks.waitAt(label);
    const answer = yield* rerunAction({ env, replay, label, use }, run, wait, needs);
    if (answer === undefined) env.computed.derived.add(label);
    else noteAnswered(env, key, use, step);
    return answer;
  }

  /**
   * Names a call of an action. The name is unique within the role's session, and the same in every
   * replay.
   */
  #nameCall({ purpose, label, writes, to }: Compute): string {
    if (writes !== undefined) return payloadCall(label, writes.iteration, to);
    const name = `${purpose} ${countedName(this.#env, label)}`;
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return `${name} ${count}`;
  }

  /** Journals that a `once` action is about to start, and prepares the context for its `undo`. */
  #recordIntent(step: Compute, call: string): ActionCall {
    const { session, script, effects } = this.#env;
    const { facts, turns, to } = step;
    const effect = effectOf(this.#env, step, call);
    if (effect.undo !== undefined)
      this.#hooks.prepareUndo(effect.key, { session, role: script.role, call, facts, turns, to });
    effects.intend(effect);
    return effect;
  }

  /**
   * Journals a `once` action's original payload for `undo` and `onOrphan`, and calls the
   * `onPayload` hook.
   */
  #keepPayload(step: Compute, call: string, payload: unknown): void {
    const effect = effectOf(this.#env, step, call);
    this.#env.effects.answered(effect.key, payload);
    this.#hooks.onPayload(effect, { call, to: step.to });
  }

  /**
   * Gets a call's answer from the journal, a prompt or the action. Returns `undefined` if the step
   * ended without this device's part.
   * @param at the interpreter's state at the step
   */
  *#getAnswer(step: Compute, call: string, at?: InterpreterState): Task<Answer | undefined> {
    const { secret } = this.#env;
    const { label, open, once, writes, isCommon, action } = step;
    const state = open === undefined ? "open" : contributionState(this.#env, open);
    const key = journalKey(this.#env, call);
    // Before a restart, the role skipped this message and wrote later ones.
    if (state === "passed") {
      this.#env.effects.skipped(key);
      return undefined;
    }
    const earlier = recoveredAnswer(this.#env, step, secret.journal.recovered(key));
    if (isAsk(action) && at !== undefined) {
      // Mark the step as derived from computed values, because the person may have read any of
      // them, and a replay does not ask again to find out.
      this.#env.computed.derived.add(label);
      const asking = this.#ask({ ...step, action }, call, at, state === "written");
      return earlier ?? (yield* this.#unlessSkipped(step, call, asking));
    }
    const pending = { step, call, state: earlier ? undefined : at, isWritten: state === "written" };
    if (earlier !== undefined) {
      yield* this.#passAnswered(pending);
      return earlier;
    }
    const answer = yield* this.#unlessSkipped(step, call, this.#callWithRetries(pending));
    if (answer === undefined) return undefined;
    const value = isForEmptyMessage(action)
      ? {}
      : yield* parseResult(step.schema, answer.value, placeOf(this.#env, label));
    if (!isJournalled(this.#env, step)) return { value };
    // The schema may drop a field that `undo` needs after a restart.
    if (once === true && step.schema !== undefined) this.#env.effects.answered(key, answer.value);
    if (writes === undefined)
      return yield* journalAnswer(this.#env, step, key, value, once === true && isCommon !== true);
    if (once === true) this.#keepPayload(step, call, answer.value);
    // Journal the wire form, which includes the defaults that the schema chose.
    const wire = yield* encodePayload({ ...writes, label: step.label }, value, this.#env);
    yield* journalAnswer(this.#env, step, key, wire);
    return { value: new EncodedPayload(wire) };
  }

  /**
   * Passes a call that answered before a restart. Under `rerun: true` the action may run again, to
   * rebuild its state on `device`, but never for a step marked `once` or for a choice.
   */
  *#passAnswered(pending: PendingCall): Task<void> {
    const { step, call, isWritten } = pending;
    const env = this.#env;
    noteEarlierRun(this.#env, step, call);
    // The action is not called to show which values it reads, so assume that its step is derived.
    if (isMarkedOnce(step)) return void env.computed.derived.add(step.label);
    if (step.purpose === "branch") return;
    const replay = replayOf(env.secret);
    if (replay !== undefined)
      yield* this.#rerun(step, call, replay, isWritten ? "state" : "answer");
    else if (reruns(env)) yield* this.#attempt(pending);
    else env.computed.derived.add(step.label);
  }

  /**
   * Runs `calling`, unless the journal says that this call was skipped before a restart. If the
   * step ends without an answer, journals the skip, because the ledger may not show it. A replay of
   * a skipped call returns `undefined`. Under `rerun: true` it still calls code that is inline in the
   * choreography, to rebuild its state on `device`.
   */
  *#unlessSkipped(
    step: Compute,
    call: string,
    calling: Task<Answer | undefined>,
  ): Task<Answer | undefined> {
    const { secret, effects } = this.#env;
    const key = journalKey(this.#env, call);
    if (secret.journal.recovered(SKIPPED + key) === undefined) {
      const answer = yield* calling;
      if (answer !== undefined) return answer;
      secret.journal.record(SKIPPED + key, "");
      yield* secret.journal.flush();
    } else {
      const replay = step.once === true || this.#isSkippable(step) ? undefined : replayOf(secret);
      if (replay !== undefined) yield* this.#rerun(step, call, replay, "nothing");
      const error = this.#skip(step);
      if (error !== undefined) throw error;
    }
    effects.skipped(key);
    return undefined;
  }

  /**
   * Attempts an action until it answers, as far as its `retry` option and the operator's retries
   * allow. Returns `undefined` if the step ends first.
   */
  *#callWithRetries(pending: PendingCall): Task<Answer | undefined> {
    const attempts = Attempts.of(this.#env, journalKey(this.#env, pending.call), pending.step);
    if (attempts === undefined) return yield* this.#attempt(pending);
    try {
      for (;;) {
        const { number } = attempts;
        const isDue = yield* attempts.awaitNext(
          () => this.#unneededWatch(pending),
          this.#hooks.notices,
        );
        const answer = isDue ? yield* this.#attempt(pending, attempts) : undefined;
        if (answer !== undefined && attempts.canStall)
          yield* this.#stallIfInvalid(pending, answer, attempts);
        // This attempt has failed, and a retry or a stall follows.
        if (attempts.number > number) continue;
        yield* attempts.end(answer !== undefined);
        return answer;
      }
    } catch (error) {
      attempts.explain(this.#hooks.failure() ?? error);
      throw error;
    } finally {
      attempts.close();
    }
  }

  /**
   * Stalls the session if an answer fails its schema or cannot be journalled, because a deployment
   * can correct such an action.
   */
  *#stallIfInvalid({ step, call }: PendingCall, { value }: Answer, attempts: Attempts): Task<void> {
    const { writes, label, action } = step;
    const { effects } = this.#env;
    if (isForEmptyMessage(action)) return;
    try {
      const result = yield* parseResult(step.schema, value, placeOf(this.#env, label));
      if (writes !== undefined) yield* encodePayload({ ...writes, label }, value, this.#env);
      else requirePlain(this.#env, step, snapshotOf(result));
    } catch (error) {
      attempts.dropIfOverdue(value);
      effects.endAttempt(journalKey(this.#env, call), attempts.number);
      attempts.stall(error);
      const row = effects.all.get(journalKey(this.#env, call));
      // The side effect has happened, so its `undo` may need even an invalid answer.
      if (row !== undefined) effects.setAside(row, value);
    }
  }

  /**
   * Makes one attempt at an action. Returns `undefined` if the step is over, or if `attempts` has
   * scheduled a retry. In a race, the block's time then advances to the end of the attempt.
   */
  *#attempt(pending: PendingCall, attempts?: Attempts): Task<Answer | undefined> {
    const { step, call } = pending;
    yield* this.#awaitTimeline(step, call, attempts?.number);
    const { timeline } = this.#env;
    const block = blockAt(this.#env, step.label);
    if (block === undefined || this.#mayHavePassed(step, call))
      return yield* this.#startAttempt(pending, attempts);
    const answer = yield* timeline.attempt(this.#startAttempt(pending, attempts));
    block.reach(Math.floor(timeline.position));
    return answer;
  }

  /**
   * Checks whether the role may already have got past this call before a restart: its answer or
   * skip is journalled, or it is a computation that is never journalled.
   */
  #mayHavePassed(step: Compute, call: string): boolean {
    const { journal } = this.#env.secret;
    const key = journalKey(this.#env, call);
    if (step.writes === undefined && !isDecidedAlone(step)) return true;
    return (journal.recovered(key) ?? journal.recovered(SKIPPED + key)) !== undefined;
  }

  /**
   * Delays a new call of an action until the host's replay has ended. In a race, it also waits for
   * the timers that expired before the call was due. An attempt that a restart interrupted waits
   * for all overdue timers.
   */
  *#awaitTimeline(step: Compute, call: string, attempt = 1): Task<void> {
    const {
      timeline,
      secret: { journal },
    } = this.#env;
    const key = journalKey(this.#env, call);
    if (this.#mayHavePassed(step, call)) return;
    const wait = (): SessionWait => this.#hooks.waitAt(step.label);
    const block = blockAt(this.#env, step.label);
    if (block === undefined) return yield* timeline.awaitEarlierWork("step", 0, wait);
    yield* awaitBacklog(wait());
    timeline.findOverdue();
    yield* timeline.awaitEarlierWork(
      "step",
      wasCutOff(journal, key, attempt) ? Infinity : block.due,
      wait,
    );
  }

  /**
   * Starts one attempt, unless its step is over or its date has passed.
   */
  *#startAttempt(pending: PendingCall, attempts?: Attempts): Task<Answer | undefined> {
    const { secret, effects } = this.#env;
    const { step, state } = pending;
    const { label, isCommon, writes, action } = step;
    if (this.#isPastDate(pending)) return undefined;
    const attempt = attempts?.current ?? { step: label, attempt: 1 };
    if (kindOf(this.#env, step) === "repeatable") {
      // A crash in the author's function must not lose the answer of an earlier side effect.
      const isAuthors = writes === undefined || hasAction(label, writes.event, action);
      if (isAuthors && effects.host.hasBegun)
        yield* attempting(attempt, stored(effects.host.whenDurable()));
      yield* secret.journal.awaitFence();
      // A shared computation needs no check, because it cannot reach the device.
      if (isCommon !== true && !(yield* this.#mayStart(step, state))) return undefined;
    } else if (!(yield* this.#storeBefore(pending, attempt))) return undefined;
    return yield* attempting(attempt, this.#invoke(pending, attempts));
  }

  /**
   * Makes all that an action can read durable, together with the intent of a `once` action. Returns
   * false if its step is over, which the write leaves time for.
   */
  *#storeBefore({ step, call, state }: PendingCall, attempt: ActionAttempt): Task<boolean> {
    const { secret, effects, runLog } = this.#env;
    const key = journalKey(this.#env, call);
    // Without its journal, the role cannot tell whether the action has answered.
    if (step.once === true || (isJournalled(this.#env, step) && !reruns(this.#env)))
      secret.requireJournal();
    if (!(yield* this.#mayStart(step, state))) return false;
    if (step.once === true) this.#recordIntent(step, call);
    const withdrawRun = noteRun(runLog, runOf(this.#env, step, call));
    let mayStart = false;
    try {
      yield* secret.journal.flush();
      yield* attempting(attempt, stored(effects.host.whenDurable()));
      yield* secret.journal.awaitFence();
      mayStart = yield* this.#mayStart(step, state);
    } finally {
      if (!mayStart) withdrawRun();
    }
    // Withdraw the journalled intent, so that an action that never began is not undone or reported.
    if (!mayStart && step.once === true && !effects.all.has(key)) effects.drop(key);
    return mayStart;
  }

  /**
   * Checks whether the date of the action's message has passed, after which the action must not
   * start.
   * @throws ProtocolError `Timeout` if that message is required
   */
  #isPastDate(pending: PendingCall): boolean {
    const { step, call, state } = pending;
    if (state === undefined || this.#mayHavePassed(step, call) || nextDate(state) === undefined)
      return false;
    const watch = this.#unneededWatch(pending);
    if (nowOf(watch.time) < endOf(watch)) return false;
    const end = watch.atDeadline();
    if (end instanceof ProtocolError) throw end;
    return true;
  }

  /**
   * Waits until the action may start. Returns false if its step is over.
   *
   * @throws ProtocolError if the session has ended
   */
  *#mayStart(step: Compute, state: InterpreterState | undefined): Task<boolean> {
    const { mayAct, waits } = this.#hooks;
    const { label, open } = step;
    const kind = kindOf(this.#env, step);
    const block = blockAt(this.#env, label);
    if (block !== undefined) yield* block.awaitPermission("action");
    yield* mayAct(label, kind);
    if (state === undefined || !this.#isSkippable(step)) return true;
    let hasQuorum = false;
    if (kind === "once" && open?.wait !== undefined) {
      hasQuorum = yield* waits.hasQuorum(open);
      yield* mayAct(label, kind);
    }
    const mayReadSkipped = this.#lacksLocal && open === undefined && step.isAgreed !== true;
    if (!mayReadSkipped && !isStepOver(this.#env, step, state, hasQuorum)) return true;
    const error = this.#skip(step);
    if (error !== undefined) throw error;
    return false;
  }

  /**
   * Handles a step that is over before its action ran: shortens the role's wait if the step is
   * `open`, and otherwise notes that a `local` value is missing. Returns an error instead if the
   * other roles have abandoned this whole nested session.
   */
  #skip({ label, open }: Compute): ProtocolError | undefined {
    if (open !== undefined) this.#hooks.waits.hurry(open);
    else if (isCallOver(this.#env)) return callOverError(placeOf(this.#env, label));
    else this.#lacksLocal = true;
    return undefined;
  }

  /**
   * Checks whether an action may be skipped once its step is over. A `once` action or a prompt may,
   * unless its message is already on the ledger. Another action may keep state on `device`, as the
   * inline code of the built-in protocols does. It is therefore skipped only if it could read a
   * skipped `local` value, or at an `open` step whose message is empty or whose choreography
   * lacks `rerun: true` or takes its actions from the application.
   */
  #isSkippable({ once, action, open }: Compute): boolean {
    if (open !== undefined && contributionState(this.#env, open) === "written") return false;
    if (once === true || this.#lacksLocal || isAsk(action)) return true;
    if (isForEmptyMessage(action)) return open !== undefined;
    const { scripts } = this.#env;
    return open !== undefined && (!reruns(this.#env) || hasPassedSteps(Object.values(scripts)));
  }

  /** Returns a watch that ends when the action's answer is not needed any more. */
  #unneededWatch({ step, call, state, isWritten }: PendingCall): Watch<unknown, unknown> {
    const { waits } = this.#hooks;
    const { label, open } = step;
    const watch = withActionDeadline(waits.answerWatch(label, open, isWritten), this.#env, {
      step,
      call,
      state,
    });
    // A running `local` action is awaited to its end, but a prompt is not, because a person may
    // never answer.
    const mayEnd = (open !== undefined || isAsk(step.action)) && this.#isSkippable(step);
    if (state === undefined || !mayEnd) return watch;
    const over = (): ProtocolError | "over" | undefined =>
      isStepOver(this.#env, step, state) ? (this.#skip(step) ?? "over") : undefined;
    return { ...watch, check: () => watch.check() ?? over() };
  }

  /**
   * Shows a prompt and waits for its answer. An open prompt is not a side effect, so a `once` step
   * begins only with the answer.
   */
  *#ask(
    step: PromptRequest["step"],
    call: string,
    state: InterpreterState,
    isWritten: boolean,
  ): Task<Answer | undefined> {
    const env = this.#env;
    const { once, facts, turns, to } = step;
    const key = journalKey(this.#env, call);
    if (once === true) env.secret.requireJournal();
    const watch = (): Watch<unknown, unknown> =>
      this.#unneededWatch({ step, call, state, isWritten });
    if (!(yield* awaitEarlierStall(env, key, step.label, watch))) return undefined;
    yield* this.#awaitTimeline(step, call);
    if (!(yield* this.#mayStart(step, state))) return undefined;
    if (needsTallies(env, step)) this.#hooks.requestTallies();
    return yield* step.action.asks({
      ...this.#hooks.promptHost,
      env,
      step,
      state,
      key,
      wait: () => this.#hooks.waitAt(step.label),
      watch: watch(),
      idempotencyKey: idempotencyKeyOf(env, call, false),
      context: (signal) =>
        actionContext(env, { facts, turns, call, member: memberOf(step) }, signal, present({ to })),
      keep: (answer, journalled) => {
        if (once === true) {
          const effect = this.#recordIntent(step, call);
          env.effects.began(effect, this.#hooks.sessions);
          env.effects.ended(effect, { status: "answered", answer });
          if (step.writes !== undefined) this.#keepPayload(step, call, answer);
        }
        return journalAnswer(this.#env, step, key, journalled);
      },
    });
  }

  /**
   * Calls the user's function and waits for it. Records the outcome in the table of side effects,
   * even if it arrives after the wait has ended. Returns `undefined` if the step ended first, or if
   * another attempt follows.
   */
  *#invoke(
    { step, call, state, isWritten }: PendingCall,
    attempts?: Attempts,
  ): Task<Answer | undefined> {
    const watch = this.#unneededWatch({ step, call, state, isWritten });
    const [key, number] = [journalKey(this.#env, call), attempts?.number ?? 1];
    const onPending =
      blockAt(this.#env, step.label) &&
      (() => recordAttempt(this.#env.secret.journal, key, number));
    const { isCommon } = step;
    const { effects } = this.#env;
    const effect = step.once === true ? effectOf(this.#env, step, call) : undefined;
    const row = effect && effects.began(effect, this.#hooks.sessions);
    const use = new DeviceUse(this.#env, step.label);
    const run = bindContext(this.#env, step, call, use, state && this.#hooks.abort);
    const overdue = attempts?.overdueAnswer;
    let isOverdue = false;
    const end = yield* awaitUserFunction(
      overdue === undefined ? followed(this.#env, step, key, number, run) : () => overdue.value,
      attempts?.limited(watch) ?? watch,
      (late) => {
        if (isOverdue) {
          if (late.status === "answered") this.#keepOverdue(step, late.answer, attempts);
          effects.endAttempt(key, number);
          return row && effects.overdue(row, late, attempts?.isOpen === true);
        }
        if (late.status === "answered") this.#noteAnswered(step, call, use);
        if (effect !== undefined || isCommon !== true)
          effects.late(effect ?? effectOf(this.#env, step, call), late, effect !== undefined);
      },
      onPending,
    );
    isOverdue = end.status === "over" && end.over === OVERDUE;
    if (isOverdue && row !== undefined) row.isOverdue = true;
    if (isOverdue) attempts?.stall(new Error("the action did not return within its step's time"));
    // If the role has already aborted, the action's error must not replace the role's first error.
    const threwAfterAbort = end.status === "threw" && watch.signals.some(({ aborted }) => aborted);
    if (end.status === "threw" && !threwAfterAbort && attempts?.retries(end.error) === true) {
      if (effect === undefined) effects.endAttempt(key, number);
      else effects.failed(effect, end.error);
      return undefined;
    }
    if (effect !== undefined && end.status !== "over") {
      if (threwAfterAbort) effects.late(effect, end, true);
      else effects.ended(effect, end);
      // An error normally reaches the application by failing the session. If the action's block
      // loses its race, the session continues, so report the error as a late outcome instead.
      if (!threwAfterAbort && !effects.all.has(effect.key))
        blockAt(this.#env, step.label)?.onLoss(() => effects.late(effect, end, true));
    }
    if (end.status === "answered") {
      this.#noteAnswered(step, call, use);
      return { value: end.answer };
    }
    if (end.status === "threw") return rethrowUserError(end.error);
    if (end.over instanceof ProtocolError) throw end.over;
    return undefined;
  }

  #keepOverdue(step: Compute, answer: unknown, attempts: Attempts | undefined): void {
    const keeping = attempts?.keepOverdue(answer, overdueSnapshot(this.#env, step, answer));
    if (keeping !== undefined) this.#env.effects.track(() => drive(keeping));
  }

  #noteAnswered(step: Compute, call: string, use: DeviceUse): void {
    if (!isMarkedOnce(step)) noteAnswered(this.#env, journalKey(this.#env, call), use, step);
  }
}
