/**
 * A role's position in its script: a stack of frames, one per nested list of nodes, with the
 * innermost last.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { StackFrame } from "./instruction.ts";

export type Frames = readonly StackFrame[];

/** Returns a stack that points at the first node of `body`. */
export function frameOf(body: ScriptBody): Frames {
  return Object.freeze([frameAt(body, 0)]);
}

/** Returns the current node, or `undefined` at the end of the innermost list. */
export function nodeOf(frames: Frames): ScriptNode | undefined {
  const top = frames.at(-1);
  return top?.body[top.index];
}

/** Moves past the current node. */
export function advance(frames: Frames): Frames {
  const top = frames.at(-1);
  return top === undefined
    ? frames
    : frames.with(frames.length - 1, frameAt(top.body, top.index + 1, top.loop));
}

/** The node after the current one, in the same list. */
export function nodeAfter(frames: Frames): ScriptNode | undefined {
  const top = frames.at(-1);
  return top?.body[top.index + 1];
}

function frameAt(body: ScriptBody, index: number, loop?: string): StackFrame {
  return loop === undefined ? { body, index } : { body, index, loop };
}

/** Pushes a frame for a list inside the current node, such as a branch or a loop body. */
export function enter(frames: Frames, body: ScriptBody, loop?: string): Frames {
  return [...frames, frameAt(body, 0, loop)];
}

/** Pops the innermost frame, and moves past the node that contains it. */
export function leave(frames: Frames): Frames {
  return advance(frames.slice(0, -1));
}

/**
 * Jumps to the start of the enclosing loop with this label. Returns `undefined` if there is none.
 */
export function backTo(frames: Frames, label: string): Frames | undefined {
  const at = frames.findLastIndex(({ loop }) => loop === label);
  const frame = frames[at];
  return frame && [...frames.slice(0, at), frameAt(frame.body, 0, label)];
}

export function isSamePlace(a: Frames, b: Frames): boolean {
  return (
    a.length === b.length &&
    a.every(({ body, index }, at) => body === b[at]?.body && index === b[at].index)
  );
}

/**
 * Returns all nodes that can run once the current node takes `branch`: the branch itself, the nodes
 * after it, and the bodies of loops that can repeat.
 */
export function reachable(frames: Frames, branch: ScriptBody): ScriptBody {
  const nodes = [...branch];
  for (const { body, index, loop } of frames.toReversed()) {
    nodes.push(...body.slice(index + 1));
    const isAgain = (node: ScriptNode): boolean =>
      node.instruction === "Again" && node.label === loop;
    if (allNodes(nodes).some(isAgain)) nodes.push(...body);
  }
  return nodes;
}

/** Returns the nodes that a list can begin with, looking inside a leading loop or choice. */
export function leading(body: ScriptBody): ScriptBody {
  const [first] = body;
  if (first === undefined) return [];
  if (first.instruction === "Loop") return leading(first.steps);
  if (first.instruction === "Branch") return Object.values(first.branches).flatMap(leading);
  return [first];
}

/** Returns the current node and all nodes after it, in all enclosing lists. */
export function remaining(frames: Frames): ScriptBody {
  return frames
    .toReversed()
    .flatMap(({ body, index }, depth) => body.slice(depth === 0 ? index : index + 1));
}
