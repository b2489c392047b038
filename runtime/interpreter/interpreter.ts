/**
 * The interpreter of local scripts. It does no I/O and has no clock: `proceed` takes the result of
 * the last instruction and returns the next one. A driver performs the instructions, in production
 * or in a simulation (the sans-I/O style of `round-based`'s `StateMachine::proceed`).
 *
 * A state is plain frozen data. A script node yields one or more instructions: for example, a
 * payload is computed and then written.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import type { Script, ScriptNode } from "../../dsl/projection/script.ts";
import { isRaceNode } from "../../dsl/projection/race-node.ts";
import { detached } from "../event/detached.ts";
import { counted, iterationOf } from "./counts.ts";
import { rememberEndedDates } from "./dates.ts";
import { advance, backTo, enter, frameOf, leave, nodeAfter, nodeOf } from "./frames.ts";
import type {
  Ending,
  Facts,
  Instruction,
  InstructionResult,
  InterpreterState,
  Performed,
  ScriptSession,
  Step,
} from "./instruction.ts";
import { failed, instructionOf, driverMisuseError, pinnableAt, writesAt } from "./request.ts";
import { arrival, arrivalAt, overrun, turnIn } from "./turns.ts";
import type { Arrival } from "./turns.ts";
import { delaysOf } from "./amount.ts";
import { runOf, withoutLosers } from "./race.ts";
import { requireCurrentLayout } from "./script-layout.ts";

/**
 * Starts a script, and returns its first instruction.
 * @tier advanced
 */
export function start(script: Script, session: ScriptSession): Step {
  requireCurrentLayout(script);
  const nothing = Object.freeze({});
  const place = { frames: frameOf(script.steps), outer: Object.freeze([]), sent: 0 };
  const known = { facts: nothing, performed: nothing, turns: Object.freeze([]), latest: undefined };
  return arrive({ script, session, ...place, ...known, pending: undefined });
}

/** A mutable copy of the state, used while the next instruction is computed. `issue` freezes it. */
type Draft = { -readonly [Field in keyof InterpreterState]: InterpreterState[Field] };

/**
 * Takes the result of the pending instruction, and returns the next one. A `Failed` result gives
 * `Abort`.
 * @throws ProtocolError `InvalidState` if the script has ended or the result does not match the
 * instruction. That is a bug in the driver, and no peer can cause it
 * @tier advanced
 */
export function proceed(state: InterpreterState, result: InstructionResult): Step {
  return resumeWith({ ...state }, result);
}

/**
 * Checks that `result` fits the pending instruction, applies it to the state, and returns the next
 * instruction.
 */
function resumeWith(state: Draft, result: InstructionResult): Step {
  const { pending } = state;
  if (pending === undefined || isEnding(pending)) {
    throw driverMisuseError(state, `'${result.kind}' was answered after the script ended`);
  }
  if (result.kind === "Failed") return issue(state, { kind: "Abort", error: result.error });
  const isOvertaken =
    result.kind === "Overtaken" && pending.kind === "Compute" && pending.open !== undefined;
  if (expectedResultKind(pending) !== result.kind && !isOvertaken) {
    throw driverMisuseError(state, `'${pending.kind}' was answered with '${result.kind}'`);
  }
  if (pending.kind === "AwaitEvent" && pending.onTimeout === undefined) {
    if (result.kind === "Event" && result.event === undefined) {
      throw driverMisuseError(state, "'AwaitEvent' was answered with no event");
    }
  }
  const node = nodeOf(state.frames);
  if (node === undefined) throw driverMisuseError(state, "the script has no node here");
  if (pending.kind === "Compute" && pending.names !== undefined && result.kind === "Computed") {
    return continueWithMember(
      state,
      node,
      pending.purpose === "receiver",
      pending.names,
      result.value,
    );
  }
  if (pending.kind === "Compute" && node.instruction !== "Compute" && result.kind === "Computed") {
    return continueWith(state, node, pending.to, detached(result.value));
  }
  if (node.instruction === "Branch" && result.kind === "Chosen") {
    return enterBranch(state, node, result.branch);
  }
  return runToInstruction(applyResult(state, node, result));
}

