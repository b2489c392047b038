/**
 * A fragment is a function that returns a choreography, and an instance is one call of it. The
 * generator never runs it, so this file evaluates its `if (…) throw` argument checks statically, as
 * far as their conditions follow from literals.
 */
import { ts } from "ts-morph";
import { unwrapped } from "../reach/syntax.ts";
import { termOf } from "./evaluate.ts";
import type { Evaluator, Frame, Literal } from "./evaluate.ts";
import { originOf, unexpandable } from "./origin.ts";

/** A statically known value, wrapped as `{ is }`, or `undefined` if it is unknown. */
type Known = { readonly is: Literal } | undefined;

/**
 * Fails if one of the argument checks of the fragment in `frame` would throw.
 * @param instance the outermost call, which has the author's arguments
 * @throws ProtocolError `NotProjectable` if a check of the frame's fragment would throw
 */
export function requireChecks(frame: Frame, instance: Frame, evaluator: Evaluator): void {
  const { code, name } = frame.fragment;
  for (const check of ts.isBlock(code.body) ? code.body.statements : []) {
    if (ts.isReturnStatement(check)) return;
    if (!ts.isIfStatement(check) || !isTrue(evaluateStatically(check.expression, frame, evaluator)))
      continue;
    const condition = check.expression.getText().replaceAll(/\s+/g, " ");
    const what = `the fragment '${name}' throws for these arguments, at its check '${condition}' on line ${originOf(check).line}`;
    throw unexpandable(instance.call, what, "Pass arguments that the fragment accepts");
  }
}

function isTrue(value: Known): boolean {
  return Boolean(value?.is);
}

function evaluateStatically(code: ts.Node, around: Frame | undefined, evaluator: Evaluator): Known {
  const known = evaluator.resolved(termOf(code, around));
  const literal = evaluator.literal(known);
  if (literal !== undefined || known.kind !== "term") return literal;
  const node = unwrapped(known.node);
  const of = (part: ts.Node): Known => evaluateStatically(part, known.frame, evaluator);
  if (ts.isPrefixUnaryExpression(node)) return unary(node.operator, of(node.operand));
  if (ts.isBinaryExpression(node))
    return binary(node.operatorToken.getText(), of(node.left), of(node.right));
  const [argument] = ts.isCallExpression(node) ? node.arguments : [];
  const test = ts.isCallExpression(node) ? tests.get(node.expression.getText()) : undefined;
  const given = test && argument && of(argument);
  return given && { is: test(given.is) };
}

const tests: ReadonlyMap<string, (value: unknown) => boolean> = new Map([
  ["Number.isInteger", Number.isInteger],
  ["Number.isSafeInteger", Number.isSafeInteger],
  ["Number.isFinite", Number.isFinite],
]);

function unary(operator: ts.PrefixUnaryOperator, operand: Known): Known {
  if (operand === undefined) return undefined;
  if (operator === ts.SyntaxKind.ExclamationToken) return { is: !isTrue(operand) };
  const isNegated = operator === ts.SyntaxKind.MinusToken && typeof operand.is === "number";
  return isNegated ? { is: -operand.is } : undefined;
}

const onNumbers: Readonly<Record<string, (a: number, b: number) => Literal>> = {
  "<": (a, b) => a < b,
  "<=": (a, b) => a <= b,
  ">": (a, b) => a > b,
  ">=": (a, b) => a >= b,
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
  "/": (a, b) => a / b,
  "%": (a, b) => a % b,
};

function binary(operator: string, left: Known, right: Known): Known {
  if (left === undefined) return undefined;
  if (operator === "||") return isTrue(left) ? left : right;
  if (operator === "&&") return isTrue(left) ? right : left;
  if (right === undefined) return undefined;
  const a = left.is;
  const b = right.is;
  if (operator === "===" || operator === "!==") return { is: (a === b) === (operator === "===") };
  const apply = onNumbers[operator];
  return apply && typeof a === "number" && typeof b === "number" ? { is: apply(a, b) } : undefined;
}
