/** Ends a simulated stream, which nothing else would. */
import { changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { RoleOptions } from "../../session/run/options.ts";
import { endlessLoops } from "../../verify/endless.ts";

type Role = RoleOptions & { readonly signal: AbortSignal };

export function withStreamsCut(role: Role, iterations: number): Role {
  const end = new AbortController();
  const script = cutAfter(role.script, iterations, (reason) => end.abort(reason));
  return { ...role, script, signal: AbortSignal.any([role.signal, end.signal]) };
}

/** The script with a step that calls `cancel` once a loop without an exit has run `iterations` times. */
function cutAfter(script: Script, iterations: number, cancel: (reason: string) => void): Script {
  const endless = endlessLoops(script);
  let count = 0;
  const action = (): void => {
    count += 1;
    if (count >= iterations) cancel(`the simulator ends a stream after ${iterations} iterations`);
  };
  const cut = (node: ScriptNode): readonly ScriptNode[] => {
    if (node.instruction === "RunSubProtocol")
      return [{ ...node, script: cutAfter(node.script, iterations, cancel) }];
    const repeats = node.instruction === "Again" && endless.has(node.label);
    return repeats ? [{ instruction: "Compute", label: "Aside", action }, node] : [node];
  };
  return { ...script, steps: changedBody(script.steps, (body) => body.flatMap(cut)) };
}
