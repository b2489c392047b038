/**
 * `SourceCode`: the source text of one of the author's functions or events, with the imports that
 * it needs, so that it can be copied into a generated script.
 */
import { Node, SymbolFlags, SyntaxKind } from "ts-morph";
import type { Expression, Identifier, ImportDeclaration, ts } from "ts-morph";
import type { DiagnosticCode } from "../../dsl/check/diagnostics.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { GlobalType } from "../../dsl/model/global.ts";
import { ProtocolError } from "../../dsl/index.ts";
import type { ProjectedBody } from "../../dsl/projection/local.ts";
import { originOf } from "../fragments/origin.ts";
import { moduleExtension } from "./extension.ts";
import { instanceAround } from "./instances.ts";
import type { Instance } from "./instances.ts";

/** A name that a piece of source takes from another module. */
export interface ImportedName {
  readonly local: string;
  /** The exported name, `default`, or `*` for the whole module. */
  readonly imported: string;
  /** The module's specifier, as written from the choreography's file. `""` is that file itself. */
  readonly module: string;
  /** The import's attributes, as `with { type: "json" }`; `""` without. */
  readonly attributes: string;
  /** True if the name is used only as a type. */
  readonly typeOnly: boolean;
}

export interface SourceCode {
  readonly text: string;
  readonly names: readonly ImportedName[];
  readonly place: SourceLocation;
  /** For a nested choreography, the location of its scripts. */
  readonly scripts?: CalleeScripts;
  /**
   * Set for an event that the author did not declare, and that the generator derives from a step.
   * It holds the schema's source, and the event's key and name in the generated events file.
   */
  readonly implied?: Pick<SourceCode, "text" | "names"> & {
    readonly key: string;
    readonly name: string;
  };
  /** Marks a function that the role passes at run time. */
  readonly isPassed?: true;
  /** Marks the payload of a message without a schema. */
  readonly isEmpty?: true;
}

/** The folder, beside a choreography's file, that holds its scripts. */
export const generatedFolder = "generated";

/** The location of a callee's scripts, which are one file per role in one folder. */
export interface CalleeScripts {
  /** The nested choreography's name. */
  readonly name: string;
  readonly roles: readonly string[];
  /** The path of the callee's source file. */
  readonly file: string;
  /** The scripts' folder, relative to the folder of the caller's file. */
  readonly folder: string;
  /** The extension that the caller's file uses in import specifiers: `.ts` or `.js`. */
  readonly extension: string;
  /**
   * For a built-in choreography, the name under which this package exports the protocol that holds
   * its scripts.
   */
  readonly protocol?: string;
  /**
   * Set if the callee is the result of calling a fragment (a function that returns a choreography).
   */
  readonly instance?: Instance;
}

/** A choreography with source positions, read from TypeScript or Scribble. */
export interface PlacedChoreography {
  readonly global: GlobalType<SourceCode>;
  /** The source position of the label of each step, branch and block. */
  readonly places: ReadonlyMap<object, SourceLocation>;
  /** The position of the choreography's header. */
  readonly headerPlace: SourceLocation;
  /** The position of the session type. A Scribble source has none. */
  readonly sessionPlace?: SourceLocation;
  /** The position of the choreography's end: its `returns`, or Scribble's closing brace. */
  readonly endPlace: SourceLocation;
}

/** The projection of a choreography onto one role. */
export interface ProjectedRole<Choreography = PlacedChoreography> {
  readonly choreography: Choreography;
  readonly role: string;
  readonly body: ProjectedBody<SourceCode>;
}

/** Returns the source position at which `node` starts. Lines and columns count from 1. */
export function placeOfNode(node: Node | ts.Node): SourceLocation {
  const place = originOf(node instanceof Node ? node.compilerNode : node);
  if (node instanceof Node) nodeByPlace.set(place, node);
  return place;
}

const nodeByPlace = new WeakMap<SourceLocation, Node>();

/**
 * Returns the node from which `place` was computed. For code in a fragment (a function that returns
 * a choreography), it is the copy that the generator made for one call.
 */
export function nodeAt(place: SourceLocation): Node | undefined {
  return nodeByPlace.get(place);
}

/**
 * An error found while reading source: code that cannot be read statically, or the violation of a
 * rule.
 */
