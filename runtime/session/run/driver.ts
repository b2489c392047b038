/**
 * The driver, which runs one role's script on one device. It takes each instruction from the
 * interpreter, performs it, and passes the result back. A role's `Stages` are the objects that do
 * the work, such as calling actions and writing events. A call runs as a nested session with its
 * own stages.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { scriptUnder, scriptsUnder } from "../../interpreter/legacy-digest.ts";
import { requireCurrentLayout } from "../../interpreter/script-layout.ts";
import { openedStep } from "../../event/record.ts";
import { isUncounted } from "../../interpreter/block-loss.ts";
import type {
  Ending,
  InstructionResult,
  InterpreterState,
  Step,
} from "../../interpreter/instruction.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import { isEnding, learnt, proceed, start } from "../../interpreter/interpreter.ts";
import { Position } from "../../interpreter/position.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { calledScripts, hasSegments, hasUndoSteps } from "../../monitor/local-types.ts";
import { withParsedParams } from "../../origin/params.ts";
import { flushMicrotasks, settled, sideBySide } from "../../task.ts";
import type { Task } from "../../task.ts";
import { mayVary } from "../../value/varying.ts";
import { isUserError } from "../actions/own-error.ts";
import { callOverError } from "../actions/step-over.ts";
import { isRefusal } from "../actions/step-stall.ts";
import { calledSession } from "../calls/called-session.ts";
import { ABSENT, UNCOUNTED } from "../calls/calls.ts";
import type { CallPlan } from "../calls/calls.ts";
import { explainTimeout } from "../calls/params-mismatch.ts";
import { Effects } from "../journal/effects.ts";
import { eraseRole } from "../undo/erase.ts";
import { tellError } from "../journal/orphan.ts";
import { withRan } from "../journal/ran.ts";
import { PARAMS, Readings, shareAdopted } from "../journal/readings.ts";
import { replaysFirst } from "../journal/resume-rules.ts";
import { RESTORED, beginSecret, nestedSecret } from "../journal/secret.ts";
import type { RoleSecret } from "../journal/secret.ts";

import { sharedRun } from "../journal/shared-run.ts";
import { endOnRemoval, keysRefusal } from "../keys/accept-keys.ts";
import { announceChecks } from "../receive/private-checks.ts";
import { noteDates } from "../role/duration.ts";
import { blockAt, placeOf } from "../role/role-env.ts";
import { lastEpoch } from "../role/written.ts";
import { isSealed } from "../sealing/offers.ts";
import { eraseKeys, missingSealingKey } from "../sealing/one-time-keys.ts";
import { announceCall } from "../send/write.ts";
import { Thread } from "../undo/commit-thread.ts";
import { nameSteps } from "../undo/steps.ts";
import { withUndo } from "../undo/undoing.ts";
import { callDelays } from "./call-delays.ts";
import { runWithOptions } from "./call-options.ts";
import { Cancellation, cancelled } from "./cancel.ts";
import { mayRunUnsynced, syncAtPause, syncBefore } from "./deferred-sync.ts";
import { clockMismatch } from "./epoch-length.ts";
import { abortAtExpiry } from "./expiry.ts";
import { guard } from "./guards.ts";
import type { Request } from "./guards.ts";
import { noteForHistory } from "./history-notes.ts";
import type { DriverOptions } from "./options.ts";
import type { Outcome } from "./outcome-type.ts";
import { perform, performReturn } from "./perform.ts";
import type { Track } from "./perform.ts";
import { requireRunnable } from "./preconditions.ts";
import { suspendIfFailed, Race } from "./race.ts";
import { awaitActions, closeStages, forgetCallee, openStages } from "./stages.ts";
import type { Stages } from "./stages.ts";
import type { Breakpoint } from "./stepper.ts";
import { StreamRun } from "./stream-run.ts";

type OptionsFor<S extends Script> = DriverOptions & { readonly script: S };

/** Runs a script of any format to its end, and then erases the role's secrets. */
export function* scriptTask<const S extends Script>(
  given: OptionsFor<S>,
  caller?: Stages,
): Task<Outcome<S>> {
  const { shared = sharedRun(given.time) } = given;
  const options = standalone<S>({ ...given, shared });
  return yield* thenErase(
    options,
    shared.timeline.follow(given.device.id, roleTask<S>(options, caller)),
  );
}

/**
 * Fills in the options that a host would provide: a tracker of side effects, and the scripts in the
 * session's format.
 */
