/**
 * Copies code out of a fragment (a function that returns a choreography) into the source that is
 * generated for one call of it, its instance. Each parameter, constant and import that the code
 * uses becomes a top-level name of that source. That lets a generated script, which is outside the
 * function, import it.
 *
 * For example, the fragment `(options) => choreography(…)` may use `options.price` in an action.
 * For a call with `{ price: 5 }`, the action's copy uses `options_price`, and the source declares a
 * constant of that name with the value 5.
 */
import { ts } from "ts-morph";
import { accessOn, unwrapped } from "../reach/syntax.ts";
import { keyIn, fragmentLocalOf } from "./evaluate.ts";
import type { Evaluator, Frame, Value } from "./evaluate.ts";
import type { Imported, TopLevelNames } from "./imports.ts";
import { declarationsOf, isInType, isUse } from "./names.ts";
import { pieceFor, unexpandable } from "./origin.ts";
import type { Piece } from "./origin.ts";

/**
 * The top-level names that a piece of code uses, and for each whether it is used only as a type.
 */
export type Uses = Map<TopLevelName, { readonly typeOnly: boolean }>;

/** A top-level name of the instance: an import, or a declaration. */
export interface TopLevelName {
  /** The identifier in the generated source, with a numeric suffix if the original is taken. */
  readonly local: string;
  /** The import that provides the name. Absent if the name is declared in the generated source. */
  readonly from?: Imported;
  /** The source of the name's declaration. Empty for an import. */
  readonly declaration: Piece[];
  /** The other top-level names that the declaration uses. */
  readonly uses: Uses;
}

/**
 * The setting in which code is copied out of a fragment, a function that returns a choreography.
 */
export interface Context {
  /** The fragment call whose arguments the code sees, or `undefined` for module-level code. */
  readonly frame: Frame | undefined;
  /** Collects the names that the copied code uses. */
  readonly uses: Uses;
}

/** Source text in pieces, each of which maps back to a position in the user's code. */
type SourcePieces = readonly Piece[];

/**
 * Rewrites fragment code for one instance, and accumulates in `names` the declarations and imports
 * that the rewritten code needs.
 */
export class Copier {
  /** The top-level names of the source generated for this fragment call, in dependency order. */
  readonly names: TopLevelName[] = [];
  readonly #evaluator: Evaluator;
  readonly #topLevel: TopLevelNames;
  /** The identifiers that are in use at the instance's top level. */
  readonly #taken: Set<string>;
  /**
   * The names created so far, keyed by the two parts of their origin and then by their preferred
   * identifier.
   */
  readonly #namesByOrigin = new Map<unknown, Map<unknown, Map<string, TopLevelName>>>();

  /** @param reserved names that the instance declares itself */
  constructor(evaluator: Evaluator, topLevel: TopLevelNames, reserved: readonly string[]) {
    this.#evaluator = evaluator;
    this.#topLevel = topLevel;
    this.#taken = new Set(reserved);
  }

  /**
   * Returns the text of `root`, rewritten to use the instance's names. `replace` can supply the
   * text for any node inside it.
   */
  copy(
    root: ts.Node,
    context: Context,
    replace?: (node: ts.Node) => SourcePieces | undefined,
  ): SourcePieces {
    const file = root.getSourceFile();
    const pieces: Piece[] = [];
    let start = root.getStart();
    const copyUntil = (end: number): void =>
      void pieces.push({ text: file.text.slice(start, end), file, start });
    const visit = (node: ts.Node): void => {
      const isName = isUse(node) && replace?.(node) === undefined;
      const found = isName ? this.#replacementFor(node, context) : undefined;
      const [replaced, text] = found ?? [node, isName ? undefined : replace?.(node)];
      if (text === undefined) return node.forEachChild(visit);
      copyUntil(replaced.getStart());
      const isShorthand = node !== root && ts.isShorthandPropertyAssignment(node.parent);
      // A renamed shorthand property must keep its key: `{ a }` becomes `{ a: a_2 }`.
      if (isShorthand && text[0]?.text !== node.getText())
        pieces.push(pieceFor(node, `${node.getText()}: `));
      pieces.push(...text);
      start = replaced.end;
    };
    visit(root);
    copyUntil(root.end);
    return pieces;
  }

