/**
 * Helpers for walking the parts of a TypeScript syntax tree that exist at run time, ignoring types.
 */
import { ts } from "ts-morph";

/**
 * Returns whether `node` is parentheses or a type assertion, which do not change the value inside.
 */
function isWrapper(node: ts.Node): node is ts.Node & { readonly expression: ts.Expression } {
  return (
    ts.isParenthesizedExpression(node) ||
    ts.isAssertionExpression(node) ||
    ts.isSatisfiesExpression(node) ||
    ts.isNonNullExpression(node) ||
    ts.isExpressionWithTypeArguments(node)
  );
}

export function unwrapped(node: ts.Node): ts.Node {
  return isWrapper(node) ? unwrapped(node.expression) : node;
}

/** `node` with the parentheses and type assertions around it. */
export function wrapped(node: ts.Node): ts.Node {
  return isWrapper(node.parent) ? wrapped(node.parent) : node;
}

export function hasModifier(node: ts.Node, kind: ts.SyntaxKind): boolean {
  return ts.canHaveModifiers(node) && node.modifiers?.some((each) => each.kind === kind) === true;
}

/** Whether compiling to JavaScript erases `node`. */
function isErased(node: ts.Node): boolean {
  if (ts.isExpressionWithTypeArguments(node)) return false;
  if (ts.isHeritageClause(node)) return node.token === ts.SyntaxKind.ImplementsKeyword;
  if (ts.isFunctionLike(node) && !("body" in node && node.body !== undefined)) return true;
  if (ts.isImportDeclaration(node)) {
    return node.importClause?.phaseModifier === ts.SyntaxKind.TypeKeyword;
  }
  if (ts.isExportDeclaration(node)) return node.isTypeOnly;
  return (
    ts.isTypeNode(node) ||
    ts.isTypeParameterDeclaration(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    hasModifier(node, ts.SyntaxKind.DeclareKeyword)
  );
}

export function childrenOf(node: ts.Node): readonly ts.Node[] {
  const children: ts.Node[] = [];
  node.forEachChild((child) => {
    if (!isErased(child)) children.push(child);
  });
  return children;
}

const malformed = new WeakMap<ts.SourceFile, boolean>();

export function hasSyntaxError(file: ts.SourceFile): boolean {
  const isMarked = (node: ts.Node): boolean =>
    (node.flags & ts.NodeFlags.ThisNodeHasError) !== 0 || node.forEachChild(isMarked) === true;
  const found = malformed.get(file) ?? isMarked(file);
  malformed.set(file, found);
  return found;
}

const walked = new WeakMap<ts.Node, readonly ts.Node[]>();

/** `root` and all nodes below it, in source order. */
export function nodesIn(root: ts.Node): readonly ts.Node[] {
  const known = walked.get(root);
  if (known !== undefined) return known;
  const nodes: ts.Node[] = [];
  const visit = (node: ts.Node): void => {
    if (isErased(node)) return;
    nodes.push(node);
    node.forEachChild(visit);
  };
  visit(root);
  walked.set(root, nodes);
  return nodes;
}

/** Whether `node` is an identifier that uses a variable, as opposed to declaring one or naming a member. */
export function isReference(node: ts.Node): node is ts.Identifier {
  if (!ts.isIdentifier(node)) return false;
  const { parent } = node;
  if (ts.isShorthandPropertyAssignment(parent)) return true;
  return !(
    ("name" in parent && parent.name === node) ||
    ("propertyName" in parent && parent.propertyName === node) ||
    ("label" in parent && parent.label === node)
  );
}

/** The key that a property name spells; `undefined` if it is computed. */
export function keyOf(name: ts.Node | undefined): string | undefined {
  if (name === undefined) return undefined;
  return ts.isMemberName(name) || ts.isLiteralExpression(name) ? name.text : undefined;
}

export interface Access {
  readonly node: ts.Node;
  /** The property's name, or `undefined` if it is computed. */
  readonly key: string | undefined;
}

/** The `x.key` or `x[key]` whose `x` is `node`. */
export function accessOn(node: ts.Node): Access | undefined {
  const object = wrapped(node);
  const { parent } = object;
  if (ts.isPropertyAccessExpression(parent) && parent.expression === object) {
    return { node: parent, key: parent.name.text };
  }
  if (!ts.isElementAccessExpression(parent) || parent.expression !== object) return undefined;
  const key = unwrapped(parent.argumentExpression);
  return { node: parent, key: ts.isStringLiteralLike(key) ? key.text : undefined };
}

/** The call whose callee is `node`. */
export function callOf(node: ts.Node): ts.CallExpression | undefined {
  const callee = wrapped(node);
  const { parent } = callee;
  return ts.isCallExpression(parent) && parent.expression === callee ? parent : undefined;
}

/** The module specifier of an import, a re-export, `import("…")` or `require("…")`. */
export function specifierOf(node: ts.Node): string | undefined {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) {
    return keyOf(node.moduleSpecifier);
  }
  if (ts.isExternalModuleReference(node)) return keyOf(node.expression);
  if (!ts.isCallExpression(node)) return undefined;
  const {
    expression: callee,
    arguments: [first],
  } = node;
  const isLoad = callee.kind === ts.SyntaxKind.ImportKeyword || keyOf(callee) === "require";
  const name = isLoad && first !== undefined ? unwrapped(first) : undefined;
  return name !== undefined && ts.isStringLiteralLike(name) ? name.text : undefined;
}

/** The top-level statement around `node`, or the declarator if that statement declares variables. */
export function topLevelOf(node: ts.Node): ts.Node {
  if (ts.isSourceFile(node) || ts.isSourceFile(node.parent)) return node;
  const statement = ts.isVariableDeclaration(node) ? node.parent.parent : node;
  const isTop = ts.isVariableStatement(statement) && ts.isSourceFile(statement.parent);
  return isTop ? node : topLevelOf(node.parent);
}

/** The `const` that `name` refers to, if it is declared in the innermost block around `name`. */
export function localConstantOf(name: ts.Identifier): ts.VariableDeclaration | undefined {
  const scope = ts.findAncestor(name, (each) => ts.isBlock(each) || ts.isFunctionLike(each));
  if (scope === undefined || !ts.isBlock(scope)) return undefined;
  return scope.statements
    .filter(isConstStatement)
    .flatMap(({ declarationList }) => declarationList.declarations)
    .find((each) => keyOf(each.name) === name.text);
}

export function isConstStatement(node: ts.Node): node is ts.VariableStatement {
  return ts.isVariableStatement(node) && (node.declarationList.flags & ts.NodeFlags.Const) !== 0;
}

export function isSpecifier({ parent, text }: ts.StringLiteralLike): boolean {
  if (!ts.isLiteralTypeNode(parent)) return specifierOf(parent) === text;
  return ts.isImportTypeNode(parent.parent) && parent.parent.argument === parent;
}
