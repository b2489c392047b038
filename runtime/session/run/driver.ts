/** The production driver: runs one role's script on one device, instruction by instruction. */
import { ProtocolError } from "../../../dsl/errors.ts";
import type { ProtocolErrorCode } from "../../../dsl/errors.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { requireBeginning } from "../open/arguments.ts";
import { ProtocolContext } from "./context.ts";
import type { ContextOptions } from "./context.ts";
import { giveUpInTime } from "./expiry.ts";
import type {
  Ending,
  Instruction,
  InstructionResult,
  InterpreterState,
  Step,
} from "../../interpreter/instruction.ts";
import { isEnding, proceed, start } from "../../interpreter/interpreter.ts";
import { calledScripts } from "../../monitor/local-types.ts";
import { scriptUnder, scriptsUnder } from "../../compat/format1/digest.ts";
import { isSealed } from "../sealing/offers.ts";
import { eraseKeys, renewKey, unsealable } from "../sealing/one-time-keys.ts";
import { beginSecret, eraseSecret, nestedSecret } from "../journal/secret.ts";
import { announce } from "../send/write.ts";
import { explained } from "../calls/other-parameters.ts";
import type { Outcome } from "./outcome-type.ts";
import { drive, sideBySide } from "../../task.ts";
import type { Task } from "../../task.ts";
import { childSession, withParsedParams } from "../../event/session.ts";
import { clockMismatch } from "./epoch-length.ts";

/**
 * Runs a local script to its end. Starting it again, after a crash say, goes on where the ledger
 * says it was.
 *
 * @throws ProtocolError `Timeout`, `Infeasible`, `Rejected`, `Aborted`, `ActionFailed` and the
 *   errors of the script's own actions; before it throws, it writes the protocol's abort event.
 *   `InvalidInput` for a script of another choreography than the session's, and for a role that nobody plays
 */
export function runScript<const S extends Script>(
  options: ContextOptions & { readonly script: S },
): Promise<Outcome<S>> {
  return drive(scriptTask(options));
}

/** The same as a task, for whoever drives it. */
export function* scriptTask<const S extends Script>(
  options: ContextOptions & { readonly script: S },
): Task<Outcome<S>> {
  const { digest } = options.session;
  const script = scriptUnder<S>(options.script, digest);
  const all = options.scripts && { scripts: scriptsUnder(options.scripts, digest) };
  const ending = yield* ended(roleTask<S>({ ...options, ...all, script }));
  yield* forgetPart(options);
  return ending();
}

/** Erases what the device has for a role that has ended, and for what was sealed to it. */
export function* forgetPart(options: ContextOptions): Task<void> {
  yield* eraseSecret(options);
  yield* eraseKeys(options, options.session);
}

/** How a task ended, to be said later. Where the device goes off in the midst of it, it has not. */
function* ended<Result>(task: Task<Result>): Task<() => Result> {
  try {
    const result = yield* task;
    return () => result;
  } catch (error) {
    return () => {
      throw error;
    };
  }
}

/** The same; what the device drew for the role is there afterwards, to be erased by whoever drives this. */
export function* roleTask<const S extends Script>(
  options: ContextOptions & { readonly script: S },
): Task<Outcome<S>> {
  const { script, scripts = {}, around } = options;
  const session =
    around === undefined ? withParsedParams(options.session, script) : options.session;
  requireBeginning([script, ...Object.values(scripts)], session);
  const secret =
    around === undefined
      ? yield* beginSecret(options)
      : nestedSecret(around.options.secret, options);
  const context = new ProtocolContext({ ...options, session, secret, inputs: secret.inputs });
  let letGo = (): void => undefined;
  try {
    const all = [script, ...Object.values(scripts)];
    const mismatch =
      around === undefined && clockMismatch(all, session, options.time, options.device.id);
    if (mismatch instanceof ProtocolError) throw context.abort(mismatch);
    letGo = giveUpInTime(context);
    // A role without sealed steps takes part even if the opener has not seen its latest key.
    const needsKey = around === undefined && isSealed([script]);
    const refusal = needsKey ? yield* unsealable(session, options.device) : undefined;
    if (refusal !== undefined) throw context.abort(refusal);
    if (around === undefined) yield* renewKey(options, session);
    // The boundary between data and types: the interpreter learns what the script's nodes say.
    return (yield* runIn(context)) as Outcome<S>;
  } finally {
    letGo();
    context.close();
  }
}

