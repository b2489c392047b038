/**
 * Finds the code that mutates a top-level value. A write while modules load counts as part of the
 * value's definition, and a later write makes it mutable state.
 *
 * Take `const rates = new Map()`. A top-level `rates.set("EUR", 2)` runs alike on every device, and
 * a choreography's digest (version hash) must cover it if it covers `rates`. The same call inside
 * an action makes `rates` depend on what the device has done so far, so a function whose result
 * must be equal on all devices may not read it. Writes are recognized by syntax alone: assignments,
 * and calls of methods with names such as `push` or `set`.
 */
import { ts } from "ts-morph";
import { isCache } from "./caches.ts";
import type { ModuleGraph } from "./graph.ts";
import { accessOn, callOf, isReference, nodesIn, topLevelOf, wrapped } from "./syntax.ts";
import { calleeName, targetsOf, valueOf } from "./targets.ts";
import type { CodeTarget } from "./targets.ts";

const indexes = new WeakMap<ModuleGraph, Mutations>();

export function mutationsIn(graph: ModuleGraph): Mutations {
  const mutations = indexes.get(graph) ?? new Mutations(graph);
  indexes.set(graph, mutations);
  return mutations;
}

/**
 * An index of the uses of every top-level declaration in a module graph, which finds the writes
 * among them.
 */
class Mutations {
  /**
   * The uses of each top-level declaration, in an order that does not depend on the order of
   * imports.
   */
  readonly #uses = new Map<ts.Node, ts.Node[]>();

  constructor(graph: ModuleGraph) {
    const files = graph.modules().toSorted((a, b) => (a.fileName < b.fileName ? -1 : 1));
    for (const name of files.flatMap((file) => nodesIn(file).filter(isReference))) {
      for (const target of targetsOf(name, graph)) {
        if (target.kind !== "code") continue;
        const uses = this.#uses.get(target.declaration) ?? [];
        uses.push(target.use);
        this.#uses.set(target.declaration, uses);
      }
    }
  }

  /**
   * Returns whether `target` can change after the modules have loaded. A memoization cache does not
   * count.
   */
  isState(target: CodeTarget): boolean {
    const uses = this.#usesOf(target);
    return (
      !isCache(uses) &&
      uses.some(
        (use) =>
          isWritten(use) && !isPureCall(use, target) && this.#loadTimeCallers(use) === undefined,
      )
    );
  }

  /**
   * Returns the top-level statements that write to `target` while modules load, directly or through
   * functions.
   */
  writers(target: CodeTarget): readonly ts.Node[] {
    return this.#usesOf(target)
      .filter(isWritten)
      .flatMap((use) => this.#loadTimeCallers(use) ?? []);
  }

  /**
   * Returns the `writers` of `target`, plus the statements that might write to it, such as
   * `fill(table);` or `registry.register(rule);`.
   */
  possibleWriters(target: CodeTarget): readonly ts.Node[] {
    const isWrite = (use: ts.Node): boolean =>
      isWritten(use) || (isMutable(target.part) && mayBeMutatedByCall(use));
    return [
      ...new Set(
        this.#usesOf(target)
          .filter(isWrite)
          .flatMap((use) => this.#loadTimeCallers(use) ?? []),
      ),
    ];
  }

  /**
   * Returns the uses of a declaration. If the target is one member, uses that only read or write
   * another member are left out.
   */
  #usesOf({ declaration, member }: CodeTarget): readonly ts.Node[] {
    return (this.#uses.get(declaration) ?? []).filter((use) => {
      const access = accessOn(use);
      if (member === undefined || access?.key === undefined) return true;
      return access.key === member || callOf(access.node) !== undefined;
    });
  }

  /**
   * Returns the top-level statements that execute `node` while modules load, or `undefined` if it
   * can also run later.
   */
  #loadTimeCallers(
    node: ts.Node,
    callers: Set<ts.Node> = new Set(),
  ): readonly ts.Node[] | undefined {
    const top = topLevelOf(node);
    const around = ts.findAncestor(node, isDeferred);
    if (around === undefined) return [top];
    // The calls of a nested function or a method are not tracked, so assume that it can run later.
    if (around !== top && around !== valueOf(top)) return undefined;
    if (callers.has(top)) return [];
    callers.add(top);
    const runs = this.#uses
      .get(top)
      ?.map((use) => callOf(use) && this.#loadTimeCallers(use, callers));
    return runs?.every((each) => each !== undefined) === true ? runs.flat() : undefined;
  }
}