  /**
   * Imports the top-level name `use` into the instance instead of copying it, and returns its local
   * name.
   */
  imported(use: ts.Identifier, uses: Uses, typeOnly: boolean): string {
    return recordUse(this.#moduleLevelName(use, false), uses, typeOnly);
  }

  /**
   * Gives the identifier `use` a top-level name in the instance, if it refers to a declaration of
   * its module or of the fragment. Returns the node to replace (`use`, or an access such as
   * `use.key`) and the new text. Returns `undefined` for a global, or a variable that is local to
   * the copied code.
   */
  #replacementFor(
    use: ts.Identifier,
    { frame, uses }: Context,
  ): readonly [ts.Node, SourcePieces] | undefined {
    const [declaration] = declarationsOf(use);
    if (declaration === undefined) return undefined;
    const renameTo = (name: TopLevelName, node: ts.Node = use) =>
      [node, [pieceFor(node, recordUse(name, uses, isInType(use)))]] as const;
    const scope = ts.findAncestor(declaration.parent, isInnerScope);
    if (scope === undefined) return renameTo(this.#moduleLevelName(use, true));
    if (
      frame === undefined ||
      (scope !== frame.fragment.code && scope !== frame.fragment.code.body)
    )
      return undefined;
    if (ts.isTypeParameterDeclaration(declaration))
      return renameTo(this.#typeArgument(declaration, frame));
    const local = ts.isTypeAliasDeclaration(declaration) ? undefined : fragmentLocalOf(use, frame);
    // The fragment's types and functions are copied as written. Its parameters and constants are
    // declared with their values in this call.
    if (local === undefined || ts.isFunctionDeclaration(local))
      return renameTo(
        this.#getOrDeclareName(
          [declaration, frame],
          use.text,
          this.#declarationWriter([declaration], frame),
        ),
      );
    const [node, keys] = this.#followMembers(use, local, frame);
    const name = this.#getOrDeclareName([local, frame], [use.text, ...keys].join("_"), (own) =>
      this.#declareConstant(local, keys, own, frame),
    );
    return renameTo(name, node);
  }

