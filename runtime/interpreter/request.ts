/** What a node of a script asks for when a role comes to it. Part of the interpreter. */
import { ProtocolError } from "../../dsl/errors.ts";
import type { ProtocolErrorInit } from "../../dsl/errors.ts";
import { present } from "../../dsl/present.ts";
import { allNodes, isEventWrite } from "../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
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
  OpenStep,
  Pinnable,
  Wanted,
} from "./instruction.ts";
import { iterationOf, neededBy } from "./counts.ts";
import { advance, leading, nodeOf, reachable } from "./frames.ts";
import type { Frames } from "./frames.ts";
import { arrival, commonTurns, turnIn } from "./turns.ts";

/** Control, which the interpreter performs itself. */
type Asking = Exclude<ScriptNode, { readonly instruction: "Loop" | "Again" | "Fork" }>;
type Waiting = Extract<ScriptNode, { readonly instruction: "AwaitEvent" | "AwaitThreshold" }>;
type Check = Extract<ScriptNode, { readonly instruction: "CheckForEvent" }>;
type Branch = Extract<ScriptNode, { readonly instruction: "Branch" }>;
type Offer = Extract<Branch, { readonly from: string }>;
type Computing = Extract<ScriptNode, { readonly instruction: "Compute" }>;

export function instructionOf(node: Asking, state: InterpreterState): Instruction {
  const amounts = amountsOf(node, state.session, turnIn(state));
  if ("what" in amounts) return failed(state, amounts);
  const { within, epochs, atLeast: count } = amounts;
  switch (node.instruction) {
    case "WriteToLedger":
      return node.only === undefined ? payloadFor(node, state) : nameOf(node, node.only, state);
    case "AwaitEvent":
      if (node.only !== undefined) return nameOf(node, node.only, state);
      return { kind: "AwaitEvent", ...waitAt(node, state, within) };
    case "AwaitThreshold":
      return { kind: "AwaitThreshold", ...waitAt(node, state, within), count };
    case "Compute":
      return compute("value", node.label, node.action, state, node);
    case "GetLedgerState":
    case "GetCurrentEpoch":
      return { kind: node.instruction, label: node.label };
    case "WaitEpochs": {
      const { label, vetoedBy: by } = node;
      const veto = by === undefined ? undefined : { by, atLeast: count };
      return { kind: "WaitEpochs", label, epochs, ...present({ veto }) };
    }
    case "CheckForEvent":
      return lookOf(node, state);
    case "Branch":
      if (node.decide === undefined) return offerOf(node, state);
      return {
        ...compute("branch", node.label, node.decide, state, node),
        firsts: firstsOf(node, state),
      };
    case "RunSubProtocol":
      return compute("params", node.label, node.params, state, node);
    case "Abort": {
      const todo = "Start a new session if its result is still wanted";
      const { reason: what } = node;
      return failed(state, { code: "Aborted", reason: "AbortStep", detail: what, what, todo });
    }
    case "AwaitAbort":
      return {
        kind: "AwaitAbort",
        label: node.label,
        from: node.from,
        within,
        ...delayedAt([node]),
      };
    case "Return":
      return resultOf(node.label, state);
  }
}

type Named = Extract<ScriptNode, { readonly instruction: "WriteToLedger" | "AwaitEvent" }>;

/** Who of a family writes: every device computes it from what all agree on. */
function nameOf(node: Named, only: Action, state: InterpreterState): Instruction {
  const names = membersOf(state.session.participants, familyOf(node, state));
  return { ...compute("writer", node.label, only, state, { given: node.agreed ?? [] }), names };
}

function familyOf(node: Named, { script }: InterpreterState): string {
  return node.instruction === "AwaitEvent" ? node.from : script.role;
}

/** What there is to do where `member` is the one who writes; nothing, where that is another and nobody waits. */
export function partFor(
  node: Named,
  state: InterpreterState,
  member: string,
): Instruction | undefined {
  const isWriter = node.instruction === "WriteToLedger" && member === state.session.self;
  if (isWriter) return payloadFor(node, state);
  if (node.within === undefined) return undefined;
  const wait = waitFor(member, node, state);
  return "what" in wait ? failed(state, wait) : { kind: "AwaitEvent", ...wait };
}

/** The others' wait for what `member` writes at `node`. */
function waitFor(member: string, node: Named, state: InterpreterState) {
  const amounts = amountsOf(node, state.session, turnIn(state));
  if ("what" in amounts) return amounts;
  const { within } = amounts;
  const from = familyOf(node, state);
  const wait = waitAt({ ...node, instruction: "AwaitEvent", from, within }, state, within);
  return { ...wait, wanted: { ...wait.wanted, only: member } };
}

function delayedAt(nodes: readonly ({ readonly delay?: unknown } | undefined)[]): {
  readonly isDelayed?: true;
} {
  return nodes.some((node) => node?.delay !== undefined) ? { isDelayed: true } : {};
}

