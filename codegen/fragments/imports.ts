/**
 * A fragment (a function that returns a choreography) is expanded into new source for each call, or
 * instance. This file decides, for each top-level name that the fragment uses, whether that source
 * imports the name or gets a copy of its declaration.
 */
import { posix } from "node:path";
import { ts } from "ts-morph";
import { importedName } from "../reach/graph.ts";
import type { ModuleGraph } from "../reach/graph.ts";
import { mutationsIn } from "../reach/mutations.ts";
import { isStateless } from "../reach/stateless.ts";
import { specifierOf } from "../reach/syntax.ts";
import { targetsOf } from "../reach/targets.ts";
import type { PackageEntry } from "./fragment.ts";
import { declarationsOf, exportedNameOf, isInType, topLevel, usesIn } from "./names.ts";
import { unexpandable } from "./origin.ts";

export interface Imported {
  readonly kind: "import";
  /** The exported name, `default`, or `*`. */
  readonly imported: string;
  /** The module specifier, as written from the instance's file. */
  readonly module: string;
  /** The import's attributes, such as `with { type: "json" }`, or `""`. */
  readonly attributes: string;
}

export type NameSource =
  | Imported
  | { readonly kind: "copy"; readonly declarations: readonly ts.Node[] };

/**
 * The file that calls a fragment (a function that returns a choreography), with its module graph.
 */
export interface Site {
  readonly graph: ModuleGraph;
  readonly file: ts.SourceFile;
  /** The extension that this file uses in import specifiers. */
  readonly extension: string;
}

/**
 * Chooses between import and copy for one instance. `entries` are the entry modules of the
 * installed packages that its fragments come from.
 */
export class TopLevelNames {
  readonly #graph: ModuleGraph;
  readonly #file: ts.SourceFile;
  readonly #entries: readonly PackageEntry[];
  readonly #extension: string;

  constructor({ graph, file, extension }: Site, entries: readonly PackageEntry[]) {
    this.#graph = graph;
    this.#file = file;
    this.#extension = extension;
    this.#entries = entries;
  }

  /**
   * Returns whether the instance imports the name `use` or copies its declaration. Importing a file
   * with a choreography would load every role's code, so that file's declarations are copied
   * whenever a copy behaves the same.
   * @param mayCopy false if `use` names a called choreography, which is needed only to find its
   * scripts
   * @throws ProtocolError `NotProjectable` if generated code could not reach the name
   */
  sourceOf(use: ts.Identifier, mayCopy = true): NameSource {
    const [declaration = use] = declarationsOf(use);
    const statement = ts.findAncestor(declaration, ts.isImportDeclaration);
    if (statement === undefined)
      return this.#copyOrImport(use.getSourceFile(), use.text, use, mayCopy);
    const [binding] = isInType(use) ? [] : this.#graph.bindingsOf(use);
    if (binding?.kind === "code" && !ts.isSourceFile(binding.declaration)) {
      const file = binding.declaration.getSourceFile();
      const avoidsImportingFile =
        this.#isInstalled(file) || (mayCopy && this.#mayHoldChoreography(file));
      if (avoidsImportingFile && topLevel(file, binding.name).length > 0)
        return this.#copyOrImport(file, binding.name, use, mayCopy);
    }
    return {
      kind: "import",
      imported: importedName(declaration),
      module: this.#specifier(specifierOf(statement) ?? "", use),
      attributes: statement.attributes?.getText() ?? "",
    };
  }

