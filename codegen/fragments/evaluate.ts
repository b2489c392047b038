/**
 * A partial evaluator that works out the values of a fragment's parameters and constants in one
 * call of it, without running any user code. A fragment is a top-level function that returns a
 * choreography.
 */
import { ts } from "ts-morph";
import type { ModuleGraph } from "../reach/graph.ts";
import { mutationsIn } from "../reach/mutations.ts";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { isStateless } from "../reach/stateless.ts";
import { keyOf, nodesIn, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import type { Fragment } from "./fragment.ts";
import { unexpandable } from "./origin.ts";

/**
 * One call of a fragment. Like a stack frame, it binds the fragment's parameters to the call's
 * arguments.
 */
export interface Frame {
  readonly fragment: Fragment;
  readonly call: ts.CallExpression;
  /** The frame of the fragment that contains `call`, if a fragment does. */
  readonly caller: Frame | undefined;
}

/** An unevaluated expression, with the frame that binds its fragment's parameters. */
export interface Term {
  readonly kind: "term";
  readonly node: ts.Node;
  readonly frame: Frame | undefined;
}

/**
 * A symbolic value: an expression, `undefined`, or an operation that only running the code could
 * resolve. `member` stands for `of[key]`, and `default` for the argument `given`, or `fallback` if
 * that turns out to be undefined.
 */
export type Value =
  | Term
  | { readonly kind: "undefined" }
  | { readonly kind: "member"; readonly of: Value; readonly key: string }
  | { readonly kind: "default"; readonly given: Value; readonly fallback: Term };

export type Literal = string | number | boolean | undefined;

const undefinedValue: Value = { kind: "undefined" };

export function termOf(node: ts.Node, frame: Frame | undefined): Term {
  return { kind: "term", node, frame };
}

/**
 * Returns the declaration that `name` refers to, if it is a parameter, constant or function of the
 * frame's fragment.
 */
export function fragmentLocalOf(
  name: ts.Identifier,
  frame: Frame | undefined,
): ts.Node | undefined {
  const scope = scopeOf(name);
  const code = frame?.fragment.code;
  if (scope === undefined || (scope !== code && scope !== code?.body)) return undefined;
  const [declaration] = bindingsOf(scope).get(name.text) ?? [];
  if (declaration === undefined || ts.isFunctionDeclaration(declaration)) return declaration;
  const find = (each: ts.Node): ts.Node | undefined => {
    const isNamed =
      ts.isBindingElement(each) || ts.isParameter(each) || ts.isVariableDeclaration(each);
    if (!isNamed) return undefined;
    if (ts.isIdentifier(each.name)) return each.name.text === name.text ? each : undefined;
    return each.name.forEachChild(find);
  };
  return find(declaration);
}

export class Evaluator {
  readonly #graph: ModuleGraph;

  constructor(graph: ModuleGraph) {
    this.#graph = graph;
  }

  /**
   * Returns the value that a fragment's parameter, constant or function has in the call `frame`,
   * with its default applied.
   */
  declared(declaration: ts.Node, frame: Frame): Value {
    if (ts.isVariableDeclaration(declaration))
      return termOf(declaration.initializer ?? declaration, frame);
    if (!ts.isParameter(declaration) && !ts.isBindingElement(declaration))
      return termOf(declaration, frame);
    const given = ts.isParameter(declaration)
      ? argumentFor(declaration, frame)
      : this.member(this.declared(declaration.parent.parent, frame), keyIn(declaration));
    if (declaration.initializer === undefined) return given;
    const fallback = termOf(declaration.initializer, frame);
    const known = this.resolved(given);
    if (known.kind === "undefined") return fallback;
    return this.#isDefined(known) ? given : { kind: "default", given, fallback };
  }

  /**
   * Returns the value of the property `key` of `of`, or a symbolic access if it cannot be
   * determined.
   */
  member(of: Value, key: string): Value {
    return this.#property(of, key) ?? { kind: "member", of, key };
  }

  /**
   * Simplifies `value` through names, members, `??` and conditions, as far as the result is
   * certain.
   */
  resolved(value: Value, seen: readonly ts.Node[] = []): Value {
    if (value.kind !== "term") return value;
    const node = unwrapped(value.node);
    const { frame } = value;
    const next = seen.includes(node) ? undefined : this.#reduceOnce(node, frame);
    return next === undefined ? termOf(node, frame) : this.resolved(next, [...seen, node]);
  }

  /**
   * Traces `value` through parameters and constants to the module-level identifier that was passed
   * for it.
   */
  outerName(value: Value): ts.Identifier | undefined {
    if (value.kind !== "term") return undefined;
    const node = unwrapped(value.node);
    const { frame } = value;
    if (ts.isIdentifier(node) && fragmentLocalOf(node, frame) === undefined) return node;
    const next = this.#reduceOnce(node, frame);
    return next && this.outerName(next);
  }

  /**
   * Returns the string, number, boolean or `undefined` that `value` certainly is, wrapped as
   * `{ is }`, or `undefined` if it is unknown.
   */
  literal(value: Value): { readonly is: Literal } | undefined {
    const known = this.resolved(value);
    if (known.kind !== "term") return known.kind === "undefined" ? { is: undefined } : undefined;
    const { node, frame } = known;
    const of = (part: ts.Node): Literal => this.literal(termOf(part, frame))?.is;
    const is = literalOf(node, of);
    return is === undefined ? undefined : { is };
  }

  /** Simplifies `node` by one step, or returns `undefined` if no certain step applies. */
  #reduceOnce(node: ts.Node, frame: Frame | undefined): Value | undefined {
    if (ts.isIdentifier(node)) {
      const local = fragmentLocalOf(node, frame);
      if (local !== undefined && frame !== undefined) return this.declared(local, frame);
      return node.text === "undefined" ? undefinedValue : this.#constant(node);
    }
    if (ts.isPropertyAccessExpression(node))
      return this.#property(termOf(node.expression, frame), node.name.text);
    if (ts.isConditionalExpression(node)) {
      const condition = this.literal(termOf(node.condition, frame));
      return condition && termOf(truthy(condition.is) ? node.whenTrue : node.whenFalse, frame);
    }
    if (!ts.isBinaryExpression(node) || node.operatorToken.getText() !== "??") return undefined;
    const left = termOf(node.left, frame);
    const known = this.resolved(left);
    if (known.kind === "undefined") return termOf(node.right, frame);
    return this.#isDefined(known) ? left : undefined;
  }

  /** Returns the value of a module-level constant, provided that no code mutates it. */
  #constant(name: ts.Identifier): Value | undefined {
    const [target] = targetsOf(name, this.#graph);
    if (target?.kind !== "code" || target.use !== name) return undefined;
    const { declaration } = target;
    const isConstant =
      ts.isVariableDeclaration(declaration) &&
      (declaration.parent.flags & ts.NodeFlags.Const) !== 0;
    const mutations = mutationsIn(this.#graph);
    const value = isConstant ? valueOf(declaration) : undefined;
    if (value === undefined || mutations.isState(target)) return undefined;
    return mutations.writers(target).length === 0 ? termOf(value, undefined) : undefined;
  }

  /**
   * Returns the property `key` of an object literal, or `undefined` if it cannot be determined or
   * copied out safely.
   */
  #property(of: Value, key: string): Value | undefined {
    const object = this.resolved(of);
    if (object.kind === "undefined") return object;
    if (object.kind !== "term" || !ts.isObjectLiteralExpression(object.node) || key in {})
      return undefined;
    const { node, frame } = object;
    for (const property of node.properties.toReversed()) {
      if (ts.isSpreadAssignment(property)) {
        const spread = this.#property(termOf(property.expression, frame), key);
        if (spread?.kind === "undefined") continue;
        return spread;
      }
      const name = keyOf(property.name);
      if (name !== undefined && name !== key) continue;
      const value = name === undefined ? undefined : (valueOf(property) ?? property);
      return value && this.#isSeparable(value, property) ? termOf(value, frame) : undefined;
    }
    return undefinedValue;
  }

  /**
   * Returns whether a property's value can be copied out of its object. It must not use `this`. If
   * other code can reach the object too, because it is not written inline in a call, the value must
   * also have no state that a copy would duplicate.
   */
  #isSeparable(value: ts.Node, property: ts.ObjectLiteralElementLike): boolean {
    if (ts.isAccessor(value)) return false;
    if (nodesIn(value).some(({ kind }) => kind === ts.SyntaxKind.ThisKeyword)) return false;
    const isNamed = ts.findAncestor(property, (each) =>
      ts.isCallExpression(each) || ts.isFunctionLike(each) ? "quit" : ts.isStatement(each),
    );
    return isNamed === undefined || isStateless(value, this.#graph, false);
  }

  /** Returns true only if `value` is certainly not `undefined`. */
  #isDefined(value: Value): boolean {
    if (value.kind !== "term") return false;
    const { node } = value;
    const isObjectOrArray = ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node);
    return isObjectOrArray || ts.isFunctionLike(node) || this.literal(value)?.is !== undefined;
  }
}

