/** Recognizes a race in a script. It is not in `script.ts`, whose exports are all public. */
import type { RaceNode, ScriptNode } from "./script.ts";

export function isRaceNode(node: ScriptNode | undefined): node is RaceNode {
  return node?.instruction === "Fork" && node.first !== undefined;
}
