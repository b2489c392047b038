/**
 * Translates a script node into the instruction that the interpreter issues when a role reaches it.
 * A *family* is a role played by several devices. A node's `only` function selects the one member
 * that writes, `toOnly` selects the one that receives, and `toEach` names a family whose members
 * each get their own event. A *collect* waits for events from a family's members, and its *quorum*
 * is the number that it needs. Devices may see different events there, so a later broadcast, a
 * *pin*, can fix which of them count.
 */
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { ProtocolErrorInit } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { allNodes, isEventWrite } from "../../dsl/projection/script.ts";
import type { EventWrite, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { addressedStep } from "../event/addressed.ts";
import { membersOf } from "../event/session.ts";
import { amountsOf } from "./amount.ts";
import type {
  Action,
  Alternative,
  Facts,
  FirstEvent,
  Instruction,
  InterpreterState,
  Knowledge,
  OpenStep,
  Pinnable,
  WaitTimes,
  Wanted,
} from "./instruction.ts";
import { branchesOf } from "./branches.ts";
import { iterationOf, neededBy } from "./counts.ts";
import { rememberEndedDates } from "./dates.ts";
import { nodeAfter, nodeOf, reachable } from "./frames.ts";
import type { Frames } from "./frames.ts";
import { arrival, commonTurns, turnIn } from "./turns.ts";
import { longestOf, timesOf } from "./wait-times.ts";

/** The nodes that issue an instruction. The interpreter handles loops and forks itself. */
type IssuingNode = Exclude<ScriptNode, { readonly instruction: "Loop" | "Again" | "Fork" }>;
type WaitNode = Extract<ScriptNode, { readonly instruction: "AwaitEvent" | "AwaitThreshold" }>;
type Check = Extract<ScriptNode, { readonly instruction: "CheckForEvent" }>;
type Branch = Extract<ScriptNode, { readonly instruction: "Branch" }>;
type WaitFlags = Pick<
  Extract<Instruction, { readonly kind: "AwaitEvent" }>,
  "onTimeout" | "isDelayed"
>;
type ComputeNode = Extract<ScriptNode, { readonly instruction: "Compute" }>;

/**
 * Returns a node's next instruction, or `undefined` if the node selects other members and leaves
 * this device nothing to do.
 */
export function instructionOf(node: IssuingNode, state: InterpreterState): Instruction | undefined {
  const amounts = amountsOf(node, state.session, turnIn(state));
  if ("what" in amounts) return failed(state, amounts);
  const { within, epochs, atLeast: count } = amounts;
  switch (node.instruction) {
    case "WriteToLedger":
    case "AwaitEvent":
      return singleAuthorInstruction(node, state, within);
    case "AwaitThreshold":
      return {
        kind: "AwaitThreshold",
        wanted: wantedBy(node, state),
        ...timesOf(node, state, within),
        count,
        ...waitFlags(node),
      };
    case "Compute":
      return compute("value", node.label, node.action, state, node);
    case "GetLedgerState":
    case "GetCurrentEpoch":
      return { kind: node.instruction, label: node.label };
    case "WaitEpochs": {
      const { label, vetoedBy: by } = node;
      const veto = by === undefined ? undefined : { by, atLeast: count };
      return {
        kind: "WaitEpochs",
        label,
        epochs,
        ...present({ veto, date: timesOf(node, state, 0).date }),
      };
    }
    case "CheckForEvent":
      return checkInstruction(node, state);
    case "Branch":
      return choiceInstruction(node, state);
    case "RunSubProtocol":
      return compute("params", node.label, node.params, state, node);
    case "Abort": {
      const todo = "Check what the session has already done before you repeat it";
      const { reason: what } = node;
      return failed(state, { code: "Aborted", reason: "AbortStep", detail: what, what, todo });
    }
    case "AwaitAbort":
      return {
        kind: "AwaitAbort",
        label: node.label,
        from: node.from,
        ...timesOf(node, state, within),
        ...(node.delay !== undefined && { isDelayed: true }),
      };
    case "Return":
      return returnInstruction(node.label, state);
  }
}

type SingleAuthorNode = Extract<
  ScriptNode,
  { readonly instruction: "WriteToLedger" | "AwaitEvent" }
>;

/**
 * Returns the instruction that selects a member of `family`, which every device computes from
 * agreed values.
 */
function selectMember(
  purpose: "writer" | "receiver",
  select: Action,
  family: string,
  { label, agreed = [] }: SingleAuthorNode | Branch,
  state: InterpreterState,
): Instruction {
  const names = membersOf(state.session.participants, family);
  return { names, ...compute(purpose, label, select, state, { given: agreed }) };
}

/**
 * Returns this device's next instruction for a single-author event: select a member, compute the
 * payload, wait, or nothing.
 */
function singleAuthorInstruction(
  node: SingleAuthorNode,
  state: InterpreterState,
  within: number,
): Instruction | undefined {
  const { script, session, sent, selected } = state;
  const writer = selected?.writer;
  const receivers = selected?.receivers;
  const isWrite = node.instruction === "WriteToLedger";
  const from = isWrite ? script.role : node.from;
  const to = (isWrite ? node.toEach : undefined) ?? script.role;
  if (node.toOnly && !receivers) return selectMember("receiver", node.toOnly, to, node, state);
  const isReceiver = receivers?.some((each) => each === session.self) !== false;
  if (!isWrite && !isReceiver) return undefined;
  if (node.only && writer === undefined)
    return selectMember("writer", node.only, from, node, state);
  const isWriter = isWrite && (writer === undefined || writer === session.self);
  if (isWriter && (sent < writesAt(node, state) || writer === undefined))
    return payloadFor(node, state);
  // This device has nothing more to write. A write node has `within` only if the writer's own
  // family waits for the event too.
  if (node.within === undefined || !isReceiver) return undefined;
  const wait = asWait(node, from);
  return {
    kind: "AwaitEvent",
    wanted: wantedBy(wait, state),
    ...timesOf(node, state, within),
    ...waitFlags(wait),
    ...(node.failover && { failover: true }),
  };
}

/**
 * Returns the node as a wait. A write becomes one for the members of the writer's family that were
 * not selected.
 */
function asWait(node: SingleAuthorNode, from: string): WaitNode {
  if (node.instruction === "AwaitEvent") return node;
  return { within: 0, ...node, instruction: "AwaitEvent", from };
}

/** The members of `family` that the current node writes to. */
export function addresseesAt(
  family: string,
  { selected, session }: InterpreterState,
): readonly string[] {
  return selected?.receivers ?? membersOf(session.participants, family);
}

/** How many events the writer of `node` writes. */
export function writesAt({ toEach }: EventWrite, state: InterpreterState): number {
  return toEach === undefined ? 1 : addresseesAt(toEach, state).length;
}

/**
 * Returns the flags of a wait instruction: `onTimeout` if the wait is optional, and `isDelayed` if
 * the generator has added time for steps that the author must wait for first.
 */
function waitFlags({ onTimeout, delay }: WaitNode): WaitFlags | undefined {
  if (delay === undefined) return onTimeout && { onTimeout };
  return { isDelayed: true, ...(onTimeout && { onTimeout }) };
}

/** Returns an `Abort` instruction whose error is located at the current step. */
export function failed(
  state: InterpreterState,
  error: Omit<ProtocolErrorInit, "where">,
  step?: string,
): Extract<Instruction, { readonly kind: "Abort" }> {
  const { code, reason, detail, what, todo, cause } = error;
  const where = errorPlace(state, step);
  return {
    kind: "Abort",
    error: new ProtocolError({ code, reason, detail, what, todo, where, cause }),
  };
}

export function driverMisuseError(state: InterpreterState, what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what,
    todo: "Answer each instruction once, with the result of its kind",
    where: errorPlace(state),
  });
}

