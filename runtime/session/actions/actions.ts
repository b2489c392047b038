/**
 * Runs a role's actions durably: after a restart the journalled answer is the fact.
 *
 * An unsealed payload is not journalled, because the ledger holds it. One that never reached the ledger is computed
 * again, which FROST relies on: a commitment must not outlive its nonces, and those stay in memory.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import { present } from "../../../dsl/support/defined-fields.ts";
import { labelled, toHex } from "../../crypto/hash.ts";
import { addressedStep } from "../../event/addressed.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type {
  Facts,
  Instruction,
  InstructionResult,
  InterpreterState,
  OpenStep,
} from "../../interpreter/instruction.ts";
import { hasPassedSteps } from "../../monitor/local-types.ts";
import { attempting, stored } from "../../task.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { canonicalText } from "../../value/canonical.ts";
import { secretFields } from "../../value/secret-fields.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { mayVary } from "../../value/varying.ts";
import type { SessionWait } from "../../wait/aborts.ts";
import { answerOf } from "../../wait/user-function.ts";
import { endOf } from "../../wait/watch.ts";
import type { Watch } from "../../wait/watch.ts";
import { SKIPPED } from "../journal/answers.ts";
import { replayOf } from "../journal/replay.ts";
import type { Replay } from "../journal/replay.ts";
import type { ActionCall, Site } from "../journal/effect.ts";
import type { Notices } from "../observe/notices.ts";
import { blockAt, countedName, placeOf } from "../role/role-env.ts";
import type { RoleEnv } from "../role/role-env.ts";
import { awaitBacklog } from "../role/turns.ts";
import { branchWritten, contributionState } from "../role/written.ts";
import { EncodedPayload, encodePayload } from "../send/payload.ts";
import { readBack } from "../send/send.ts";
import { actionContext, commonContext, idempotencyKeyOf } from "./action-context.ts";
import { withActionDeadline } from "./action-deadline.ts";
import { isAsk } from "./asking.ts";
import type { Audience, Question } from "./asking.ts";
import { Attempts, OVERDUE } from "./attempts.ts";
import { recordAttempt, wasCutOff } from "./cut-off.ts";
import { DeviceUse } from "./device-use.ts";
import { isForEmptyMessage } from "./empty-message.ts";
import { nextDate } from "./next-writes.ts";
import { rethrowOwn } from "./own-error.ts";
import { watchReads } from "./reads.ts";
import { rerunAction } from "./rerun.ts";
import type { Needs } from "./rerun.ts";
import { isSingleCall, needsRerun, noteAnswered, warnOfRepeat } from "./single-call.ts";
import { callOver, isCallOver, isStepOver, needsTallies } from "./step-over.ts";
import { awaitEarlierStall } from "./step-stall.ts";

type Compute = Extract<Instruction, { readonly kind: "Compute" }>;

interface ActionsHooks {
  readonly notices: Notices;
  readonly waits: {
    /** Ends when the answer is no longer needed. */
    answerWatch(
      label: string,
      open: OpenStep | undefined,
      isWritten: boolean,
    ): Watch<unknown, unknown>;
    hasQuorum(open: OpenStep): Task<boolean>;
    hurry(open: OpenStep): void;
  };
  /** The role's session and its callers. */
  readonly sessions: readonly string[];
  /** Waits until an action may start. Throws if the session has ended. */
  readonly mayAct: (label: string, once: boolean) => Task<void>;
  readonly waitAt: (label: string) => SessionWait;
  /** The error that the role has aborted with. */
  readonly failure: () => ProtocolError | undefined;
  /** The action computed a value that all devices must agree on. */
  readonly onAgreed: (call: string, label: string, value: unknown) => void;
  /** An action with an `undo` is about to be journalled as begun. */
  readonly prepareUndo: (key: string, site: Site) => void;
  /** A `once` action has given a payload. */
  readonly onPayload: (effect: ActionCall, site: Pick<Site, "call" | "to">) => void;
  readonly requestTallies: () => void;
  readonly audience: Audience;
}

interface Answer {
  readonly value: unknown;
  /** Why it could not be journalled, if it differs from the answer before the restart. */
  readonly diverged?: string;
}

/** A call whose answer the role still needs from its action. */
interface OpenCall {
  readonly step: Compute;
  readonly call: string;
  /** Absent if the step has an answer already. */
  readonly state: InterpreterState | undefined;
  readonly isWritten: boolean;
}

