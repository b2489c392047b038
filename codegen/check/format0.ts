/**
 * Guards an upgrade from format 0, the oldest format of generated scripts. In format 0, an action
 * in a loop could read a step's value from the previous iteration under the step's label. Later
 * formats offer such values only through `last`.
 * An action that relies on the old rule still compiles if it types the value as optional, so
 * regenerating its script would silently change its result.
 */
import { posix } from "node:path";
import { ts } from "ts-morph";
import { allSteps } from "../../dsl/model/global.ts";
import { knowledgeIn } from "../../dsl/model/knowledge.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { readsOf } from "../read/reads.ts";
import { generatedFolder, placeOfNode } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";

/**
 * Reports functions that read a label of an earlier iteration, if the scripts about to be replaced
 * are of format 0.
 */
export function checkFormat0Loops(choreography: SourceChoreography): readonly SourceProblem[] {
  const { global } = choreography;
  const steps = allSteps(global.steps);
  const repeated = steps.flatMap((step) => (step.verb === "rec" ? allSteps(step.steps) : []));
  if (repeated.length === 0 || !hasFormat0Loop(choreography)) return [];
  const labels = new Set(repeated.map(({ label }) => label));
  const { before } = knowledgeIn(global);
  return steps.flatMap((step) =>
    Object.entries<unknown>({ ...step })
      .flatMap(([option, code]) =>
        isCode(code) ? [...readsOf(code, option === "accept" ? 1 : 0).names] : [],
      )
      .filter(([name]) => labels.has(name) && before.get(step)?.has(name) !== true)
      .map(([name, node]): SourceProblem => ({
        code: "AURA1808",
        protocol: global.name,
        step: step.label,
        what: `this reads '${name}' of an earlier iteration, which the existing scripts keep and regenerated ones do not`,
        todo: `Give the rec last: type<{ ${name}: … }>() and read last.${name}. If undefined is right here, delete the old scripts`,
        places: [placeOfNode(node)],
      })),
  );
}

/**
 * Returns whether a script on disk has a loop but lacks the `recursions` field, which format 0 did
 * not have.
 */
function hasFormat0Loop({ file, global }: SourceChoreography): boolean {
  return Object.keys(global.roles).some((role) => {
    const path = posix.join(posix.dirname(file), generatedFolder, `${global.name}.${role}.ts`);
    const script = ts.sys.readFile(path) ?? "";
    return /instruction: ["']Loop["']/.test(script) && !script.includes("recursions:");
  });
}