function argumentFor(parameter: ts.ParameterDeclaration, { call, caller }: Frame): Value {
  const spread = parameter.dotDotDotToken ?? call.arguments.find(ts.isSpreadElement);
  if (spread !== undefined) throw unmatchedArgumentError(spread);
  const given = call.arguments[parameter.parent.parameters.indexOf(parameter)];
  return given === undefined ? undefinedValue : termOf(given, caller);
}

/** Returns the key or index that a destructuring element reads. */
export function keyIn(element: ts.BindingElement): string {
  const { dotDotDotToken, parent, name, propertyName = name } = element;
  const key = ts.isArrayBindingPattern(parent)
    ? String(parent.elements.indexOf(element))
    : keyOf(propertyName);
  if (dotDotDotToken !== undefined || key === undefined) throw unmatchedArgumentError(element);
  return key;
}

function unmatchedArgumentError(node: ts.Node): Error {
  const what = "a fragment's arguments cannot be matched through '...' or a computed key";
  return unexpandable(node, what, "Name each one");
}

function truthy(literal: Literal): boolean {
  return Boolean(literal);
}

const arithmetic: Readonly<Record<string, (a: number, b: number) => number>> = {
  "+": (a, b) => a + b,
  "-": (a, b) => a - b,
  "*": (a, b) => a * b,
};

/**
 * Evaluates a literal, a template, or `+`, `-` or `*` of operands that `of` evaluates. Returns
 * `undefined` if the value is unknown.
 */
function literalOf(node: ts.Node, of: (part: ts.Node) => Literal): Literal {
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isNumericLiteral(node)) return Number(node.text);
  if (node.kind === ts.SyntaxKind.TrueKeyword) return true;
  if (node.kind === ts.SyntaxKind.FalseKeyword) return false;
  if (ts.isTemplateExpression(node)) {
    const parts = node.templateSpans.flatMap((span) => [of(span.expression), span.literal.text]);
    return parts.includes(undefined) ? undefined : node.head.text + parts.join("");
  }
  if (!ts.isBinaryExpression(node)) return undefined;
  const a = of(node.left);
  const b = of(node.right);
  const operator = node.operatorToken.getText();
  if (typeof a === "number" && typeof b === "number") return arithmetic[operator]?.(a, b);
  return typeof a === "string" && b !== undefined && operator === "+" ? `${a}${b}` : undefined;
}
