/** Rule AURA1516, for operations written as literals or constants. The runtime checks computed ones. */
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
    // One choreography that both takes and releases may be told which by its `operation`.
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

/** The `operation` that a params function returns, if the source shows it. */
export function operationOf(params: SourceCode): string | undefined {
  const value = fieldOf(params, "operation");
  return value !== undefined && ts.isStringLiteralLike(value) ? value.text : undefined;
}

/** The expression for a field of what a params function returns, if the source shows it. */
export function fieldOf(params: SourceCode, name: string): ts.Node | undefined {
  const expression = expressionOf(params);
  if (expression === undefined) return undefined;
  const graph = graphOf(expression.getSourceFile());
  const field = propertiesOf(expression.compilerNode, graph).findLast(
    (each) => each === undefined || keyOf(each.name) === name,
  );
  return resultOf(field, graph);
}

/** An object's properties, with those that it spreads. `undefined` stands for any that the source does not show. */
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

/** Looks through constants, and through functions that only declare constants and return an expression. */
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
