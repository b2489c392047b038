/** Finds what a prompt's step takes for an answer, so that any process can check one without running the role. */
import { isPassed } from "../../../dsl/contract.ts";
import { allNodes, isEventWrite } from "../../../dsl/projection/script.ts";
import type { Script } from "../../../dsl/projection/script.ts";
import { getOrMake } from "../../../runtime/get-or-make.ts";
import { isAsk } from "../../../runtime/session/actions/asking.ts";
import type { Expected } from "../../../runtime/session/actions/check-answer.ts";

/** By the prompt's `step`. A label can stand in several branches, with a schema in each. */
type AskedSteps = ReadonlyMap<string, readonly Expected[]>;

const cache = new WeakMap<Script, AskedSteps>();

/** The steps that are left to `ask`, or may be once the script has its actions. */
export function askedSteps(script: Script): AskedSteps {
  return getOrMake(cache, script, () => {
    const steps = new Map<string, Expected[]>();
    for (const [step, expected] of stepsIn(script, ""))
      getOrMake(steps, step, () => []).push(expected);
    return steps;
  });
}

function stepsIn({ steps }: Script, prefix: string): readonly (readonly [string, Expected])[] {
  return allNodes(steps).flatMap((node) => {
    const step = `${prefix}${node.label}`;
    if (node.instruction === "RunSubProtocol") return stepsIn(node.script, `${step}.`);
    if (!Object.values(node).some((code) => isAsk(code) || isPassed(code))) return [];
    if (node.instruction === "Branch") return [[step, { branches: Object.keys(node.branches) }]];
    if (!isEventWrite(node)) return [[step, {}]];
    return [[step, { writes: { event: node.event, isSealed: node.sealedTo !== undefined } }]];
  });
}