  /**
   * Follows the property accesses on `use`, as in `options.price`, as far as their values are
   * statically known. Returns the last such access and its keys. Each member gets its own top-level
   * name, so that a script need not import the other members. Throws if the fragment assigns to the
   * member.
   */
  #followMembers(use: ts.Identifier, local: ts.Node, frame: Frame): readonly [ts.Node, string[]] {
    const keys: string[] = [];
    let node: ts.Node = use;
    // Only parameters, destructured names and objects with a spread are split into members.
    const isCopiedWhole = ts.isVariableDeclaration(local) && !hasSpread(local.initializer);
    if (isCopiedWhole) return [node, keys];
    let value = this.#evaluator.declared(local, frame);
    while (ts.isPropertyAccessExpression(node.parent) && accessOn(node)?.key !== undefined) {
      const { text } = node.parent.name;
      const isUndefined = this.#evaluator.resolved(value).kind === "undefined";
      value = this.#evaluator.member(value, text);
      if (isUndefined || value.kind === "member") break;
      keys.push(text);
      node = node.parent;
    }
    if (!isAssigned(node)) return [node, keys];
    const what = `the fragment assigns to its argument '${node.getText()}', and each script has a copy of it`;
    throw unexpandable(node, what, "Keep the state in device, or in an object of another module");
  }

  /**
   * Returns the `export const` declaration for the fragment's parameter or constant `local`, or for
   * its member at the path `keys`.
   */
  #declareConstant(
    local: ts.Node,
    keys: readonly string[],
    name: TopLevelName,
    frame: Frame,
  ): SourcePieces {
    const context = { frame, uses: name.uses };
    const text = (words: string): Piece => pieceFor(local, words);
    const value = keys.reduce(
      (of, key) => this.#evaluator.member(of, key),
      this.#evaluator.declared(local, frame),
    );
    const type = this.#typeAnnotation(local, keys, value, context);
    return [
      text(`export const ${name.local}`),
      ...(type.length === 0 ? [] : [text(": "), ...type]),
      text(" = "),
      ...this.#printValue(value, local, name.uses),
      text(";"),
    ];
  }

  /**
   * Returns the type annotation for the copy of `local`, or nothing. A constant keeps its written
   * type. A literal, function, object or array that was passed as an argument gets the parameter's
   * type, which it would lose outside the call. Other values get none, since their inferred type is
   * more exact.
   */
  #typeAnnotation(
    local: ts.Node,
    keys: readonly string[],
    value: Value,
    context: Context,
  ): SourcePieces {
    const text = (words: string): Piece => pieceFor(local, words);
    const path = [...keys];
    let root = local;
    for (; ts.isBindingElement(root); root = root.parent.parent) path.unshift(keyIn(root));
    const declared = ts.isParameter(root) || ts.isVariableDeclaration(root) ? root.type : undefined;
    const literal = this.#evaluator.literal(value);
    const isContextual = value.kind === "term" && needsContextualType(unwrapped(value.node));
    const isWholeConstant = root === local && ts.isVariableDeclaration(root) && keys.length === 0;
    // Without a written type, widen a literal argument, which `const` would give its literal type.
    if (declared === undefined) {
      if (literal === undefined || isWholeConstant) return [];
      return [text(literal.is === undefined ? "any" : typeof literal.is)];
    }
    if (literal === undefined && !isContextual && !isWholeConstant) return [];
    // A member's type is indexed from the declared one, as in `NonNullable<Options>["price"]`.
    const member = [
      text("NonNullable<".repeat(path.length)),
      ...this.copy(declared, context),
      ...path.map((key) => text(`>[${JSON.stringify(key)}]`)),
    ];
    const isUndefined = literal !== undefined && literal.is === undefined;
    return isWholeConstant || isUndefined ? member : [text("NonNullable<"), ...member, text(">")];
  }

  /**
   * Returns source text that evaluates to the symbolic `value`. A default is applied by calling an
   * arrow function with that default parameter, and a method is read from an object literal that
   * wraps it.
   * @param at the node in the user's code that the added text maps back to
   */
  #printValue(value: Value, at: ts.Node, uses: Uses): SourcePieces {
    const text = (words: string): Piece => pieceFor(at, words);
    const inner = (each: Value): SourcePieces => this.#printValue(each, at, uses);
    switch (value.kind) {
      case "undefined":
        return [text("undefined")];
      case "member":
        return [text("("), ...inner(value.of), text(`)[${JSON.stringify(value.key)}]`)];
      case "default":
        return [
          text("((given = "),
          ...inner(value.fallback),
          text(") => given)("),
          ...inner(value.given),
          text(")"),
        ];
      case "term": {
        const { node, frame } = value;
        const code = this.copy(node, { frame, uses });
        if (!ts.isMethodDeclaration(node)) return code;
        return [text("{ "), ...code, text(` }.${node.name.getText()}`)];
      }
    }
  }

  /**
   * Declares an alias for a fragment's type parameter. An omitted type argument becomes `any`,
   * since only the compiler could infer it, and it has checked the fragment for all arguments.
   */
  #typeArgument(parameter: ts.TypeParameterDeclaration, frame: Frame): TopLevelName {
    const { fragment, call, caller } = frame;
    const given = call.typeArguments?.[fragment.code.typeParameters?.indexOf(parameter) ?? 0];
    return this.#getOrDeclareName([parameter, frame], parameter.name.text, ({ local, uses }) => [
      pieceFor(parameter, `export type ${local} = `),
      ...(given ? this.copy(given, { frame: caller, uses }) : [pieceFor(parameter, "any")]),
      pieceFor(parameter, ";"),
    ]);
  }

  /**
   * Returns the instance's name for the module-level identifier `use`. With `mayCopy` false, the
   * user's declaration is imported even if it could be copied.
   */
  #moduleLevelName(use: ts.Identifier, mayCopy: boolean): TopLevelName {
    const source = this.#topLevel.sourceOf(use, mayCopy);
    if (source.kind === "import")
      return this.#getOrDeclareName([source.module, source.imported], use.text, source);
    const { declarations } = source;
    return this.#getOrDeclareName(
      [declarations[0], ""],
      use.text,
      this.#declarationWriter(declarations, undefined),
    );
  }

  /**
   * Returns a function that writes exported copies of `declarations` under a given name. Each copy
   * keeps its `@deterministic` tag, and loses its own `export` or `default` keyword and the blank
   * pieces that this leaves at its start.
   */
  #declarationWriter(
    declarations: readonly ts.Node[],
    frame: Frame | undefined,
  ): (name: TopLevelName) => SourcePieces {
    return ({ local, uses }) =>
      declarations.flatMap((declaration) => {
        const isVariable = ts.isVariableDeclaration(declaration);
        const hasDeterministicTag = ts.getJSDocTags(declaration).some(isDeterministicTag);
        const keyword = isVariable ? `${declaration.parent.getFirstToken()?.getText()} ` : "";
        const own = "name" in declaration ? declaration.name : undefined;
        const code = this.copy(declaration, { frame, uses }, (node) => {
          if (node === own) return [pieceFor(node, local)];
          return node.parent === declaration && isExportWord(node) ? [] : undefined;
        });
        return [
          pieceFor(
            declaration,
            `${hasDeterministicTag ? "/** @deterministic */\n" : ""}export ${keyword}`,
          ),
          ...code.flatMap((piece, at) => (at < 3 && piece.text.trim() === "" ? [] : piece)),
          pieceFor(declaration, isVariable ? ";\n" : "\n"),
        ];
      });
  }

  /**
   * Returns the top-level name for a value, and declares or imports it on first use. `origin` and
   * `qualifier` identify the value: a declaration and its frame, or a module and its export.
   * @param wanted the preferred identifier
   * @param source the import that provides the value, or a function that writes its declaration
   */
  #getOrDeclareName(
    [origin, qualifier]: readonly [unknown, unknown],
    wanted: string,
    source: Imported | ((name: TopLevelName) => SourcePieces),
  ): TopLevelName {
    const ofOrigin =
      this.#namesByOrigin.get(origin) ?? new Map<unknown, Map<string, TopLevelName>>();
    const known = ofOrigin.get(qualifier) ?? new Map<string, TopLevelName>();
    this.#namesByOrigin.set(origin, ofOrigin.set(qualifier, known));
    const found = known.get(wanted);
    if (found !== undefined) return found;
    let local = wanted;
    for (let count = 2; this.#taken.has(local); count += 1) local = `${wanted}_${count}`;
    this.#taken.add(local);
    const from = typeof source === "function" ? {} : { from: source };
    const name: TopLevelName = { local, ...from, declaration: [], uses: new Map() };
    known.set(wanted, name);
    if (typeof source === "function") name.declaration.push(...source(name));
    this.names.push(name);
    return name;
  }
}