function errorPlace({ script, frames }: InterpreterState, step = nodeOf(frames)?.label) {
  const { protocol, role } = script;
  return { protocol, role, ...present({ step }) };
}

/**
 * Builds a `Compute` instruction from the node's options:
 * - Without `given`, the action is the role's own, and gets all of the role's values.
 * - With `given`, several devices must compute the same result, so the action gets only the listed
 *   values.
 * - `combines` names a collect, of which the action also gets exactly a quorum of contributions.
 * - `unblinds` lets a shared action read the device's private inputs, to remove a blinding factor
 *   that cancels out of the result.
 */
function compute(
  purpose: Extract<Instruction, { readonly kind: "Compute" }>["purpose"],
  label: string,
  action: Action,
  state: InterpreterState,
  {
    given,
    combines,
    unblinds,
    once,
    retry,
    schema,
  }: Pick<ComputeNode, "given" | "combines" | "unblinds" | "once" | "retry" | "schema">,
) {
  const kind = "Compute" as const;
  const { facts, turns } = state;
  if (given === undefined)
    return {
      kind,
      purpose,
      label,
      action,
      facts,
      turns,
      ...(once && { once }),
      ...(retry && { retry }),
      ...(schema && { schema }),
    };
  const quorum = combines === undefined ? {} : { [combines]: firstQuorum(combines, state) };
  return {
    kind,
    purpose,
    label,
    action,
    facts: { ...factsFor(given, state), ...quorum },
    turns: commonTurns(state),
    ...(once && { once }),
    ...(retry && { retry }),
    ...((purpose === "value" || purpose === "branch") && { isAgreed: true as const }),
    ...(unblinds !== true && { isCommon: true as const }),
  };
}

