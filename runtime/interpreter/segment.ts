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

export type Place = Pick<InterpreterState, "frames" | "outer">;

/** The places at which a role can enter a segment, in the script's order. */
export function entriesOf({ steps }: Script, stream: Stream): readonly Place[] {
  const within = (body: ScriptBody, { frames, outer }: Place, loop?: string): readonly Place[] =>
    body.flatMap((node, index) => {
      const here = { frames: [...frames, { body, index, ...present({ loop }) }], outer };
      const around =
        node.instruction === "Fork" ? { frames: [], outer: [...outer, ...here.frames] } : here;
      const inner = bodiesIn(node).flatMap((each) =>
        within(each, around, node.instruction === "Loop" ? node.label : undefined),
      );
      return isEntry(here.frames, stream) ? [here, ...inner] : inner;
    });
  return within(steps, { frames: [], outer: [] });
}

/** Whether the role is at its first step of an iteration, or waits for one of several. */
export function isEntry(frames: Frames, { firsts }: Stream): boolean {
  const { body = [], index = 0 } = frames.at(-1) ?? {};
  const node = body.slice(index, index + 1);
  return [...node, ...leading(node)].some(({ label = "" }) => firsts.includes(label));
}

/**
 * Returns the first instruction of a segment. `state` must hold the entry's position, and the
 * values that the iteration reads as `last`.
 */
export function enterSegment(state: InterpreterState, stream: Stream, index: number): Step {
  const { loop, length } = stream;
  const [step] = state.script.recursions?.find(({ label }) => label === loop)?.ends ?? [];
  const turns = [{ loop, turn: index * length - 1 }];
  const latest = step === undefined ? undefined : { step, turns };
  return arrive({ ...state, turns: [], latest, sent: 0, selected: undefined });
}
