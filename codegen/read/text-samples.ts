/**
 * Finds out, from syntax alone, which expressions may be text and how that text looks. A *sample*
 * stands for all texts of its form, with `?` for any unknown part: `?T10:00Z` for `day + "T10:00Z"`.
 * Numbers, dates and values that cannot be traced have no sample.
 */
import { ts } from "ts-morph";
import type { ModuleGraph } from "../reach/graph.ts";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { keyOf, nodesIn, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";

/** A sample, or an object or list with the values of its members. A computed key is `undefined`. */
export type Value = string | ((key: string | undefined) => Values);
export type Values = readonly Value[];

export const ANY_TEXT = "?";
export const UTC_TEXT = "2000-01-01T00:00:00.000Z";

/** The values of unvalidated data, any part of which may be text. */
export const ANYTHING: Values = [ANY_TEXT, (key) => (key === "length" ? [] : ANYTHING)];

/** The most samples of one concatenation, which otherwise multiply. */
const MAX_SAMPLES = 32;

const textMethods =
  /^(?:slice|substring|substr|split|trim\w*|replace(?:All)?|pad(?:Start|End)|to(?:Upper|Lower)Case|normalize|toString|valueOf)$/;
const elementMethods = /^(?:at|find|findLast|get)$/;
const listMethods = /^(?:slice|filter|toSorted|toReversed|sort|reverse|concat)$/;

export function samplesIn(values: Values): readonly string[] {
  return values.filter((value) => typeof value === "string");
}

export function memberOf(values: Values, key?: string): Values {
  return values.flatMap((value) => (typeof value === "string" ? [] : value(key)));
}

export function listOf(elements: () => Values): Values {
  return [(key) => (key === "length" ? [] : elements())];
}

/** Returns the values of an object literal's members, each found by `evaluate`. */
export function objectOf(
  { properties }: ts.ObjectLiteralExpression,
  evaluate: (node: ts.Node) => Values,
): Value {
  return (key) => {
    const named = properties.filter(
      ({ name }) => name && (key === undefined || keyOf(name)?.replace(/\?$/, "") === key),
    );
    const spread = key === undefined || named.length === 0 ? [...properties] : [];
    return [
      ...named.flatMap((each) => valueOf(each) ?? []).flatMap(evaluate),
      ...spread
        .filter(ts.isSpreadAssignment)
        .flatMap((each) => memberOf(evaluate(each.expression), key)),
    ];
  };
}

/** Returns the declarations that a name refers to, also through `namespace.name` and `object.name`. */
export function declarationsOf(node: ts.Node, graph: ModuleGraph): readonly ts.Node[] {
  const name = ts.isPropertyAccessExpression(node) ? unwrapped(node.expression) : node;
  if (!ts.isIdentifier(name)) return [];
  const scope = scopeOf(name);
  if (scope !== undefined && !ts.isSourceFile(scope))
    return name === node ? (bindingsOf(scope).get(name.text) ?? []) : [];
  return targetsOf(name, graph).flatMap((target) => {
    if (target.kind !== "code") return [];
    if (target.use === node) return target.declaration;
    return name !== node && target.member !== undefined ? target.part : [];
  });
}

/** Returns the function that `node` is or names. */
export function functionOf(
  node: ts.Node,
  graph: ModuleGraph,
  aliases: readonly ts.Node[] = [],
): ts.SignatureDeclaration | undefined {
  const value = valueOf(node) ?? unwrapped(node);
  if (ts.isFunctionLike(value)) return value;
  const [declaration] = aliases.includes(value) ? [] : declarationsOf(value, graph);
  return declaration && functionOf(declaration, graph, [...aliases, value]);
}

/** Returns the expressions that a function may return. */
export function returnsOf(callee: ts.SignatureDeclaration): readonly ts.Node[] {
  const body = "body" in callee ? callee.body : undefined;
  if (body === undefined || !ts.isBlock(body)) return body === undefined ? [] : [body];
  return nodesIn(body)
    .filter(ts.isReturnStatement)
    .filter((each) => ts.findAncestor(each, ts.isFunctionLike) === callee)
    .flatMap(({ expression }) => expression ?? []);
}

/** The values of the arguments of the calls that are being followed, by the called function. */
type Arguments = ReadonlyMap<ts.Node, (index: number) => Values>;

/** Evaluates the expressions of one function, and of the code that it reaches. */
export class TextSamples {
  readonly #graph: ModuleGraph;
  readonly #calls: readonly ts.CallExpression[];
  /** The nodes that are being evaluated, so that a recursion ends. */
  readonly #open = new Set<ts.Node>();

  /** @param calls the calls in that code, which give a helper's parameters their values */
  constructor(graph: ModuleGraph, calls: readonly ts.CallExpression[] = []) {
    this.#graph = graph;
    this.#calls = calls;
  }

  /** Returns the values that `callee` returns for these arguments. */
  returnedBy(callee: ts.Node, argument: (index: number) => Values, outer?: Arguments): Values {
    const found = functionOf(callee, this.#graph);
    if (found === undefined) return [];
    const given = new Map(outer).set(found, argument);
    return this.#once(found, () => returnsOf(found).flatMap((each) => this.of(each, given)));
  }

  of(expression: ts.Node, given: Arguments): Values {
    const node = unwrapped(expression);
    const of = (each: ts.Node): Values => this.of(each, given);
    if (ts.isStringLiteralLike(node)) return [node.text];
    if (ts.isTemplateExpression(node)) {
      const spans = node.templateSpans.flatMap((span) => [
        of(span.expression),
        [span.literal.text],
      ]);
      return joined([[node.head.text], ...spans]);
    }
    if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].flatMap(of);
    if (ts.isBinaryExpression(node)) return operation(node, of);
    if (ts.isObjectLiteralExpression(node)) return [objectOf(node, of)];
    if (ts.isArrayLiteralExpression(node)) return listOf(() => node.elements.flatMap(of));
    if (ts.isSpreadElement(node)) return memberOf(of(node.expression));
    if (ts.isCallExpression(node)) return this.#call(node, given);
    const declared = declarationsOf(node, this.#graph);
    if (declared.length > 0)
      return declared.flatMap((each) => this.#declared(each, keyOf(node), given));
    const isAccess = ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node);
    if (!isAccess) return [];
    return memberOf(
      of(node.expression),
      keyOf(ts.isPropertyAccessExpression(node) ? node.name : literalOf(node.argumentExpression)),
    );
  }

  #once(node: ts.Node, evaluate: () => Values): Values {
    if (this.#open.has(node)) return [];
    this.#open.add(node);
    const values = evaluate();
    this.#open.delete(node);
    return values;
  }

  /** Returns the values of the variable `name` that a declaration or its pattern binds. */
  #declared(declaration: ts.Node, name: string | undefined, given: Arguments): Values {
    const isBinding = ts.isParameter(declaration) || ts.isVariableDeclaration(declaration);
    const element = (isBinding ? nodesIn(declaration.name) : [])
      .filter(ts.isBindingElement)
      .find((each) => keyOf(each.name) === name);
    return this.#once(element ?? declaration, () => {
      let values = this.#bound(element ?? declaration, given);
      for (const { operatorToken, right } of assignmentsTo(declaration, name)) {
        const assigned = this.of(right, given);
        values = operatorToken.getText() === "+=" ? sum(values, assigned) : values.concat(assigned);
      }
      return values;
    });
  }

  #bound(node: ts.Node, given: Arguments): Values {
    const initializer = initializerOf(node);
    const own = initializer === undefined ? [] : this.of(initializer, given);
    if (ts.isParameter(node)) return [...this.#passedTo(node, given), ...own];
    if (ts.isVariableDeclaration(node) && ts.isForOfStatement(node.parent.parent))
      return memberOf(this.of(node.parent.parent.expression, given));
    if (!ts.isBindingElement(node)) return own;
    const { parent: pattern, propertyName = node.name } = node;
    const whole = this.#bound(pattern.parent, given);
    if (node.dotDotDotToken !== undefined) return whole;
    const isList = ts.isArrayBindingPattern(pattern);
    const key = isList ? String(pattern.elements.indexOf(node)) : keyOf(propertyName);
    return [...memberOf(whole, key), ...own];
  }

  /** Returns a parameter's values: in the call that is being followed, or else in all calls. */
  #passedTo(parameter: ts.ParameterDeclaration, given: Arguments): Values {
    const { parent: callee } = parameter;
    const index = callee.parameters.indexOf(parameter);
    const names = (node: ts.Node): boolean => functionOf(node, this.#graph) === callee;
    return (
      given.get(callee)?.(index) ??
      this.#calls.flatMap(({ expression, arguments: all }) => {
        if (names(expression))
          return all.slice(index, index + 1).flatMap((each) => this.of(each, given));
        // A callback of a list's method gets its elements.
        const isCallback = ts.isPropertyAccessExpression(expression) && all.some(names);
        if (!isCallback || index !== (expression.name.text.startsWith("reduce") ? 1 : 0)) return [];
        return memberOf(this.of(expression.expression, given));
      })
    );
  }

  #call({ expression, arguments: all }: ts.CallExpression, given: Arguments): Values {
    const callee = unwrapped(expression);
    const argument = (index: number): Values =>
      all.slice(index, index + 1).flatMap((each) => this.of(each, given));
    if (functionOf(callee, this.#graph)) return this.returnedBy(callee, argument, given);
    if (keyOf(callee) === "String") return samplesIn(argument(0));
    if (!ts.isPropertyAccessExpression(callee)) return [];
    const method = callee.name.text;
    if (callee.getText() === "JSON.parse") return ANYTHING;
    if (callee.getText() === "Object.values") return listOf(() => memberOf(argument(0)));
    if (method === "match" || method === "exec") return listOf(() => [ANY_TEXT]);
    if (/^to(?:ISOString|JSON|UTCString)$/.test(method)) return [UTC_TEXT];
    return this.of(callee.expression, given).flatMap((value): Values => {
      if (typeof value === "string") {
        if (method === "concat") return joined([[value], ...all.map((_, at) => argument(at))]);
        return textMethods.test(method) ? applied(value, method, all) : [];
      }
      const [first] = all;
      const elements = (index = 0): Values => (index === 0 ? value(undefined) : []);
      if (method === "map" && first) return listOf(() => this.returnedBy(first, elements, given));
      if (method === "join") return this.#joinedList(callee.expression, argument(0), given);
      return elementMethods.test(method) ? elements() : listMethods.test(method) ? [value] : [];
    });
  }

  #joinedList(list: ts.Node, separator: Values, given: Arguments): Values {
    if (!ts.isArrayLiteralExpression(list)) return [ANY_TEXT];
    return joined(list.elements.flatMap((each) => [separator, this.of(each, given)]).slice(1));
  }
}

