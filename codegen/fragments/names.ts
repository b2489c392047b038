/**
 * Resolves names to their declarations, types included. The generator expands a call of a fragment
 * (a function that returns a choreography) by copying its code, and so must find the declarations
 * that this code needs.
 */
import { ts } from "ts-morph";
import { bindingsOf, scopeOf } from "../reach/scope.ts";
import { hasModifier, isReference } from "../reach/syntax.ts";

/** Returns whether `node` is an identifier that is resolved in scope, as a value or as a type. */
export function isUse(node: ts.Node): node is ts.Identifier {
  if (!isReference(node)) return false;
  const { parent } = node;
  if (ts.isQualifiedName(parent)) return parent.left === node;
  return !ts.isImportTypeNode(parent);
}

/**
 * Returns whether `name` is part of a type, including `typeof name`, and so is not needed at run
 * time.
 */
export function isInType(name: ts.Identifier): boolean {
  const around = ts.findAncestor(name.parent, (each) => !ts.isQualifiedName(each));
  if (around !== undefined && ts.isTypeQueryNode(around)) return true;
  return ts.isPartOfTypeNode(name) || (around !== undefined && ts.isTypeReferenceNode(around));
}

/** The declarations of `name` in the innermost scope that has any. A value and a type can share a name. */
export function declarationsOf(name: ts.Identifier): readonly ts.Node[] {
  const isType = isInType(name) && !ts.findAncestor(name, ts.isTypeQueryNode);
  const scope = isType
    ? ts.findAncestor(name, (each) => typesIn(each, name.text).length > 0)
    : scopeOf(name);
  if (!scope || ts.isSourceFile(scope)) return topLevel(name.getSourceFile(), name.text);
  return isType ? typesIn(scope, name.text) : (bindingsOf(scope).get(name.text) ?? []);
}

/** The declarations of a module's top-level name. */
export function topLevel(file: ts.SourceFile, name: string): readonly ts.Node[] {
  return [...new Set([...(bindingsOf(file).get(name) ?? []), ...typesIn(file, name)])];
}

/**
 * Returns the type parameters, type aliases, interfaces and imports called `name` that `scope`
 * declares directly.
 */
function typesIn(scope: ts.Node, name: string): readonly ts.Node[] {
  const found: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    const isNamed =
      ts.isTypeParameterDeclaration(node) ||
      ts.isTypeAliasDeclaration(node) ||
      ts.isInterfaceDeclaration(node) ||
      ts.isImportClause(node) ||
      ts.isImportSpecifier(node) ||
      ts.isNamespaceImport(node);
    if (isNamed && node.name?.text === name) found.push(node);
    if (ts.isImportDeclaration(node) || ts.isImportClause(node) || ts.isNamedImports(node))
      node.forEachChild(visit);
  };
  scope.forEachChild(visit);
  return found;
}

/** The name under which `file` exports its own top-level `name`. */
export function exportedNameOf(file: ts.SourceFile, name: string): string | undefined {
  const statements = topLevel(file, name).map((each) =>
    ts.isVariableDeclaration(each) ? each.parent.parent : each,
  );
  const marked = statements.find((each) => hasModifier(each, ts.SyntaxKind.ExportKeyword));
  if (marked) return hasModifier(marked, ts.SyntaxKind.DefaultKeyword) ? "default" : name;
  return file.statements
    .filter(ts.isExportDeclaration)
    .flatMap(({ exportClause: list, moduleSpecifier }) =>
      list && ts.isNamedExports(list) && moduleSpecifier === undefined ? list.elements : [],
    )
    .find((each) => (each.propertyName ?? each.name).text === name)?.name.text;
}

/** The uses of names at and below `node`, in source order. */
export function usesIn(node: ts.Node): readonly ts.Identifier[] {
  const found: ts.Identifier[] = [];
  const visit = (each: ts.Node): void =>
    void (isUse(each) ? found.push(each) : each.forEachChild(visit));
  visit(node);
  return found;
}
