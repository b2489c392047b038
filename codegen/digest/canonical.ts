/**
 * Converts user code to the canonical form that a digest (a choreography's version hash) covers:
 * its syntax tree without types, comments or anything a formatter changes. Every user's digest
 * depends on this form, so it must not change between releases.
 */
import { ts } from "ts-morph";
import { originOf } from "../fragments/origin.ts";
import type { FollowedImport, ModuleGraph } from "../reach/graph.ts";
import { mutationsIn } from "../reach/mutations.ts";
import { childrenOf, keyOf, unwrapped } from "../reach/syntax.ts";
import { targetsOf } from "../reach/targets.ts";
import type { Target } from "../reach/targets.ts";
import { whyUnread } from "./unread.ts";
import type { UnreadImport } from "./unread.ts";

export type Tree = string | number | readonly Tree[];

const { SyntaxKind } = ts;

/**
 * The name of each syntax kind. Trees use names, because the numbers change between TypeScript
 * versions.
 */
const kindNames: ReadonlyMap<unknown, string> = new Map(
  Object.entries(SyntaxKind)
    .filter(([name]) => !/^(?:First|Last)[A-Z]/.test(name))
    .map(([name, kind]) => [kind, name]),
);

/** The modifiers and tokens that canonical trees leave out. */
const ignoredKinds: ReadonlySet<ts.SyntaxKind> = new Set([
  SyntaxKind.ExportKeyword,
  SyntaxKind.DefaultKeyword,
  SyntaxKind.PublicKeyword,
  SyntaxKind.ProtectedKeyword,
  SyntaxKind.PrivateKeyword,
  SyntaxKind.ReadonlyKeyword,
  SyntaxKind.OverrideKeyword,
  SyntaxKind.AbstractKeyword,
  SyntaxKind.QuestionToken,
  SyntaxKind.ExclamationToken,
  SyntaxKind.SemicolonClassElement,
  SyntaxKind.EmptyStatement,
  SyntaxKind.EndOfFileToken,
]);

/**
 * The operators whose nesting is flattened, because formatters rewrite `a && (b && c)` as
 * `a && b && c`.
 */
const associative: ReadonlySet<ts.SyntaxKind> = new Set([
  SyntaxKind.AmpersandAmpersandToken,
  SyntaxKind.BarBarToken,
  SyntaxKind.QuestionQuestionToken,
]);

/**
 * Converts expressions to canonical trees, and collects the top-level declarations that they use,
 * so that a digest can cover those too.
 */
export class CanonicalCode {
  readonly #graph: ModuleGraph;
  /**
   * The declarations reached so far. They are numbered in order of first use, so that file names
   * and the order of declarations do not matter.
   */
  readonly #reached = new Map<ts.Node, number>();
  readonly #unread = new Map<string, UnreadImport>();
  readonly #imports = new Map<string, FollowedImport>();

  constructor(graph: ModuleGraph) {
    this.#graph = graph;
  }