/** Records in `uses` that `name` is used, and returns its identifier. */
function recordUse(name: TopLevelName, uses: Uses, typeOnly: boolean): string {
  if (!typeOnly || !uses.has(name)) uses.set(name, { typeOnly });
  return name.local;
}

/** Returns whether `node` opens a scope below the module's top level. */
function isInnerScope(node: ts.Node): boolean {
  return (
    ts.isFunctionLike(node) ||
    ts.isBlock(node) ||
    ts.isClassLike(node) ||
    ts.isTypeNode(node) ||
    ts.isTypeAliasDeclaration(node) ||
    ts.isInterfaceDeclaration(node) ||
    ts.isIterationStatement(node, false) ||
    ts.isCatchClause(node) ||
    ts.isCaseBlock(node)
  );
}

function needsContextualType(node: ts.Node): boolean {
  return (
    ts.isFunctionLike(node) ||
    ts.isObjectLiteralExpression(node) ||
    ts.isArrayLiteralExpression(node)
  );
}

function hasSpread(node: ts.Node | undefined): boolean {
  return (
    !!node && ts.isObjectLiteralExpression(node) && node.properties.some(ts.isSpreadAssignment)
  );
}

function isAssigned(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isPrefixUnaryExpression(parent) || ts.isPostfixUnaryExpression(parent))
    return /^(?:\+\+|--)$/.test(ts.tokenToString(parent.operator) ?? "");
  if (!ts.isBinaryExpression(parent) || parent.left !== node) return ts.isDeleteExpression(parent);
  const { kind } = parent.operatorToken;
  return kind >= ts.SyntaxKind.FirstAssignment && kind <= ts.SyntaxKind.LastAssignment;
}

function isExportWord({ kind }: ts.Node): boolean {
  return kind === ts.SyntaxKind.ExportKeyword || kind === ts.SyntaxKind.DefaultKeyword;
}

function isDeterministicTag({ tagName }: ts.JSDocTag): boolean {
  return tagName.text === "deterministic";
}
