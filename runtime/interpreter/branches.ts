/**
 * Caches two facts about each branch of a choice: the steps that it can begin with, and the waits
 * that can follow it. A loop would otherwise compute them again in each iteration.
 */
import { allNodes } from "../../dsl/projection/script.ts";
import type { ScriptBody, ScriptNode } from "../../dsl/projection/script.ts";
import { isSamePlace, leading, reachable } from "./frames.ts";
import type { Frames } from "./frames.ts";
import type { InterpreterState } from "./instruction.ts";

type Branch = Extract<ScriptNode, { readonly instruction: "Branch" }>;

/** The cached facts about the branch named `branch`. */
interface BranchPlan {
  readonly branch: string;
  /** The nodes that the branch can begin with. */
  readonly heads: ScriptBody;
  /**
   * Returns the labels of all waits that can follow this branch. It is lazy because it reads the
   * rest of the script, and the monitor rarely needs it.
   */
  readonly later: () => ReadonlySet<string>;
}

/**
 * Caches the plans of each choice, with the position in the script (`at`) for which they were
 * computed. The later waits depend on that position, and a hand-written script may use one node in
 * two places.
 */
const plans = new WeakMap<
  Branch,
  { readonly at: Frames; readonly branches: readonly BranchPlan[] }
>();

/**
 * Returns the first steps and later waits of each branch of a choice.
 * @param node the current node of the state
 */
export function branchesOf(
  node: Branch,
  { outer, frames }: InterpreterState,
): readonly BranchPlan[] {
  const at = outer.length === 0 ? frames : [...outer, ...frames];
  const known = plans.get(node);
  if (known !== undefined && isSamePlace(known.at, at)) return known.branches;
  const branches = Object.entries(node.branches).map(([branch, body]): BranchPlan => {
    let later: ReadonlySet<string> | undefined;
    return { branch, heads: leading(body), later: () => (later ??= waitsIn(reachable(at, body))) };
  });
  plans.set(node, { at, branches });
  return branches;
}

/** Returns the labels of all waits in a list of nodes, including nested ones. */
function waitsIn(body: ScriptBody): ReadonlySet<string> {
  return new Set(allNodes(body).flatMap((node) => ("within" in node ? [node.label] : [])));
}