/**
 * Returns the values of the steps listed in `given`, or all of the role's values if there is no
 * list.
 */
function factsFor(given: readonly string[] | undefined, { facts }: Knowledge): Facts {
  if (given === undefined) return facts;
  return Object.fromEntries(
    given.flatMap((name) => (Object.hasOwn(facts, name) ? [[name, facts[name]] as const] : [])),
  );
}

/**
 * Returns the first contributions of a collect, exactly as many as its quorum. The extra ones are
 * cut because their number differs between devices.
 */
function firstQuorum(label: string, { facts, performed }: InterpreterState): unknown {
  const events = facts[label];
  return Array.isArray(events) ? events.slice(0, neededBy(performed, label)) : events;
}

/**
 * Describes the collect with this label for a pin, in the iteration in which this role last waited
 * for it. Returns `undefined` without a label, or if the script has no such collect.
 */
export function pinnableAt(
  label: string | undefined,
  state: InterpreterState,
): Pinnable | undefined {
  if (label === undefined) return undefined;
  const node = allNodes(state.script.steps).find(
    (each) => each.instruction === "AwaitThreshold" && each.label === label,
  );
  if (node?.instruction !== "AwaitThreshold") return undefined;
  const wanted = wantedBy(node, state);
  const collect = { ...wanted, iteration: wanted.iteration - 1 };
  const needed = neededBy(state.performed, node.label);
  // An optional collect may end with any number of events, so a pin (the list of those that count)
  // may be short. It must still reach the quorum to count, unless the collect asked for "all".
  const atLeast = node.onTimeout === undefined ? needed : 0;
  return { collect, atLeast, quorum: node.atLeast === "all" ? atLeast : needed };
}

/**
 * Builds the instruction that computes a write's payload, for its next receiver if each member gets
 * its own.
 */
function payloadFor(
  node: Extract<ScriptNode, { readonly instruction: "WriteToLedger" }>,
  state: InterpreterState,
): Instruction {
  const { label, payload, toEach, event, sealedTo, once, retry } = node;
  const isMarked = "undo" in node || (once === true && !("isPrivatelyOnce" in node));
  const commits = isMarked ? undefined : node.commits;
  const iteration = iterationOf(state.performed, "write", label);
  const writes = { event, iteration, isSealed: sealedTo !== undefined };
  const to = toEach === undefined ? undefined : addresseesAt(toEach, state)[state.sent];
  if (toEach === undefined || to !== undefined) {
    const open = openStepAt(state, to === undefined ? label : addressedStep(label, to));
    return {
      kind: "Compute",
      purpose: "payload",
      label,
      action: payload,
      facts: state.facts,
      turns: state.turns,
      writes,
      ...(once && { once }),
      ...(retry && { retry }),
      ...(commits && { commits }),
      ...(to !== undefined && { to }),
      ...(open && { open }),
    };
  }
  const todo = "Assign at least one device to the role";
  return failed(state, { code: "InvalidState", what: `nobody plays the role '${toEach}'`, todo });
}

/**
 * Describes the current write if its step can end without it, because the write is optional or a
 * quorum of other members is enough. Otherwise returns `undefined`.
 * @param ledgerStep the `step` field of the event: its label, extended by the receiver if each gets
 * its own event
 */
