/**
 * Checks that a `release` names the same `operation` as its `acquire` (AURA1516). That string in
 * the steps' params identifies the lock at run time. Only literals and constants are compared here,
 * and the runtime checks computed ones.
 */
import { ts } from "ts-morph";
import { allSteps } from "../../dsl/model/global.ts";
import type { SourceProblem } from "../problem.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { isConstStatement, keyOf, localConstantOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";

export function checkOperations({ global }: SourceChoreography): readonly SourceProblem[] {
  const steps = allSteps(global.steps);
  return steps.flatMap((release): readonly SourceProblem[] => {
    if (release.verb !== "release") return [];
    const released = operationOf(release.params);
    // If one choreography both acquires and releases, its `operation` may select which, so the two
    // need not match.
    const acquired = steps.flatMap((step) => {
      if (step.verb !== "acquire" || step.lock !== release.lock) return [];
      return [step.callee.name === release.callee.name ? undefined : operationOf(step.params)];
    });
    const mayMatch = acquired.some((each) => each === undefined || each === released);
    if (released === undefined || mayMatch) return [];
    return [
      {
        code: "AURA1516",
        protocol: global.name,
        step: release.label,
        what: `the lock '${release.lock}' is acquired for the operation '${acquired[0]}' and released for '${released}'`,
        todo: "Name the same operation in both",
        places: [release.params.place],
      },
    ];
  });
}

/** Returns the `operation` field of a params function's result, if the source determines it. */
export function operationOf(params: SourceCode): string | undefined {
  const value = fieldOf(params, "operation");
  return value !== undefined && ts.isStringLiteralLike(value) ? value.text : undefined;
}

/**
 * Returns the expression for the field `name` of a params function's result, if the source
 * determines it.
 */
export function fieldOf(params: SourceCode, name: string): ts.Node | undefined {
  const expression = expressionOf(params);
  if (expression === undefined) return undefined;
  const graph = graphOf(expression.getSourceFile());
  const field = propertiesOf(expression.compilerNode, graph).findLast(
    (each) => each === undefined || keyOf(each.name) === name,
  );
  return resultOf(field, graph);
}

/**
 * Returns an object's properties, including those that it spreads. `undefined` stands for
 * properties that cannot be determined.
 */
function propertiesOf(
  code: ts.Node,
  graph: ModuleGraph,
  seen: readonly ts.Node[] = [],
): readonly (Exclude<ts.ObjectLiteralElementLike, ts.SpreadAssignment> | undefined)[] {
  const object = resultOf(code, graph);
  if (object === undefined || seen.includes(object) || !ts.isObjectLiteralExpression(object))
    return [undefined];
  return object.properties.flatMap((each) =>
    ts.isSpreadAssignment(each) ? propertiesOf(each.expression, graph, [...seen, object]) : each,
  );
}

/**
 * Resolves `code` to an expression, through constants and through functions that only declare
 * constants and return.
 */
function resultOf(
  code: ts.Node | undefined,
  graph: ModuleGraph,
  seen: readonly ts.Node[] = [],
): ts.Node | undefined {
  if (code === undefined || seen.includes(code)) return undefined;
  const node = valueOf(code) ?? unwrapped(code);
  const follow = (next: ts.Node | undefined): ts.Node | undefined =>
    resultOf(next, graph, [...seen, code]);
  if (ts.isFunctionLike(node)) return "body" in node ? follow(node.body) : undefined;
  if (ts.isBlock(node)) {
    const [only, other] = node.statements.filter((each) => !isConstStatement(each));
    return other === undefined ? follow(only) : undefined;
  }
  if (ts.isCallExpression(node) && node.arguments.length === 0) return follow(node.expression);
  if (ts.isReturnStatement(node)) return follow(node.expression);
  if (!ts.isIdentifier(node)) return node;
  const local = localConstantOf(node);
  if (local !== undefined) return follow(local);
  const [target] = targetsOf(node, graph);
  return target?.kind === "code" ? follow(target.part) : undefined;
}