export function standalone<S extends Script>(given: OptionsFor<S>): OptionsFor<S> {
  requireCurrentLayout(given.script);
  const { digest } = given.session;
  const script = scriptUnder<S>(given.script, digest);
  const all = given.scripts && { scripts: scriptsUnder(given.scripts, digest) };
  return { effects: new Effects({ off: given.off }), ...given, ...all, script };
}

/** Runs a role's task, and erases its secrets if the role has ended. */
export function* thenErase<Result>(options: DriverOptions, task: Task<Result>): Task<Result> {
  let result: Result;
  // Do not use `finally`, which would also erase the secrets when a shutdown drops the task.
  try {
    result = yield* task;
  } catch (error) {
    yield* eraseRoleSecrets(options);
    throw error;
  }
  yield* eraseRoleSecrets(options);
  return result;
}

/** Erases the secret, the journal and the sealing keys of a role that has ended. */
export function* eraseRoleSecrets(options: DriverOptions): Task<void> {
  const { session, script } = options;
  if (ownEnd(options).hasEnded) yield* eraseRole(options, session.id, script.role);
  yield* eraseKeys(options, options.session);
}

/**
 * Runs a role to its end, or resumes it from the ledger and its journal. The caller must erase its
 * secrets.
 */
export function* roleTask<const S extends Script>(
  given: OptionsFor<S>,
  caller?: Stages,
): Task<Outcome<S>> {
  const { options, secret } = yield* beginRole(given, caller);
  const { shared, effects } = options;
  // A resumed role replays to where it stopped before its host acts on any abort, timer or answer.
  // It also shares its journalled schema outputs with the host's other roles.
  if (shared !== undefined && replaysFirst(secret)) {
    shared.timeline.beginReplay(lastActive(options));
    shareAdopted(secret, shared.accepted);
    // Yield once, so that all of a server's roles have loaded their journals from memory before any
    // judges an event. A server's hosting is recognised by its `flush`.
    if (effects?.hosting.flush !== undefined) yield* settled(flushMicrotasks());
  }
  return yield* openRole<Outcome<S>>(options, secret, caller).play();
}

/**
 * Returns the epoch of the device's last event in the session, or else of the session's opening.
 */
function lastActive({ ledger, device, session }: DriverOptions): number {
  const [opening] = ledger.events({ session: session.id, step: openedStep });
  return Math.max(lastEpoch(ledger, device.id, session.id), opening?.epoch ?? 0);
}

/**
 * Checks that the role can run, and creates or loads its secret. The returned options hold the
 * parsed params, and the inputs that are stored with the secret.
 */
export function* beginRole(
  options: DriverOptions,
  caller?: Stages,
): Task<{ readonly options: DriverOptions; readonly secret: RoleSecret }> {
  const { script, scripts = {} } = options;
  let session = caller === undefined ? withParsedParams(options.session, script) : options.session;
  if (options.arePreconditionsChecked !== true)
    requireRunnable([script, ...Object.values(scripts)], session);
  const secret =
    caller === undefined ? yield* beginSecret(options) : nestedSecret(caller.env.secret, options);
  // The schema may parse the params differently after a restart, so journal its output, or replay
  // the journalled one.
  if (caller === undefined && mayVary(script.params)) {
    session = withParsedParams(session, script, new Readings(secret, session.id).at(PARAMS));
    yield* secret.journal.flush();
  }
  return { options: { ...options, session, inputs: secret.inputs }, secret };
}

interface OpenRole<Result> {
  readonly stages: Stages;
  /** Runs the script, with compensation if it has steps to undo. Call it once. */
  readonly play: (breakpoint?: Breakpoint) => Task<Result>;
}

/**
 * Builds a role's stages, the objects that perform its instructions. They subscribe to the ledger.
 */
export function openRole<Result>(
  options: DriverOptions,
  secret: RoleSecret,
  caller?: Stages,
): OpenRole<Result> {
  const { script, isDeclined } = options;
  const isUndoable = caller === undefined && isDeclined !== true && hasUndoSteps(script);
  const named = isUndoable ? nameSteps(script) : undefined;
  const withNames = named ? { ...options, script: named.script } : options;
  const stages = openStages(withNames, secret, caller, named?.steps);
  const position = caller
    ? undefined
    : (options.shared?.positionOf?.(options.device.id, script.role) ??
      (script.keys && new Position()));
  const task = (breakpoint?: Breakpoint): Task<unknown> =>
    withUndo(stages, stages.settlement, (error) =>
      runRole(stages, error ?? endIfRevoked(stages), { breakpoint, position }),
    );
  // The cast is needed because the interpreter is untyped. The script's type determines the
  // outcome's.
  return { stages, play: (breakpoint) => task(breakpoint) as Task<Result> };
}