export class BrokenRule extends ProtocolError {
  readonly rule: DiagnosticCode;

  constructor(rule: DiagnosticCode, what: string, todo: string, source: SourceLocation) {
    super({ code: "NotProjectable", what, todo, where: { source } });
    this.rule = rule;
  }
}

/** Returns a `BrokenRule` error at the position of `node`. */
export function refuse(
  node: Node,
  what: string,
  todo: string,
  rule: DiagnosticCode = "AURA1802",
): BrokenRule {
  return new BrokenRule(rule, what, todo, placeOfNode(node));
}

/** Returns the source text of `expression`, with the names that it needs to import. */
export function readCode(expression: Expression): SourceCode {
  const names = new Map<string, ImportedName>();
  for (const identifier of identifiersIn(expression)) {
    const name = importedName(identifier, expression);
    if (name === undefined) continue;
    const seen = names.get(name.local);
    if (seen === undefined || seen.typeOnly) names.set(name.local, name);
  }
  const code = {
    text: outdented(expression),
    names: [...names.values()],
    place: placeOfNode(expression),
  };
  expressions.set(code, expression);
  return code;
}

const expressions = new WeakMap<SourceCode, Expression>();

/**
 * Records `expression` as the origin of `code`, which the generator made up instead of reading it,
 * and returns `code`. `expressionOf(code)` then returns that node.
 */
export function withExpression(expression: Expression, code: SourceCode): SourceCode {
  expressions.set(code, expression);
  return code;
}

/**
 * Returns the expression that `code` was read from, or `undefined` if it has none, as with
 * Scribble.
 */
export function expressionOf(code: SourceCode): Expression | undefined {
  return expressions.get(code);
}

/** The name under which the file of `declaration` exports it, if it does. */
export function exportNameOf(declaration: Node): string | undefined {
  const symbol = declaration.getSymbol();
  const exported = declaration.getSourceFile().getSymbol()?.getExports() ?? [];
  return exported.find((each) => (each.getAliasedSymbol() ?? each) === symbol)?.getName();
}

export function identifiersIn(expression: Node): readonly Identifier[] {
  const below = expression.getDescendantsOfKind(SyntaxKind.Identifier);
  return Node.isIdentifier(expression) ? [expression, ...below] : below;
}

/**
 * Returns the import that a copy of `copiedNode` needs for `identifier`, or `undefined` for a local
 * or global name.
 * @param nameOfOwn the name under which another module imports a declaration of this file
 */
export function importedName(
  identifier: Identifier,
  copiedNode: Node,
  nameOfOwn = reachableName,
): ImportedName | undefined {
  const declaration = declarationOf(identifier);
  if (declaration === undefined || isInside(declaration, copiedNode)) return undefined;
  if (declaration.getSourceFile() !== copiedNode.getSourceFile()) return undefined;
  const local = identifier.getText();
  const statement = declaration.getFirstAncestorByKind(SyntaxKind.ImportDeclaration);
  if (statement !== undefined) {
    const typeOnly = isTypePosition(identifier) || isTypeImport(statement, declaration);
    return { local, typeOnly, ...importOf(statement, declaration) };
  }
  const typeOnly = isTypePosition(identifier);
  const imported = nameOfOwn(declaration, identifier);
  const instance = instanceAround(copiedNode);
  const module = instance ? valuesModule(instance, instance.files.get(local)) : "";
  return { local, typeOnly, imported, module, attributes: "" };
}

/**
 * Returns the specifier of a generated file that holds constants copied from a fragment, relative
 * to the file that calls the fragment.
 */
export function valuesModule({ owner }: Instance, file: string | undefined): string {
  return `./${generatedFolder}/${file}${moduleExtension(owner.getFilePath())}`;
}

/**
 * Returns the declaration of `identifier`, or `undefined` if it only names a member of something
 * else.
 */
export function declarationOf(identifier: Identifier): Node | undefined {
  const parent = identifier.getParent();
  const isMember =
    (Node.isPropertyAccessExpression(parent) && parent.getNameNode() === identifier) ||
    (Node.isQualifiedName(parent) && parent.getRight() === identifier);
  if (isMember) return undefined;
  const symbol = Node.isShorthandPropertyAssignment(parent)
    ? parent.getValueSymbol()
    : identifier.getSymbol();
  if (symbol === undefined || (symbol.getFlags() & memberFlags) !== 0) return undefined;
  return symbol.getDeclarations()[0];
}

