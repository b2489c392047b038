/** Where a role stands in its script: a stack of lists, the innermost last. */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import type { StackFrame } from "./instruction.ts";

export type Frames = readonly StackFrame[];

/** The stack of a list that begins. */
export function frameOf(body: ScriptBody): Frames {
  return Object.freeze([frameAt(body, 0)]);
}

/** The current node; `undefined` at the end of the innermost list. */
export function nodeOf(frames: Frames): ScriptNode | undefined {
  const top = frames.at(-1);
  return top?.body[top.index];
}

/** Past the current node. */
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

/** Into a list of the current node. */
export function enter(frames: Frames, body: ScriptBody, loop?: string): Frames {
  return [...frames, frameAt(body, 0, loop)];
}

/** Out of the innermost list, and past the node that it belongs to. */
export function leave(frames: Frames): Frames {
  return advance(frames.slice(0, -1));
}

/** At the start of a loop again; `undefined` where none of this label is around. */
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

/** Everything that may come once `branch` of the current node is taken: it may lead to a next turn. */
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

/** The nodes that a list may begin with: a loop or a choice begins with what is first inside. */
export function leading(body: ScriptBody): ScriptBody {
  const [first] = body;
  if (first === undefined) return [];
  if (first.instruction === "Loop") return leading(first.steps);
  if (first.instruction === "Branch") return Object.values(first.branches).flatMap(leading);
  return [first];
}

/** The current node and those after it. */
export function remaining(frames: Frames): ScriptBody {
  return frames
    .toReversed()
    .flatMap(({ body, index }, depth) => body.slice(depth === 0 ? index : index + 1));
}
