/** Keeps a project's generated scripts current. The plugin and `aura generate --watch` are built on it. */
import { realpathSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { resolveSourceFiles, generateAll } from "../generate.ts";
import type { GenerateOutcome, Generation } from "../generate.ts";
import { sourcesIn } from "../project/generated-files.ts";
import { problemLines, withFiles } from "../problem.ts";
import { packageFolder, projectFiles } from "../project/project-files.ts";
import type { ProjectFiles } from "../project/project-files.ts";
import { graphOf } from "../reach/graph.ts";
import { generatedFolder } from "../read/source.ts";
import { explainedFileError } from "../files/text-file.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import type { SourceLocation } from "../../dsl/errors/errors.ts";
import type { PluginOptions } from "./options.ts";
import { servedRoleWarnings, servedCode } from "./served-code.ts";
import type { ServedCode } from "./served-code.ts";
import { SourceIndex, fileFingerprint } from "./sources.ts";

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
   * The files with server-side actions. Computed by `leaks` on demand, and reset by each refresh.
   */
  #served: readonly ServedCode[] | undefined;
  /** A fingerprint of the metadata of each file that the last generation read or wrote, by path. */
  #fingerprints = new Map<string, string>();
  /** The paths of the choreographies and sources at the last generation, joined for comparison. */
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
    return [...this.#fingerprints.keys()];
  }

  /** The sources in which a choreography or a call of `serve` can appear. */
  get sources(): readonly string[] {
    return this.#project.sources;
  }

  /** The folders to watch for changes. */
  get folders(): readonly string[] {
    return [...new Set([...this.#project.folders, ...this.files.map(dirname)])];
  }

  /** Regenerates the scripts if any relevant file has changed since the last call. */
  refresh(): Refreshed {
    this.#served = undefined;
    this.#project = projectFiles(packageFolder(this.root), this.#outputs);
    if (!this.#project.folders.includes(this.root))
      this.#project = projectFiles(this.root, this.#outputs);
    const before = JSON.stringify([this.failures, this.warnings]);
    // Take the fingerprints before generating, so that a file that is saved meanwhile counts as
    // changed.
    const stamps = new Map(
      [...this.sources, ...this.files].map((path) => [path, fileFingerprint(path)]),
    );
    let [paths, written]: (readonly string[])[] = [];
    try {
      paths =
        this.#options.files?.map((file) => resolve(this.root, file)) ??
        this.#findChoreographyFiles();
      // Compare the list of sources too, since a new file may resolve an import that was missing.
      const listing = [...paths, "", ...this.sources].join("\n");
      const areFilesUnchanged = [...this.#fingerprints].every(
        ([path, stamp]) => stamps.get(path) === stamp,
      );
      if (areFilesUnchanged && listing === this.#listing) return { changes: [], hasNews: false };
      this.#listing = listing;
      written = this.#generate(paths);
    } catch (thrown) {
      const error = explainedFileError(thrown, this.root);
      if (!(error instanceof ProtocolError)) throw error;
      this.#generation = emptyGeneration;
      this.#listing = undefined;
      this.failures = [{ message: error.message }];
    }
    const read = [...(paths ?? []), ...this.#dependencies()];
    this.#fingerprints = new Map([
      ...read.map((path) => [path, stamps.get(path) ?? fileFingerprint(path)] as const),
      ...(written ?? []).map((path) => [path, fileFingerprint(path)] as const),
    ]);
    return {
      changes: this.#generation.outcomes.filter(({ status }) => status !== "current"),
      hasNews: before !== JSON.stringify([this.failures, this.warnings]),
    };
  }

  /**
   * Returns a warning for each server-side role whose actions would leak to the browser, because
   * they are in `modules`, the files of a browser bundle.
   */
  leaks(modules: Iterable<string>): readonly string[] {
    this.#served ??= servedCode(
      this.#generation.locals,
      this.sources.filter((path) => this.#index.factsOf(path).mayServe),
      this.#options.served ?? [],
    );
    const paths = new Set([...modules].map((id) => resolve(this.root, id.replace(/\?.*/, ""))));
    return servedRoleWarnings(this.#served, paths, (path) => relative(this.root, path));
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
    const outside = [...used]
      .filter((folder) => !isInside(join(folder, sep)) && !folder.includes("node_modules"))
      .flatMap((folder) => projectFiles(folder).sources.filter((path) => dirname(path) === folder));
    const declaring = [...own, ...outside.map(factsOf)].flatMap((facts) =>
      facts.declaresChoreography ? facts.path : [],
    );
    return [...new Set([...declaring, ...this.#foldersUnderRoot().flatMap(sourcesIn)])].toSorted();
  }

  #foldersUnderRoot(): readonly string[] {
    return this.#project.folders.filter((each) => join(each, sep).startsWith(join(this.root, sep)));
  }

  /**
   * Runs the generator on `files`, and records its failures.
   * @returns the paths of the generated files
   */
  #generate(files: readonly string[]): readonly string[] {
    const cwd = this.root;
    const isNamed = this.#options.files !== undefined;
    const named = (path: string) => relative(cwd, path);
    const paths = resolveSourceFiles(files.map(named), cwd);
    const folders = [
      ...new Set([...(isNamed ? [] : this.#foldersUnderRoot()), ...paths.map(dirname)]),
    ];
    this.#generation = generateAll({ paths, folders, isNamed, cwd, check: false });
    this.failures = this.#generation.problems.map((problem) => ({
      message: problemLines(withFiles(problem, named)).join("\n"),
      place: problem.places[0],
    }));
    return this.#generation.outcomes.map(({ path }) => resolve(cwd, path));
  }

  /** The modules that the choreographies import, and the files that configure how imports resolve. */
  #dependencies(): readonly string[] {
    const modules = this.#generation.sources
      .flatMap((source) => graphOf(source).modules())
      .map(({ fileName }) => resolve(fileName))
      .filter((path) => !dirname(path).endsWith(`${sep}${generatedFolder}`));
    const settings = [this.root, ...modules.map((path) => packageFolder(dirname(path)))].flatMap(
      (folder) => [join(folder, "package.json"), join(folder, "tsconfig.json")],
    );
    return [...modules, ...settings];
  }
}

function validateOptions(options: PluginOptions): PluginOptions {
  for (const name of ["files", "served"] as const) {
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