/** Returns the initial or default value of a declaration. */
function initializerOf(node: ts.Node): ts.Node | undefined {
  const hasDefault =
    ts.isParameter(node) || ts.isBindingElement(node) || ts.isVariableDeclaration(node);
  return valueOf(node) ?? (hasDefault ? node.initializer : undefined);
}

function literalOf(node: ts.Node): ts.Node | undefined {
  return ts.isLiteralExpression(node) ? node : undefined;
}

/** Returns the assignments to a function's local variable, in source order. */
function assignmentsTo(
  declaration: ts.Node,
  name: string | undefined,
): readonly ts.BinaryExpression[] {
  const owner = ts.findAncestor(declaration, ts.isFunctionLike);
  const { EqualsToken, PlusEqualsToken } = ts.SyntaxKind;
  return (owner ? nodesIn(owner) : [])
    .filter(ts.isBinaryExpression)
    .filter(({ operatorToken: { kind } }) => kind === EqualsToken || kind === PlusEqualsToken)
    .filter(({ left }) => ts.isIdentifier(left) && left.text === name);
}

function operation(
  { left, operatorToken, right }: ts.BinaryExpression,
  of: (node: ts.Node) => Values,
): Values {
  const operator = operatorToken.getText();
  if (operator === "+") return sum(of(left), of(right));
  if (operator === "&&") return of(right);
  return operator === "??" || operator === "||" ? [left, right].flatMap(of) : [];
}