const memberFlags = SymbolFlags.ClassMember | SymbolFlags.EnumMember;

function isInside(node: Node, ancestor: Node): boolean {
  return node === ancestor || node.getAncestors().includes(ancestor);
}

function isTypePosition(identifier: Identifier): boolean {
  const parent = identifier.getParent();
  return Node.isTypeReference(parent) || Node.isQualifiedName(parent) || Node.isTypeQuery(parent);
}

function isTypeImport(statement: ImportDeclaration, declaration: Node): boolean {
  return (
    statement.isTypeOnly() || (Node.isImportSpecifier(declaration) && declaration.isTypeOnly())
  );
}

function importOf(
  statement: ImportDeclaration,
  declaration: Node,
): Pick<ImportedName, "imported" | "module" | "attributes"> {
  const module = statement.getModuleSpecifierValue();
  const attributes = statement.getAttributes()?.getText() ?? "";
  if (Node.isImportSpecifier(declaration)) {
    return { imported: declaration.getName(), module, attributes };
  }
  return { imported: Node.isNamespaceImport(declaration) ? "*" : "default", module, attributes };
}

/**
 * Returns the name under which the choreography's file exports `declaration`. Throws if it does
 * not, since a script could not import it.
 */
function reachableName(declaration: Node, use: Identifier): string {
  const exported = exportNameOf(declaration);
  if (exported !== undefined) return exported;
  const name = use.getText();
  const todo = `Export '${name}', or move it to a module of its own and import it here`;
  throw refuse(
    use,
    `'${name}' is local to this file, and a generated script cannot reach it`,
    todo,
  );
}

/**
 * Returns the text of `node`, with the indentation of its first line removed from the other lines.
 * Throws if the text would mean something else when copied into a script.
 */
function outdented(node: Node): string {
  refuseSplitLiterals(node);
  refuseFileLocation(node);
  const before = node.getSourceFile().getFullText().slice(0, node.getStart());
  const indent = /[ \t]*/.exec(before.slice(before.lastIndexOf("\n") + 1))?.[0] ?? "";
  return node
    .getText()
    .split(/\r?\n/)
    .map((line, index) => (index > 0 && line.startsWith(indent) ? line.slice(indent.length) : line))
    .join("\n");
}

/** Throws if `node` has a multi-line literal, whose value would change when it is re-indented. */
function refuseSplitLiterals(node: Node): void {
  const split = [node, ...node.getDescendants()].find(
    (each) => isTextLiteral(each) && each.getStartLineNumber() !== each.getEndLineNumber(),
  );
  if (split === undefined) return;
  const todo = "Write it with \\n, or move it to a module of its own and import it here";
  throw refuse(split, "a multi-line literal cannot be copied with its indentation", todo);
}

/**
 * Throws if `node` depends on its file's location, as `import.meta` or a relative `import()` does.
 * Copied into a script, it would mean something else.
 */
function refuseFileLocation(node: Node): void {
  const tied = [node, ...node.getDescendants()].find(dependsOnFileLocation);
  if (tied === undefined) return;
  const what = `${tied.getText()} would refer to the generated script, into which this code is copied`;
  throw refuse(tied, what, "Put the function in a module, and import it here");
}

export function dependsOnFileLocation(node: Node): boolean {
  if (Node.isMetaProperty(node)) return node.getKeywordToken() === SyntaxKind.ImportKeyword;
  if (Node.isCallExpression(node) && Node.isImportExpression(node.getExpression())) {
    const [module] = node.getArguments();
    return !Node.isStringLiteral(module) || module.getLiteralValue().startsWith(".");
  }
  return Node.isIdentifier(node) && /^__(?:dir|file)name$/.test(node.getText());
}

function isTextLiteral(node: Node): boolean {
  return (
    Node.isStringLiteral(node) ||
    Node.isNoSubstitutionTemplateLiteral(node) ||
    Node.isTemplateHead(node) ||
    Node.isTemplateMiddle(node) ||
    Node.isTemplateTail(node)
  );
}
