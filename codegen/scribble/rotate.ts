/**
 * Loop rotation for imported Scribble, which lets a branch consist of `continue` alone. In a
 * choreography, a branch must start with a message from the role that chooses. So such a branch
 * gets a copy of the loop's first steps, and then jumps back to the choice:
 *
 *     rec X { P; choice { continue X; } or { Q } }   becomes   P; rec Y { choice { P; continue Y; } or { Q } }
 */
import type { FlowNode, LoopTarget, NodeBlock } from "./unfold.ts";

type Choice = Extract<FlowNode, { readonly kind: "choice" }>;
type Rec = Extract<FlowNode, { readonly kind: "rec" }>;

/**
 * The limit on loop rotations. Each copies steps, which can contain further branches that consist
 * of `continue` alone. The checker rejects any that remain.
 */
const MAX_REWRITES = 16;
/** The protocol size, in nodes, at which loop rotation stops, since each rotation copies steps. */
const MAX_NODES = 2000;

/** Rotates loops, one at a time, until none can be rotated or a limit is reached. */
export function rotateLoops(nodes: readonly FlowNode[]): readonly FlowNode[] {
  let current = nodes;
  for (let count = 0; count < MAX_REWRITES && allNodesIn(current).length < MAX_NODES; count += 1) {
    const [change] = allNodesIn(current).flatMap((node) =>
      node.kind === "rec" ? rotateLoop(node) : [],
    );
    if (change === undefined) break;
    current = replaceNode(current, change.from, change.to);
  }
  return current;
}

interface Change {
  readonly from: FlowNode;
  readonly to: readonly FlowNode[];
}

/**
 * Returns the replacement for `rec` that rotates it around its first choice with a bare `continue`,
 * or nothing if it has none.
 */
function rotateLoop(rec: Rec): readonly Change[] {
  const isBareContinue = ({ nodes }: NodeBlock): boolean =>
    nodes.length === 1 && jumpsTo(rec.target, nodes[0]);
  // Rotate the loop only around a choice at its top level or in tail position. Elsewhere, the
  // copied steps could leave the loop in the middle of the branch.
  const choice = [...rec.nodes, ...tailsOf(rec.nodes)].find(
    (node): node is Choice =>
      node.kind === "choice" && node !== rec.nodes[0] && node.branches.some(isBareContinue),
  );
  if (choice === undefined) return [];
  const { place } = choice;
  const target: LoopTarget = { name: rec.target.name };
  const jumpToChoice: FlowNode = { kind: "again", target, name: target.name, place };
  const copyEnd = rec.nodes.includes(choice) ? rec.nodes.indexOf(choice) + 1 : undefined;
  const copy = replaceNode(rec.nodes.slice(0, copyEnd), choice, [jumpToChoice]);
  const branches = choice.branches.flatMap((branch) =>
    isBareContinue(branch) ? asBranches({ ...branch, nodes: copy }, choice.at) : branch,
  );
  const innerLoop: FlowNode = { kind: "rec", target, nodes: [{ ...choice, branches }], place };
  const nodes = replaceNode(rec.nodes, choice, [innerLoop]);
  const isOuterLoopNeeded = allNodesIn(nodes).some((node) => jumpsTo(rec.target, node));
  return [{ from: rec, to: isOuterLoopNeeded ? [{ ...rec, nodes }] : nodes }];
}

/**
 * Flattens a branch that consists only of another choice by the same role into that choice's
 * branches.
 */
function asBranches(branch: NodeBlock, decider: string): readonly NodeBlock[] {
  const [only, ...others] = branch.nodes;
  const isChoice = only?.kind === "choice" && only.at === decider && others.length === 0;
  return isChoice ? only.branches : [branch];
}

function jumpsTo(target: LoopTarget, node: FlowNode | undefined): boolean {
  return node?.kind === "again" && node.target === target;
}

/** Returns the nodes in tail position in `nodes`, including nested ones. */
function tailsOf(nodes: readonly FlowNode[]): readonly FlowNode[] {
  const last = nodes.at(-1);
  if (last === undefined) return [];
  return last.kind === "parallel" ? [last] : [last, ...listsIn(last).flatMap(tailsOf)];
}

function allNodesIn(nodes: readonly FlowNode[]): readonly FlowNode[] {
  return nodes.flatMap((node) => [node, ...listsIn(node).flatMap(allNodesIn)]);
}

function listsIn(node: FlowNode): readonly (readonly FlowNode[])[] {
  if (node.kind === "rec") return [node.nodes];
  if (node.kind === "choice") return node.branches.map(({ nodes }) => nodes);
  return node.kind === "parallel" ? node.blocks.map(({ nodes }) => nodes) : [];
}

/**
 * Returns `nodes` with `from` replaced by `to`. Every composite node is copied, so that a later
 * replacement by identity matches only one place.
 */
function replaceNode(
  nodes: readonly FlowNode[],
  from: FlowNode,
  to: readonly FlowNode[],
): readonly FlowNode[] {
  const inside = (block: NodeBlock): NodeBlock => ({
    ...block,
    nodes: replaceNode(block.nodes, from, to),
  });
  return nodes.flatMap((node): readonly FlowNode[] => {
    if (node === from) return to;
    if (node.kind === "rec") return [{ ...node, nodes: replaceNode(node.nodes, from, to) }];
    if (node.kind === "choice") return [{ ...node, branches: node.branches.map(inside) }];
    return node.kind === "parallel" ? [{ ...node, blocks: node.blocks.map(inside) }] : [node];
  });
}
