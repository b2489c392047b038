/**
 * Converts role scripts that were generated in format 0, the library's oldest, to the current
 * layout. They differ in two ways. A call names its role mapping `cast` instead of `roles`. And
 * they lack `recursions`, the table from which the interpreter counts a loop's iterations: a new
 * one begins when a step in `begins` follows a step in `ends`.
 * The table is rebuilt here by treating the loop's jump back (the `Again` instruction) as a step.
 * That step is the only end, and any step of the loop can be a beginning.
 */
import { allNodes, changedBody } from "../../dsl/projection/script.ts";
import type { Recursion, Script, ScriptNode } from "../../dsl/projection/script.ts";
import { isStep } from "../../dsl/projection/iterations.ts";

/**
 * Converts a format 0 script to the current layout. A script of a later format is returned
 * unchanged.
 */
export function fromFormat0<S extends Script>(script: S): S {
  if (script.format !== undefined || script.recursions !== undefined) return script;
  const nodes = allNodes(script.steps);
  const loops = nodes.filter((node) => node.instruction === "Loop");
  if (loops.length === 0 && !nodes.some((node) => "cast" in node)) return script;
  const recursions = loops.map((loop): Recursion & { readonly again: string } => {
    const { label, atMost } = loop;
    const steps = allNodes<ScriptNode>([loop]).flatMap(labelsOf);
    return {
      label,
      atMost,
      steps,
      begins: steps,
      ends: [loopEndLabel(label)],
      again: loopEndLabel(label),
    };
  });
  // If a step occurs both inside and outside a loop, roles would count iterations differently.
  // Omitting `recursions` makes the interpreter refuse the loop.
  const hasStepOutsideLoop = recursions.some(
    ({ steps }) =>
      nodes.flatMap(labelsOf).filter((label) => steps.includes(label)).length > steps.length,
  );
  const steps = changedBody(script.steps, (body) => body.map(upgradeCall));
  return { ...script, steps, ...(!hasStepOutsideLoop && { recursions }) };
}

/** Returns the label under which a loop's jump back counts as a step. No real step can have it. */
function loopEndLabel(loop: string): string {
  return `again ${loop}`;
}

/**
 * Returns the labels that a node adds to a loop's `steps`: a step's own and those of its branches,
 * or that of a loop's jump back.
 */
function labelsOf(node: ScriptNode): readonly string[] {
  if (node.instruction === "Loop") return [loopEndLabel(node.label)];
  return isStep(node)
    ? [node.label ?? "", ...Object.keys("branches" in node ? node.branches : {})]
    : [];
}

/**
 * Gives a sub-protocol call its `roles`, and converts the called script. Other nodes are returned
 * unchanged.
 */
function upgradeCall(
  node: ScriptNode & { readonly cast?: Readonly<Record<string, string>> },
): ScriptNode {
  if (node.instruction !== "RunSubProtocol") return node;
  return { ...node, roles: node.cast ?? node.roles, script: fromFormat0(node.script) };
}
