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
  const top = topOf(frames);
  return top?.body[top.index];
}

/** Past the current node. */
export function advance(frames: Frames): Frames {
  const top = topOf(frames);
  return top === undefined
    ? frames
    : stacked(frames, frames.length - 1, frameAt(top.body, top.index + 1, top.loop));
}

/** A stack is frozen, and V8 runs array methods and spreads on a frozen array many times slower than an index. */
export function topOf(frames: Frames): StackFrame | undefined {
  return frames[frames.length - 1];
}

/** The first `depth` frames, and `top` above them. */
function stacked(frames: Frames, depth: number, top: StackFrame): Frames {
  const stack = Array<StackFrame>(depth + 1);
  for (let at = 0; at < depth; at += 1) stack[at] = frames[at] ?? top;
  stack[depth] = top;
  return stack;
}

/** The node after the current one, in the same list. */
export function nodeAfter(frames: Frames): ScriptNode | undefined {
  const top = topOf(frames);
  return top?.body[top.index + 1];
}

function frameAt(body: ScriptBody, index: number, loop?: string): StackFrame {
  return loop === undefined ? { body, index } : { body, index, loop };
}

/** Into a list of the current node. */
export function enter(frames: Frames, body: ScriptBody, loop?: string): Frames {
  return stacked(frames, frames.length, frameAt(body, 0, loop));
}

/** Out of the innermost list, and past the node that it belongs to. */
export function leave(frames: Frames): Frames {
  return advance(frames.slice(0, -1));
}

/** At the start of a loop again; `undefined` where none of this label is around. */
export function backTo(frames: Frames, label: string): Frames | undefined {
  let at = frames.length - 1;
  while (at >= 0 && frames[at]?.loop !== label) at -= 1;
  const frame = frames[at];
  return frame && stacked(frames, at, frameAt(frame.body, 0, label));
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
