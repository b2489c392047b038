/** Follows a name through imports and re-exports to its declaration, loading modules on demand. */
import { ts } from "ts-morph";
import type { Project, SourceFile } from "ts-morph";
import { Resolver, isAlwaysLibrary } from "./resolve.ts";
import { bindingsOf, scopeOf } from "./scope.ts";
import { childrenOf, hasModifier, nodesIn, specifierOf } from "./syntax.ts";
import { compilerHost } from "../files/compiler-host.ts";
import { generatedMarkLine } from "../files/generated-mark.ts";

/** An import that was followed on the way to a declaration. */
export interface FollowedImport {
  readonly from: ts.SourceFile;
  readonly specifier: string;
  readonly resolver: Resolver;
  /** The imported module, if it is the user's. */
  readonly file: ts.SourceFile | undefined;
}

/** The resolution of a top-level name: user code, a namespace import, or an export of a library. */
export type Binding = { readonly via?: readonly FollowedImport[] } &
  /** A top-level declaration, or a whole file whose exports cannot be told apart (JSON, CommonJS). */
  (
    | { readonly kind: "code"; readonly declaration: ts.Node; readonly name: string }
    | { readonly kind: "namespace"; readonly file: ts.SourceFile }
    | {
        readonly kind: "library";
        readonly module: string;
        readonly name: string;
        /**
         * True if the import does not resolve, but might lead to user code after an installation or a
         * build.
         */
        readonly isAbsent: boolean;
        /** The module's path, if it is a generated file. */
        readonly generated?: string;
      }
  );

/** Returns `binding` as reached through `imports` first. */
export function reachedVia(imports: readonly FollowedImport[], binding: Binding): Binding {
  return { ...binding, via: [...imports, ...(binding.via ?? [])] };
}

/** The resolved imports and parsed files that the choreographies of one project share. */
interface Cache {
  readonly resolver: Resolver;
  readonly parsed: Map<string, ts.SourceFile>;
}

const caches = new WeakMap<Project, Cache>();
const graphs = new WeakMap<ts.SourceFile, ModuleGraph>();

/** Returns the cached module graph whose root is `file`. */
export function graphOf(file: SourceFile): ModuleGraph {
  const graph = graphs.get(file.compilerNode) ?? new ModuleGraph(file);
  graphs.set(file.compilerNode, graph);
  return graph;
}

/**
 * The user's modules that one root file can reach, parsed on demand. Libraries and generated
 * scripts are leaves.
 */
export class ModuleGraph {
  readonly #root: ts.SourceFile;
  readonly #project: Project;
  readonly #cache: Cache;
  readonly #files = new Map<string, ts.SourceFile>();

