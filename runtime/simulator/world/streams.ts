/** Ends a simulated stream, which nothing else might. */
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/stream.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import { endlessLoops } from "../../verify/endless.ts";

type Role = RoleOptions & { readonly signal: AbortSignal };

/** Default iterations of a stream without an exit, and of one that has the chance to end by itself. */
const [ENDLESS, WITH_EXIT] = [20, 1000];

export function withStreamsCut(role: Role, iterations: number | undefined): Role {
  const end = new AbortController();
  const { time } = role;
  // An epoch later, so that receivers can finish those iterations.
  const cancel = (reason: string): Promise<void> =>
    new Promise(
      (resolve) => void time.at(time.epoch() + 1, () => resolve(end.abort(reason)), "work"),
    );
  const script = cutAfter(role.script, iterations, cancel);
  return { ...role, script, signal: AbortSignal.any([role.signal, end.signal]) };
}

/** The script with a step that calls `cancel` once a stream has run `iterations` times. */
function cutAfter(
  script: Script,
  iterations: number | undefined,
  cancel: (reason: string) => Promise<void>,
): Script {
  const endless = endlessLoops(script);
  const streams = new Set(
    allNodes(script.steps).flatMap((node) =>
      node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED ? node.label : [],
    ),
  );
  const counts = new Map<string, number>();
  const cutter = (label: string): ScriptNode => {
    const limit = iterations ?? (endless.has(label) ? ENDLESS : WITH_EXIT);
    const action = (context: { readonly signal: AbortSignal }): Promise<void> | undefined => {
      const count = (counts.get(label) ?? 0) + 1;
      counts.set(label, count);
      // Simulated time passes only for an action that has read its signal.
      if (count < limit || context.signal.aborted) return undefined;
      return cancel(`the simulator ends a stream after ${limit} iterations (streamIterations)`);
    };
    return { instruction: "Compute", label, action };
  };
  const cut = (node: ScriptNode): readonly ScriptNode[] => {
    if (node.instruction === "RunSubProtocol")
      return [{ ...node, script: cutAfter(node.script, iterations, cancel) }];
    const repeats = node.instruction === "Again" && streams.has(node.label);
    return repeats ? [cutter(node.label), node] : [node];
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.flatMap(cut)) };
}