/** The kind of result that each kind of instruction expects, apart from `Failed`. */
export const answers = Object.freeze({
  Compute: "Computed",
  WriteToLedger: "Written",
  AwaitEvent: "Event",
  AwaitThreshold: "CollectedEvents",
  AwaitBranch: "Chosen",
  AwaitAbort: "Failed",
  GetLedgerState: "LedgerState",
  GetCurrentEpoch: "CurrentEpoch",
  WaitEpochs: "Acknowledged",
  RunSubProtocol: "SubProtocol",
  CheckForEvent: "Event",
  Fork: "Joined",
}) satisfies Readonly<Record<Exclude<Instruction, Ending>["kind"], InstructionResult["kind"]>>;

function expectedResultKind(pending: Exclude<Instruction, Ending>) {
  const isMany = pending.kind === "CheckForEvent" && pending.collected === true;
  return isMany ? "CollectedEvents" : answers[pending.kind];
}

/** Makes `instruction` the pending one, and freezes the state. */
function issue(state: Draft, instruction: Instruction): Step {
  Object.freeze(state.frames);
  state.pending = instruction;
  return { state: Object.freeze(state), instruction };
}

/**
 * Advances to the next node that issues an instruction, entering loops and leaving finished lists
 * on the way.
 */
export function arrive(state: InterpreterState): Step {
  return runToInstruction({ ...state });
}

/**
 * Does the work of `arrive` in place. Jumping back twice without reaching a step aborts the script,
 * which would otherwise spin forever.
 */
function runToInstruction(at: Draft): Step {
  for (let hasJumpedBack = false; ;) {
    const node = nodeOf(at.frames);
    if (node === undefined) {
      if (at.frames.length > 1) at.frames = leave(at.frames);
      else if (at.outer.length > 0) return issue(at, { kind: "EndOfBlock" });
      else throw driverMisuseError(at, "the script ends without a Return");
    } else if (node.instruction === "Loop") {
      at.frames = enter(at.frames, node.steps, node.label);
    } else if (node.instruction === "Again") {
      const frames = hasJumpedBack ? undefined : backTo(at.frames, node.label);
      if (frames === undefined)
        return issue(at, failed(at, badLoopFault(node.label, hasJumpedBack)));
      at.frames = frames;
      hasJumpedBack = true;
    } else {
      return enterNode(node, at);
    }
  }
}

function badLoopFault(loop: string, isEmptyIteration: boolean) {
  const what = isEmptyIteration
    ? `the loop '${loop}' has an iteration without steps`
    : `the script repeats the loop '${loop}' from outside it`;
  return { code: "InvalidState", what, todo: "Run aura generate" } as const;
}

/**
 * Updates the loop iterations on reaching `node`, checks their limits, and issues the node's first
 * instruction.
 */
function enterNode(
  node: Exclude<ScriptNode, { readonly instruction: "Loop" | "Again" }>,
  at: Draft,
): Step {
  moveTo(at, arrival(at, node));
  const tooMany = overrun(at, at.session);
  if (tooMany !== undefined) return issue(at, failed(at, tooMany, tooMany.loop));
  return node.instruction === "Fork" ? issue(at, fork(at, node)) : issueNext(at, node);
}

function moveTo(state: Draft, { facts, turns, latest }: Arrival): void {
  if (state.script.dates !== undefined) state.earlierDates = rememberEndedDates(state, turns);
  state.facts = facts;
  state.turns = turns;
  state.latest = latest;
}

/** Builds the `Fork` instruction, with the first instruction and the state of each block. */
function fork(
  state: InterpreterState,
  node: Extract<ScriptNode, { readonly instruction: "Fork" }>,
): Instruction {
  const { label, blocks } = node;
  const outer = Object.freeze([...state.outer, ...state.frames]);
  const first = Object.values(blocks).map((body) =>
    arrive({ ...state, frames: frameOf(body), outer, pending: undefined }),
  );
  return {
    kind: "Fork",
    label,
    blocks: Object.freeze(first),
    ...(isRaceNode(node) && { race: runOf(node, state) }),
  };
}

