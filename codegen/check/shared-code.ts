/** Reports a fault in code that several devices run, unless a comment there or at its step allows it. */
import type { ts } from "ts-morph";
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { placeOfNode } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";
import { allowAdvice, headerAllows, stepAllows } from "./allow.ts";

/** A function or schema, with the step that has it. The header's params have no step. */
export interface UsedCode {
  readonly code: SourceCode;
  readonly step?: GlobalStep<SourceCode>;
}

export interface CodeFault {
  readonly node: ts.Node;
  readonly what: string;
  readonly todo: string;
}

export function codeErrors(
  code: DiagnosticCode,
  fault: CodeFault | undefined,
  { step }: UsedCode,
  choreography: SourceChoreography,
): readonly SourceProblem[] {
  if (fault === undefined) return [];
  const { global, places } = choreography;
  if (step ? stepAllows(places.get(step), code) : headerAllows(choreography, code)) return [];
  const where = step ? `in the options of '${step.label}'` : "in the header";
  return [
    {
      code,
      protocol: global.name,
      ...(step && { step: step.label }),
      what: fault.what,
      todo: `${fault.todo}. ${allowAdvice(code, where)}`,
      places: [placeOfNode(fault.node)],
    },
  ];
}
