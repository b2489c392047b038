/** Ends a simulated stream, which nothing else would. */
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import { endlessLoops } from "../../verify/endless.ts";

type Role = RoleOptions & { readonly signal: AbortSignal };

export function withStreamsCut(role: Role, iterations: number): Role {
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

/** The script with a step that calls `cancel` once a loop without an exit has run `iterations` times. */
function cutAfter(
  script: Script,
  iterations: number,
  cancel: (reason: string) => Promise<void>,
): Script {
  const endless = endlessLoops(script);
  let count = 0;
  const action = (context: { readonly signal: AbortSignal }): Promise<void> | undefined => {
    // Simulated time passes only for an action that has read its signal.
    if ((count += 1) < iterations || context.signal.aborted) return undefined;
    return cancel(`the simulator ends a stream after ${iterations} iterations`);
  };
  const cut = (node: ScriptNode): readonly ScriptNode[] => {
    if (node.instruction === "RunSubProtocol")
      return [{ ...node, script: cutAfter(node.script, iterations, cancel) }];
    const repeats = node.instruction === "Again" && endless.has(node.label);
    return repeats ? [{ instruction: "Compute", label: node.label, action }, node] : [node];
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.flatMap(cut)) };
}