function* runIn(context: ProtocolContext): Task<unknown> {
  const { options } = context;
  const { state, instruction } = yield* runSteps(
    context,
    start(options.script, { ...options.session, self: options.device.id }),
  );
  if (instruction.kind === "Abort") {
    throw context.abort(instruction.error);
  }
  if (instruction.kind === "EndOfBlock") throw new TypeError("a script ended as a block does");
  yield* context.complete(instruction.result, instruction.label);
  return { result: instruction.result, facts: state.facts, blamed: context.blamed() };
}

interface Ended {
  readonly state: InterpreterState;
  readonly instruction: Ending;
}

function* runSteps(context: ProtocolContext, first: Step): Task<Ended> {
  for (let step = first; ;) {
    const { instruction, state } = step;
    if (isEnding(instruction)) return { state, instruction };
    const result = yield* context.guards.run(state, instruction, (each) => perform(context, each));
    step = proceed(state, result);
  }
}

function perform(
  context: ProtocolContext,
  instruction: Exclude<Instruction, Ending>,
): Task<InstructionResult> {
  if (instruction.kind === "RunSubProtocol") return runNested(instruction, context);
  if (instruction.kind === "Fork") return runBlocks(instruction.blocks, context);
  return context.perform(instruction);
}

/** Runs the blocks of a fork side by side. The first that fails ends the session for all of them. */
function* runBlocks(blocks: readonly Step[], context: ProtocolContext): Task<InstructionResult> {
  let failure: ProtocolError | undefined;
  const runBlock = function* (first: Step): Task<InterpreterState> {
    const { state, instruction } = yield* runSteps(context, first);
    if (instruction.kind === "Abort") {
      failure ??= instruction.error;
      // On the ledger at once: it wakes the other blocks.
      context.abort(instruction.error);
    }
    return state;
  };
  const ends = yield* sideBySide(blocks.map(runBlock));
  if (failure !== undefined) return { kind: "Failed", error: failure };
  return { kind: "Joined", blocks: ends };
}

const endedEarly = new Set<ProtocolErrorCode>(["Timeout", "Rejected", "Aborted"]);

/** Runs a nested choreography in a session of its own. */
function* runNested(
  call: Extract<Instruction, { readonly kind: "RunSubProtocol" }>,
  context: ProtocolContext,
): Task<InstructionResult> {
  const { options } = context;
  const { script, onAbort } = call;
  const { journal } = options.secret;
  // On replay the callee might succeed, with events that came too late the first time.
  const key = `call ${options.session.id} ${call.label} ${call.iteration}`;
  if (journal.recovered(key) !== undefined) return { kind: "SubProtocol", result: undefined };
  try {
    const callee = yield* context.guards.callee(call, childSession(options.session, call));
    const { session } = callee;
    requireBeginning([script], session);
    announce({ ...options, session });
    const scripts = calledScripts(
      options.scripts ?? { [options.script.role]: options.script },
      call.label,
    );
    const { result } = yield* roleTask({ ...options, ...callee, script, scripts, around: context });
    context.guards.locks.record(session, result);
    return { kind: "SubProtocol", result };
  } catch (thrown) {
    if (!(thrown instanceof ProtocolError)) throw thrown;
    const error = explained(thrown, call, options);
    const isAbsent = onAbort !== undefined && endedEarly.has(error.code);
    // A callee that ended because its caller did is not absent: there is nobody to go on without it.
    if (!isAbsent || context.aborts().decided) return { kind: "Failed", error };
    journal.record(key, "absent");
    return { kind: "SubProtocol", result: undefined };
  }
}
