/**
 * Source text that stands for one of the author's functions or events, with the names it needs
 * from elsewhere, so that it can be written again into a generated script.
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
  /** The module as the choreography's file names it; `""` is that file itself. */
  readonly module: string;
  /** The import's attributes, as `with { type: "json" }`; `""` without. */
  readonly attributes: string;
  /** Only used as a type. */
  readonly typeOnly: boolean;
}

export interface SourceCode {
  readonly text: string;
  readonly names: readonly ImportedName[];
  readonly place: SourceLocation;
  /** Of a nested choreography: where its local scripts are. */
  readonly scripts?: CalleeScripts;
  /** Of an event that the choreography implies: its schema, and its key and name in the file of events. */
  readonly implied?: Pick<SourceCode, "text" | "names"> & {
    readonly key: string;
    readonly name: string;
  };
  /** Marks a function that the role passes at run time. */
  readonly isPassed?: true;
  /** Marks the payload of a message without a schema. */
  readonly isEmpty?: true;
}

/** Folder, beside a choreography, that holds its local scripts. */
export const generatedFolder = "generated";

/** The local scripts of a nested choreography: one file a role, in one folder. */
export interface CalleeScripts {
  /** The nested choreography's name. */
  readonly name: string;
  readonly roles: readonly string[];
  /** The path of its source. */
  readonly file: string;
  /** Their folder, as the folder of the calling choreography's file names it. */
  readonly folder: string;
  /** How the calling file ends the names of modules: `.ts`, or `.js`. */
  readonly extension: string;
  /** Of a choreography of this package: the name under which the package exports its protocol, which has them. */
  readonly protocol?: string;
  /** Of an instance of a fragment. */
  readonly instance?: Instance;
}

/** A choreography read from a file, whatever it is written in. */
export interface PlacedChoreography {
  readonly global: GlobalType<SourceCode>;
  /** Where the label of each step stands, and that of each branch and block. */
  readonly places: ReadonlyMap<object, SourceLocation>;
  readonly headPlace: SourceLocation;
  /** Where the session stands, if the source has one. */
  readonly sessionPlace?: SourceLocation;
  readonly endPlace: SourceLocation;
}

/** What one role does in a choreography. */
export interface ProjectedRole<Choreography = PlacedChoreography> {
  readonly choreography: Choreography;
  readonly role: string;
  readonly body: ProjectedBody<SourceCode>;
}

/** Where `node` starts; lines and columns count from 1. */
export function placeOfNode(node: Node | ts.Node): SourceLocation {
  const place = originOf(node instanceof Node ? node.compilerNode : node);
  if (node instanceof Node) placed.set(place, node);
  return place;
}

const placed = new WeakMap<SourceLocation, Node>();

/** The node that `place` was taken from. In an instance, that is a copy of the code at the place. */
export function nodeAt(place: SourceLocation): Node | undefined {
  return placed.get(place);
}

/** What the generator cannot read, or what breaks a rule that is seen while reading. */
export class BrokenRule extends ProtocolError {
  readonly rule: DiagnosticCode;

  constructor(rule: DiagnosticCode, what: string, todo: string, source: SourceLocation) {
    super({ code: "NotProjectable", what, todo, where: { source } });
    this.rule = rule;
  }
}

/** An error about `node`. */
export function refuse(
  node: Node,
  what: string,
  todo: string,
  rule: DiagnosticCode = "AURA1802",
): BrokenRule {
  return new BrokenRule(rule, what, todo, placeOfNode(node));
}

/** The source of `expression` and the names that it takes from outside. */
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

/** `code`, which the author did not write, as the code for `expression`. */
export function standingFor(expression: Expression, code: SourceCode): SourceCode {
  expressions.set(code, expression);
  return code;
}

/** The expression that `code` was read from; `undefined` where it is of another notation. */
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

/** @param nameOfOwn the name under which another module imports a declaration of this file */
export function importedName(
  identifier: Identifier,
  within: Node,
  nameOfOwn = reachableName,
): ImportedName | undefined {
  const declaration = declarationOf(identifier);
  if (declaration === undefined || isInside(declaration, within)) return undefined;
  if (declaration.getSourceFile() !== within.getSourceFile()) return undefined;
  const local = identifier.getText();
  const statement = declaration.getFirstAncestorByKind(SyntaxKind.ImportDeclaration);
  if (statement !== undefined) {
    const typeOnly = isTypePosition(identifier) || isTypeImport(statement, declaration);
    return { local, typeOnly, ...importOf(statement, declaration) };
  }
  const typeOnly = isTypePosition(identifier);
  const imported = nameOfOwn(declaration, identifier);
  const instance = instanceAround(within);
  const module = instance ? valuesModule(instance, instance.files.get(local)) : "";
  return { local, typeOnly, imported, module, attributes: "" };
}

/** One of an instance's generated files, as the file that declares the instance names it. */
export function valuesModule({ owner }: Instance, file: string | undefined): string {
  return `./${generatedFolder}/${file}${moduleExtension(owner.getFilePath())}`;
}

/** Where the name `identifier` is declared; a member of something else is no name of its own. */
export function declarationOf(identifier: Identifier): Node | undefined {
  const parent = identifier.getParent();
  const isMember =
    (Node.isPropertyAccessExpression(parent) && parent.getNameNode() === identifier) ||
    (Node.isQualifiedName(parent) && parent.getRight() === identifier);
  if (isMember) return undefined;
  const symbol = Node.isShorthandPropertyAssignment(parent)
    ? parent.getValueSymbol()
    : identifier.getSymbol();
  if (symbol === undefined || (symbol.getFlags() & members) !== 0) return undefined;
  return symbol.getDeclarations()[0];
}

const members = SymbolFlags.ClassMember | SymbolFlags.EnumMember;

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

/** A name of the choreography's own file can be used elsewhere only if that file exports it. */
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

/** The text of `node` with the indentation of its first line taken off the others. */
function outdented(node: Node): string {
  refuseSplitLiterals(node);
  refuseOwnPlace(node);
  const before = node.getSourceFile().getFullText().slice(0, node.getStart());
  const indent = /[ \t]*/.exec(before.slice(before.lastIndexOf("\n") + 1))?.[0] ?? "";
  return node
    .getText()
    .split(/\r?\n/)
    .map((line, index) => (index > 0 && line.startsWith(indent) ? line.slice(indent.length) : line))
    .join("\n");
}

/** A literal over several lines has their indentation in its value, so it cannot be moved. */
function refuseSplitLiterals(node: Node): void {
  const split = [node, ...node.getDescendants()].find(
    (each) => isTextLiteral(each) && each.getStartLineNumber() !== each.getEndLineNumber(),
  );
  if (split === undefined) return;
  const todo = "Write it with \\n, or move it to a module of its own and import it here";
  throw refuse(split, "a multi-line literal cannot be copied with its indentation", todo);
}

/** What says where a file is, or starts there, says something else in the script's file. */
function refuseOwnPlace(node: Node): void {
  const tied = [node, ...node.getDescendants()].find(isOwnPlace);
  if (tied === undefined) return;
  const what = `${tied.getText()} would refer to the generated script, into which this code is copied`;
  throw refuse(tied, what, "Put the function in a module, and import it here");
}

export function isOwnPlace(node: Node): boolean {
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
