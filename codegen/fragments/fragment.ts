/**
 * Recognises fragments: top-level functions that return a choreography. A choreography is written
 * as a chain of calls, `choreography(…).send(…)….returns(…)`.
 */
import { ts } from "ts-morph";
import type { Binding, ModuleGraph } from "../reach/graph.ts";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { isReference, nodesIn, unwrapped } from "../reach/syntax.ts";
import { targetsOf, valueOf } from "../reach/targets.ts";
import { unexpandable } from "./origin.ts";

export interface Fragment {
  readonly code: ts.FunctionLikeDeclaration & { readonly body: ts.Node };
  readonly name: string;
  /** For a fragment of an installed package, the entry module that exports it. */
  readonly entry?: PackageEntry;
}

export interface PackageEntry {
  readonly specifier: string;
  readonly file: ts.SourceFile;
}

/**
 * Returns the fragment that `call` calls, if any.
 * @param callers the functions that led here, to stop at a cycle
 */
export function fragmentCalled(
  call: ts.CallExpression,
  graph: ModuleGraph,
  callers: readonly ts.Node[] = [],
): Fragment | undefined {
  const callee = unwrapped(call.expression);
  const name = ts.isPropertyAccessExpression(callee) ? callee.expression : callee;
  const [target] = isReference(name) ? targetsOf(name, graph) : [];
  if (target === undefined) return undefined;
  const member = ts.isPropertyAccessExpression(callee) ? callee.name.text : undefined;
  const found =
    target.kind === "code"
      ? { declaration: target.part, name: target.name }
      : findInPackage(target, member, name.getSourceFile(), graph);
  const code = found && functionOf(found.declaration);
  if (found === undefined || code === undefined || !returnsChain(code, graph, callers))
    return undefined;
  return { code, name: found.name, ...("entry" in found && { entry: found.entry }) };
}

/** Looks up an imported function in an installed package that depends on this library. */
function findInPackage(
  { module, name }: Extract<Binding, { readonly kind: "library" }>,
  member: string | undefined,
  from: ts.SourceFile,
  graph: ModuleGraph,
) {
  const file = graph.dependentPackage(module, from);
  const exported = name === "*" ? member : name;
  const [binding] = file && exported !== undefined ? graph.exported(file, exported) : [];
  if (file === undefined || binding?.kind !== "code") return undefined;
  return { ...binding, entry: { specifier: module, file } };
}

function functionOf(declaration: ts.Node): Fragment["code"] | undefined {
  const code = valueOf(declaration) ?? declaration;
  const isFunction =
    ts.isArrowFunction(code) || ts.isFunctionExpression(code) || ts.isFunctionDeclaration(code);
  return isFunction && hasBody(code) ? code : undefined;
}

function hasBody(code: ts.FunctionLikeDeclaration): code is Fragment["code"] {
  return code.body !== undefined;
}

/**
 * Returns whether `opening`, a call of `choreography`, is inside a fragment. The generator then
 * skips it, and reads each call of that fragment instead.
 */
export function isInFragment(opening: ts.Node, graph: ModuleGraph): boolean {
  const around = ts.findAncestor(opening, ts.isFunctionLike);
  const code = around && functionOf(around);
  const isTopLevel = code !== undefined && !ts.findAncestor(code.parent, ts.isFunctionLike);
  return isTopLevel && returnsChain(code, graph, []);
}

/**
 * Returns whether the function `code` can return a choreography chain, or the result of another
 * fragment.
 */
function returnsChain(code: Fragment["code"], graph: ModuleGraph, callers: readonly ts.Node[]) {
  if (callers.includes(code)) return false;
  const isChain = (result: ts.Node): boolean => {
    const value = resolveConstants(result, code);
    if (ts.isConditionalExpression(value)) return [value.whenTrue, value.whenFalse].some(isChain);
    if (!ts.isCallExpression(value)) return false;
    if (chainCalls(value, code, graph) !== undefined) return true;
    return fragmentCalled(value, graph, [...callers, code]) !== undefined;
  };
  return returnedExpressions(code).some(isChain);
}

function returnedExpressions(code: Fragment["code"]): readonly ts.Node[] {
  if (!ts.isBlock(code.body)) return [code.body];
  return nodesIn(code.body)
    .filter(ts.isReturnStatement)
    .filter((each) => ts.findAncestor(each, ts.isFunctionLike) === code)
    .flatMap(({ expression }) => expression ?? []);
}

/** Resolves `expression` through the constants declared in the function `code`. */
function resolveConstants(expression: ts.Node, code: Fragment["code"]): ts.Node {
  const value = unwrapped(expression);
  if (!ts.isIdentifier(value) || scopeOf(value) !== code.body) return value;
  const [declaration] = bindingsOf(code.body).get(value.text) ?? [];
  const isEarlier = declaration !== undefined && declaration.end <= value.pos;
  const initializer = isEarlier ? valueOf(declaration) : undefined;
  return initializer === undefined ? value : resolveConstants(initializer, code);
}

/**
 * Returns the calls of the chain that ends in `last`, from `choreography(…)` to `returns(…)`, or
 * `undefined` if it is no such chain.
 */
export function chainCalls(
  last: ts.CallExpression,
  code: Fragment["code"],
  graph: ModuleGraph,
): readonly ts.CallExpression[] | undefined {
  const { expression: end } = last;
  if (!ts.isPropertyAccessExpression(end) || end.name.text !== "returns") return undefined;
  const links: ts.CallExpression[] = [];
  for (let link: ts.Node = last; ts.isCallExpression(link);) {
    links.unshift(link);
    const callee: ts.Node = link.expression;
    if (isChoreographyFunction(callee, graph)) return links;
    if (!ts.isPropertyAccessExpression(callee)) break;
    link = resolveConstants(callee.expression, code);
  }
  return undefined;
}

function isChoreographyFunction(callee: ts.Node, graph: ModuleGraph): boolean {
  const isMember = ts.isPropertyAccessExpression(callee);
  const name = isMember ? callee.expression : callee;
  const [target] = isReference(name) ? graph.bindingsOf(name) : [];
  if (target?.kind !== "library" || target.module !== "aura-choreography") return false;
  return (isMember ? callee.name.text : target.name) === "choreography";
}

/**
 * Returns the single call expression that the fragment returns.
 * @throws ProtocolError `NotProjectable` if its body does more than declare, check and return
 */
export function resultOf({ code, name }: Fragment): ts.CallExpression {
  const statements = ts.isBlock(code.body) ? code.body.statements : [];
  const other = statements.find((each) => !isDeclarative(each));
  const [result = code.body] = returnedExpressions(code);
  const value = resolveConstants(result, code);
  if (other === undefined && ts.isCallExpression(value)) return value;
  throw unexpandable(
    other ?? value,
    `the fragment '${name}' does more than declare constants and return one choreography, and the generator does not run your code`,
    "Keep only const and function declarations, checks that throw and one return, and write a fragment for each variant",
  );
}

function isDeclarative(statement: ts.Statement): boolean {
  if (ts.isVariableStatement(statement))
    return (statement.declarationList.flags & ts.NodeFlags.Const) !== 0;
  if (ts.isIfStatement(statement))
    return statement.elseStatement === undefined && isThrow(statement.thenStatement);
  return (
    ts.isFunctionDeclaration(statement) ||
    ts.isTypeAliasDeclaration(statement) ||
    ts.isInterfaceDeclaration(statement) ||
    ts.isReturnStatement(statement)
  );
}

function isThrow(statement: ts.Statement): boolean {
  return ts.isBlock(statement)
    ? statement.statements.every(isThrow)
    : ts.isThrowStatement(statement);
}
