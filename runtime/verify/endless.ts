/** Finds the streams of a script that only a cancellation can end. */
import { allNodes, bodiesIn } from "../../dsl/projection/script.ts";
import type { Script, ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../dsl/stream.ts";

/** The labels of those loops, without the loops of called scripts. */
export function endlessLoops({ steps }: Script): ReadonlySet<string> {
  return new Set(
    allNodes(steps).flatMap((node) =>
      node.instruction === "Loop" && node.atMost === UNTIL_CANCELLED && !canEnd(node.steps)
        ? node.label
        : [],
    ),
  );
}

/** Whether some path reaches the end of the list, or a `Return`. */
function canEnd(body: ScriptBody): boolean {
  return body.every((node: ScriptNode) => {
    if (node.instruction === "Branch") return Object.values(node.branches).some(canEnd);
    const isJump = ["Again", "Abort", "AwaitAbort"].includes(node.instruction);
    return !isJump && bodiesIn<ScriptNode>(node).every(canEnd);
  });
}