/** Returns the error with which a revoked role aborts before its first step. */
function endIfRevoked({ env }: Stages): ProtocolError | undefined {
  if (env.secret.revocation === undefined || ownEnd(env).hasEnded) return undefined;
  return cancelled(new Cancellation("Failed", RESTORED), placeOf(env, openedStep), env.scripts);
}

/** The optional trackers of a running sequence of steps, and the hook for single-stepping. */
interface Playing extends Pick<Track, "thread" | "position"> {
  readonly breakpoint?: Breakpoint | undefined;
}

/**
 * Starts tracking which side effects precede the role's steps, if the protocol has commit points.
 */
function rootThread({ settlement: { commits }, env }: Stages): Thread | undefined {
  return commits && new Thread(commits, env);
}

/**
 * Runs a role from its preparation to its end, and then closes its stages.
 * @param error if given, aborts the role before its first step
 */
function* runRole(
  stages: Stages,
  error: ProtocolError | undefined,
  { thread = rootThread(stages), ...playing }: Playing,
): Task<Outcome> {
  try {
    if (error !== undefined) throw stages.abort.abort(error);
    yield* prepare(stages);
    if (stages.caller === undefined) yield* prepareKeys(stages, playing.position);
    return yield* runToEnd(stages, { ...playing, thread });
  } catch (failure) {
    throw stages.caller === undefined ? withRan(failure, stages.env.runLog.ran) : failure;
  } finally {
    // The race block around this call has lost, so the other roles have left the call. Record an
    // abort to end the nested session.
    if (stages.env.call?.block?.isLost === true)
      stages.abort.abort(callOverError(placeOf(stages.env, stages.step)));
    closeStages(stages);
  }
}

/** Aborts the role if this device's clock or sealing key does not fit the session, and starts the expiry timer. */
function* prepare({ options, env, abort, caller, stops, writer }: Stages): Task<void> {
  const { session, script, scripts, device } = env;
  const all = [script, ...Object.values(scripts)];
  const mismatch =
    caller === undefined ? clockMismatch(all, session, options.time, device.id) : undefined;
  if (mismatch !== undefined) throw abort.abort(mismatch);
  stops.push(abortAtExpiry(abort));
  if (caller !== undefined) return;
  // Tell the peers which quorums this role filters with a private `accept`.
  if (abort.failure === undefined) announceChecks(env, writer);
  // A role without sealed steps takes part even if the opener has not seen its latest key.
  const refusal = isSealed([script]) ? yield* missingSealingKey(session, device) : undefined;
  if (refusal !== undefined) throw abort.abort(refusal);
  if (options.renewKey !== undefined) yield* options.renewKey(options, session);
}

/** Aborts the role if it cannot accept the session's threshold keys, now or after a removal. */
function* prepareKeys(
  { options, env, abort, stops }: Stages,
  position: Position | undefined,
): Task<void> {
  if (abort.failure !== undefined) return;
  const refusal = yield* keysRefusal(env, options.keys, abort.waitAt(openedStep));
  if (typeof refusal === "string")
    throw abort.abort(cancelled(new Cancellation("Declined", refusal), placeOf(env, openedStep)));
  if (refusal !== undefined) throw abort.abort(refusal);
  if (position !== undefined)
    stops.push(endOnRemoval(env, position, (error) => abort.abort(error)));
}

/** Runs the script's steps, and then completes the role or throws its error. */
function* runToEnd(stages: Stages, { breakpoint, ...track }: Playing): Task<Outcome> {
  const { script, session, device } = stages.env;
  const first = start(script, { ...session, self: device.id });
  if (breakpoint !== undefined) yield* breakpoint();
  const { state, instruction } = yield* runSteps(stages, first, track, breakpoint);
  if (instruction.kind === "Abort") throw stages.abort.abort(instruction.error);
  if (instruction.kind === "EndOfBlock") throw new TypeError("a script ended with EndOfBlock");
  yield* performReturn(stages, instruction.result, instruction.label);
  return { result: instruction.result, facts: state.facts, blamed: stages.notices.allBlamed() };
}

/**
 * Performs instructions until a whole script, or one parallel block, ends. Returns the ending step
 * without performing it.
 */
