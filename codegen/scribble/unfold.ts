/**
 * Inlines every `do` call of a Scribble protocol. A call to a protocol that is already being
 * inlined with the same arguments becomes a jump to its start, so tail recursion becomes a loop.
 */
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { enterCall, startCall } from "./call.ts";
import type { Payload, ProtocolCall } from "./call.ts";
import { maxDepth } from "./parse.ts";
import { refuseAt } from "./syntax.ts";
import type {
  Block,
  ChoiceAt,
  Do,
  GlobalProtocol,
  Interaction,
  MessageTransfer,
  RecBlock,
  ScribbleModule,
} from "./syntax.ts";

/** The identity of a loop, to which an `again` node jumps. */
export interface LoopTarget {
  readonly name: string;
}

export interface MessageNode {
  readonly kind: "message";
  readonly name: string;
  readonly payload: Payload;
  readonly from: string;
  readonly to: readonly string[];
  readonly place: SourceLocation;
}

interface ChoiceNode {
  readonly kind: "choice";
  readonly at: string;
  readonly branches: readonly NodeBlock[];
  readonly place: SourceLocation;
}

interface RecNode {
  readonly kind: "rec";
  readonly target: LoopTarget;
  readonly nodes: readonly FlowNode[];
  readonly place: SourceLocation;
}

interface AgainNode {
  readonly kind: "again";
  /** The loop to jump to. Absent if no enclosing loop has that name. */
  readonly target?: LoopTarget;
  readonly name: string;
  readonly place: SourceLocation;
}

interface ParallelNode {
  readonly kind: "parallel";
  readonly blocks: readonly NodeBlock[];
  readonly place: SourceLocation;
}

export type FlowNode = MessageNode | ChoiceNode | RecNode | AgainNode | ParallelNode;

export interface NodeBlock {
  readonly place: SourceLocation;
  readonly nodes: readonly FlowNode[];
}

/** The context of an interaction within its protocol. */
interface Scope {
  readonly call: ProtocolCall;
  /** True if the interaction is in tail position in its protocol. */
  readonly tail: boolean;
  readonly loops: ReadonlyMap<string, LoopTarget>;
  readonly depth: number;
}

/**
 * Returns the body of `root` with all calls inlined. `roles` maps its Scribble roles to the
 * choreography's role names.
 */
export function unfold(
  module: ScribbleModule,
  root: GlobalProtocol,
  roles: ReadonlyMap<string, string>,
): readonly FlowNode[] {
  const { text, place } = root.name;
  const nodes = unfoldCall(startCall(module, root, roles), place, 1, unfoldBudget(place));
  if (nodes.length > 0) return nodes;
  throw refuseAt(place, `the protocol '${text}' has no message`, "Give it one, or make it aux");
}

function unfoldCall(
  call: ProtocolCall,
  place: SourceLocation,
  depth: number,
  budget: Budget,
): readonly FlowNode[] {
  const scope = { call, tail: true, loops: new Map(), depth };
  const nodes = unfoldBlock(call.protocol.body, scope, budget);
  if (!call.isCalledAgain()) return nodes;
  budget.spend(1);
  return [{ kind: "rec", target: call.target, nodes, place }];
}

function unfoldBlock(block: Block, scope: Scope, budget: Budget): readonly FlowNode[] {
  const { interactions } = block;
  if (scope.depth > maxDepth) {
    throw refuseAt(
      block.place,
      `with its calls unfolded, the protocol is nested deeper than ${maxDepth}`,
      "Nest fewer protocol calls",
    );
  }
  return interactions.flatMap((interaction, index) =>
    unfoldInteraction(
      interaction,
      { ...scope, tail: scope.tail && index === interactions.length - 1 },
      budget,
    ),
  );
}

function unfoldInteraction(
  interaction: Interaction,
  scope: Scope,
  budget: Budget,
): readonly FlowNode[] {
  const { place } = interaction;
  const { call } = scope;
  budget.spend(1);
  const inner = (block: Block, tail: boolean): NodeBlock => ({
    place: block.place,
    nodes: unfoldBlock(block, { ...scope, tail, depth: scope.depth + 1 }, budget),
  });
  switch (interaction.kind) {
    case "message": {
      const { name, payload } = call.messageOf(interaction.signature);
      const from = call.role(interaction.from);
      const to = receiversOf(interaction, call);
      budget.spend(to.length - 1);
      return [{ kind: "message", name, payload, from, to, place }];
    }
    case "choice": {
      const branches = interaction.branches.map((branch) => inner(branch, scope.tail));
      return joinBranches(call.role(interaction.at), branches, interaction, budget);
    }
    case "rec":
      return unfoldRecursion(interaction, scope, budget);
    case "continue": {
      const { text } = interaction.variable;
      const target = scope.loops.get(text);
      if (target !== undefined) return [{ kind: "again", target, name: text, place }];
      if (call.parent !== undefined) {
        throw refuseAt(
          place,
          `this 'continue' is not inside a 'rec ${text}'`,
          "Name an enclosing rec",
        );
      }
      return [{ kind: "again", name: text, place }];
    }
    case "par":
      return joinBlocks(
        interaction.blocks.map((block) => inner(block, false)),
        place,
      );
    case "do":
      return unfoldDo(interaction, scope, budget);
  }
}

