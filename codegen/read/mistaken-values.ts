/**
 * Rejects a `schema` option that is evidently not a schema, and a `result` option that is evidently
 * neither a schema nor a `type<T>()`.
 */
import { ts } from "ts-morph";
import type { Expression } from "ts-morph";
import { graphOf } from "../reach/graph.ts";
import { keyOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import { refuse } from "./source.ts";

export function requireSchema(option: Expression): void {
  const value = constantValue(option);
  if (isTypeMarker(value)) {
    const what = "the option 'schema' is a type, which cannot validate a message";
    throw refuse(option, what, "Write a schema, such as z.object({ n: z.int() })", "AURA1020");
  }
  if (!isLiteral(value)) return;
  const todo = ts.isObjectLiteralExpression(value)
    ? "Wrap the fields in your validator's object schema, as in z.object({ n: z.int() })"
    : "Write a schema, such as z.string() or z.array(z.int()), or leave it out for an empty message";
  throw refuse(option, "the option 'schema' is a plain value, not a schema", todo, "AURA1020");
}

/** Returns true if a `result` option is a schema, and false if it is a `type<T>()`. */
export function isResultSchema(option: Expression): boolean {
  const value = constantValue(option);
  // A call that takes only types, such as a wrapper of `type`, has nothing to check with.
  const takesOnlyTypes =
    ts.isCallExpression(value) && value.typeArguments !== undefined && value.arguments.length === 0;
  if (!isLiteral(value)) return !takesOnlyTypes && !isTypeMarker(value);
  const what = "the option 'result' is a plain value, not a schema or a type";
  const todo = "Write a schema, as in result: z.boolean(), or result: type<number>()";
  throw refuse(option, what, todo, "AURA1020");
}

/** Resolves `option` through the user's constants to the expression that defines it. */
function constantValue(option: Expression): ts.Node {
  const graph = graphOf(option.getSourceFile());
  const seen = new Set<ts.Node>();
  let node = unwrapped(option.compilerNode);
  while (ts.isIdentifier(node) && !seen.has(node)) {
    seen.add(node);
    const [target] = targetsOf(node, graph);
    if (target?.kind !== "code" || !ts.isVariableDeclaration(target.part)) break;
    if ((target.part.parent.flags & ts.NodeFlags.Const) === 0) break;
    node = valueOf(target.part) ?? node;
  }
  return node;
}

/**
 * Returns whether `node` is a `type<T>()` call. ArkType's function of the same name is told apart
 * by its argument.
 */
function isTypeMarker(node: ts.Node): boolean {
  if (!ts.isCallExpression(node) || node.arguments.length > 0) return false;
  const callee = node.expression;
  const name = keyOf(ts.isPropertyAccessExpression(callee) ? callee.name : callee) ?? "";
  const alias = /\btype\s+as\s+([\w$]+)/.exec(node.getSourceFile().text)?.[1];
  return name === "type" || name === alias;
}

/**
 * Returns whether `node` is a plain value that cannot be a schema, because it cannot have
 * `~standard`, the property that marks a Standard Schema.
 */
function isLiteral(node: ts.Node): boolean {
  if (ts.isObjectLiteralExpression(node))
    return node.properties.every(({ name }) => (keyOf(name) ?? "~standard") !== "~standard");
  if (ts.isIdentifier(node)) return /^(?:undefined|String|Number|Boolean)$/.test(node.text);
  return ts.isLiteralExpression(node) || literalKinds.has(node.kind);
}

const literalKinds: ReadonlySet<ts.SyntaxKind> = new Set([
  ts.SyntaxKind.ArrayLiteralExpression,
  ts.SyntaxKind.TemplateExpression,
  ts.SyntaxKind.PrefixUnaryExpression,
  ts.SyntaxKind.ArrowFunction,
  ts.SyntaxKind.FunctionExpression,
  ts.SyntaxKind.TrueKeyword,
  ts.SyntaxKind.FalseKeyword,
  ts.SyntaxKind.NullKeyword,
]);