function openStepAt(state: InterpreterState, ledgerStep: string): OpenStep | undefined {
  const node = nodeOf(state.frames);
  const wait = collectAfter(state);
  const times = wait ?? optionalDeadline(node, state);
  if (node?.instruction !== "WriteToLedger" || times === undefined) return undefined;
  const { performed } = state;
  const { label } = node;
  const frames = [...state.outer, ...state.frames];
  return {
    step: ledgerStep,
    iteration: iterationOf(performed, "write", label),
    within: times.within,
    ...present({ wait, date: times.date, notBefore: times.notBefore }),
    // Computed lazily, because only a restarted device needs it.
    get later() {
      const parallelNodes = parallelBlocks(frames);
      // The labels that the parallel blocks write.
      const once = writesIn(parallelNodes);
      const loopedWrites = writesIn(allNodes(parallelNodes).filter(isLoop));
      return [...writesIn(reachable(frames, []))].flatMap((step) => {
        // A parallel block also writes this step. If it does so in a loop, the number of writes is
        // unknown, so the step is left out.
        if (loopedWrites.has(step)) return [];
        const isWrittenMeanwhile = once.has(step) || step === label;
        return [
          { step, iteration: iterationOf(performed, "write", step) + (isWrittenMeanwhile ? 1 : 0) },
        ];
      });
    },
  };
}

/**
 * Returns the deadline after which the receivers continue without an optional write, or `undefined`
 * if the write is required.
 */
function optionalDeadline(
  node: ScriptNode | undefined,
  state: InterpreterState,
): WaitTimes | undefined {
  if (node?.instruction !== "WriteToLedger" || node.onTimeout === undefined) return undefined;
  const amounts = amountsOf(node, state.session, turnIn(state));
  return "what" in amounts ? undefined : timesOf(node, state, amounts.within);
}

function writesIn(body: ScriptBody): ReadonlySet<string> {
  return new Set(
    allNodes(body)
      .filter(isEventWrite)
      .map(({ label }) => label),
  );
}

function isLoop({ instruction }: ScriptNode): boolean {
  return instruction === "Loop";
}

/** Returns the nodes of all blocks that run in parallel with the current position. */
function parallelBlocks(frames: Frames): ScriptBody {
  const own = new Set(frames.map(({ body }) => body));
  return frames.flatMap(({ body, index }) => {
    const node = body[index];
    if (node?.instruction !== "Fork") return [];
    return Object.values(node.blocks)
      .filter((block) => !own.has(block))
      .flat();
  });
}

/**
 * Returns the collect that the current write contributes to, if that collect can end without this
 * device. Returns `undefined` if each receiver gets separate events, because this device's wait
 * then does not cover the events that it writes.
 */
function collectAfter(state: InterpreterState): OpenStep["wait"] {
  const { frames, session } = state;
  const next = nodeAfter(frames);
  if (next?.instruction !== "AwaitThreshold" || next.label !== nodeOf(frames)?.label)
    return undefined;
  const wait = instructionOf(next, state);
  if (wait?.kind !== "AwaitThreshold" || next.addressed === true) return undefined;
  const needsEveryMember = wait.count === membersOf(session.participants, next.from).length;
  return needsEveryMember && wait.onTimeout === undefined ? undefined : wait;
}

/**
 * Describes the event that a wait node expects.
 * @param at the role's knowledge when it comes to the wait
 */
function wantedBy(node: WaitNode, state: InterpreterState, at: Knowledge = state): Wanted {
  const { label, from, event, accept, sealed, addressed, given } = node;
  const { performed } = state;
  const pins = node.pins === undefined ? undefined : pinnableAt(node.pins, { ...state, ...at });
  const only = node.only && state.selected?.writer;
  return {
    label,
    from,
    event,
    performed,
    turns: at.turns,
    facts: factsFor(given, at),
    iteration: iterationOf(performed, "wait", label),
    ...(accept && { accept }),
    ...(sealed && { sealed }),
    ...(addressed && { addressed }),
    ...(pins && { pins }),
    ...(only !== undefined && { only }),
  };
}

/**
 * Builds the `CheckForEvent` instruction for the latest iteration of the step that this role has
 * written or waited for.
 */