/** Enters the branch that was chosen, or aborts if the choice has no such branch. */
function enterBranch(
  state: Draft,
  { label, decide, only, branches }: Extract<ScriptNode, { readonly instruction: "Branch" }>,
  branch: unknown,
): Step {
  const isKnownBranch = typeof branch === "string" && Object.hasOwn(branches, branch);
  const body = isKnownBranch ? branches[branch] : undefined;
  if (isKnownBranch && body !== undefined) {
    // For the deciding role, the decision counts as a step, and so may begin a loop's next
    // iteration.
    if ((decide ?? only) !== undefined) moveTo(state, arrivalAt(state, branch));
    state.frames = enter(state.frames, body);
    return runToInstruction(state);
  }
  const what = `the decision of '${label}' is not one of its branches: ${Object.keys(branches).join(", ")}`;
  const todo = "Let 'decide' return the first label of a branch";
  return issue(state, failed(state, { code: "ActionFailed", what, todo }));
}

/**
 * Continues a node after its `only` function has selected the member that writes, or its `toOnly`
 * function the member that receives. Aborts if `value` is not one of `names`.
 */
function continueWithMember(
  state: Draft,
  node: ScriptNode,
  isReceiver: boolean,
  names: readonly string[],
  value: unknown,
): Step {
  if (
    node.instruction !== "WriteToLedger" &&
    node.instruction !== "AwaitEvent" &&
    node.instruction !== "Branch"
  ) {
    throw driverMisuseError(state, `'${node.instruction}' does not take 'only'`);
  }
  const member = names.find((name) => name === value);
  if (member === undefined) {
    const what = `'${isReceiver ? "toOnly" : "only"}' names ${typeof value === "string" ? `'${value}'` : "nobody"}, and the step is for one of ${names.join(", ")}`;
    const todo = "Return the device id of a member, as in participants";
    return issue(state, failed(state, { code: "ActionFailed", what, todo }));
  }
  const isToOwnFamily = node.instruction === "WriteToLedger" && node.addressed === true;
  // A member that sends to its own family writes to all other members, unless `toOnly` has already
  // selected a receiver.
  const others = isToOwnFamily && { receivers: names.filter((name) => name !== member) };
  state.selected = isReceiver
    ? { receivers: [member] }
    : { ...others, ...state.selected, writer: member };
  return issueNext(state, node);
}

/**
 * Issues the node's next instruction. A node that has none for this device is skipped, by applying
 * `Acknowledged`, a result without a value.
 */
function issueNext(state: Draft, node: Parameters<typeof instructionOf>[0]): Step {
  const next = instructionOf(node, state);
  return next === undefined
    ? runToInstruction(applyResult(state, node, { kind: "Acknowledged" }))
    : issue(state, next);
}

/**
 * Issues a node's next instruction, given the payload, decision or params that it has just
 * computed.
 */
function continueWith(
  state: Draft,
  node: ScriptNode,
  to: string | undefined,
  value: unknown,
): Step {
  switch (node.instruction) {
    case "WriteToLedger": {
      const { label, event, sealedTo } = node;
      const iteration = iterationOf(state.performed, "write", label);
      const pins = pinnableAt(node.pins, state);
      return issue(state, {
        kind: node.instruction,
        label,
        iteration,
        event,
        payload: value,
        ...(sealedTo !== undefined && { sealedTo }),
        ...(to !== undefined && { to }),
        ...(pins && { pins }),
      });
    }
    case "Branch":
      return enterBranch(state, node, value);
    case "RunSubProtocol": {
      const { label, script, roles, families, onAbort } = node;
      const iteration = iterationOf(state.performed, "call", label);
      const call = { label, script, roles, params: value, iteration };
      const delays = node.delays && delaysOf(node.delays, state.session, turnIn(state));
      return issue(state, {
        kind: node.instruction,
        ...call,
        ...present({ families, onAbort, delays }),
      });
    }
    default:
      throw driverMisuseError(state, `'${node.instruction}' computes nothing before it runs`);
  }
}

/**
 * Applies the result of a node's instruction. If that was the node's last instruction, records the
 * node's value and moves past the node.
 */
