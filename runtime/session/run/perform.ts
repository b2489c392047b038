/**
 * Performs one instruction of a script, by passing it to the responsible stage: the part of the
 * role that calls actions, sends, receives or waits.
 */
import { openedStep } from "../../event/record.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type {
  Ending,
  Instruction,
  InstructionResult,
  InterpreterState,
} from "../../interpreter/instruction.ts";
import type { EventsWait } from "../../interpreter/wait-rule.ts";
import type { Position } from "../../interpreter/position.ts";
import type { Task } from "../../task.ts";
import { nowOf } from "../../time/time-source.ts";
import { complete, finalAbort } from "../finish/complete.ts";
import { awaitCollectors, owesTally } from "../receive/private-checks.ts";
import type { Contributions } from "../receive/quorum.ts";
import type { RaceBlock } from "../role/race-block.ts";
import { commitToDates } from "../send/date-record.ts";
import { send } from "../send/send.ts";
import { areTalliesRequested, tallyStep, writeNote } from "../send/tally.ts";
import type { Thread } from "../undo/commit-thread.ts";
import { awaitMajority } from "./failover.ts";
import { untilSessionEnd } from "./session-end.ts";
import type { Stages } from "./stages.ts";

/**
 * The instructions that a stage performs. Calls and parallel blocks run further scripts, so the
 * driver performs those itself.
 */
export type Performable = Exclude<
  Instruction,
  Ending | { readonly kind: "RunSubProtocol" | "Fork" }
>;

/**
 * The state of one sequence of steps, such as a parallel block, among those that run concurrently.
 */
export interface Track {
  /**
   * Tracks the side effects that precede the sequence's next step. Set if the protocol has commit
   * points.
   */
  readonly thread?: Thread | undefined;
  /** The innermost race block that contains the steps. */
  readonly block?: RaceBlock | undefined;
  /** Tracks the sequence's position in the script. Set if the host stores its roles' positions. */
  readonly position?: Position | undefined;
}

/** Performs one instruction. It never throws: an error becomes the result `Failed`. */
export function* perform(
  stages: Stages,
  instruction: Performable,
  state?: InterpreterState,
  track: Track = {},
): Task<InstructionResult> {
  const { abort } = stages;
  // After one parallel block has failed, the others stop here.
  if (abort.failure !== undefined) return { kind: "Failed", error: abort.failure };
  const label = "wanted" in instruction ? instruction.wanted.label : instruction.label;
  try {
    // Before the role's first step (`stages.step` is still `openedStep`), check for an abort, so
    // that a device that joins an aborted session runs no action.
    const error = stages.step === openedStep ? finalAbort(stages, label) : undefined;
    if (error !== undefined) throw error;
    stages.step = label;
    if (state !== undefined) commitToDates(stages, { state, instruction });
    const task = dispatch(stages, instruction, state, track);
    const result = yield* untilSessionEnd(stages, label, task, false);
    track.thread?.received(stages, result, instruction.kind === "AwaitEvent");
    return result;
  } catch (error) {
    return { kind: "Failed", error: abort.errorAt(label, error) };
  }
}

/** Performs the script's `Return`. */
export function* performReturn(
  stages: Stages,
  result: unknown,
  label: string | undefined,
): Task<void> {
  const { options, env, step } = stages;
  // A host that is catching up after a restart first handles the work that was due earlier.
  if (stages.caller === undefined)
    yield* env.timeline.awaitEarlierWork("step", 0, () => stages.abort.waitAt(label ?? step));
  const completing = complete(stages, { result, label, lastStep: step }, options);
  // Give `save` a grace period even after an abort, because one that succeeds in time still
  // completes the role.
  yield* untilSessionEnd(stages, label ?? step, completing, true);
  // Other devices may still need this device's share of a group signature.
  options.drafts?.retain(env);
}

/**
 * Waits for a step's messages. If another role needs to know which of them this role continued
 * with, it writes a *tally*: a ledger record that lists them.
 */
function* receive(stages: Stages, wait: EventsWait): Task<Contributions> {
  const { env, receiver } = stages;
  const { label, iteration } = wait.wanted;
  const events = yield* receiver.receive(wait);
  stages.waits.ended(wait, events);
  const isQuorumWait = wait.kind === "AwaitThreshold";
  const isTallyRequested =
    (isQuorumWait || wait.onTimeout !== undefined) && areTalliesRequested(env);
  if (isTallyRequested || (isQuorumWait && owesTally(env, label)))
    writeNote(stages, tallyStep(env.script.role, label), iteration, events);
  return events;
}

/**
 * Waits for a quorum of contributions, and then until the sender of the next message that this role
 * awaits has finished the same `collect`. Otherwise that message's deadline would run while its
 * sender still collects.
 */
function* collect(stages: Stages, wait: EventsWait, state?: InterpreterState): Task<Contributions> {
  const { env, abort } = stages;
  const since = nowOf(env.time);
  const events = yield* receive(stages, wait);
  if (state !== undefined)
    yield* awaitCollectors(env, { wait, state, since }, () => abort.waitAt(wait.wanted.label));
  return events;
}

function* dispatch(
  stages: Stages,
  instruction: Performable,
  state?: InterpreterState,
  { thread, block }: Track = {},
): Task<InstructionResult> {
  const { env, actions, receiver, waits, abort, notices, options } = stages;
  const { ledger, session, device, time } = env;
  switch (instruction.kind) {
    case "Compute": {
      const result = yield* actions.run(instruction, state, thread?.acted);
      // Remember the branch of a choice that every role decides for itself, because no event
      // records it.
      const node = env.choices && state && nodeOf(state.frames);
      if (
        node?.instruction === "Branch" &&
        "given" in node &&
        result.kind === "Computed" &&
        typeof result.value === "string"
      )
        env.choices?.note(session.id, node.label, result.value);
      return result;
    }
    case "WriteToLedger": {
      const { label, event } = instruction;
      const wait = abort.waitAt(label);
      const writer = thread?.sending(stages, label, state) ?? stages.writer;
      const payload = yield* send(instruction, env, { writer, group: options.group, wait });
      notices.tell(label, { kind: "wrote", event: event.name });
      return { kind: "Written", payload };
    }
    case "AwaitEvent":
      // With `failover`, the family votes on whether its leader's message arrived in time.
      if (instruction.failover) {
        return { kind: "Event", event: yield* awaitMajority(stages, instruction) };
      }
      return { kind: "Event", event: (yield* receive(stages, instruction))[0] };
    case "AwaitThreshold":
      return { kind: "CollectedEvents", events: yield* collect(stages, instruction, state) };
    case "CheckForEvent": {
      const events = yield* receiver.check(instruction);
      return instruction.collected === true
        ? { kind: "CollectedEvents", events }
        : { kind: "Event", event: events[0] };
    }
    case "AwaitBranch":
      return { kind: "Chosen", branch: yield* waits.branch(instruction) };
    case "AwaitAbort":
      return { kind: "Failed", error: yield* waits.expectedAbort(instruction, block) };
    case "WaitEpochs":
      yield* waits.sleep(instruction);
      return { kind: "Acknowledged" };
    case "GetLedgerState": {
      const nonce = ledger.nextNonce(device.id, session.id);
      const position = { epoch: time.epoch(), nonce, heads: ledger.heads(session.id) };
      return { kind: "LedgerState", state: position };
    }
    case "GetCurrentEpoch":
      return { kind: "CurrentEpoch", epoch: time.epoch() };
  }
}
