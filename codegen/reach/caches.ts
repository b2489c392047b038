/**
 * Recognises the usual forms of memoisation. Code that every device runs may not use mutable module
 * state, but a cache is allowed, since it does not change results. The test is a heuristic that
 * looks only at syntax. It accepts these two, for example:
 *
 *     function table() { cached ??= build(); return cached; }
 *
 *     function rateOf(key) {
 *       if (!rates.has(key)) rates.set(key, compute(key));
 *       return rates.get(key);
 *     }
 */
import { ts } from "ts-morph";
import { accessOn, callOf, isReference, nodesIn, topLevelOf, wrapped } from "./syntax.ts";

/**
 * Returns whether a module-level variable is a cache. All its `uses` must be in one top-level
 * declaration, in one of two forms:
 * - a function without parameters fills it with `??=` and returns it;
 * - a function with an `if`, taken as the test for a miss, looks up a key with `get`, and calls
 *   only `get`, `has` and `set` on it.
 */
export function isCache(uses: readonly ts.Node[]): boolean {
  const [owner, other] = new Set(uses.map(topLevelOf));
  if (owner === undefined || other !== undefined) return false;
  const isLazyInitialization = uses.every(
    (use) => ts.isReturnStatement(wrapped(use).parent) || operatorAround(use) === "??=",
  );
  const methods = uses.map((use) => accessOn(use)?.key ?? "");
  // With a parameter, the first caller's argument could decide what all later calls return.
  if (isLazyInitialization)
    return !nodesIn(owner).some((node) => ts.isParameter(node) && isOutermost(node.parent));
  if (!methods.includes("get") || !methods.every((key) => /^(?:get|has|set)$/.test(key)))
    return false;
  return (
    uses.every((use) => {
      const access = accessOn(use);
      const call = access && callOf(access.node);
      return call !== undefined && (access?.key !== "get" || isOnlyReturned(call, owner));
    }) && nodesIn(owner).some(ts.isIfStatement)
  );
}

function isOutermost(declaration: ts.Node): boolean {
  return ts.findAncestor(declaration.parent, ts.isFunctionLike) === undefined;
}

function operatorAround(node: ts.Node): string {
  const { parent } = wrapped(node);
  return ts.isBinaryExpression(parent) ? parent.operatorToken.getText() : "";
}

/**
 * Returns whether the value of `read` is only tested, stored and returned. That distinguishes a
 * cache from a counter, whose value is used in arithmetic.
 */
function isOnlyReturned(read: ts.Node, owner: ts.Node): boolean {
  const { parent } = wrapped(read);
  if (!ts.isVariableDeclaration(parent)) return ts.isReturnStatement(parent);
  return nodesIn(owner)
    .filter((node) => isReference(node) && node.text === parent.name.getText())
    .every((use) => {
      const around = wrapped(use).parent;
      if (ts.isPrefixUnaryExpression(around))
        return around.operator === ts.SyntaxKind.ExclamationToken;
      if (ts.isCallExpression(around)) return around.expression.getText().endsWith(".set");
      return (
        ts.isReturnStatement(around) ||
        ts.isIfStatement(around) ||
        /^[!=]+$/.test(operatorAround(use))
      );
    });
}
