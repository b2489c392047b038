/**
 * Reports functions that read `last`, the values of a loop's previous iteration, where no enclosing
 * loop declares it, so that it would be `undefined` (AURA1408).
 */
import { Node } from "ts-morph";
import { partsOf } from "../../dsl/model/global.ts";
import type { GlobalStep, Steps } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { isCode } from "../read/option-text.ts";
import { readsOf } from "../read/reads.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";

export function checkUndeclaredLast({ global }: SourceChoreography): readonly SourceProblem[] {
  const problemsIn = (steps: Steps<SourceCode>, loop?: string): readonly SourceProblem[] =>
    steps.flatMap((step) => {
      if (step.verb === "rec")
        return step.last === undefined ? problemsIn(step.steps, step.label) : [];
      const own = readsOfLast(step).map((place): SourceProblem => ({
        code: "AURA1408",
        protocol: global.name,
        step: step.label,
        what: `this reads 'last', ${loop === undefined ? "which exists only in a loop" : `which 'rec ${loop}' does not declare`}`,
        todo:
          loop === undefined
            ? "Read the earlier step's value under its label"
            : "List the steps that carry over in the rec's options, as in last: type<{ Total: number }>()",
        places: [place],
      }));
      return [...own, ...partsOf(step).flatMap((part) => problemsIn(part.steps, loop))];
    });
  return problemsIn(global.steps);
}

function readsOfLast(step: GlobalStep<SourceCode>): readonly SourceProblem["places"][0][] {
  return Object.entries<unknown>({ ...step }).flatMap(([option, code]) => {
    // An `accept` function takes the payload first and the context second.
    const position = option === "accept" ? 1 : 0;
    if (!isCode(code) || !hasInferredContext(code, position)) return [];
    const read = readsOf(code, position).names.get("last");
    return read === undefined ? [] : [placeOfNode(read)];
  });
}

/**
 * Returns whether `code` is an inline TypeScript function whose context parameter has no type
 * annotation. Only those are checked: a function with its own type may treat `last` as optional,
 * and in JavaScript the type that declares `last` has been erased.
 */
function hasInferredContext(code: SourceCode, position: number): boolean {
  const inline = expressionOf(code);
  if (!Node.isArrowFunction(inline) && !Node.isFunctionExpression(inline)) return false;
  const isTypeScript = /^\.[cm]?tsx?$/.test(inline.getSourceFile().getExtension());
  return isTypeScript && inline.getParameters()[position]?.getTypeNode() === undefined;
}