function checkInstruction(
  { label, of, from, event, pins, collected }: Check,
  state: InterpreterState,
): Instruction {
  const { performed, facts, turns } = state;
  const count = Math.max(iterationOf(performed, "wait", of), iterationOf(performed, "write", of));
  const wanted: Wanted = {
    label: of,
    from,
    event,
    performed,
    facts,
    turns,
    iteration: Math.max(0, count - 1),
    ...present({ pins: pinnableAt(pins, state) }),
  };
  const isPerformed = count > 0;
  return { kind: "CheckForEvent", label, wanted, isPerformed, ...present({ collected }) };
}

/**
 * Returns this device's next instruction at a choice: select the decider, decide, or wait for the
 * decision.
 */
function choiceInstruction(node: Branch, state: InterpreterState): Instruction {
  const { label, decide, only, from = state.script.role } = node;
  const writer = state.selected?.writer;
  if (only && writer === undefined) return selectMember("writer", only, from, node, state);
  if (decide === undefined || (only && writer !== state.session.self))
    return awaitBranch(node, from, state);
  return {
    firsts: firstEventsOfBranches(node, state),
    ...compute("branch", label, decide, state, node),
  };
}

/**
 * Builds the wait for a choice that another device decides. Each branch is named after its first
 * event, and a loop that can begin with several events appears under each of them.
 */
function awaitBranch(node: Branch, from: string, state: InterpreterState): Instruction {
  const { label, only } = node;
  const alternatives: Alternative[] = [];
  const waits: WaitTimes[] = [];
  let isDelayed = false;
  for (const { branch, heads, later } of branchesOf(node, state)) {
    const firstStep = heads.find((each) => each.label === branch);
    const isWait =
      firstStep?.instruction === "AwaitEvent" ||
      (only !== undefined && firstStep?.instruction === "WriteToLedger");
    if (!isWait) return failed(state, noFirstWait(branch, label));
    const first = asWait(firstStep, from);
    // A branch may begin a new iteration, and its delay must be evaluated for that iteration.
    const at = arrival(state, first);
    const amounts = amountsOf(first, state.session, turnIn(first.delay === undefined ? state : at));
    if ("what" in amounts) return failed(state, amounts);
    const scope = state.script.dates && {
      ...state,
      ...at,
      earlierDates: rememberEndedDates(state, at.turns),
    };
    waits.push(timesOf(first, scope ?? state, amounts.within));
    isDelayed ||= first.delay !== undefined;
    alternatives.push({
      branch,
      wanted: wantedBy(first, state, at),
      get later() {
        return later();
      },
    });
  }
  if (alternatives.length === 0) return failed(state, noFirstWait("", label));
  const writer = state.selected?.writer;
  return {
    kind: "AwaitBranch",
    label,
    from,
    alternatives,
    ...longestOf(waits),
    ...(writer !== undefined && { only: writer }),
    ...(isDelayed && { isDelayed }),
  };
}

function noFirstWait(branch: string, label: string): Omit<ProtocolErrorInit, "where"> {
  const what = `the branch '${branch}' of '${label}' does not begin with a wait for its event`;
  return { code: "InvalidState", what, todo: "Run aura generate" };
}

/**
 * Returns the first event that this device would write in each branch. Finding one on the ledger
 * shows that it decided before a restart.
 */
function firstEventsOfBranches(choice: Branch, state: InterpreterState): readonly FirstEvent[] {
  const firsts: FirstEvent[] = [];
  for (const { branch, heads } of branchesOf(choice, state)) {
    for (const { label, toEach, toOnly } of heads.filter(isEventWrite)) {
      const iteration = iterationOf(state.performed, "write", label);
      if (toEach === undefined) {
        firsts.push({ branch, step: label, iteration });
        continue;
      }
      // With `toOnly`, any member may be the receiver. Otherwise the device writes to the members
      // in order, so checking the first is enough.
      for (const to of membersOf(state.session.participants, toEach).slice(
        0,
        toOnly ? Infinity : 1,
      ))
        firsts.push({ branch, step: addressedStep(label, to), iteration });
    }
  }
  return firsts;
}

function returnInstruction(label: string | undefined, state: InterpreterState): Instruction {
  if (state.outer.length > 0) {
    const todo = "Run aura generate";
    return failed(state, { code: "InvalidState", what: "a block of a fork cannot return", todo });
  }
  if (label === undefined) return { kind: "Return", result: undefined };
  return { kind: "Return", label, result: state.facts[label] };
}
