/**
 * Reads a file's imports and exports statically, to recognize the language's names and to follow
 * names into other modules.
 */
import { posix } from "node:path";
import { Node, SyntaxKind } from "ts-morph";
import type { ExportDeclaration, Expression, ImportDeclaration, SourceFile } from "ts-morph";
import { ownModule } from "../files/own-package.ts";
import { exportNameOf } from "./source.ts";

/** A file's imports of the choreography language, under whichever local names it uses. */
export interface Language {
  /** The specifier from which the file imports the language. */
  readonly module: string;
  /**
   * Returns the language's export that `expression` refers to, such as `"many"`, or `undefined` for
   * anything else.
   */
  nameOf(expression: Expression): string | undefined;
}

/** The name of the function that starts a chain. */
export const opener = "choreography";

/** Both export the language, and a file may take some names from each. */
const ENTRY_POINTS: readonly string[] = ["aura-choreography", "aura-choreography/dsl"];

/**
 * Returns the file's imports of the language, whether named, aliased or as a namespace, or
 * `undefined` if it does not import `choreography`.
 */
export function languageOf(file: SourceFile): Language | undefined {
  const statements = file.getImportDeclarations();
  const module = statements.find(importsOpener)?.getModuleSpecifierValue();
  if (module === undefined) return undefined;
  const own = namesFrom(statements, [module]);
  const either = namesFrom(statements, ENTRY_POINTS);
  return {
    // The root export lacks the types that generated files need.
    module: module === "aura-choreography" ? "aura-choreography/dsl" : module,
    // An `event` from the other entry point is not recognised, because that would change generated scripts that work.
    nameOf: (expression) =>
      own(expression) ?? (either(expression) === "event" ? undefined : either(expression)),
  };
}

/** Recognises the names that `statements` import from any of `modules`. */
function namesFrom(
  statements: readonly ImportDeclaration[],
  modules: readonly string[],
): Language["nameOf"] {
  const imports = statements.filter((each) => modules.includes(each.getModuleSpecifierValue()));
  const namespaces = new Set(
    imports.flatMap((statement) => statement.getNamespaceImport()?.getText() ?? []),
  );
  const names = new Map(
    imports
      .flatMap((statement) => statement.getNamedImports())
      .map((name) => [name.getAliasNode()?.getText() ?? name.getName(), name.getName()]),
  );
  return (expression) => {
    if (Node.isIdentifier(expression)) return names.get(expression.getText());
    if (!Node.isPropertyAccessExpression(expression)) return undefined;
    return namespaces.has(expression.getExpression().getText()) ? expression.getName() : undefined;
  };
}

/** The language of the file that holds `opening`, a call of `choreography`. */
export function languageAt(opening: Node): Language {
  const language = languageOf(opening.getSourceFile());
  if (language === undefined) throw new TypeError("a chain's file does not import the language");
  return language;
}

function importsOpener(statement: ImportDeclaration): boolean {
  const namespace = statement.getNamespaceImport()?.getText();
  if (namespace === undefined) {
    return statement.getNamedImports().some((name) => name.getName() === opener);
  }
  return statement
    .getSourceFile()
    .getDescendantsOfKind(SyntaxKind.PropertyAccessExpression)
    .some(
      (access) => access.getName() === opener && access.getExpression().getText() === namespace,
    );
}

/**
 * Resolves a relative `specifier` to its source file. The specifier may end in `.ts` or `.js`, or
 * have no extension.
 */
export function moduleFile(from: SourceFile, specifier: string): SourceFile | undefined {
  if (!specifier.startsWith(".")) return undefined;
  const path = posix.join(posix.dirname(from.getFilePath()), specifier);
  if (from.getExtension() === ".js") return from.getProject().addSourceFileAtPathIfExists(path);
  const source = path.replace(/\.([cm]?)js$/, ".$1ts");
  const candidates = /\.[cm]?ts$/.test(source) ? [source] : [`${source}.ts`, `${source}/index.ts`];
  for (const candidate of candidates) {
    const file = from.getProject().addSourceFileAtPathIfExists(candidate);
    if (file !== undefined) return file;
  }
  return undefined;
}

/** The module by which this package exports its protocols. */
export const protocolsModule = "aura-choreography/protocols";

/**
 * Returns the file behind `protocolsModule`. In an installed package it is compiled JavaScript,
 * which the generator reads in the same way.
 */
export function protocolsFile(from: SourceFile): SourceFile | undefined {
  return from.getProject().addSourceFileAtPathIfExists(ownModule("protocols/index"));
}

/** Returns the variable, function or class that `file` exports as `name`, following re-exports. */
export function exportedDeclaration(
  file: SourceFile,
  name: string,
  seen: ReadonlySet<SourceFile> = new Set(),
): Node | undefined {
  if (seen.has(file)) return undefined;
  const all = [...file.getVariableDeclarations(), ...file.getFunctions(), ...file.getClasses()];
  const own = all.find((each) => exportNameOf(each) === name);
  if (own !== undefined) return own;
  for (const { specifier, exported } of reExportsOf(file, name)) {
    const module = moduleFile(file, specifier);
    const found =
      module === undefined
        ? undefined
        : exportedDeclaration(module, exported, new Set([...seen, file]));
    if (found !== undefined) return found;
  }
  return undefined;
}

interface ReExport {
  readonly specifier: string;
  readonly exported: string;
}

/**
 * Returns the modules from which `file` may re-export `name`, each with the name that it has there.
 */
function reExportsOf(file: SourceFile, name: string): readonly ReExport[] {
  return file.getExportDeclarations().flatMap((statement) => {
    const specifier = statement.getModuleSpecifierValue();
    if (!statement.hasNamedExports()) {
      return specifier === undefined ? [] : [{ specifier, exported: name }];
    }
    const local = localName(statement, name);
    if (local === undefined) return [];
    return specifier === undefined ? importedAs(file, local) : [{ specifier, exported: local }];
  });
}

function localName(statement: ExportDeclaration, name: string): string | undefined {
  const found = statement
    .getNamedExports()
    .find((each) => (each.getAliasNode()?.getText() ?? each.getName()) === name);
  return found?.getName();
}

function importedAs(file: SourceFile, local: string): readonly ReExport[] {
  return file.getImportDeclarations().flatMap((statement) => {
    const found = statement
      .getNamedImports()
      .find((each) => (each.getAliasNode()?.getText() ?? each.getName()) === local);
    if (!Node.isImportSpecifier(found)) return [];
    return [{ specifier: statement.getModuleSpecifierValue(), exported: found.getName() }];
  });
}
