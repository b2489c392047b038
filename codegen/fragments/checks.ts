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
 * Reports an error if an `if (…) throw` check in the fragment call `frame` would throw. A condition
 * that cannot be evaluated statically counts as passed.
 * @param instance the outermost fragment call, where the error is reported because it has the
 * author's arguments
 * @throws ProtocolError `NotProjectable` if a check of the frame's fragment would throw
 */
export function requireValidArguments(frame: Frame, instance: Frame, evaluator: Evaluator): void {
  const { code, name } = frame.fragment;
  for (const check of ts.isBlock(code.body) ? code.body.statements : []) {
    if (ts.isReturnStatement(check)) return;
    // Every top-level `if` of a fragment only throws, since fragment.ts accepts no other.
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

/**
 * Evaluates literals, operators and `Number` predicates. `frame` binds the fragment's parameters to
 * the call's arguments.
 */
function evaluateStatically(code: ts.Node, around: Frame | undefined, evaluator: Evaluator): Known {
  const known = evaluator.resolved(termOf(code, around));
  const literal = evaluator.literal(known);
  if (literal !== undefined || known.kind !== "term") return literal;
  const node = unwrapped(known.node);
  const evaluate = (part: ts.Node): Known => evaluateStatically(part, known.frame, evaluator);
  if (ts.isPrefixUnaryExpression(node)) return unary(node.operator, evaluate(node.operand));
  if (ts.isBinaryExpression(node))
    return binary(node.operatorToken.getText(), evaluate(node.left), evaluate(node.right));
  const [argument] = ts.isCallExpression(node) ? node.arguments : [];
  const test = ts.isCallExpression(node)
    ? numberPredicates.get(node.expression.getText())
    : undefined;
  const argumentValue = test && argument && evaluate(argument);
  return argumentValue && { is: test(argumentValue.is) };
}

const numberPredicates: ReadonlyMap<string, (value: unknown) => boolean> = new Map([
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