/** Starts the entry of an answer that is not plain data; its hash follows. */
const OPAQUE = "#";

export class Actions {
  readonly #env: RoleEnv;
  readonly #hooks: ActionsHooks;
  readonly #counts = new Map<string, number>();
  /** A `local` was left out, so the actions that could read it must not run either. */
  #lacksLocal = false;

  constructor(env: RoleEnv, hooks: ActionsHooks) {
    this.#env = env;
    this.#hooks = hooks;
  }

  /** @param onEffect called with the journal key of a `once` action whose answer the role continues with */
  *run(
    given: Compute,
    state?: InterpreterState,
    onEffect?: (key: string) => void,
  ): Task<InstructionResult> {
    const { notices, onAgreed } = this.#hooks;
    const { label, firsts, isAgreed } = given;
    const call = this.#nameCall(given);
    // A side effect stays one, even if a deployment has dropped the `undo` that made it so.
    const step: Compute = this.#env.effects.all.has(this.#keyOf(call))
      ? { ...given, once: true }
      : given;
    const { computed, rules } = this.#env;
    if (step.writes !== undefined) computed.writing.set(label, step);
    if (isAgreed === true && rules.comparesResults) computed.beforeSharedStep(step);
    // In a choice by everyone, this role's first write may also follow another branch.
    const decided =
      firsts === undefined || isAgreed === true ? undefined : branchWritten(this.#env, firsts);
    const answer =
      decided === undefined ? yield* this.#answer(step, call, state) : { value: decided };
    if (answer === undefined)
      return step.open === undefined
        ? { kind: "Computed", value: undefined }
        : { kind: "Overtaken" };
    if (step.once === true) {
      onEffect?.(this.#keyOf(call));
      this.#env.effects.used(this.#keyOf(call), this.#hooks.sessions);
    }
    const { value, diverged }: Answer = answer;
    if (isAgreed === true) onAgreed(call, label, value);
    // An observer may rely on an answer that it has heard of.
    if (decided === undefined)
      this.#env.secret.journal.whenSynced(() =>
        notices.tell(label, { kind: "computed", ...(diverged !== undefined && { diverged }) }),
      );
    return { kind: "Computed", value };
  }

  /** Calls a function again whose answer the caller has from the journal. */
  *repeat(step: Compute, replay: Replay): Task<InstructionResult> {
    try {
      const answer = yield* this.#rerun(step, this.#nameCall(step), replay, "answer");
      return { kind: "Computed", value: answer?.value };
    } catch (error) {
      if (error instanceof ProtocolError) return { kind: "Failed", error };
      throw error;
    }
  }

  *#rerun(step: Compute, call: string, replay: Replay, needs: Needs): Task<Answer | undefined> {
    const env = this.#env;
    const { label } = step;
    // The wait for the backlog must not pass for the end of the replay.
    const hold = env.timeline.hold();
    try {
      yield* this.#hooks.mayAct(label, false);
    } finally {
      hold.release();
    }
    const use = new DeviceUse(env, label);
    const run = this.#caller(step, call, use);
    const key = this.#keyOf(call);
    const answer = needsRerun(env, key, use)
      ? yield* rerunAction({ env, replay, label, use }, run, this.#hooks.waitAt(label), needs)
      : undefined;
    if (answer === undefined) env.computed.derived.add(label);
    else noteAnswered(env, step, key, use);
    if (use.mayLeaveState) warnOfRepeat(env, step, "device");
    return answer;
  }

  /** Unique within the role's session, and the same in every replay. */
  #nameCall({ purpose, label, writes, to = "" }: Compute): string {
    if (writes !== undefined) return `${purpose} ${label} ${writes.iteration} ${to}`;
    const name = `${purpose} ${countedName(this.#env, label)}`;
    const count = this.#counts.get(name) ?? 0;
    this.#counts.set(name, count + 1);
    return `${name} ${count}`;
  }

