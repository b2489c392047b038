/**
 * Compares a generated file on disk with the text that the generator would write. It compares
 * tokens, so that a project can run its formatter and its import sorter over generated files.
 */
import { ts } from "ts-morph";
import { leafOf } from "../digest/canonical.ts";
import type { Tree } from "../digest/canonical.ts";
import { rememberedMark } from "../digest/legacy.ts";
import { hasSyntaxError } from "../reach/syntax.ts";
import { generatedMark } from "../files/generated-mark.ts";

const { SyntaxKind } = ts;

/**
 * Returns whether two texts differ at most in formatting, in the order of their imports, and in
 * comments above the generator's mark, such as a licence header.
 */
export function isSameText(found: string, wanted: string): boolean {
  return found === wanted || normalForm(found, "exact") === normalForm(wanted, "exact");
}

/** Returns whether two texts are the same program. Their explanatory comments may differ. */
export function isSameProgram(found: string, wanted: string): boolean {
  return found === wanted || normalForm(found, "program") === normalForm(wanted, "program");
}

type Strictness = "exact" | "program";

/** The words that mark a comment as significant, because the compiler or the generator reads it. */
const directives: readonly string[] = ["@ts-", "@deterministic", generatedMark, rememberedMark];

/**
 * The tokens to ignore, because formatters add and remove them. The shape of the syntax tree still
 * carries their meaning.
 */
const optionalPunctuation: ReadonlySet<ts.SyntaxKind> = new Set([
  SyntaxKind.CommaToken,
  SyntaxKind.SemicolonToken,
  SyntaxKind.OpenParenToken,
  SyntaxKind.CloseParenToken,
  SyntaxKind.BarToken,
  SyntaxKind.AmpersandToken,
  SyntaxKind.EmptyStatement,
  SyntaxKind.SemicolonClassElement,
  SyntaxKind.JSDoc,
]);

const logicalOperators: ReadonlySet<ts.SyntaxKind> = new Set([
  SyntaxKind.AmpersandAmpersandToken,
  SyntaxKind.BarBarToken,
  SyntaxKind.QuestionQuestionToken,
]);

/**
 * Returns a normal form of `text` that is equal for texts which `strictness` treats as the same.
 */
function normalForm(text: string, strictness: Strictness): string {
  const file = ts.createSourceFile("script.ts", text, ts.ScriptTarget.Latest, true);
  if (hasSyntaxError(file)) return text;
  const comments = commentsIn(file);
  const mark = comments.findIndex((comment) => comment.startsWith(generatedMark));
  const isKept = (comment: string, index: number): boolean =>
    (strictness === "exact" && index >= mark) || directives.some((each) => comment.includes(each));
  const code = file.statements.filter(
    (statement) => !ts.isImportDeclaration(statement) && !ts.isEmptyStatement(statement),
  );
  return JSON.stringify([
    comments.filter(isKept).map(withoutLayout).toSorted(),
    file.statements.filter(ts.isImportDeclaration).flatMap(bindingsOf).toSorted(),
    code.map(treeOf),
  ]);
}

function commentsIn(file: ts.SourceFile): readonly string[] {
  const found = new Map<number, string>();
  const visit = (node: ts.Node): void => {
    const children = node.getChildren().filter(({ kind }) => kind !== SyntaxKind.JSDoc);
    if (children.length > 0) return children.forEach(visit);
    const note = (start: number, end: number): void =>
      void found.set(start, file.text.slice(start, end));
    ts.forEachTrailingCommentRange(file.text, node.pos, note);
    ts.forEachLeadingCommentRange(file.text, node.pos, note);
  };
  visit(file);
  return [...found.values()];
}

function withoutLayout(comment: string): string {
  return comment.replaceAll(/[\s*]+/g, " ");
}

/** One entry for each imported name, however the statements group them. */
function bindingsOf(statement: ts.ImportDeclaration): readonly string[] {
  const { importClause, moduleSpecifier, attributes } = statement;
  const from = [moduleSpecifier, attributes].map((part) => part && treeOf(part));
  const isTypeOnly = importClause?.phaseModifier === SyntaxKind.TypeKeyword;
  const entry = (imported: string, local: string, isType = false): string =>
    JSON.stringify([from, imported, local, isTypeOnly || isType]);
  if (importClause === undefined) return [entry("", "")];
  const { name, namedBindings } = importClause;
  const whole = name === undefined ? [] : [entry("default", name.text)];
  if (namedBindings === undefined) return whole;
  if (ts.isNamespaceImport(namedBindings)) return [...whole, entry("*", namedBindings.name.text)];
  const named = namedBindings.elements.map((each) =>
    entry((each.propertyName ?? each.name).text, each.name.text, each.isTypeOnly),
  );
  return [...whole, ...named];
}

/** Returns the syntax tree of `given` without formatting. */
function treeOf(given: ts.Node): Tree {
  const node = withoutParentheses(given);
  if (ts.isIdentifier(node)) return node.text;
  const leaf = leafOf(node);
  if (leaf !== undefined) return leaf;
  // Unlike `(a?.b).c`, `a?.b.c` is one chain.
  const chain = ts.isOptionalChain(node) ? ["?."] : [];
  return [node.kind, ...chain, ...partsOf(node).map(treeOf)];
}

function withoutParentheses(node: ts.Node): ts.Node {
  if (ts.isParenthesizedExpression(node)) return withoutParentheses(node.expression);
  return ts.isParenthesizedTypeNode(node) ? withoutParentheses(node.type) : node;
}

function partsOf(node: ts.Node): readonly ts.Node[] {
  if (ts.isBinaryExpression(node)) return operandsOf(node, node.operatorToken.kind);
  const children = node
    .getChildren()
    .flatMap((child) => (child.kind === SyntaxKind.SyntaxList ? child.getChildren() : child));
  // The semicolons of a `for` tell its clauses apart.
  if (ts.isForStatement(node)) return children;
  return children.filter(({ kind }) => !optionalPunctuation.has(kind));
}

/**
 * Returns the operands and operators of `node`, with nested `&&`, `||` or `??` flattened, because
 * formatters rewrite `a && (b && c)` as `a && b && c`.
 */
function operandsOf(node: ts.BinaryExpression, operator: ts.SyntaxKind): readonly ts.Node[] {
  const flattened = (side: ts.Node): readonly ts.Node[] => {
    const inner = withoutParentheses(side);
    const isSame = ts.isBinaryExpression(inner) && inner.operatorToken.kind === operator;
    return isSame && logicalOperators.has(operator) ? operandsOf(inner, operator) : [inner];
  };
  return [...flattened(node.left), node.operatorToken, ...flattened(node.right)];
}