/**
 * Returns whether `node` is a function or a field initialiser that does not run at the place where
 * it is written.
 */
function isDeferred(node: ts.Node): boolean {
  if (ts.isPropertyDeclaration(node)) return true;
  if (!ts.isFunctionLike(node) || callOf(node) !== undefined) return false;
  const { parent } = wrapped(node);
  return !(ts.isCallExpression(parent) && /\.(?:forEach|map|reduce)$/.test(calleeName(parent)));
}

/**
 * Returns whether a declaration's value could be mutated: it is neither a function nor a primitive
 * or regular expression literal.
 */
function isMutable(declaration: ts.Node): boolean {
  const value = valueOf(declaration) ?? declaration;
  return !ts.isFunctionLike(value) && !ts.isLiteralExpression(value);
}

/** Returns the outermost member access that starts at `use`, such as all of `use.a[b].c`. */
function chainOn(use: ts.Node): ts.Node {
  const access = accessOn(use);
  return access === undefined ? wrapped(use) : chainOn(access.node);
}

/**
 * Returns whether `use` is the receiver or an argument of a call that is made only for its side
 * effects.
 */
function mayBeMutatedByCall(use: ts.Node): boolean {
  const call = chainOn(use).parent;
  if (!ts.isCallExpression(call) || calleeName(call).startsWith("console.")) return false;
  const statement = ts.findAncestor(call, ts.isStatement);
  return statement !== undefined && ts.isExpressionStatement(statement);
}

const mutator =
  /\.(?:push|pop|shift|unshift|splice|sort|reverse|fill|copyWithin|set|add|delete|clear)$/;

/** Returns whether `use` mutates its value or a part of it. */
function isWritten(use: ts.Node): boolean {
  const node = chainOn(use);
  const { parent } = node;
  if (ts.isPostfixUnaryExpression(parent) || ts.isDeleteExpression(parent)) return true;
  if (ts.isPrefixUnaryExpression(parent)) {
    return [ts.SyntaxKind.PlusPlusToken, ts.SyntaxKind.MinusMinusToken].includes(parent.operator);
  }
  if (!ts.isCallExpression(parent)) return isAssigned(node);
  if (parent.expression === node) return node !== wrapped(use) && mutator.test(calleeName(parent));
  return /^Object\.(?:assign|define)/.test(calleeName(parent)) && parent.arguments[0] === node;
}

/**
 * Recognizes calls such as `ZERO.add(x)` or `utils.sort(list)`. They have a mutator's name, but
 * their result is used and their receiver is not a collection.
 */
function isPureCall(use: ts.Node, { declaration }: CodeTarget): boolean {
  const method = accessOn(use);
  const call = method && callOf(method.node);
  if (call === undefined || ts.isExpressionStatement(wrapped(call).parent)) return false;
  const value = valueOf(declaration) ?? declaration;
  if (ts.isObjectLiteralExpression(value) || ts.isClassLike(value)) return true;
  const isSet = ts.isNewExpression(value) && value.expression.getText().endsWith("Set");
  return method?.key === "add" && !isSet;
}

/**
 * Returns whether `node` is the target of an assignment, including inside a destructuring pattern.
 */
function isAssigned(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isForOfStatement(parent) || ts.isForInStatement(parent))
    return parent.initializer === node;
  if (ts.isBinaryExpression(parent)) {
    const { kind } = parent.operatorToken;
    return (
      parent.left === node &&
      kind >= ts.SyntaxKind.FirstAssignment &&
      kind <= ts.SyntaxKind.LastAssignment
    );
  }
  const isPattern =
    ts.isArrayLiteralExpression(parent) ||
    ts.isObjectLiteralExpression(parent) ||
    ts.isObjectLiteralElementLike(parent) ||
    ts.isSpreadElement(parent);
  return isPattern && isAssigned(parent);
}