function* runSteps(
  base: Stages,
  first: Step,
  track: Track,
  breakpoint?: Breakpoint,
): Task<Step & { readonly instruction: Ending }> {
  const { thread, block } = track;
  const stream = hasSegments(base.env.script) ? new StreamRun(base, thread) : undefined;
  // Only the outermost session's values are shown in the run's progress. A segment of its stream
  // counts as part of it.
  const isOutermost = (base.env.session.segment ? base.caller : base)?.caller === undefined;
  const { journal } = base.env.secret;
  for (let next = first; ;) {
    // Flush the journal before most steps. For a step that may start without that, `syncAtPause`
    // flushes as soon as it has to wait.
    if (journal.isUnsynced && (stream || !mayRunUnsynced(next)))
      next = yield* syncBefore(base, next);
    const step = stream === undefined ? next : yield* stream.prepare(next);
    const { state, instruction } = step;
    track.position?.moveTo(state);
    noteDates(base.env, state);
    block?.options.onStep(state);
    const stages = stream?.stages ?? base;
    if (instruction.kind === "Abort" && block !== undefined) yield* block.awaitPermission("abort");
    if (isEnding(instruction)) return { state, instruction };
    // The run-time checks, such as waiting for a lock, return either the instruction to perform or
    // a result in its place.
    const guarded = yield* syncAtPause(journal, guard(stages, state, instruction));
    const result =
      "result" in guarded
        ? guarded.result
        : yield* syncAtPause(journal, runRequest(stages, guarded.request, state, track));
    noteForHistory(stages, instruction, result);
    // A timeout or a missed quorum in a race only suspends the block. If the block resumes, repeat
    // the step.
    if (block !== undefined && (yield* suspendIfFailed(stages, block, instruction, result)))
      continue;
    stages.views.record(step);
    const { progress } = stages.options;
    const fact = isOutermost ? learnt(step, result) : undefined;
    // Show the step's value to the application only once it is durable, and never for a block that
    // has lost.
    if (fact && progress)
      journal.whenSynced(
        () =>
          block?.isLost === true || progress.learn(nodeOf(state.frames)?.label ?? "", fact.value),
      );
    next = proceed(state, result);
    if (breakpoint !== undefined && result.kind !== "Failed")
      yield* syncAtPause(journal, breakpoint({ instruction, result }));
  }
}

function runRequest(
  stages: Stages,
  request: Request,
  state: InterpreterState,
  track: Track,
): Task<InstructionResult> {
  if (request.kind === "RunSubProtocol") return runCall(stages, request, state, track);
  if (request.kind !== "Fork") return perform(stages, request, state, track);
  const { race, blocks } = request;
  if (race === undefined) return runBlocks(stages, blocks, track);
  return new Race(stages, race, state, track).run(blocks, (first, own) =>
    runSteps(stages, first, { ...own, position: track.position?.enter(own.block) }),
  );
}

/** Runs parallel blocks. The first that fails aborts the role, which wakes the others. */
function* runBlocks(
  stages: Stages,
  blocks: readonly Step[],
  { thread, block, position }: Track,
): Task<InstructionResult> {
  let failure: ProtocolError | undefined;
  const threads = thread ? blocks.map((_, at) => thread.fork(`block ${at}`)) : [];
  const tracks = blocks.map((_, at) => ({
    thread: threads[at],
    block,
    position: position?.enter(),
  }));
  const runBlock = function* (first: Step, at: number): Task<InterpreterState> {
    const { state, instruction } = yield* runSteps(stages, first, tracks[at] ?? {});
    if (instruction.kind === "Abort") {
      failure ??= instruction.error;
      stages.abort.abort(instruction.error);
    }
    return state;
  };
  const ends = yield* sideBySide(blocks.map(runBlock));
  if (failure !== undefined) return { kind: "Failed", error: failure };
  for (const { past } of threads) thread?.join(past);
  return { kind: "Joined", blocks: ends };
}

/**
 * Runs a call instruction: one nested session, or one for each member of a family if the call has
 * `each`.
 */
function* runCall(
  stages: Stages,
  call: CallPlan,
  state: InterpreterState,
  { thread, position }: Track,
): Task<InstructionResult> {
  const node = nodeOf(state.frames);
  const before = thread?.fork(call.label);
  const run = function* (plan: CallPlan): Task<InstructionResult> {
    // A thread tracks the side effects that precede the next step, for commit points. An optional
    // call gets its own, because its side effects precede the next step only if it succeeds.
    const own = plan.onAbort ? before?.fork(plan.member?.id ?? "") : thread;
    // The collecting role of a call with `each` has no single position inside it, because the
    // members' sessions begin at different times.
    const isCollector = plan.member !== undefined && plan.member.family !== state.script.role;
    const playing = { thread: own, position: isCollector ? undefined : position?.enter() };
    const result = yield* runCallee(stages, plan, state, playing);
    if (own !== undefined && !("isAbsent" in result)) thread?.join(own.past);
    return result;
  };
  if (node?.instruction !== "RunSubProtocol" || (node.each ?? node.inputs) === undefined)
    return yield* run(call);
  return yield* runWithOptions({ stages, node, state }, call, run);
}

