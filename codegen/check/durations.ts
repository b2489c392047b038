/**
 * Finds timeouts that look like milliseconds, although a bare number counts epochs (AURA1606). An
 * epoch is the runtime's unit of time, one second by default, so `within: 30000` waits for over
 * eight hours instead of 30 seconds.
 */
import { SyntaxKind, ts } from "ts-morph";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import { allSteps } from "../../dsl/model/global.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import type { SourceProblem } from "../problem.ts";
import { allowAdvice, stepAllows } from "./allow.ts";
import { graphOf } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import { localConstantOf, topLevelOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import { Options } from "../read/calls.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { expressionOf, nodeAt, placeOfNode } from "../read/source.ts";
import type { SourceCode } from "../read/source.ts";

/** Matches a comment with the `epochs` tag, by which an author marks a large number as intended. */
const EPOCHS_MARK = /\/\*[^]*?@epochs\b/;

/** Returns an error for each `within` or `epochs` that looks like milliseconds and is not marked as intended. */
export function durationErrors({
  global,
  places,
  file,
  sessionPlace,
}: SourceChoreography): readonly SourceProblem[] {
  const source = expressionOf(global.abort)?.getSourceFile();
  if (source === undefined || isBuiltIn(file)) return [];
  const spans = allSteps(global.steps).flatMap((step) => {
    if (step.verb !== "wait" && !("within" in step)) return [];
    const name = step.verb === "wait" ? "epochs" : "within";
    return { name, place: places.get(step), step: step.label };
  });
  const header = { name: "within", place: sessionPlace, step: undefined };
  return [header, ...spans].flatMap(({ name, place, step }): SourceProblem | [] => {
    const value = optionAt(place, name);
    if (value === undefined || EPOCHS_MARK.test(value.parent.getFullText())) return [];
    const literals: number[] = [];
    const epochs = evaluateNumber(value, graphOf(source), [], literals);
    if (!looksLikeMilliseconds(epochs) || countsSeconds(literals)) return [];
    if (stepAllows(place, "AURA1606")) return [];
    const where = step === undefined ? "in the header" : `in the options of '${step}'`;
    return {
      code: "AURA1606",
      ...present({ protocol: global.name, step }),
      what: `${name} is ${epochs} epochs, which is ${inWords(epochs)} at one second each`,
      todo: `If you meant milliseconds, write ${name}: "${Math.ceil(epochs / 1000)}s". ${allowAdvice("AURA1606", where)}`,
      places: [placeOfNode(value)],
    };
  });
}

/**
 * Returns whether `count` looks like milliseconds: a multiple of 500, from 1000 up. Whole hours in
 * seconds, such as 36,000 or 2,592,000, are exempt, unless they are also round as milliseconds,
 * such as 90,000 or 180,000.
 */
function looksLikeMilliseconds(count: number): boolean {
  const isHours = count % 3600 === 0 && count % 10_000 !== 0 && count % 45_000 !== 0;
  return count >= 1000 && count % 500 === 0 && !isHours;
}

/**
 * Returns whether the literals of an expression suggest seconds, as in `25 * 60`: one is a multiple
 * of 60, and none is a multiple of 1000.
 */
function countsSeconds(literals: readonly number[]): boolean {
  return (
    literals.length > 1 &&
    literals.some((n) => n % 60 === 0) &&
    !literals.some((n) => n % 1000 === 0)
  );
}

function inWords(seconds: number): string {
  if (seconds >= 2 * 86_400) return `about ${Math.round(seconds / 86_400)} days`;
  if (seconds >= 2 * 3600) return `about ${Math.round(seconds / 3600)} hours`;
  return `about ${Math.round(seconds / 60)} minutes`;
}

/**
 * Returns the expression of the option `name` in the step or header whose arguments contain
 * `place`.
 */
function optionAt(place: SourceLocation | undefined, name: string): ts.Node | undefined {
  const options = (place && nodeAt(place))
    ?.getFirstAncestorByKind(SyntaxKind.CallExpression)
    ?.getArguments()
    .at(-1)
    ?.asKind(SyntaxKind.ObjectLiteralExpression);
  const read = options && new Options(options);
  return read?.has(name) === true ? read.value(name).compilerNode : undefined;
}

/**
 * Statically evaluates `node`, which is `code` or is reached from it, to a number. Returns `NaN` if
 * the source does not determine one.
 */
export function constantOf(code: SourceCode, node: ts.Node | undefined): number {
  const file = expressionOf(code)?.getSourceFile();
  return file === undefined || node === undefined
    ? Number.NaN
    : evaluateNumber(node, graphOf(file), [], []);
}

/**
 * Evaluates arithmetic on literals and constants, or a function that returns it. Returns `NaN` if
 * the value is unknown or a constant is marked as intended. It appends the literals that it meets
 * to `literals`.
 */
function evaluateNumber(
  code: ts.Node,
  graph: ModuleGraph,
  ancestors: readonly ts.Node[],
  literals: number[],
): number {
  const node = unwrapped(code);
  if (ancestors.includes(node)) return Number.NaN;
  const inner = (each: ts.Node | undefined): number =>
    each === undefined ? Number.NaN : evaluateNumber(each, graph, [...ancestors, node], literals);
  if (ts.isNumericLiteral(node)) {
    literals.push(Number(node.text));
    return Number(node.text);
  }
  if (ts.isArrowFunction(node) || ts.isFunctionDeclaration(node)) return inner(node.body);
  if (ts.isBlock(node)) return inner(node.statements[0]);
  if (ts.isReturnStatement(node)) return inner(node.expression);
  if (ts.isBinaryExpression(node)) {
    const left = inner(node.left);
    const right = inner(node.right);
    const { kind } = node.operatorToken;
    if (kind === SyntaxKind.AsteriskToken) return left * right;
    if (kind === SyntaxKind.SlashToken) return left / right;
    if (kind === SyntaxKind.MinusToken) return left - right;
    return kind === SyntaxKind.PlusToken ? left + right : Number.NaN;
  }
  const local = ts.isIdentifier(node) ? localConstantOf(node) : undefined;
  if (local !== undefined)
    return EPOCHS_MARK.test(local.parent.getFullText()) ? Number.NaN : inner(valueOf(local));
  let name = node;
  while (ts.isPropertyAccessExpression(name)) name = unwrapped(name.expression);
  const [target] = ts.isIdentifier(name) ? targetsOf(name, graph) : [];
  if (target?.kind !== "code") return Number.NaN;
  const top = topLevelOf(target.part);
  const statement = ts.isVariableDeclaration(top) ? top.parent.parent : top;
  const comments = [target.part, statement].map((each) =>
    each.getFullText().slice(0, each.getLeadingTriviaWidth()),
  );
  if (comments.some((each) => EPOCHS_MARK.test(each))) return Number.NaN;
  return inner(ts.isFunctionDeclaration(target.part) ? target.part : valueOf(target.part));
}
