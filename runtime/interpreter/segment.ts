/**
 * Finds the positions at which a role's script can resume in a new segment of a stream, and resumes
 * it there. A stream is a loop without a bound, and runs in segments: nested sessions with a fixed
 * number of iterations each.
 */
import { present } from "../../dsl/support/defined-fields.ts";
import { bodiesIn } from "../../dsl/projection/script.ts";
import type { Script, ScriptBody, Stream } from "../../dsl/projection/script.ts";
import { leading } from "./frames.ts";
import type { Frames } from "./frames.ts";
import type { InterpreterState, Step } from "./instruction.ts";
import { arrive } from "./interpreter.ts";

/**
 * A position in a script: the stack of frames, and the frames around the fork if it is in a
 * parallel block.
 */
export type Place = Pick<InterpreterState, "frames" | "outer">;

/**
 * Returns the positions at which an iteration of the stream can begin for this role, in the
 * script's order. A segment starts at one of them. A stream's checkpoint stores its position as an
 * index into this list.
 */
export function segmentEntries({ steps }: Script, stream: Stream): readonly Place[] {
  const entriesIn = (body: ScriptBody, { frames, outer }: Place, loop?: string): readonly Place[] =>
    body.flatMap((node, index) => {
      const here = { frames: [...frames, { body, index, ...present({ loop }) }], outer };
      const around =
        node.instruction === "Fork" ? { frames: [], outer: [...outer, ...here.frames] } : here;
      const inner = bodiesIn(node).flatMap((each) =>
        entriesIn(each, around, node.instruction === "Loop" ? node.label : undefined),
      );
      return isEntry(here.frames, stream) ? [here, ...inner] : inner;
    });
  return entriesIn(steps, { frames: [], outer: [] });
}

/**
 * Whether an iteration of the stream can begin at this position: the current node is one of the
 * stream's first steps (`firsts`), or a choice or loop that begins with one.
 */
export function isEntry(frames: Frames, { firsts }: Stream): boolean {
  const { body = [], index = 0 } = frames.at(-1) ?? {};
  const node = body.slice(index, index + 1);
  return [...node, ...leading(node)].some(({ label = "" }) => firsts.includes(label));
}

/**
 * Returns the first instruction of segment number `index`. The role is placed as if it had just
 * ended the previous segment's last iteration, so that its iteration numbers continue.
 * @param state holds a position from {@link segmentEntries}. To run the script, its `facts` must
 * include the previous iteration's values, which the protocol's functions read as `last`
 */
export function enterSegment(state: InterpreterState, stream: Stream, index: number): Step {
  const { loop, length } = stream;
  // The interpreter counts a new iteration when one of a loop's first steps follows one of its last
  // (`ends`). So record one of those as the latest step, in the iteration before the segment.
  const [step] = state.script.recursions?.find(({ label }) => label === loop)?.ends ?? [];
  const turns = [{ loop, turn: index * length - 1 }];
  const latest = step === undefined ? undefined : { step, turns };
  return arrive({ ...state, turns: [], latest, sent: 0, selected: undefined });
}
