/**
 * Checks that a value with a `secret` schema travels only in sealed (encrypted) steps, and is
 * neither in the params nor the result (AURA1830). This covers schemas whose source visibly uses
 * `secret`. The compiler and the runtime check the others.
 */
import { ts } from "ts-morph";
import { allSteps, isEventStep } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { keyOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";

export function checkSecrets({
  global,
  params,
  endPlace,
}: SourceChoreography): readonly SourceProblem[] {
  const rule = { code: "AURA1830", protocol: global.name } as const;
  const inSteps = allSteps(global.steps)
    .filter(isEventStep)
    .flatMap((step): readonly SourceProblem[] => {
      if (!declaresSecret(step.event)) return [];
      if (!("sealed" in step)) {
        const canSeal = step.verb === "send" || step.verb === "distribute";
        const todo = canSeal ? "Add sealed: true" : "Use send or distribute with sealed: true";
        const what = "its payload holds a secret, and the step is not sealed";
        return [{ ...rule, step: step.label, what, todo, places: [step.event.place] }];
      }
      if (step.label !== global.result) return [];
      const what = `the result '${step.label}' holds a secret, and results are stored`;
      const todo = `Let its receiver keep it with returns({ ${step.to}: "${step.label}" })`;
      return [{ ...rule, what, todo, places: [endPlace] }];
    });
  if (params === undefined || !declaresSecret(params)) return inSteps;
  const what = "the params hold a secret, and params are public";
  const todo = "Send it in a step with sealed: true";
  return [{ ...rule, what, todo, places: [params.place] }, ...inSteps];
}

function declaresSecret(code: SourceCode): boolean {
  const expression = expressionOf(code);
  if (expression === undefined) return false;
  return holdsSecret(expression.compilerNode, graphOf(expression.getSourceFile()), new Set());
}

/** Matches the schema methods whose result may omit a field of their input. */
const MAY_DROP = /^(?:pick|omit|keyof|extend|safeExtend|merge|get|at|exclude|extract|map|filter)$/;

/**
 * Returns whether the schema `code` certainly contains a `secret`. It follows only definite uses,
 * so that no correct program is rejected.
 */
function holdsSecret(code: ts.Node | undefined, graph: ModuleGraph, seen: Set<ts.Node>): boolean {
  if (code === undefined || seen.has(code)) return false;
  seen.add(code);
  const node = valueOf(code) ?? unwrapped(code);
  const holds = (part: ts.Node | undefined): boolean => holdsSecret(part, graph, seen);
  if (ts.isArrayLiteralExpression(node)) return node.elements.some(holds);
  if (ts.isObjectLiteralExpression(node)) {
    // Only the fields after the last spread are certain to survive. If there are none, inspect that
    // spread.
    const last = node.properties.findLastIndex(ts.isSpreadAssignment);
    const fields = node.properties.slice(last + 1);
    return fields.length === 0 && last >= 0 ? holds(node.properties[last]) : fields.some(holds);
  }
  if (ts.isSpreadAssignment(node)) return holds(node.expression);
  if (!ts.isCallExpression(node)) return declarationsOf(node, graph).some(holds);
  const callee = unwrapped(node.expression);
  const method = ts.isPropertyAccessExpression(callee) ? callee : undefined;
  const [target] = targetsOf(method?.expression ?? callee, graph);
  // For a named import from a library, use the exported name, since the local one may be an alias.
  const name =
    target?.kind === "library" && !/^(?:\*|default)$/.test(target.name) && method === undefined
      ? target.name
      : keyOf(method?.name ?? callee);
  if (target?.kind === "library" && target.module === "aura-choreography" && name === "secret")
    return true;
  // The original schema's secret may be gone, but the fields that `extend`, `safeExtend` or `merge`
  // add are certain to stay.
  if (MAY_DROP.test(name ?? ""))
    return /xtend|merge/.test(name ?? "") && node.arguments.some(holds);
  if (target?.kind === "library") return node.arguments.some(holds);
  const functions = declarationsOf(callee, graph);
  return functions.length > 0 ? functions.map(returnedBy).some(holds) : holds(method?.expression);
}

/** Returns the declarations that a name, or a member of a constant, refers to. */
function declarationsOf(node: ts.Node, graph: ModuleGraph): readonly ts.Node[] {
  let root = node;
  while (ts.isPropertyAccessExpression(root)) root = root.expression;
  const name = ts.isPropertyAccessExpression(node) ? node.name.text : undefined;
  return (ts.isIdentifier(root) ? targetsOf(root, graph) : []).flatMap((target) => {
    if (target.kind !== "code") return [];
    // Accept the target only if it is all of `node`. If `node` is a field of the target, a secret
    // in the target may be in another field.
    const isWhole = target.use === node || name === nameOf(target.part);
    return isWhole ? [target.part] : [];
  });
}

/**
 * Returns the key of an object literal's property, or `undefined` if it is computed. Any other
 * declaration gives `""`, so that it does not match an absent name.
 */
function nameOf(declaration: ts.Node): string | undefined {
  return ts.isPropertyAssignment(declaration) || ts.isShorthandPropertyAssignment(declaration)
    ? keyOf(declaration.name)
    : "";
}

/** Returns the result expression of a function whose body is a single expression or `return`. */
function returnedBy(declaration: ts.Node): ts.Node | undefined {
  const node = valueOf(declaration) ?? declaration;
  const body = ts.isFunctionLike(node) && "body" in node ? node.body : undefined;
  if (body === undefined || !ts.isBlock(body)) return body;
  const [only, next] = body.statements;
  return only !== undefined && next === undefined && ts.isReturnStatement(only)
    ? only.expression
    : undefined;
}
