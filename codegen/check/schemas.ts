/**
 * Warns of schemas whose result depends on the device, such as a check that a date is in the
 * future. A receiver that rejects what the sender accepted would blame the sender. It is not an
 * error, because such a check can be intended.
 */
import { ts } from "ts-morph";
import { allSteps } from "../../dsl/model/global.ts";
import { findNondeterminism } from "../reach/determinism.ts";
import { graphOf } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { keyOf } from "../reach/syntax.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf, placeOfNode } from "../read/source.ts";

/**
 * Returns a warning for each params or event schema that uses a source of nondeterminism.
 * @param named shortens a file's path
 */
export function schemaWarnings(
  { global, params, file }: SourceChoreography,
  named: (path: string) => string,
): readonly string[] {
  if (isBuiltIn(file)) return [];
  const events = allSteps(global.steps).map((step) => ("event" in step ? step.event : undefined));
  return [params, ...events].flatMap((code) => {
    const schema = code && expressionOf(code);
    const found =
      schema &&
      findNondeterminism(schema.compilerNode, graphOf(schema.getSourceFile()), isHarmless);
    if (found === undefined) return [];
    const place = placeOfNode(found.node);
    return (
      `${named(place.file)}:${place.line}:${place.column}: a schema uses ${found.what}, so devices can disagree or blame an honest sender. ` +
      "Compute values in the action, and make such checks in accept, returning uncounted. " +
      "If it cannot affect the result, mark its declaration /** @deterministic */."
    );
  });
}

/**
 * Returns whether `node` is a part of a schema that cannot make devices disagree: a default value,
 * which only the sender evaluates, or a description. It recognizes ArkType's `[type, "=", node]`,
 * methods such as Zod's `.default(node)`, and functions such as Valibot's `optional(schema, node)`.
 */
function isHarmless(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isArrayLiteralExpression(parent))
    return parent.elements[2] === node && keyOf(parent.elements[1]) === "=";
  if (!ts.isCallExpression(parent) || parent.expression === node) return false;
  const callee = parent.expression;
  const name = keyOf(ts.isPropertyAccessExpression(callee) ? callee.name : callee) ?? "";
  if (/^(?:default|prefault|catch|describe|meta)$/.test(name))
    return parent.arguments.at(-1) === node;
  return (
    /^(?:_default|optional|exactOptional|nullish|nullable|fallback)$/.test(name) &&
    parent.arguments[1] === node
  );
}