  /**
   * Decides between copy and import for the `name` that `file` itself declares, and throws if
   * neither is possible.
   */
  #copyOrImport(file: ts.SourceFile, name: string, use: ts.Node, mayCopy: boolean): NameSource {
    const declarations = topLevel(file, name);
    const copy = { kind: "copy", declarations } as const;
    if (this.#isInstalled(file)) return this.#importFromPackageEntry(declarations) ?? copy;
    if (mayCopy && this.#isCopiable(file, name, new Set())) return copy;
    const imported = exportedNameOf(file, name);
    if (imported !== undefined)
      return { kind: "import", imported, module: this.#moduleOf(file.fileName), attributes: "" };
    throw unexpandable(
      use,
      `'${name}' is local to this file, and a generated script cannot reach it`,
      `Export '${name}', or move it to a module of its own and import it here`,
    );
  }

  /** Returns the import of `declarations` from a package's entry module, if that exports them. */
  #importFromPackageEntry(declarations: readonly ts.Node[]): Imported | undefined {
    for (const { file, specifier: module } of this.#entries) {
      const imported = this.#graph
        .exportNames(file)
        .find((name) =>
          this.#graph
            .exported(file, name)
            .some((each) => each.kind === "code" && declarations.includes(each.declaration)),
        );
      if (imported !== undefined) return { kind: "import", imported, module, attributes: "" };
    }
    return undefined;
  }

  /**
   * Returns whether a copy of `name` behaves like the original: it has no state, and all that it
   * uses can be imported or copied too.
   */
  #isCopiable(file: ts.SourceFile, name: string, seen: Set<string>): boolean {
    if (seen.has(name)) return true;
    seen.add(name);
    const isReachable = (use: ts.Identifier): boolean =>
      isInType(use) ||
      !declarationsOf(use).some((each) => topLevel(file, use.text).includes(each)) ||
      declarationsOf(use).some((each) => ts.findAncestor(each, ts.isImportDeclaration)) ||
      exportedNameOf(file, use.text) !== undefined ||
      (!this.#isMutableState(use) && this.#isCopiable(file, use.text, seen));
    return topLevel(file, name).every(
      (declaration) => this.#hasNoState(declaration) && usesIn(declaration).every(isReachable),
    );
  }

  #isMutableState(use: ts.Identifier): boolean {
    const mutations = mutationsIn(this.#graph);
    return targetsOf(use, this.#graph).some(
      (target) => target.kind === "code" && mutations.isState(target),
    );
  }

  #hasNoState(declaration: ts.Node): boolean {
    if (!ts.isVariableDeclaration(declaration))
      return (
        ts.isFunctionDeclaration(declaration) ||
        ts.isTypeAliasDeclaration(declaration) ||
        ts.isInterfaceDeclaration(declaration)
      );
    const { name, initializer, parent } = declaration;
    const isConstant = ts.isIdentifier(name) && (parent.flags & ts.NodeFlags.Const) !== 0;
    return isConstant && initializer !== undefined && isStateless(initializer, this.#graph, false);
  }

  #mayHoldChoreography(file: ts.SourceFile): boolean {
    return file === this.#file || /\bchoreography\s*\(/.test(file.text);
  }

  #isInstalled({ fileName }: ts.SourceFile): boolean {
    return this.#entries.length > 0 && fileName.includes("/node_modules/");
  }

  /**
   * Rewrites an import specifier of the fragment's file so that it resolves from the instance's
   * file, or throws.
   */
  #specifier(specifier: string, use: ts.Node): string {
    const from = use.getSourceFile();
    const isPrivate = this.#isInstalled(from) && /^[.#]/.test(specifier);
    if (!isPrivate && specifier.startsWith("."))
      return this.#relative(posix.join(from.fileName, "..", specifier));
    const isMissing = (file: ts.SourceFile): boolean =>
      this.#graph
        .imported(file, specifier, "*")
        .some((each) => each.kind === "library" && each.isAbsent);
    if (!isPrivate && (!isMissing(this.#file) || isMissing(from))) return specifier;
    throw unexpandable(
      use,
      `the fragment needs "${specifier}", which the scripts of its instance could not import`,
      isPrivate
        ? "Copy the fragment into your project"
        : "Install it in the package that declares the instance",
    );
  }

  #moduleOf(path: string): string {
    const module = this.#relative(path);
    return this.#extension === ".ts" ? module : module.replace(/\.([cm]?)tsx?$/, ".$1js");
  }

  #relative(path: string): string {
    const module = posix.relative(posix.dirname(this.#file.fileName), path);
    return module.startsWith("../") ? module : `./${module}`;
  }
}
