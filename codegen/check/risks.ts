/**
 * A warning about a step of a valid choreography that may not give the protection that it seems to.
 */
import { SyntaxKind } from "ts-morph";
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { GlobalStep } from "../../dsl/model/global.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { nodeAt } from "../read/source.ts";

export interface Risk {
  readonly code: DiagnosticCode;
  readonly step: GlobalStep<unknown>;
  /** The description of the risk. Like `todo`, it is a sentence without a full stop. */
  readonly what: string;
  readonly todo: string;
}

/**
 * Formats `risks` as warnings, except those that the step suppresses with an allow comment in its
 * options.
 * @param named shortens a file's path
 */
export function riskWarnings(
  risks: readonly Risk[],
  choreography: SourceChoreography,
  named: (path: string) => string,
): readonly string[] {
  const places: ReadonlyMap<unknown, SourceLocation> = choreography.places;
  return risks.flatMap(({ code, step, what, todo }) => {
    const place = places.get(step) ?? choreography.headerPlace;
    const options = nodeAt(place)
      ?.getFirstAncestorByKind(SyntaxKind.CallExpression)
      ?.getArguments()[1];
    if (options?.getFullText().includes(`@allow ${code}`) === true) return [];
    return `${named(place.file)}:${place.line}:${place.column}: step ${step.label}: ${what}. ${todo}. (${code})`;
  });
}
