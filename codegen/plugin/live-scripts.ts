/** Keeps a project's generated scripts current. The plugin and `aura generate --watch` are built on it. */
import { existsSync, realpathSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { resolveSourceFiles, generateAll } from "../generate.ts";
import type { GenerateOutcome, Generation } from "../generate.ts";
import { sourcesIn } from "../project/generated-files.ts";
import { problemLines, withFiles } from "../problem.ts";
import type { SourceProblem } from "../problem.ts";
import { packageFolder, projectFiles } from "../project/project-files.ts";
import type { ProjectFiles } from "../project/project-files.ts";
import { bundlerErrors } from "../check/imports.ts";
import { digestOf } from "../digest/digest.ts";
import { Inputs, asInput } from "../files/inputs.ts";
import { SourceCache, SourceMemo } from "../files/source-cache.ts";
import { graphOf } from "../reach/graph.ts";
import { explainedFileError } from "../files/text-file.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { PluginOptions } from "./options.ts";
import { ServedCode } from "./served-code.ts";
import { SourceIndex } from "./sources.ts";
import type { SourceFacts } from "./sources.ts";

/** An error that prevented scripts from being generated. */
export interface Failure {
  readonly message: string;
  /** The error's position, with an absolute file path. */
  readonly place?: SourceLocation;
}

export interface Refreshed {
  /** The files that were written or removed, relative to the root. */
  readonly changes: readonly GenerateOutcome[];
  /** True if the generator's failures or warnings have changed since the previous refresh. */
  readonly hasNews: boolean;
}

/** Returns the file to which a bundler resolves an import of the file `from`, if it finds one. */
export type BundlerResolve = (specifier: string, from: string) => Promise<string | undefined>;

const emptyGeneration: Generation = {
  outcomes: [],
  problems: [],
  warnings: [],
  sources: [],
  locals: [],
};

/**
 * Regenerates a project's scripts on `refresh()` if their sources have changed, and keeps the
 * latest errors and warnings.
 */
export class LiveScripts {
  readonly root: string;
  failures: readonly Failure[] = [];
  readonly #options: PluginOptions;
  readonly #outputs: readonly string[];
  readonly #index = new SourceIndex();
  #project: ProjectFiles = { folders: [], sources: [] };
  #generation = emptyGeneration;
  /**
   * The files with server-side actions. Computed on demand, and reset by each refresh.
   */
  #served: ServedCode | undefined;
  /** The paths that the last generation read, wrote or looked for. */
  #inputs = new Inputs();
  /** What the last search for choreographies consulted: sources, and folders outside the root. */
  #searched: { readonly facts: readonly SourceFacts[]; readonly outside: readonly string[] } = {
    facts: [],
    outside: [],
  };
  readonly #cache = new SourceCache();
  readonly #modules = new SourceMemo<readonly unknown[]>();
  readonly #legacyDigests = new Map<string, string>();
  /** The choreographies, sources and imports of role modules at the last generation, joined for comparison. */
  #listing: string | undefined;

  /** @param outputs the files and folders that the bundler writes */
  constructor(root: string, options: PluginOptions = {}, outputs: readonly string[] = []) {
    this.root = realpathSync(root);
    this.#options = validateOptions(options);
    this.#outputs = outputs.map((path) => resolve(this.root, relative(root, resolve(root, path))));
  }

  get warnings(): readonly string[] {
    return this.#generation.warnings;
  }

  /** The generated files, and the files that they depend on. */
  get files(): readonly string[] {
    return this.#inputs.files;
  }

  /** The sources in which a choreography or a call of `serve` can appear. */
  get sources(): readonly string[] {
    return this.#project.sources;
  }

  /** The folders to watch for changes. */
  get folders(): readonly string[] {
    const read = this.files.map(dirname).filter((path) => !path.includes("node_modules"));
    return [...new Set([...this.#project.folders, ...this.#searched.outside, ...read])];
  }

  /** Tells whether a file that the scripts depend on has changed, without listing any folder. */
  hasChanged(): boolean {
    const current = new Map<string, string>();
    const all = [this.#inputs, ...this.#searched.facts.map(({ inputs }) => inputs)];
    return all.some((inputs) => inputs.haveChanged(current));
  }

  /** Regenerates the scripts if any relevant file has changed since the last call. */
  refresh(): Refreshed {
    this.#served = undefined;
    const before = JSON.stringify([this.failures, this.warnings]);
    const inputs = new Inputs();
    try {
      if (!inputs.record(() => this.#generateIfChanged(inputs)))
        return { changes: [], hasNews: false };
    } catch (thrown) {
      // Any error can come from a file that another tool is replacing, so none ends the watching.
      const error = explainedFileError(thrown, this.root);
      this.#generation = emptyGeneration;
      this.#searched = { ...this.#searched, facts: [] };
      this.#listing = undefined;
      this.failures = [{ message: error instanceof ProtocolError ? error.message : String(error) }];
    }
    this.#inputs = inputs;
    return {
      changes: this.#generation.outcomes.filter(({ status }) => status !== "current"),
      hasNews: before !== JSON.stringify([this.failures, this.warnings]),
    };
  }

  /**
   * Returns a failure for each import that the digests cover, if the bundler takes it from other
   * code. Following the bundler would give other digests than `aura generate` does.
   */
  async misresolved(bundler: BundlerResolve): Promise<readonly Failure[]> {
    const choreographies = new Set(this.#generation.locals.map(({ choreography }) => choreography));
    const found = await Promise.all(
      [...choreographies].flatMap((choreography) =>
        digestOf(choreography).imports.map(async (each) => {
          const path = await bundler(each.specifier, resolve(each.from.fileName))
            .then((file) => (file === undefined ? file : realpathSync(file)))
            // The bundler itself reports an import that it cannot resolve.
            .catch(() => undefined);
          if (path === undefined) return [];
          return bundlerErrors(choreography, each, path.replaceAll(sep, "/"));
        }),
      ),
    );
    const failures = found.flat().map((problem) => this.#failureOf(problem));
    return [...new Map(failures.map((each) => [each.message, each])).values()];
  }

  /** The code that must stay out of browser bundles. */
  get served(): ServedCode {
    this.#served ??= new ServedCode(
      this.#generation.locals,
      this.sources.filter((path) => this.#index.factsOf(path).mayHost),
      this.root,
      this.#options,
    );
    return this.#served;
  }

  /**
   * @param inputs is being recorded
   * @returns whether the generator ran
   */
  #generateIfChanged(inputs: Inputs): boolean {
    this.#project = projectFiles(packageFolder(this.root), this.#outputs);
    if (!this.#project.folders.includes(this.root))
      this.#project = projectFiles(this.root, this.#outputs);
    const paths =
      this.#options.files?.map((file) => resolve(this.root, file)) ?? this.#findChoreographyFiles();
    for (const path of paths) asInput(path, existsSync);
    const roleImports = this.sources.flatMap((path) => this.#index.factsOf(path).roleImports);
    const listing = [...paths, "", ...this.sources, "", ...roleImports].join("\n");
    // The search reads the generated files, among which a checkout can leave a stray one.
    const isListed =
      listing === this.#listing && inputs.files.every((path) => this.#inputs.has(path));
    if (isListed && !this.#inputs.haveChanged()) return false;
    this.#listing = listing;
    this.#generate(paths);
    return true;
  }

  /**
   * Returns the choreography files under the root, and those elsewhere whose scripts the root's
   * sources import.
   */
  #findChoreographyFiles(): readonly string[] {
    const isInside = (path: string) => path.startsWith(join(this.root, sep));
    const factsOf = (path: string) => this.#index.factsOf(path);
    const own = this.sources.filter(isInside).map(factsOf);
    const used = new Set(own.flatMap(({ importsFrom }) => importsFrom));
    const outside = [...used].filter(
      (folder) => !isInside(join(folder, sep)) && !folder.includes("node_modules"),
    );
    const others = outside.flatMap((folder) =>
      projectFiles(folder).sources.filter((path) => dirname(path) === folder),
    );
    const facts = [...own, ...others.map(factsOf)];
    this.#searched = { facts, outside };
    const declaring = facts.flatMap((each) => (each.declaresChoreography ? each.path : []));
    return [...new Set([...declaring, ...this.#foldersUnderRoot().flatMap(sourcesIn)])].toSorted();
  }

  #foldersUnderRoot(): readonly string[] {
    return this.#project.folders.filter((each) => join(each, sep).startsWith(join(this.root, sep)));
  }

  /** Runs the generator on `files`, and records its failures. */
  #generate(files: readonly string[]): void {
    const cwd = this.root;
    const isNamed = this.#options.files !== undefined;
    const named = (path: string) => relative(cwd, path);
    const paths = resolveSourceFiles(files.map(named), cwd);
    const folders = [
      ...new Set([...(isNamed ? [] : this.#foldersUnderRoot()), ...paths.map(dirname)]),
    ];
    const memory = { legacyDigests: this.#legacyDigests, cache: this.#cache };
    this.#generation = generateAll({ paths, folders, isNamed, cwd, check: false, ...memory });
    this.failures = this.#generation.problems.map((problem) => this.#failureOf(problem));
    // Reading the imported modules makes them inputs, also those that only a check depends on.
    for (const source of this.#generation.sources)
      this.#modules.of(source, () => graphOf(source).modules());
  }

  #failureOf(problem: SourceProblem): Failure {
    const lines = problemLines(withFiles(problem, (path) => relative(this.root, path)));
    return { message: lines.join("\n"), place: problem.places[0] };
  }
}

function validateOptions(options: PluginOptions): PluginOptions {
  for (const name of ["files", "served", "exposed"] as const) {
    const value: unknown = options[name] ?? [];
    if (Array.isArray(value) && value.every((each) => typeof each === "string")) continue;
    throw new ProtocolError({
      code: "InvalidInput",
      what: `the plugin's option ${name} is invalid`,
      todo: "Pass an array of strings, or leave it out",
    });
  }
  return options;
}
