/**
 * A minimal resolver for lexical scopes. It avoids rebuilding a type checker each time another
 * module is loaded.
 */
import { ts } from "ts-morph";
import { childrenOf, nodesIn } from "./syntax.ts";

/** The declarations of each name in a scope. A merged namespace or enum has several. */
type Bindings = ReadonlyMap<string, readonly ts.Node[]>;

const scopes = new WeakMap<ts.Node, Bindings>();

/** The innermost scope that declares `name`; `undefined` for a global. */
export function scopeOf(name: ts.Identifier): ts.Node | undefined {
  return ts.findAncestor(name, (node) => isScope(node) && bindingsOf(node).has(name.text));
}

export function bindingsOf(scope: ts.Node): Bindings {
  const known = scopes.get(scope);
  if (known !== undefined) return known;
  const bindings = new Map<string, readonly ts.Node[]>();
  for (const declaration of new Set(declarationsIn(scope))) {
    for (const name of namesIn(declaration.name)) {
      bindings.set(name, [...(bindings.get(name) ?? []), declaration]);
    }
  }
  scopes.set(scope, bindings);
  return bindings;
}

function isScope(node: ts.Node): boolean {
  return (
    ts.isBlock(node) ||
    ts.isSourceFile(node) ||
    ts.isFunctionLike(node) ||
    ts.isIterationStatement(node, false) ||
    ts.isCatchClause(node) ||
    ts.isCaseBlock(node) ||
    ts.isModuleBlock(node) ||
    ts.isClassExpression(node)
  );
}

function declarationsIn(scope: ts.Node): readonly ts.NamedDeclaration[] {
  const itself = ts.isFunctionExpression(scope) || ts.isClassExpression(scope) ? [scope] : [];
  const hoisted = holdsVars(scope)
    ? nodesIn(scope).filter((node) => isVar(node) && ts.findAncestor(node, holdsVars) === scope)
    : [];
  return [...itself, ...[...childrenOf(scope), ...hoisted].flatMap(declaredBy)];
}

function holdsVars(node: ts.Node): boolean {
  if (ts.isSourceFile(node) || ts.isModuleBlock(node)) return true;
  return ts.isBlock(node) && ts.isFunctionLike(node.parent);
}

function isVar(node: ts.Node): boolean {
  return ts.isVariableDeclarationList(node) && (node.flags & ts.NodeFlags.BlockScoped) === 0;
}

function declaredBy(node: ts.Node): readonly ts.NamedDeclaration[] {
  if (ts.isVariableStatement(node)) return node.declarationList.declarations;
  if (ts.isVariableDeclarationList(node)) return node.declarations;
  if (ts.isCaseOrDefaultClause(node)) return childrenOf(node).flatMap(declaredBy);
  if (ts.isImportDeclaration(node)) {
    return nodesIn(node).filter(
      (each) => ts.isImportClause(each) || ts.isImportSpecifier(each) || ts.isNamespaceImport(each),
    );
  }
  const isDeclaration =
    ts.isParameter(node) ||
    ts.isVariableDeclaration(node) ||
    ts.isFunctionDeclaration(node) ||
    ts.isClassDeclaration(node) ||
    ts.isEnumDeclaration(node) ||
    ts.isModuleDeclaration(node) ||
    ts.isImportEqualsDeclaration(node);
  return isDeclaration ? [node] : [];
}

function namesIn(name: ts.Node | undefined): readonly string[] {
  if (name === undefined) return [];
  if (ts.isIdentifier(name)) return [name.text];
  return ts.isBindingElement(name) ? namesIn(name.name) : childrenOf(name).flatMap(namesIn);
}