/** Evaluates `+`, which gives text only if one side is text. */
function sum(left: Values, right: Values): Values {
  return samplesIn([...left, ...right]).length === 0 ? [] : joined([left, right]);
}

function joined(parts: readonly Values[]): readonly string[] {
  return parts
    .map(samplesIn)
    .reduce<readonly string[]>(
      (starts, ends) =>
        starts
          .flatMap((start) => (ends.length === 0 ? [ANY_TEXT] : ends).map((end) => start + end))
          .slice(0, MAX_SAMPLES),
      [""],
    );
}

/** Runs a method of strings on a sample, if the sample and the arguments are known. */
function applied(sample: string, method: string, all: readonly ts.Expression[]): Values {
  const literals = all.map((each) =>
    ts.isStringLiteralLike(each)
      ? each.text
      : /^-?\d+$/.test(each.getText())
        ? Number(each.getText())
        : undefined,
  );
  const isKnown = all.length === 0 || !(sample.includes(ANY_TEXT) || literals.includes(undefined));
  const run: unknown = Reflect.get(String.prototype, method);
  const result: unknown =
    isKnown && typeof run === "function" ? run.apply(sample, literals) : undefined;
  if (method !== "split") return [typeof result === "string" ? result : ANY_TEXT];
  const parts = Array.isArray(result) ? result.map(String) : [];
  return [(key) => (key === "length" ? [] : [parts[Number(key)] ?? ANY_TEXT])];
}