  /** The tree of `code`, in which top-level declarations appear as indexes into {@link definitions}. */
  treeOf(code: ts.Node | undefined): Tree {
    if (code === undefined) return "";
    const node = unwrapped(code);
    const targets = targetsOf(node, this.#graph);
    const cause = whyUnread(node, targets);
    if (cause !== undefined && !this.#unread.has(cause))
      this.#unread.set(cause, { use: node, cause });
    if (targets.length > 0) return ["ref", ...targets.map((target) => this.#reference(target))];
    const leaf = leafOf(node);
    if (leaf !== undefined) return leaf;
    if (ts.isShorthandPropertyAssignment(node) && node.objectAssignmentInitializer === undefined) {
      return ["PropertyAssignment", node.name.text, this.treeOf(node.name)];
    }
    if (ts.isBindingElement(node)) {
      const { dotDotDotToken, name, propertyName = name, initializer } = node;
      return [
        "BindingElement",
        ...[dotDotDotToken, propertyName, name, initializer].map((each) => this.treeOf(each)),
      ];
    }
    const only = ts.isBlock(node) ? withoutBraces(node) : undefined;
    if (only !== undefined) return this.treeOf(only);
    return [
      kindName(node.kind),
      ...attributesOf(node),
      ...operandsOf(node).map((each) => this.treeOf(each)),
    ];
  }

  /** The trees of all declarations that the trees so far reach, transitively. */
  definitions(): readonly Tree[] {
    // The iterator also visits the entries that treeOf adds.
    return Array.from(this.#reached.keys(), (node) => this.treeOf(node));
  }

  /** Returns the paths of the files that hold the declarations reached so far. */
  files(): readonly string[] {
    return [...this.#reached.keys()].map((node) => originOf(node).file);
  }

  /** Returns the imports that the digested code uses, but whose own code could not be read. */
  unread(): readonly UnreadImport[] {
    return [...this.#unread.values()];
  }

  /** Returns the imports that lead to the declarations and libraries reached so far. */
  imports(): readonly FollowedImport[] {
    return [...this.#imports.values()];
  }

  /**
   * Returns the tree for a use of `target`. A library's export counts by name. User code counts
   * with the statements that may write to it while modules load, which are all queued for
   * `definitions`.
   */
  #reference(target: Target): Tree {
    for (const each of target.via ?? [])
      this.#imports.set(`${each.from.fileName}\0${each.specifier}`, each);
    if (target.kind === "library") return [target.module, target.name];
    const nodes = [target.part, ...mutationsIn(this.#graph).possibleWriters(target)];
    return [target.name, ...nodes.map((node) => this.#indexOf(node))];
  }

  #indexOf(node: ts.Node): number {
    const index = this.#reached.get(node) ?? this.#reached.size;
    this.#reached.set(node, index);
    return index;
  }
}

function kindName(kind: ts.SyntaxKind): string {
  return kindNames.get(kind) ?? "";
}

/**
 * Returns the tree of a name or a literal, normalized by value, or `undefined` for any other node.
 */
export function leafOf(node: ts.Node): Tree | undefined {
  if (ts.isMemberName(node)) return node.text;
  if (ts.isTemplateLiteralToken(node)) {
    const template = ts.findAncestor(node, ts.isTemplateLiteral);
    const isTagged = template !== undefined && ts.isTaggedTemplateExpression(template.parent);
    return ["string", isTagged ? (node.rawText ?? "").replaceAll(/\r\n?/g, "\n") : node.text];
  }
  if (ts.isJsxText(node)) return ["string", node.text.trim().replaceAll(/\s+/g, " ")];
  if (!ts.isLiteralExpression(node)) return undefined;
  const { parent, text } = node;
  const isKey =
    ("name" in parent && parent.name === node) ||
    ("propertyName" in parent && parent.propertyName === node);
  if (isKey) return keyOf(node);
  if (ts.isNumericLiteral(node)) return ["number", String(Number(text))];
  if (ts.isBigIntLiteral(node)) return ["bigint", String(BigInt(text.slice(0, -1)))];
  if (ts.isStringLiteral(node)) return ["string", text];
  return ["regexp", text.replace(/\w*$/, (flags) => flags.split("").sort().join(""))];
}

/**
 * Returns the content of a block whose braces are optional, as in `if (a) { b; }` or
 * `() => { return b; }`.
 */
function withoutBraces(block: ts.Block): ts.Node | undefined {
  const [only, second] = operandsOf(block);
  if (only === undefined || second !== undefined) return undefined;
  const { parent } = block;
  if (ts.isArrowFunction(parent)) return ts.isReturnStatement(only) ? only.expression : undefined;
  return ts.isIfStatement(parent) || ts.isIterationStatement(parent, false) ? only : undefined;
}

/**
 * Returns the parts of a node's meaning that are not among its children, such as a unary operator
 * or `const`.
 */
function attributesOf(node: ts.Node): readonly string[] {
  if (ts.isPrefixUnaryExpression(node) || ts.isPostfixUnaryExpression(node))
    return [kindName(node.operator)];
  if (ts.isVariableDeclarationList(node)) return [node.getFirstToken()?.getText() ?? ""];
  // Unlike `(a?.b).c`, `a?.b.c` is one chain.
  if (ts.isOptionalChain(node)) return ["?."];
  return ts.isParameter(node) && ts.isParameterPropertyDeclaration(node, node.parent)
    ? ["this."]
    : [];
}

/**
 * Returns the children that affect a node's meaning. In `for` and `if`, where position matters, an
 * absent child keeps its slot.
 */
function operandsOf(node: ts.Node): readonly (ts.Node | undefined)[] {
  if (ts.isForStatement(node))
    return [node.initializer, node.condition, node.incrementor, node.statement];
  if (ts.isIfStatement(node)) return [node.expression, node.thenStatement, node.elseStatement];
  if (ts.isBinaryExpression(node) && associative.has(node.operatorToken.kind)) {
    return [node.operatorToken, ...flattened(node, node.operatorToken.kind)];
  }
  return childrenOf(node).filter(({ kind }) => !ignoredKinds.has(kind));
}

function flattened(code: ts.Node, operator: ts.SyntaxKind): readonly ts.Node[] {
  const node = unwrapped(code);
  if (!ts.isBinaryExpression(node) || node.operatorToken.kind !== operator) return [node];
  return [...flattened(node.left, operator), ...flattened(node.right, operator)];
}