/**
 * Runs a nested choreography in a session of its own. If an optional call fails, its side effects
 * are discarded and its result is absent. Any other failure gives the result `Failed`.
 */
function* runCallee(
  stages: Stages,
  call: CallPlan,
  state: InterpreterState,
  playing: Playing,
): Task<InstructionResult> {
  const { env, calls } = stages;
  const { script, onAbort, member, inputs } = call;
  const { journal } = env.secret;
  // A failed optional call is journalled, because on replay it might succeed with events that came
  // too late the first time. "uncounted" means that it failed because too few messages were
  // accepted.
  const key = `call ${env.session.id} ${call.label} ${call.iteration}${member ? ` ${member.id}` : ""}`;
  const earlier = journal.recovered(key);
  if (earlier !== undefined) return earlier === "uncounted" ? UNCOUNTED : ABSENT;
  let id: string | undefined;
  try {
    const callee = calls.callee(call, calledSession(env, call));
    const { session } = callee;
    const scripts = calledScripts(env.scripts, call.label);
    requireRunnable([script, ...Object.values(scripts)], session);
    // Make the journalled parse of the callee's params durable before its session is announced.
    if (mayVary(script.params)) yield* journal.flush();
    announceCall({ ...env, session });
    const options = {
      ...stages.options,
      session,
      call: {
        ...callee.call,
        from: { env, label: call.label, state },
        ...callDelays(env, call, state),
        isOptional: onAbort !== undefined,
        block: blockAt(env, call.label),
      },
      script,
      scripts,
      time: env.time,
    };
    const secret = {
      ...nestedSecret(env.secret, options),
      ...(inputs && { inputs: inputs.value }),
    };
    const own = openStages({ ...options, inputs: secret.inputs }, secret, stages);
    id = session.id;
    stages.settlement.undoer?.scopes.enter(own, call);
    call.onOpen?.(own.abort);
    const { result } = yield* runRole(own, own.abort.failure, playing);
    // If the race block around the call loses later, the caller must not compare the call's events
    // with its peers.
    env.blocks.get(call.label)?.onLoss(() => forgetCallee(stages, own));
    calls.locks.record(session, result);
    stages.views.recordCall(call.label, own);
    return { kind: "SubProtocol", result };
  } catch (thrown) {
    if (!(thrown instanceof ProtocolError)) throw thrown;
    // Report a timeout as mismatched params where that is its cause. Skip this with `each`, or one
    // member could fail the others by opening its session with other params.
    const error = member ? thrown : explainTimeout(thrown, call, env);
    // Only the callee's own failure becomes an absent value. An invalid call, a storage error on
    // this device and the caller's abort fail the caller.
    const isCalleeFailure =
      error === thrown && (error.code !== "Storage" || error.reason === "ActionFailed");
    if (!onAbort || id === undefined || !isCalleeFailure || stages.abort.aborts().decided)
      return { kind: "Failed", error };
    journal.record(key, isUncounted(error) ? "uncounted" : "absent");
    reportOwnFailure(stages, error);
    return yield* discardFailedCall(stages, id, isUncounted(error) ? UNCOUNTED : ABSENT);
  }
}

/** Where other failures stall, reports that this role's own code has failed an optional call. A peer reports its own failure. */
function reportOwnFailure({ env }: Stages, error: ProtocolError): void {
  if (env.timeline.stalls.rule !== "stall" || isRefusal(error)) return;
  const { code, cause, detail } = error;
  // A timeout between two attempts has the action's last error as its cause. A cancellation's cause
  // only repeats its reason.
  const hasCause = cause !== undefined && cause !== detail;
  if (hasCause || code === "ActionFailed" || isUserError(error))
    tellError(error, env.effects.host.options);
}

/**
 * Discards the side effects of an optional call that has failed, and limits the wait for its
 * running actions. Returns `absent`, or `Failed` if discarding fails.
 * @param callee the id of the call's session
 */
function* discardFailedCall(
  stages: Stages,
  callee: string,
  absent: InstructionResult,
): Task<InstructionResult> {
  const { effects } = stages.env;
  awaitActions(
    stages,
    effects.acting.filter(({ sessions = [] }) => sessions.includes(callee)),
  );
  try {
    yield* effects.discard(callee);
    return absent;
  } catch (error) {
    if (error instanceof ProtocolError) return { kind: "Failed", error };
    throw error;
  }
}