function receiversOf({ to }: MessageTransfer, call: ProtocolCall): readonly string[] {
  const receivers = new Set<string>();
  for (const name of to) {
    const role = call.role(name);
    if (receivers.has(role)) {
      throw refuseAt(name.place, `the message goes to '${name.text}' twice`, "Name it once");
    }
    receivers.add(role);
  }
  return [...receivers];
}

function unfoldRecursion(
  { variable, body, place }: RecBlock,
  scope: Scope,
  budget: Budget,
): readonly FlowNode[] {
  const target = { name: variable.text };
  const loops = new Map([...scope.loops, [variable.text, target]]);
  const nodes = unfoldBlock(body, { ...scope, loops, depth: scope.depth + 1 }, budget);
  if (nodes.length === 0) {
    throw refuseAt(place, `'rec ${variable.text}' holds no message`, "Add one, or remove the rec");
  }
  return [{ kind: "rec", target, nodes, place }];
}

function unfoldDo(interaction: Do, scope: Scope, budget: Budget): readonly FlowNode[] {
  const { place } = interaction;
  const { call, isNew, isTail } = enterCall(interaction, scope.call, scope.tail);
  if (isNew) return unfoldCall(call, place, scope.depth + 1, budget);
  const { target } = call;
  if (isTail) return [{ kind: "again", target, name: target.name, place }];
  throw refuseAt(
    place,
    `'${interaction.protocol.text}' calls itself outside tail position`,
    "Make the recursive 'do' the last interaction of the protocol, outside of 'par'",
  );
}

/** The maximum number of steps in one protocol after inlining. */
const maxSteps = 5_000;

/** Limits the number of steps that inlining produces, which can grow exponentially. */
interface Budget {
  spend(steps: number): void;
}

function unfoldBudget(place: SourceLocation): Budget {
  let spent = 0;
  return {
    spend: (steps) => {
      spent += steps;
      if (spent <= maxSteps) return;
      throw refuseAt(
        place,
        `with its calls unfolded, the protocol has more than ${maxSteps} steps`,
        "Call fewer protocols, or split it into several sessions",
      );
    },
  };
}

/**
 * Builds a choice node from `branches`. A choice with a single branch is replaced by that branch's
 * contents.
 */
function joinBranches(
  at: string,
  branches: readonly NodeBlock[],
  choice: ChoiceAt,
  budget: Budget,
): readonly FlowNode[] {
  const empty = branches.find(({ nodes }) => nodes.length === 0);
  if (empty !== undefined) {
    throw refuseAt(
      empty.place,
      `a branch of the choice at '${choice.at.text}' is empty, so no other role learns that it was taken`,
      `Begin it with a message from '${choice.at.text}'`,
    );
  }
  const [only, ...others] = branches;
  if (only !== undefined && others.length === 0) return only.nodes;
  const flat = branches.flatMap((branch) => flattenBranch(at, branch, budget));
  return [{ kind: "choice", at, branches: flat, place: choice.place }];
}

/**
 * Flattens a branch that starts with another choice by the same role into one branch per inner
 * branch.
 */
function flattenBranch(at: string, branch: NodeBlock, budget: Budget): readonly NodeBlock[] {
  const [first, ...rest] = branch.nodes;
  if (first?.kind !== "choice" || first.at !== at) return [branch];
  const noneFallsThrough = first.branches.every(({ nodes }) => !fallsThrough(nodes));
  return first.branches.map(({ place, nodes }) => {
    // If no inner branch falls through, keep the following steps anyway, so that the checker
    // reports them as unreachable.
    const after = fallsThrough(nodes) || noneFallsThrough ? rest : [];
    budget.spend(after.length);
    return { place, nodes: [...nodes, ...after] };
  });
}

/**
 * Returns whether some path through `nodes` reaches their end, instead of jumping to a loop's
 * start.
 */
function fallsThrough(nodes: readonly FlowNode[]): boolean {
  const last = nodes.at(-1);
  switch (last?.kind) {
    case "choice":
      return last.branches.some((branch) => fallsThrough(branch.nodes));
    case "rec":
      return fallsThrough(last.nodes);
    case "again":
      return false;
    default:
      return true;
  }
}

/**
 * Builds a parallel node from the non-empty `blocks`. A single block is replaced by its contents.
 */
function joinBlocks(blocks: readonly NodeBlock[], place: SourceLocation): readonly FlowNode[] {
  const full = blocks.filter(({ nodes }) => nodes.length > 0);
  const [only, ...others] = full;
  if (only === undefined) return [];
  return others.length === 0 ? only.nodes : [{ kind: "parallel", blocks: full, place }];
}