function applyResult(state: Draft, node: ScriptNode, result: InstructionResult): Draft {
  const { pending } = state;
  state.pending = undefined;
  const isOvertakenWrite = result.kind === "Overtaken";
  if (node.instruction === "WriteToLedger" && (isOvertakenWrite || result.kind === "Written")) {
    const writes = writesAt(node, state);
    state.sent = isOvertakenWrite ? writes : state.sent + 1;
    // Stay at the node if more receivers remain, or if the writer must now wait like the other
    // members: for the failover vote on its event, or for the event that it addressed to itself.
    if (state.sent < writes || node.failover || node.addressed) return state;
  }
  const joined = result.kind === "Joined" ? join(state, node, result) : state;
  const fact = valueToRecord(node, result);
  state.facts = Object.freeze(
    fact === undefined
      ? joined.facts
      : { ...joined.facts, [node.label ?? ""]: detached(fact.value) },
  );
  state.performed = counted(joined.performed, node, pending);
  state.frames = advance(state.frames);
  state.sent = 0;
  state.selected = undefined;
  return state;
}

/**
 * Merges the step values and execution counts that parallel blocks have added to the interpreter's
 * state.
 */
function join(
  { facts, performed }: InterpreterState,
  node: ScriptNode,
  { blocks, winner }: Extract<InstructionResult, { readonly kind: "Joined" }>,
): { readonly facts: Facts; readonly performed: Performed } {
  const isNew = ([label, value]: readonly [string, unknown]): boolean =>
    !Object.hasOwn(facts, label) || facts[label] !== value;
  const added = blocks.flatMap((block) => Object.entries(block.facts).filter(isNew));
  const raised = blocks.flatMap((block) =>
    Object.entries(block.performed).filter(([key, count]) => count !== performed[key]),
  );
  const joined = {
    facts: { ...facts, ...Object.fromEntries(added) },
    performed: { ...performed, ...Object.fromEntries(raised) },
  };
  return isRaceNode(node) ? withoutLosers(joined, node, winner) : joined;
}

/**
 * A value to record under a step's label. The wrapper tells the value `undefined` from no value.
 */
interface Fact {
  readonly value: unknown;
}

/** Returns the value that this result records under the current node's label, if any. */
export function learnt({ state, instruction }: Step, result: InstructionResult): Fact | undefined {
  const node = nodeOf(state.frames);
  const isIntermediate = instruction.kind === "Compute" && instruction.purpose !== "value";
  // A member's own contribution is not the collect's value, which is the list of all contributions.
  const next = result.kind === "Written" ? nodeAfter(state.frames) : undefined;
  const isOwnContribution = next?.instruction === "AwaitThreshold" && next.label === node?.label;
  return node === undefined || isIntermediate || isOwnContribution
    ? undefined
    : valueToRecord(node, result);
}

function valueToRecord(node: ScriptNode, result: InstructionResult): Fact | undefined {
  switch (result.kind) {
    case "Computed":
      return { value: result.value };
    case "Written":
      return yieldsNoValue(node) ? undefined : { value: result.payload };
    case "Event":
      return { value: result.event?.payload };
    case "CollectedEvents":
      return { value: result.events };
    case "LedgerState":
      return { value: result.state };
    case "CurrentEpoch":
      return { value: result.epoch };
    case "SubProtocol":
      return { value: result.result };
    case "Overtaken":
    case "Acknowledged":
    case "Chosen":
    case "Joined":
    case "Failed":
      return undefined;
  }
}

/**
 * Whether a write records no value under its label for the writer. There are three cases: each
 * receiver gets a different payload; a selected member writes, and the message is not for its own
 * family; or the step has `failover`, so a vote must first decide whether the event counts.
 */
function yieldsNoValue(node: ScriptNode): boolean {
  if (node.instruction !== "WriteToLedger") return false;
  if (node.failover) return true;
  if (node.only === undefined) return node.toEach !== undefined && node.toOnly === undefined;
  return node.toEach !== undefined || node.within === undefined;
}

export function isEnding(instruction: Instruction): instruction is Ending {
  const { kind } = instruction;
  return kind === "Return" || kind === "Abort" || kind === "EndOfBlock";
}
