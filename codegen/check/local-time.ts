/**
 * Warns of local time in code whose results devices compare. It is not an error, because the
 * program is correct while its devices share a time zone, and earlier releases accepted it.
 */
import { allSteps } from "../../dsl/model/global.ts";
import { commonCode } from "./actions.ts";
import { localTimeAt } from "../reach/ambient.ts";
import { findMatchingCause } from "../reach/determinism.ts";
import { graphOf } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";
import { isCode } from "../read/option-text.ts";

/**
 * Returns a warning for each schema, `accept` or shared function that depends on the device's time
 * zone.
 * @param named shortens a file's path
 */
export function localTimeWarnings(
  { global, params, file }: SourceChoreography,
  named: (path: string) => string,
): readonly string[] {
  if (isBuiltIn(file)) return [];
  const codes = allSteps(global.steps).flatMap((step): readonly unknown[] => [
    ...commonCode(step),
    "event" in step && step.event,
    "accept" in step && step.accept,
  ]);
  return [params, ...codes].filter(isCode).flatMap((code) => {
    const root = expressionOf(code);
    const found =
      root && findMatchingCause(root.compilerNode, graphOf(root.getSourceFile()), localTimeAt);
    if (found === undefined) return [];
    const place = placeOfNode(found.node);
    return (
      `${named(place.file)}:${place.line}:${place.column}: ${found.what} follows the device's time zone, so devices can disagree. ` +
      "Use Date.UTC, the getUTC and setUTC methods, or a text that ends in Z."
    );
  });
}
