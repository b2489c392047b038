/**
 * A risk: a step of a well-formed choreography that may not do what it seems to. It is an error or
 * a warning, by its rule, unless an allow comment accepts it.
 */
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { allowAdvice, stepAllows } from "./allow.ts";

export interface Risk {
  readonly code: DiagnosticCode;
  readonly step: GlobalStep<unknown>;
  /** The description of the risk. Like `todo`, it is a sentence without a full stop. */
  readonly what: string;
  readonly todo: string;
  /** The case, which the generator cannot see, in which the step is right as it is. */
  readonly unless?: string;
}

/** Returns an error for each of `risks` that its step does not allow. */
export function riskErrors(
  risks: readonly Risk[],
  choreography: SourceChoreography,
): readonly SourceProblem[] {
  return notAllowed(risks, choreography).map(({ code, step, what, todo, unless, place }) => ({
    code,
    protocol: choreography.global.name,
    step: step.label,
    what,
    todo: `${todo}. ${allowAdvice(code, `in the options of '${step.label}'`, unless)}`,
    places: [place],
  }));
}

/**
 * Returns a warning for each of `risks` that its step does not allow.
 * @param named shortens a file's path
 */
export function riskWarnings(
  risks: readonly Risk[],
  choreography: SourceChoreography,
  named: (path: string) => string,
): readonly string[] {
  return notAllowed(risks, choreography).map(
    ({ code, step, what, todo, place }) =>
      `${named(place.file)}:${place.line}:${place.column}: step ${step.label}: ${what}. ${todo}. (${code})`,
  );
}

function notAllowed(
  risks: readonly Risk[],
  { places, headerPlace }: SourceChoreography,
): readonly (Risk & { readonly place: SourceLocation })[] {
  return risks
    .map((risk) => ({ ...risk, place: places.get(risk.step) ?? headerPlace }))
    .filter(({ place, code }) => !stepAllows(place, code));
}