function waitAt(node: Waiting, state: InterpreterState, within: number) {
  const { onTimeout } = node;
  return { wanted: wantedBy(node, state), within, ...present({ onTimeout }), ...delayedAt([node]) };
}

/** The script gives up. */
export function failed(
  state: InterpreterState,
  error: Omit<ProtocolErrorInit, "where">,
  step?: string,
): Extract<Instruction, { readonly kind: "Abort" }> {
  const { code, reason, detail, what, todo, cause } = error;
  const where = placeIn(state, step);
  return {
    kind: "Abort",
    error: new ProtocolError({ code, reason, detail, what, todo, where, cause }),
  };
}

export function misused(state: InterpreterState, what: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidState",
    what,
    todo: "Answer each instruction once, with the result of its kind",
    where: placeIn(state),
  });
}

function placeIn({ script, frames }: InterpreterState, step = nodeOf(frames)?.label) {
  const { protocol, role } = script;
  return { protocol, role, ...present({ step }) };
}

/** What an action is given beside the session: all that the role knows, or what everyone is given. */
function compute(
  purpose: Extract<Instruction, { readonly kind: "Compute" }>["purpose"],
  label: string,
  action: Action,
  state: InterpreterState,
  { given, combines, unblinds, once }: Pick<Computing, "given" | "combines" | "unblinds" | "once">,
) {
  const kind = "Compute" as const;
  const { facts, turns } = state;
  if (given === undefined)
    return { kind, purpose, label, action, facts, turns, ...(once && { once }) };
  const quorum = combines === undefined ? {} : { [combines]: quorumOf(combines, state) };
  return {
    kind,
    purpose,
    label,
    action,
    facts: { ...factsFor(given, state), ...quorum },
    turns: commonTurns(state),
    ...(once && { once }),
    ...((purpose === "value" || purpose === "branch") && { isAgreed: true as const }),
    ...(unblinds !== true && { isCommon: true as const }),
  };
}

/** All that the role knows, or those facts that everyone is given. */
function factsFor(given: readonly string[] | undefined, { facts }: InterpreterState): Facts {
  if (given === undefined) return facts;
  return Object.fromEntries(
    given.flatMap((name) => (Object.hasOwn(facts, name) ? [[name, facts[name]] as const] : [])),
  );
}

/** As many contributions to a collect as it needs: how many more a device had seen is its own. */
function quorumOf(label: string, { facts, performed }: InterpreterState): unknown {
  const events = facts[label];
  return Array.isArray(events) ? events.slice(0, neededBy(performed, label)) : events;
}

/** The collect that a pin is of, in the turn in which this role has waited for it last. */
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
  const atLeast = node.onTimeout === undefined ? needed : 0;
  return { collect, atLeast, quorum: node.atLeast === "all" ? atLeast : needed };
}

function payloadFor(
  {
    label,
    payload,
    toEach,
    event,
    sealedTo,
    once,
  }: Extract<ScriptNode, { readonly instruction: "WriteToLedger" }>,
  state: InterpreterState,
): Instruction {
  const iteration = iterationOf(state.performed, "write", label);
  const writes = { event, iteration, isSealed: sealedTo !== undefined };
  const asked = { writes, ...compute("payload", label, payload, state, once ? { once } : {}) };
  if (toEach === undefined) {
    return { ...asked, ...present({ open: openStepAt(state) }) };
  }
  const to = membersOf(state.session.participants, toEach)[state.sent];
  if (to !== undefined) {
    const open = openStepAt(state, addressedStep(label, to));
    return { ...asked, to, ...present({ open }) };
  }
  const todo = "Assign at least one device to the role";
  return failed(state, { code: "InvalidState", what: `nobody plays the role '${toEach}'`, todo });
}

/** The current write, where the others can be done without it. */
function openStepAt(state: InterpreterState, slot?: string): OpenStep | undefined {
  const node = nodeOf(state.frames);
  const wait = collectAfter(state);
  const within = wait?.within ?? lateness(node, state);
  if (node?.instruction !== "WriteToLedger" || within === undefined) return undefined;
  const { performed } = state;
  const { label } = node;
  const frames = [...state.outer, ...state.frames];
  return {
    step: slot ?? label,
    iteration: iterationOf(performed, "write", label),
    within,
    ...present({ wait }),
    // Found out when asked: only a device that has started again does.
    get later() {
      const beside = blocksBeside(frames);
      const [once, often] = [writesIn(beside), writesIn(allNodes(beside).filter(isLoop))];
      return [...writesIn(reachable(frames, []))].flatMap((step) => {
        // A block beside writes it in this turn, too: how often, where it has a loop, is not known here.
        if (often.has(step)) return [];
        const isNow = once.has(step) || step === label;
        return [{ step, iteration: iterationOf(performed, "write", step) + (isNow ? 1 : 0) }];
      });
    },
  };
}

