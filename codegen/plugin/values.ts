/**
 * A static approximation of the values that an expression in a user's source can have. It follows
 * names, object properties and calls. The plugin uses it to find the actions that a project passes
 * to `serve`, which must stay out of browser bundles.
 */
import { ts } from "ts-morph";
import type { Binding, ModuleGraph } from "../reach/graph.ts";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { keyOf, nodesIn, specifierOf, unwrapped } from "../reach/syntax.ts";
import { valueOf } from "../reach/targets.ts";

/**
 * One possible value of an expression: the syntax node that creates it, such as a literal, a
 * function or a class, or else a whole module or an export of a library or of a generated module.
 */
export type Value = ts.Node | Exclude<Binding, { readonly kind: "code" }>;

export function isNode(value: Value): value is ts.Node {
  return typeof value.kind === "number";
}

export class Values {
  readonly #graph: ModuleGraph;
  /** The nodes that are being evaluated, to stop at a cycle. */
  readonly #inProgress = new Set<ts.Node>();

  constructor(graph: ModuleGraph) {
    this.#graph = graph;
  }

  /** Returns the values that the expression `node` can have. */
  of(node: ts.Node): readonly Value[] {
    if (this.#inProgress.has(node)) return [];
    this.#inProgress.add(node);
    const values = this.#evaluate(unwrapped(node));
    this.#inProgress.delete(node);
    return values;
  }

  /**
   * Returns the possible values of `value`'s property `key`, or of all its properties and elements.
   */
  members(value: Value, key?: string): readonly Value[] {
    if (value.kind === "library") return key === undefined ? [] : [{ ...value, name: key }];
    if (value.kind === "namespace") {
      const names = key === undefined ? this.#graph.exportNames(value.file) : [key];
      return names.flatMap((name) =>
        this.#valuesOfBindings(this.#graph.exported(value.file, name)),
      );
    }
    if (ts.isArrayLiteralExpression(value)) return value.elements.flatMap((each) => this.of(each));
    if (!ts.isObjectLiteralExpression(value) && !ts.isClassLike(value)) return [];
    const members: readonly ts.NamedDeclaration[] = ts.isClassLike(value)
      ? value.members
      : value.properties;
    return members.flatMap((member) => {
      if (ts.isSpreadAssignment(member)) return this.#membersOf(member.expression, key);
      return key === undefined || keyOf(member.name) === key ? this.of(member) : [];
    });
  }

  /** Returns the possible results of calling `value`, if it is a function. */
  results(value: Value): readonly Value[] {
    if (!isNode(value) || !ts.isFunctionLike(value)) return [];
    return returnedExpressions(value).flatMap((each) => this.of(each));
  }

  /** The functions in `values` and in their properties, at any depth. */
  functionsIn(values: readonly Value[]): readonly ts.Node[] {
    const all = new Set(values);
    const modules = new Set<ts.Node>();
    for (const value of all) {
      if (value.kind === "namespace" && modules.has(value.file)) continue;
      if (value.kind === "namespace") modules.add(value.file);
      for (const member of this.members(value)) all.add(member);
    }
    return [...all].filter(isNode).filter(ts.isFunctionLike);
  }

  /**
   * Returns the possible values of the property `key` of the expression `node`, or of all its
   * members. A spread is marked as in progress, so that an object that spreads itself does not
   * recurse for ever.
   */
  #membersOf(node: ts.Node, key: string | undefined): readonly Value[] {
    if (this.#inProgress.has(node.parent) && ts.isSpreadAssignment(node.parent)) return [];
    if (ts.isSpreadAssignment(node.parent)) this.#inProgress.add(node.parent);
    const members = this.of(node).flatMap((value) => this.members(value, key));
    if (ts.isSpreadAssignment(node.parent)) this.#inProgress.delete(node.parent);
    return members;
  }

  #evaluate(node: ts.Node): readonly Value[] {
    const inner = valueOf(node);
    if (inner !== undefined) return this.of(inner);
    if (ts.isIdentifier(node)) return this.#valuesOfName(node);
    if (ts.isAwaitExpression(node)) return this.of(node.expression);
    if (ts.isSpreadElement(node)) return this.#membersOf(node.expression, undefined);
    if (ts.isPropertyAccessExpression(node))
      return this.#membersOf(node.expression, node.name.text);
    if (ts.isConditionalExpression(node))
      return [node.whenTrue, node.whenFalse].flatMap((each) => this.of(each));
    if (ts.isBinaryExpression(node))
      return [node.left, node.right].flatMap((each) => this.of(each));
    if (ts.isNewExpression(node)) return this.of(node.expression);
    return ts.isCallExpression(node) ? this.#valuesOfCall(node) : [node];
  }

  #valuesOfName(name: ts.Identifier): readonly Value[] {
    const scope = scopeOf(name);
    if (scope === undefined) return [];
    const declarations = bindingsOf(scope).get(name.text) ?? [];
    const [first] = declarations;
    if (first && ts.isVariableDeclaration(first) && ts.isObjectBindingPattern(first.name)) {
      const element = first.name.elements.find((each) => keyOf(each.name) === name.text);
      const key = keyOf(element?.propertyName ?? element?.name);
      return first.initializer === undefined ? [] : this.#membersOf(first.initializer, key);
    }
    if (ts.isSourceFile(scope)) return this.#valuesOfBindings(this.#graph.bindingsOf(name));
    return declarations.flatMap((each) => this.of(each));
  }

  #valuesOfBindings(bindings: readonly Binding[]): readonly Value[] {
    return bindings.flatMap((each) => (each.kind === "code" ? this.of(each.declaration) : each));
  }

  /**
   * Returns the possible results of `call`. A function whose results are unknown, such as a
   * library's wrapper, is assumed to return one of its arguments.
   */
  #valuesOfCall(call: ts.CallExpression): readonly Value[] {
    const module = specifierOf(call);
    if (module !== undefined)
      return this.#valuesOfBindings(this.#graph.imported(call.getSourceFile(), module, "*"));
    const { expression } = call;
    if (ts.isPropertyAccessExpression(expression) && expression.name.text === "bind")
      return this.of(expression.expression);
    const results = this.of(expression).flatMap((callee) => this.results(callee));
    // Parameters are not bound to arguments, so a function that only returns a parameter counts as
    // unknown too.
    const hasUsefulResult = results.some((each) => !isNode(each) || !ts.isParameter(each));
    return hasUsefulResult ? results : call.arguments.flatMap((each) => this.of(each));
  }
}

function returnedExpressions(callee: ts.SignatureDeclaration): readonly ts.Node[] {
  const body = "body" in callee ? callee.body : undefined;
  if (body === undefined) return [];
  if (!ts.isBlock(body)) return [body];
  return nodesIn(body)
    .filter(ts.isReturnStatement)
    .filter((each) => ts.findAncestor(each, ts.isFunctionLike) === callee)
    .flatMap(({ expression }) => expression ?? []);
}