  /** The journal key of the call's answer. */
  #keyOf(call: string): string {
    return `action ${this.#env.session.id} ${call}`;
  }

  #effectOf({ label, isCommon, action, writes }: Compute, call: string): ActionCall {
    const idempotencyKey = idempotencyKeyOf(this.#env, call, isCommon === true);
    return {
      key: this.#keyOf(call),
      step: label,
      idempotencyKey,
      undo: Reflect.get(action, "undo"),
      secrets: writes?.isSealed === true ? secretFields(writes.event.schema) : undefined,
      blocks: blockAt(this.#env, label)?.ids,
    };
  }

  #intend(step: Compute, call: string): ActionCall {
    const { session, script, effects } = this.#env;
    const { facts, turns, to } = step;
    const effect = this.#effectOf(step, call);
    if (effect.undo !== undefined)
      this.#hooks.prepareUndo(effect.key, { session, role: script.role, call, facts, turns, to });
    effects.intend(effect);
    return effect;
  }

  #answered(step: Compute, call: string, payload: unknown): void {
    const effect = this.#effectOf(step, call);
    this.#env.effects.answered(effect.key, payload);
    this.#hooks.onPayload(effect, { call, to: step.to });
  }

  /** `undefined` if the step ended without this device's part. */
  *#answer(step: Compute, call: string, at?: InterpreterState): Task<Answer | undefined> {
    const { secret } = this.#env;
    const { label, open, once, writes, purpose, isCommon, action } = step;
    const state = open === undefined ? "open" : contributionState(this.#env, open);
    const key = this.#keyOf(call);
    if (state === "passed") {
      this.#env.effects.skipped(key);
      return undefined;
    }
    const entry = secret.journal.recovered(key);
    const earlier = this.#earlier(step, entry);
    if (isAsk(action) && at !== undefined) {
      // A person may have read anything, and is asked only once.
      this.#env.computed.derived.add(label);
      const asking = this.#ask({ ...step, action }, call, at, state === "written");
      return earlier ?? (yield* this.#unlessSkipped(step, call, asking));
    }
    // An action that is not called again may have read anything.
    if (earlier !== undefined && once === true) this.#env.computed.derived.add(label);
    if (earlier !== undefined && (once === true || purpose === "branch")) return earlier;
    const replay = earlier && replayOf(secret);
    if (replay !== undefined) {
      yield* this.#rerun(step, call, replay, state === "written" ? "state" : "answer");
      return earlier;
    }
    const wanted = { step, call, state: earlier ? undefined : at, isWritten: state === "written" };
    if (earlier !== undefined) {
      yield* this.#attempt(wanted);
      return earlier;
    }
    const answer = yield* this.#unlessSkipped(step, call, this.#retried(wanted));
    if (answer === undefined) return undefined;
    const value = isForEmptyMessage(action) ? {} : answer.value;
    if (entry?.startsWith(OPAQUE) === true) warnOfRepeat(this.#env, step, "opaque");
    if (!isJournalled(step) && !(step.isAgreed === true && isSingleCall(step))) return { value };
    if (writes === undefined)
      return yield* this.#record(step, key, value, once === true && isCommon !== true);
    if (once === true) this.#answered(step, call, answer.value);
    // The wire form, which fixes the defaults that the schema chose.
    const wire = yield* encodePayload({ ...writes, label: step.label }, value, this.#env);
    yield* this.#record(step, key, wire);
    return { value: new EncodedPayload(wire) };
  }

  /**
   * A step that has ended without its action or prompt stays so in a replay, although the ledger may not show that end.
   * Inline code is still called, for its state on `device`.
   */
  *#unlessSkipped(
    step: Compute,
    call: string,
    calling: Task<Answer | undefined>,
  ): Task<Answer | undefined> {
    const { secret, effects } = this.#env;
    const key = this.#keyOf(call);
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

  *#retried(wanted: OpenCall): Task<Answer | undefined> {
    const attempts = Attempts.of(this.#env, this.#keyOf(wanted.call), wanted.step);
    if (attempts === undefined) return yield* this.#attempt(wanted);
    try {
      for (;;) {
        const { number } = attempts;
        const isDue = yield* attempts.awaitNext(() => this.#watch(wanted), this.#hooks.notices);
        const answer = isDue ? yield* this.#attempt(wanted, attempts) : undefined;
        if (answer !== undefined && attempts.canStall)
          yield* this.#stallIfInvalid(wanted, answer, attempts);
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

  /** An answer that its schema refuses or that cannot be journalled is a failure of the action, which a deployment can correct. */
  *#stallIfInvalid({ step, call }: OpenCall, { value }: Answer, attempts: Attempts): Task<void> {
    const { writes, label, action, once } = step;
    const { effects } = this.#env;
    if (isForEmptyMessage(action)) return;
    try {
      if (writes !== undefined) yield* encodePayload({ ...writes, label }, value, this.#env);
      else if (once === true) this.#requirePlain(label, snapshotOf(value));
    } catch (error) {
      attempts.stall(error);
      const row = effects.all.get(this.#keyOf(call));
      if (row !== undefined) effects.setAside(row, value);
    }
  }

  #requirePlain(label: string, snapshot: ReturnType<typeof snapshotOf>): void {
    if (typeof snapshot === "string") return;
    throw new ProtocolError({
      code: "ActionFailed",
      what: `the answer of a step with once: true cannot be journalled: ${snapshot.message}`,
      todo: "Return plain data, without functions or class instances",
      where: placeOf(this.#env, label),
    });
  }

  /** `undefined` if the step is over, or `attempts` has scheduled another. */
  *#attempt(wanted: OpenCall, attempts?: Attempts): Task<Answer | undefined> {
    const { step, call } = wanted;
    yield* this.#awaitTurn(step, call, attempts?.number);
    const { timeline } = this.#env;
    const block = blockAt(this.#env, step.label);
    if (block === undefined || this.#isPast(step, call))
      return yield* this.#start(wanted, attempts);
    const answer = yield* timeline.attempt(this.#start(wanted, attempts));
    block.reach(Math.floor(timeline.position));
    return answer;
  }

  /** Whether a replay comes to the call again without an answer, although the role may have passed it. */
  #isPast(step: Compute, call: string): boolean {
    const { journal } = this.#env.secret;
    const key = this.#keyOf(call);
    if (step.writes === undefined && !isJournalled(step)) return true;
    return (journal.recovered(key) ?? journal.recovered(SKIPPED + key)) !== undefined;
  }

  /** A new call starts after the host's replay. In a race, it also follows the timers that ended before it was due. */
  *#awaitTurn(step: Compute, call: string, attempt = 1): Task<void> {
    const {
      timeline,
      secret: { journal },
    } = this.#env;
    const key = this.#keyOf(call);
    if (this.#isPast(step, call)) return;
    const wait = (): SessionWait => this.#hooks.waitAt(step.label);
    const block = blockAt(this.#env, step.label);
    if (block === undefined) return yield* timeline.awaitTurn("step", 0, wait);
    yield* awaitBacklog(wait());
    timeline.findOverdue();
    yield* timeline.awaitTurn(
      "step",
      wasCutOff(journal, key, attempt) ? Infinity : block.due,
      wait,
    );
  }

  *#start(wanted: OpenCall, attempts?: Attempts): Task<Answer | undefined> {
    const { secret, effects } = this.#env;
    const { step, call, state } = wanted;
    const { label, once, isCommon } = step;
    if (this.#isPastDate(wanted)) return undefined;
    const attempt = attempts?.current ?? { step: label, attempt: 1 };
    if (once === true) {
      secret.requireJournal();
      if (!(yield* this.#mayStart(step, state))) return undefined;
      this.#intend(step, call);
      yield* secret.journal.flush();
    }
    // Neither the intent of this action nor the answer of an earlier `once` action may be lost in it.
    if (once === true || effects.device.hasNewAnswer)
      yield* attempting(attempt, stored(effects.device.stored()));
    // A shared computation has no access to the device. A `once` action is checked again, because the flush takes time.
    if ((once === true || isCommon !== true) && !(yield* this.#mayStart(step, state))) {
      const key = this.#keyOf(call);
      if (once === true && !effects.all.has(key)) effects.drop(key);
      return undefined;
    }
    return yield* attempting(attempt, this.#call(wanted, attempts));
  }

  /**
   * No action starts after the date of its message.
   *
   * @throws ProtocolError `Timeout` if that message is required
   */
  #isPastDate(wanted: OpenCall): boolean {
    const { step, call, state } = wanted;
    if (state === undefined || this.#isPast(step, call) || nextDate(state) === undefined)
      return false;
    const watch = this.#watch(wanted);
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
    const { label, open, once = false } = step;
    const block = blockAt(this.#env, label);
    if (block !== undefined) yield* block.awaitTurn("action");
    yield* mayAct(label, once);
    if (state === undefined || !this.#isSkippable(step)) return true;
    let hasQuorum = false;
    if (once && open?.wait !== undefined) {
      hasQuorum = yield* waits.hasQuorum(open);
      yield* mayAct(label, once);
    }
    const readsLost = this.#lacksLocal && open === undefined && step.isAgreed !== true;
    if (!readsLost && !isStepOver(this.#env, step, state, hasQuorum)) return true;
    const error = this.#skip(step);
    if (error !== undefined) throw error;
    return false;
  }

  /** For a step that is over. Returns the error if its whole call is. */
  #skip({ label, open }: Compute): ProtocolError | undefined {
    if (open !== undefined) this.#hooks.waits.hurry(open);
    else if (isCallOver(this.#env)) return callOver(placeOf(this.#env, label));
    else this.#lacksLocal = true;
    return undefined;
  }

  /** Inline code without `once` still runs in a late role: it may keep state on `device`, as the built-in protocols do. */
  #isSkippable({ once, action, open }: Compute): boolean {
    if (open !== undefined && contributionState(this.#env, open) === "written") return false;
    if (once === true || this.#lacksLocal || isAsk(action)) return true;
    if (isForEmptyMessage(action)) return open !== undefined;
    const { script, scripts } = this.#env;
    return open !== undefined && (script.rerun === false || hasPassedSteps(Object.values(scripts)));
  }

  /** Ends when the answer is no longer needed. */
  #watch({ step, call, state, isWritten }: OpenCall): Watch<unknown, unknown> {
    const { waits } = this.#hooks;
    const { label, open } = step;
    const watch = withActionDeadline(waits.answerWatch(label, open, isWritten), this.#env, {
      step,
      call,
      state,
    });
    // A `local` action that has begun is awaited, but a person may never answer.
    const mayEnd = (open !== undefined || isAsk(step.action)) && this.#isSkippable(step);
    if (state === undefined || !mayEnd) return watch;
    const over = (): ProtocolError | "over" | undefined =>
      isStepOver(this.#env, step, state) ? (this.#skip(step) ?? "over") : undefined;
    return { ...watch, check: () => watch.check() ?? over() };
  }

  /** An open prompt is no side effect, so a `once` step begins only with its answer. */
  *#ask(
    step: Question["step"],
    call: string,
    state: InterpreterState,
    isWritten: boolean,
  ): Task<Answer | undefined> {
    const env = this.#env;
    const { once, facts, turns, to } = step;
    const key = this.#keyOf(call);
    if (once === true) env.secret.requireJournal();
    const watch = (): Watch<unknown, unknown> => this.#watch({ step, call, state, isWritten });
    if (!(yield* awaitEarlierStall(env, key, step.label, watch))) return undefined;
    yield* this.#awaitTurn(step, call);
    if (!(yield* this.#mayStart(step, state))) return undefined;
    if (needsTallies(env, step)) this.#hooks.requestTallies();
    return yield* step.action.asks({
      ...this.#hooks.audience,
      env,
      step,
      state,
      key,
      wait: () => this.#hooks.waitAt(step.label),
      watch: watch(),
      idempotencyKey: idempotencyKeyOf(env, call, false),
      context: (signal) => actionContext(env, { facts, turns, call }, signal, present({ to })),
      keep: (answer, journalled) => {
        if (once === true) {
          const effect = this.#intend(step, call);
          env.effects.began(effect, this.#hooks.sessions);
          env.effects.ended(effect, { status: "answered", answer });
          if (step.writes !== undefined) this.#answered(step, call, answer);
        }
        return this.#record(step, key, journalled);
      },
    });
  }

  /** The answer before the restart, from the journal or the ledger. */
  #earlier({ label, writes, to }: Compute, entry: string | undefined): Answer | undefined {
    if (entry !== undefined && !entry.startsWith(OPAQUE))
      return { value: writes === undefined ? restore(entry) : new EncodedPayload(restore(entry)) };
    if (writes === undefined || writes.isSealed) return undefined;
    const { ledger, session, device } = this.#env;
    const step = to === undefined ? label : addressedStep(label, to);
    const slot = { session: session.id, step, iteration: writes.iteration, authors: [device.id] };
    const [written] = ledger.events(slot);
    return written && { value: new EncodedPayload(written.payload) };
  }

  *#call(
    { step, call, state, isWritten }: OpenCall,
    attempts?: Attempts,
  ): Task<Answer | undefined> {
    const watch = this.#watch({ step, call, state, isWritten });
    const onPending =
      blockAt(this.#env, step.label) &&
      (() => recordAttempt(this.#env.secret.journal, this.#keyOf(call), attempts?.number ?? 1));
    const { isCommon } = step;
    const { effects } = this.#env;
    const effect = step.once === true ? this.#effectOf(step, call) : undefined;
    const row = effect && effects.began(effect, this.#hooks.sessions);
    const use = new DeviceUse(this.#env, step.label);
    const run = this.#caller(step, call, use);
    const followed: typeof run =
      effect === undefined ? run : (signal) => effects.follow(run(signal));
    let isOverdue = false;
    const end = yield* answerOf(
      followed,
      attempts?.limited(watch) ?? watch,
      (late) => {
        if (isOverdue) return row && effects.overdue(row, late, attempts?.isOpen === true);
        if (late.status === "answered") noteAnswered(this.#env, step, this.#keyOf(call), use);
        if (effect !== undefined || isCommon !== true)
          effects.late(effect ?? this.#effectOf(step, call), late, effect !== undefined);
      },
      onPending,
    );
    isOverdue = end.status === "over" && end.over === OVERDUE;
    if (isOverdue && row !== undefined) row.isOverdue = true;
    if (isOverdue) attempts?.stall(new Error("the action did not return within its step's time"));
    // A role that has just failed keeps its first error.
    const isLost = end.status === "threw" && watch.signals.some(({ aborted }) => aborted);
    if (end.status === "threw" && !isLost && attempts?.retries(end.error) === true) {
      if (effect !== undefined) effects.failed(effect, end.error);
      return undefined;
    }
    if (effect !== undefined && end.status !== "over") {
      if (isLost) effects.late(effect, end, true);
      else effects.ended(effect, end);
      // The error ends no session if its block loses first.
      if (!isLost && !effects.all.has(effect.key))
        blockAt(this.#env, step.label)?.onLoss(() => effects.late(effect, end, true));
    }
    if (end.status === "answered") {
      noteAnswered(this.#env, step, this.#keyOf(call), use);
      return { value: end.answer };
    }
    if (end.status === "threw") return rethrowOwn(end.error);
    if (end.over instanceof ProtocolError) throw end.over;
    return undefined;
  }

  #caller(step: Compute, call: string, use: DeviceUse): (signal: () => AbortSignal) => unknown {
    const { action, to, isCommon, facts, turns } = step;
    const known = { facts, turns, call };
    const receiver = to === undefined ? {} : { to };
    return (signal) =>
      use.observe((onDeviceRead) =>
        callAuthor(
          action,
          isCommon === true
            ? commonContext(this.#env, known)
            : this.#watched(
                step,
                actionContext(this.#env, { facts, turns, call, onDeviceRead }, signal, receiver),
              ),
        ),
      );
  }

  /** A role's own value that follows from a computed one differs whenever that one does. */
  #watched({ label, isAgreed }: Compute, context: Facts): Facts {
    const { labels, derived } = this.#env.computed;
    if (labels.size === 0 || isAgreed === true || !this.#env.rules.comparesResults) return context;
    return watchReads(context, new Set([...labels, ...derived]), () => derived.add(label));
  }

  *#record(
    { label, once, writes, to }: Compute,
    key: string,
    value: unknown,
    mayDefer?: boolean,
  ): Task<Answer> {
    const { journal } = this.#env.secret;
    const snapshot = snapshotOf(value);
    const isPlain = typeof snapshot === "string";
    if (once === true) this.#requirePlain(label, snapshot);
    const entry = isPlain
      ? snapshot
      : OPAQUE + toHex(labelled("aura/journal/opaque/v1", canonicalText(value)));
    if (writes !== undefined && mayVary(writes.event.schema)) {
      // The schema's reading is journalled with the answer.
      const step = to === undefined ? label : addressedStep(label, to);
      yield* readBack({ ...writes, label, step, wire: value }, this.#env);
    }
    const before = journal.recovered(key);
    journal.record(key, entry);
    yield* journal.flush(mayDefer);
    if (before === undefined || before === entry) return { value };
    return { value, diverged: isPlain ? "it was not plain data" : snapshot.message };
  }
}

/** What everyone computes follows from agreed values, and is compared with the other devices instead. */
function isJournalled({ once, writes, purpose, isAgreed }: Compute): boolean {
  if (once === true || writes?.isSealed === true) return true;
  return (purpose === "value" || purpose === "branch") && isAgreed !== true;
}