/** After how many epochs the others go on without what is written at `node`; `undefined` where they do not. */
function lateness(node: ScriptNode | undefined, state: InterpreterState): number | undefined {
  if (node?.instruction !== "WriteToLedger" || node.onTimeout === undefined) return undefined;
  const amounts = amountsOf(node, state.session, turnIn(state));
  return "what" in amounts ? undefined : amounts.within;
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

/** What the forks around this place have beside the blocks that it is in. */
function blocksBeside(frames: Frames): ScriptBody {
  const own = new Set(frames.map(({ body }) => body));
  return frames.flatMap(({ body, index }) => {
    const node = body[index];
    if (node?.instruction !== "Fork") return [];
    return Object.values(node.blocks)
      .filter((block) => !own.has(block))
      .flat();
  });
}

/** The collect whose part the current write is, where it needs no more than some, or can be missing. */
function collectAfter(state: InterpreterState): OpenStep["wait"] {
  const { frames, session } = state;
  const [write, next] = [nodeOf(frames), nodeOf(advance(frames))];
  if (next?.instruction !== "AwaitThreshold" || next.label !== write?.label) return undefined;
  const wait = instructionOf(next, state);
  if (wait.kind !== "AwaitThreshold" || next.addressed === true) return undefined;
  const isOfAll = wait.count === membersOf(session.participants, next.from).length;
  return isOfAll && wait.onTimeout === undefined ? undefined : wait;
}

function wantedBy(node: Waiting, state: InterpreterState): Wanted {
  const { label, from, event, accept, sealed, addressed, given } = node;
  const { performed, turns } = state;
  return {
    label,
    from,
    event,
    performed,
    turns,
    facts: factsFor(given, state),
    iteration: iterationOf(performed, "wait", label),
    ...present({ accept, sealed, addressed, pins: pinnableAt(node.pins, state) }),
  };
}

/** The look is at the latest turn of the step that this role has performed, by writing or waiting. */
function lookOf(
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
 * A wait for the first event of any branch, by which the branch is named. A loop that can begin with several events
 * stands under each of them.
 */
function offerOf({ label, from, branches }: Offer, state: InterpreterState): Instruction {
  const ways = Object.entries(branches).map(([branch, body]) => {
    const first = leading(body).find((head) => head.label === branch);
    return { branch, body, first: first?.instruction === "AwaitEvent" ? first : undefined };
  });
  const other = ways.find(({ first }) => first === undefined);
  if (ways.length === 0 || other !== undefined) {
    const what = `the branch '${other?.branch ?? ""}' of '${label}' does not begin with a wait for its event`;
    return failed(state, { code: "InvalidState", what, todo: "Run aura generate" });
  }
  const alternatives = ways.flatMap(({ branch, body, first }): readonly Alternative[] => {
    if (first === undefined) return [];
    // Each way can lead into another turn.
    const wanted = wantedBy(first, { ...state, ...arrival(state, first) });
    return [
      {
        branch,
        wanted,
        // Found out when asked: the monitor comes to many choices, and never asks.
        get later() {
          return waitsIn(reachable([...state.outer, ...state.frames], body));
        },
      },
    ];
  });
  let within = 0;
  for (const { first } of ways) {
    // A delay is of the iteration that the step is in.
    const at = first?.delay === undefined ? state : arrival(state, first);
    const amounts = first && amountsOf(first, state.session, turnIn(at));
    if (amounts !== undefined && "what" in amounts) return failed(state, amounts);
    within = Math.max(within, amounts?.within ?? 0);
  }
  return {
    kind: "AwaitBranch",
    label,
    from,
    alternatives,
    within,
    ...delayedAt(ways.map(({ first }) => first)),
  };
}

/** Labels of all waits, however deep. */
function waitsIn(body: ScriptBody): ReadonlySet<string> {
  return new Set(allNodes(body).flatMap((node) => ("within" in node ? [node.label] : [])));
}

/** What this device would write first in each branch: where it has, it decided before a restart. */
function firstsOf({ branches }: Branch, state: InterpreterState): readonly FirstEvent[] {
  const firstIn = (branch: string, body: ScriptBody): readonly FirstEvent[] =>
    leading(body).flatMap((node) => {
      if (node.instruction !== "WriteToLedger") return [];
      const { label, toEach } = node;
      const [to = ""] = toEach === undefined ? [] : membersOf(state.session.participants, toEach);
      const iteration = iterationOf(state.performed, "write", label);
      return [{ branch, step: to === "" ? label : addressedStep(label, to), iteration }];
    });
  return Object.entries(branches).flatMap(([branch, body]) => firstIn(branch, body));
}

function resultOf(label: string | undefined, state: InterpreterState): Instruction {
  if (state.outer.length > 0) {
    const todo = "Run aura generate";
    return failed(state, { code: "InvalidState", what: "a block of a fork cannot return", todo });
  }
  if (label === undefined) return { kind: "Return", result: undefined };
  return { kind: "Return", label, result: state.facts[label] };
}
