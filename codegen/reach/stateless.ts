/**
 * Decides whether an expression can be duplicated safely, because evaluating it twice gives values
 * that behave the same. The generator asks this before it copies a user's constant into a generated
 * module. A copy of `z.string()` or of a function is as good as the original, but a copy of
 * `new Map()` would be a second map that misses the writes to the first.
 */
import { ts } from "ts-morph";
import type { ModuleGraph } from "./graph.ts";
import { childrenOf, isReference, unwrapped } from "./syntax.ts";
import { calleeName, targetsOf, valueOf } from "./targets.ts";

/**
 * Returns whether evaluating `node` creates no mutable state.
 * @param isImmutable whether an object or an array at this position is never mutated, as under
 * `as const`
 */
export function isStateless(node: ts.Node, graph: ModuleGraph, isImmutable: boolean): boolean {
  const areChildrenStateless = (fixed: boolean) =>
    childrenOf(node).every((each) => isStateless(each, graph, fixed));
  if (ts.isFunctionLike(node)) return true;
  if (ts.isAsExpression(node) && ts.isConstTypeReference(node.type))
    return areChildrenStateless(true);
  if (ts.isCallExpression(node))
    return (
      (calleeName(node) === "Object.freeze" || isSchema(node, graph, [])) &&
      areChildrenStateless(true)
    );
  if (ts.isObjectLiteralExpression(node) && !isImmutable) {
    // A mutable object still passes if it holds only a schema's fields or a table of functions.
    const isFunctionOrSchema = (value: ts.Node) =>
      ts.isFunctionLike(value) || isSchema(value, graph, []);
    const { properties } = node;
    return (
      properties.length > 0 &&
      properties.every((each) => isFunctionOrSchema(valueOf(each) ?? each)) &&
      areChildrenStateless(true)
    );
  }
  if (ts.isArrayLiteralExpression(node)) return isImmutable && areChildrenStateless(true);
  const makesState =
    ts.isNewExpression(node) ||
    ts.isAwaitExpression(node) ||
    ts.isClassExpression(node) ||
    ts.isTaggedTemplateExpression(node);
  return !makesState && areChildrenStateless(isImmutable);
}

const schemaLibraries = /^(?:aura-choreography|zod|valibot|arktype|@valibot)(?:\/|$)/;

/** Returns whether `node` is a chain of calls that starts at an import from a schema library. */
function isSchema(node: ts.Node, graph: ModuleGraph, visited: readonly ts.Node[]): boolean {
  const value = unwrapped(node);
  if (visited.includes(value)) return false;
  if (ts.isCallExpression(value) || ts.isPropertyAccessExpression(value))
    return isSchema(value.expression, graph, visited);
  if (ts.isArrowFunction(value)) return isSchema(value.body, graph, visited);
  if (!isReference(value)) return false;
  return targetsOf(value, graph).some((target) => {
    if (target.kind === "library") return schemaLibraries.test(target.module);
    const declared = valueOf(target.part);
    return declared !== undefined && isSchema(declared, graph, [...visited, value]);
  });
}