  constructor(root: SourceFile) {
    this.#root = root.compilerNode;
    this.#project = root.getProject();
    this.#cache = caches.get(this.#project) ?? { resolver: new Resolver(), parsed: new Map() };
    caches.set(this.#project, this.#cache);
  }

  /**
   * Resolves the identifier `name` to its top-level declarations. The result is empty for a local
   * variable or a global.
   */
  bindingsOf(name: ts.Identifier): readonly Binding[] {
    const file = name.getSourceFile();
    const isTopLevel = bindingsOf(file).has(name.text) && scopeOf(name) === file;
    return isTopLevel ? this.#resolveTopLevel(file, name.text, []) : [];
  }

  /**
   * Resolves the import of `name` from the module `specifier`.
   * @param name an export, or `*` for the whole module
   */
  imported(
    from: ts.SourceFile,
    specifier: string,
    name: string,
    trail: readonly string[] = [],
  ): readonly Binding[] {
    const file = this.#load(specifier, from);
    const { resolver } = this.#cache;
    if (typeof file === "string") {
      const isAbsent = resolver.isAbsent(specifier, from.fileName);
      const found = resolver.resolve(specifier, from.fileName);
      const generated = found.kind === "own" && { generated: found.path };
      const via =
        isAlwaysLibrary(specifier) || found.kind !== "library" || specifier.startsWith(".")
          ? []
          : [{ from, specifier, resolver, file: undefined }];
      return [{ kind: "library", module: file, name, isAbsent, via, ...generated }];
    }
    const via = [{ from, specifier, resolver, file }];
    if (!ts.isExternalModule(file) || file.statements.some(isExportEquals)) {
      return [{ kind: "code", declaration: file, name, via }];
    }
    if (name === "*") return [{ kind: "namespace", file, via }];
    return this.exported(file, name, trail).map((binding) => reachedVia(via, binding));
  }

  /**
   * Resolves the export `name` of `file`, through any re-exports.
   * @param trail the exports that led here, to stop at a cycle
   */
  exported(file: ts.SourceFile, name: string, trail: readonly string[] = []): readonly Binding[] {
    const place = `${file.fileName}#${name}`;
    if (trail.includes(place)) return [];
    const next = [...trail, place];
    if (bindingsOf(file).get(name)?.some(isNamedExport) === true) {
      return this.#resolveTopLevel(file, name, next);
    }
    for (const statement of childrenOf(file)) {
      if (name === "default" && isDefaultExport(statement)) {
        const value = ts.isExportAssignment(statement) ? statement.expression : statement;
        if (ts.isIdentifier(value)) return this.#resolveTopLevel(file, value.text, next);
        return [{ kind: "code", declaration: statement, name }];
      }
      const source = exportListOf(statement).get(name);
      if (source === undefined) continue;
      const specifier = specifierOf(statement);
      if (specifier === undefined) return this.#resolveTopLevel(file, source, next);
      return this.imported(file, specifier, source, next);
    }
    const found = starExportSpecifiers(file).flatMap((specifier) =>
      this.imported(file, specifier, name, next),
    );
    const own = found.filter(({ kind }) => kind !== "library");
    return own.length > 0 ? own : found;
  }

  /** The names of the values that `file` exports, sorted. */
  exportNames(file: ts.SourceFile): readonly string[] {
    const candidates = this.#closure(file, starExportSpecifiers).flatMap((each) => [
      ...bindingsOf(each).keys(),
      ...each.statements.flatMap((statement) => [...exportListOf(statement).keys()]),
    ]);
    return [...new Set(["default", ...candidates])]
      .filter((name) => this.exported(file, name).length > 0)
      .sort();
  }

  /**
   * Parses the module `specifier` of an installed package, provided that the package depends on
   * aura-choreography.
   */
  dependentPackage(specifier: string, from: ts.SourceFile): ts.SourceFile | undefined {
    const path = this.#cache.resolver.dependentPackage(specifier, from.fileName);
    return path === undefined ? undefined : this.#parse(path);
  }

  /** Returns the root file and all user modules that it imports transitively. */
  modules(): readonly ts.SourceFile[] {
    return this.#closure(this.#root, (file) =>
      nodesIn(file).flatMap((node) => specifierOf(node) ?? []),
    );
  }

  #closure(
    first: ts.SourceFile,
    edges: (file: ts.SourceFile) => readonly string[],
  ): readonly ts.SourceFile[] {
    const files = new Set([first]);
    for (const file of files) {
      for (const specifier of edges(file)) {
        const next = this.#load(specifier, file);
        if (typeof next !== "string") files.add(next);
      }
    }
    return [...files];
  }

  /**
   * Resolves the top-level `name` of `file`, following it into another module if it is imported.
   */
  #resolveTopLevel(
    file: ts.SourceFile,
    name: string,
    trail: readonly string[],
  ): readonly Binding[] {
    return (bindingsOf(file).get(name) ?? []).flatMap((declaration): readonly Binding[] => {
      const statement = ts.findAncestor(declaration, ts.isImportDeclaration);
      const specifier = statement && specifierOf(statement);
      if (specifier === undefined) return [{ kind: "code", declaration, name }];
      return this.imported(file, specifier, importedName(declaration), trail);
    });
  }

  /**
   * Returns the parsed module if it is the user's, and otherwise its name, as for a library or a
   * generated script.
   */
  #load(specifier: string, from: ts.SourceFile): ts.SourceFile | string {
    const found = this.#cache.resolver.resolve(specifier, from.fileName);
    if (found.kind !== "own") return found.name;
    const { path } = found;
    const file =
      this.#files.get(path) ?? this.#project.getSourceFile(path)?.compilerNode ?? this.#parse(path);
    this.#files.set(path, file);
    // The graph does not enter generated scripts. They contain the digest (version hash) that is
    // computed from the graph, so it would change on every run.
    return generatedMarkLine.test(file.text) && !path.endsWith(".events.ts") ? "generated" : file;
  }

  #parse(path: string): ts.SourceFile {
    const { parsed } = this.#cache;
    const file =
      parsed.get(path) ??
      ts.createSourceFile(path, compilerHost.readFile(path) ?? "", ts.ScriptTarget.Latest, true);
    parsed.set(path, file);
    return file;
  }
}

export function importedName(declaration: ts.Node): string {
  if (ts.isImportSpecifier(declaration)) return (declaration.propertyName ?? declaration.name).text;
  return ts.isNamespaceImport(declaration) ? "*" : "default";
}

function isNamedExport(declaration: ts.Node): boolean {
  const statement = ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration;
  return hasModifier(statement, ts.SyntaxKind.ExportKeyword) && !isDefaultExport(statement);
}

function isDefaultExport(statement: ts.Node): boolean {
  return ts.isExportAssignment(statement) || hasModifier(statement, ts.SyntaxKind.DefaultKeyword);
}

function isExportEquals(statement: ts.Node): boolean {
  return ts.isExportAssignment(statement) && statement.isExportEquals === true;
}

/** Maps each exported name to its original name, for `export { a as b }` and `export * as b`. */
function exportListOf(statement: ts.Node): ReadonlyMap<string, string> {
  const clause = ts.isExportDeclaration(statement) ? statement.exportClause : undefined;
  if (clause === undefined) return new Map();
  if (ts.isNamespaceExport(clause)) return new Map([[clause.name.text, "*"]]);
  return new Map(
    clause.elements.map(({ name, propertyName = name }) => [name.text, propertyName.text]),
  );
}

/** The specifiers of `export * from`, sorted. */
function starExportSpecifiers(file: ts.SourceFile): readonly string[] {
  return childrenOf(file)
    .filter((each) => ts.isExportDeclaration(each) && each.exportClause === undefined)
    .flatMap((each) => specifierOf(each) ?? [])
    .sort();
}
