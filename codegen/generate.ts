/**
 * `aura generate`: compiles choreographies and writes one script per role into a `generated/`
 * folder beside each source.
 */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname, extname, join, relative, resolve, sep } from "node:path";
import type { Project, SourceFile } from "ts-morph";
import { ProtocolError } from "../dsl/index.ts";
import { hasScripts, ownCallees } from "./project/callees.ts";
import { leaksIn } from "./check/leaks.ts";
import { compile, openProject, scriptsKey } from "./compile.ts";
import type { Compilation } from "./compile.ts";
import { restoreLegacyDigest } from "./digest/legacy.ts";
import {
  entriesOf,
  generatedAmong,
  isHandWritten,
  protocolsOfOthers,
  sourcesIn,
} from "./project/generated-files.ts";
import { errorOf, withFiles } from "./problem.ts";
import type { SourceProblem } from "./problem.ts";
import { frozenManifest, skippedFolders } from "./project/project-files.ts";
import { ownModules } from "./read/reach.ts";
import { generatedFolder } from "./read/source.ts";
import type { SourceChoreography } from "./read/choreography.ts";
import { roleModulesOf } from "./role-modules.ts";
import { declaringSources, importedChoreographies } from "./project/search.ts";
import {
  explainedFileError,
  lookUp,
  makeFolder,
  onDisk,
  readSource,
  requireText,
} from "./files/text-file.ts";
import { asInput, noteOutput } from "./files/inputs.ts";
import { SourceMemo, workOn } from "./files/source-cache.ts";
import type { SourceCache } from "./files/source-cache.ts";
import { withResolvableImports } from "./project/turbopack.ts";
import { warningsIn } from "./check/warnings.ts";
import { isSameProgram, isSameText } from "./write/compare.ts";
import { printEvents } from "./write/events.ts";
import { printProtocol } from "./write/protocol.ts";
import { scriptFile } from "./files/script-names.ts";
import { printScript } from "./write/script.ts";
import { printValues } from "./write/values.ts";

/** @tier advanced */
export interface GenerateOptions {
  /**
   * The source files with choreographies. By default, those that {@link searchChoreographies}
   * finds.
   */
  readonly files?: readonly string[];
  /** The folder that paths are relative to. */
  readonly cwd: string;
  /** Only compare: write nothing, and report what is not current. */
  readonly check?: boolean;
  /** @internal */
  readonly onFile?: OnFile | undefined;
}

/**
 * A progress callback, called before each source is compiled. `done` of `all` sources are finished.
 */
export type OnFile = (done: number, all: number) => void;

/**
 * The status of one generated file after a run. With `check` nothing changes on disk: a file that
 * would be written is `outdated`, and one that would be removed is `stray`.
 */
export interface GenerateOutcome {
  /** The file's path, relative to `cwd`. */
  readonly path: string;
  readonly status: "current" | "written" | "removed" | "outdated" | "stray";
}

/** @tier advanced */
export interface GenerateReport {
  readonly outcomes: readonly GenerateOutcome[];
  /** The errors, each with its position: code that cannot be read statically, and broken rules. */
  readonly refused: readonly ProtocolError[];
  /** Risks that do not stop generation; absent if there are none. */
  readonly warnings?: readonly string[];
}

/**
 * Projects the choreographies of `options.files`, and writes one script per role beside each. It
 * also generates the user's choreographies that they call, if those have missing or stale scripts.
 * Nothing is written for a file that has an error.
 * @throws ProtocolError `InvalidInput` for a file that does not exist, holds no choreography, or
 * cannot be read or written
 * @tier advanced
 */
export function generate(options: GenerateOptions): GenerateReport {
  const { files = [], cwd, check = false, onFile } = options;
  try {
    const isNamed = files.length > 0;
    const paths = resolveSourceFiles(isNamed ? files : searchChoreographies([resolve(cwd)]), cwd);
    const imported = isNamed || check ? [] : importedChoreographies(resolve(cwd));
    const optional = imported.filter((path) => !paths.includes(path));
    const folders = isNamed ? paths.map(dirname) : foldersUnder(resolve(cwd));
    const generation = generateAll({ paths, optional, folders, isNamed, cwd, check, onFile });
    const { outcomes, problems, sources } = generation;
    const named = (path: string) => relative(cwd, path);
    const skipped = optional
      .filter((path) => !sources.some((source) => resolve(source.getFilePath()) === path))
      .filter((path) => !isEmpty(compile(openProject().addSourceFileAtPath(path))))
      .map(named)
      .map(
        (file) =>
          `${file} got no scripts, though a source imports them. To see why, run aura generate ${file}`,
      );
    const warnings = [...generation.warnings, ...skipped];
    const refused = problems.map((problem) => errorOf(withFiles(problem, named)));
    return { ...(warnings.length > 0 && { warnings }), outcomes, refused };
  } catch (error) {
    throw explainedFileError(error, cwd);
  }
}

interface GenerationRequest {
  readonly paths: readonly string[];
  /**
   * Sources that the search missed, but whose scripts the project imports. They are skipped if they
   * have errors.
   */
  readonly optional?: readonly string[];
  /** The folders in which to remove the scripts of deleted sources. */
  readonly folders: readonly string[];
  /** True if the user named the paths, so that each must hold a choreography. */
  readonly isNamed: boolean;
  readonly cwd: string;
  readonly check: boolean;
  readonly onFile?: OnFile | undefined;
  /** The legacy digests that a watcher's runs have seen. This run adds to it. */
  readonly legacyDigests?: Map<string, string>;
  /** The work of a watcher's earlier runs. This run updates it. */
  readonly cache?: SourceCache;
}

export interface Generation {
  readonly outcomes: readonly GenerateOutcome[];
  readonly problems: readonly SourceProblem[];
  readonly warnings: readonly string[];
  readonly sources: readonly SourceFile[];
  /** The projection of each role of each choreography that compiled without errors. */
  readonly locals: Compilation["locals"];
}

interface Compiled extends Compilation {
  readonly path: string;
  readonly source: SourceFile;
}

/**
 * Returns whether a file has neither choreographies nor errors. The text search also finds files
 * that only have a choreography inside a string.
 */
function isEmpty({ choreographies, problems }: Compilation): boolean {
  return choreographies.length === 0 && problems.length === 0;
}

const compilations = new SourceMemo<Compilation>();

/**
 * Compiles `source`. `taken` holds the protocol names in use, each as a `scriptsKey`, so that a
 * duplicate is reported.
 */
function compiledOf(source: SourceFile, taken: Set<string>): Compiled {
  const alone = compilations.of(source, () => compile(source));
  const names = alone.choreographies.map(scriptsKey);
  const isDuplicate = names.some((name) => taken.has(name));
  const compilation = isDuplicate ? workOn(source, () => compile(source, taken)) : alone;
  for (const name of names) taken.add(name);
  return { path: source.getFilePath(), source, ...compilation };
}

/** Returns a function that parses sources into one project, unless a watcher's cache has them. */
function openerFor({ cwd, cache }: GenerationRequest): (path: string) => SourceFile {
  const openIn = (project: Project, path: string): SourceFile => {
    const source = onDisk(relative(cwd, path), () => project.addSourceFileAtPath(path));
    ownModules(source);
    return source;
  };
  if (cache !== undefined) return cache.begin((path) => openIn(openProject(), path));
  const project = openProject();
  return (path) => openIn(project, path);
}

/**
 * Compiles `paths`, plus the optional sources and called choreographies whose scripts are missing
 * or stale. Errors in those extra files are left out of the result, so that a working project does
 * not fail over a file that the user did not ask for. The exception is a callee that lacks scripts,
 * since its caller could not run, and a file with stale scripts that an allow comment would let through.
 */
function compileAll(request: GenerationRequest): readonly Compiled[] {
  const { paths, optional = [], isNamed, cwd, check, onFile } = request;
  const open = openerFor(request);
  // Add all files first, because each later addition makes ts-morph rebuild its program.
  const sources = paths.map(open);
  const others = check ? [] : optional.map(open);
  const taken = namesTakenBeside(paths);
  const compiled = [...new Set(sources)].map((source, done, all) => {
    onFile?.(done, all.length);
    return compiledOf(source, taken);
  });
  // The compiler finds nothing in a file that is not text. Refuse it, or its scripts would be removed.
  for (const { path, source } of compiled.filter(isEmpty))
    if (source.getFullText().includes("\0")) requireText(relative(cwd, path), cwd);
  const empty = compiled.find(isEmpty);
  if (isNamed && empty !== undefined) throw noChoreography(relative(cwd, empty.path));
  const compileExtra = (source: SourceFile): Compiled => {
    const names = compiled.flatMap(({ choreographies }) => choreographies.map(scriptsKey));
    const beside = namesTakenBeside([resolve(source.getFilePath())]);
    return compiledOf(source, new Set([...beside, ...names]));
  };
  for (const other of others) compiled.push(...[compileExtra(other)].filter(needsWriting));
  // A worklist: the loop also visits the callees that it adds to the map.
  const seen = new Map(compiled.map((each) => [each.path, each]));
  for (const caller of seen.values()) {
    for (const callee of caller.problems.length > 0 ? [] : ownCallees(caller.choreographies)) {
      const found = seen.get(callee.file) ?? compileExtra(open(callee.file));
      seen.set(callee.file, found);
      if (compiled.includes(found)) continue;
      // Refresh a callee's scripts only if they exist as `.ts`, and not just as compiled `.js`.
      const isStale = !check && hasScripts(callee, [".ts"]) && needsWriting(found);
      if (isStale || !hasScripts(callee)) compiled.push(found);
    }
  }
  return compiled;
}

/** Returns whether a source's scripts are missing or stale, and may be overwritten. */
function needsWriting({ path, source, locals }: Compiled): boolean {
  const files = workOn(source, () => filesToGenerate(path, locals));
  return (
    files.some(
      ([file, text]) =>
        !existsSync(file) || !isSameProgram(readSource(file), withResolvableImports(file, text)),
    ) && !files.some(([file]) => isHandWritten(file))
  );
}

/**
 * Compiles the requested sources, removes stale generated files and writes the new ones. With
 * `check`, it only compares.
 */
export function generateAll(request: GenerationRequest): Generation {
  const { folders, cwd, check } = request;
  const { compiled, errorFree, wanted, warnings } = planOf(compileAll(request), request);
  if (!check)
    for (const [path, { isOnDisk }] of wanted) if (!isOnDisk) refuseHandWritten(path, cwd);
  const foldersWithErrors = new Set(
    compiled.flatMap(({ path, problems }) => (problems.length > 0 ? resolve(path, "..") : [])),
  );
  const stray = strayFiles(
    new Set(errorFree.map(({ path }) => resolve(path))),
    new Set(folders.filter((folder) => !foldersWithErrors.has(folder))),
    wanted,
  );
  // Remove before writing. On a case-insensitive file system, a stale file can be the same file
  // that is written next.
  const removed = stray.map((path) => removeStray(path, cwd, check));
  return {
    outcomes: [
      ...[...wanted].map(([file, output]) => updateOutput(file, output, request)),
      ...removed,
    ],
    problems: compiled.flatMap(({ problems }) => problems),
    warnings,
    sources: compiled.map(({ source }) => source),
    locals: errorFree.flatMap(({ locals }) => locals),
  };
}

/** A file to generate. */
interface Output {
  readonly source: SourceFile;
  readonly text: string;
  /** True once a run has brought it up to date. If it then changes, the cache drops its source. */
  isOnDisk: boolean;
}

/** The results for one source without errors. */
interface Printed {
  readonly scripts: readonly (readonly [string, Output])[];
  readonly roleModules: readonly (readonly [string, Output])[];
  readonly warnings: readonly string[];
}

const printed = new SourceMemo<Printed>();

function printedFor(
  { path, source, choreographies, locals }: Compiled,
  { cwd, legacyDigests }: GenerationRequest,
): Printed {
  const outputOf = ([file, text]: readonly [string, string]) =>
    [file, { source, text, isOnDisk: false }] as const;
  return printed.of(source, () => {
    if (legacyDigests !== undefined)
      for (const each of choreographies) restoreLegacyDigest(each, legacyDigests);
    return {
      scripts: filesToGenerate(path, locals).map(outputOf),
      roleModules: [...roleModulesOf(locals)].map(outputOf),
      warnings: warningsIn(choreographies, (file) => relative(cwd, file)),
    };
  });
}

interface Plan {
  readonly compiled: readonly Compiled[];
  readonly errorFree: readonly Compiled[];
  /** The files to write, by path. */
  readonly wanted: ReadonlyMap<string, Output>;
  readonly warnings: readonly string[];
}

/** Prints the files of the sources without errors. A leak shows only in those files, and is an error too. */
function planOf(compiled: readonly Compiled[], request: GenerationRequest): Plan {
  const errorFree = compiled.filter(({ problems }) => problems.length === 0);
  const all = errorFree.map((each) => printedFor(each, request));
  const wanted = new Map([
    ...all.flatMap(({ scripts }) => scripts),
    ...all.flatMap(({ roleModules }) => roleModules),
  ]);
  const leaks = leaksIn(
    errorFree.flatMap(({ locals }) => locals),
    new Map([...wanted].map(([path, { text }]) => [path, text])),
    (path) => relative(request.cwd, path),
  );
  if (leaks.errors.length === 0) {
    const warnings = [...new Set(all.flatMap((each) => each.warnings)), ...leaks.warnings];
    return { compiled, errorFree, wanted, warnings };
  }
  const withLeaks = (each: Compiled): Compiled => {
    const own = leaks.errors.filter(({ choreography }) =>
      each.choreographies.includes(choreography),
    );
    return { ...each, problems: [...each.problems, ...own.map(({ problem }) => problem)] };
  };
  return planOf(compiled.map(withLeaks), request);
}

/**
 * Returns the protocol names that other files in the folders of `paths` already use, each as a
 * `scriptsKey`.
 */
function namesTakenBeside(paths: readonly string[]): Set<string> {
  const names = [...new Set(paths.map(dirname))].flatMap((folder) =>
    protocolsOfOthers(folder, paths).map((name) => join(folder, name.toLowerCase())),
  );
  return new Set(names.map((name) => name.replaceAll(sep, "/")));
}

function refuseHandWritten(file: string, cwd: string): void {
  const path = relative(cwd, file);
  if (!onDisk(path, () => isHandWritten(file))) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${path} would be overwritten, but aura generate did not write it`,
    todo: "Move or delete that file, or rename the protocol",
  });
}

/** Returns the error for a file that the user named and that holds no choreography. */
export function noChoreography(file: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${file} holds no choreography`,
    todo: "Name a file with export const name = choreography(…) … .returns(…)",
  });
}

/** Returns the error for a `command` that searched for choreographies and found none. */
export function noneFound(command: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: "no choreography was found outside tests, hidden folders and node_modules",
    todo: `Name the file that holds yours: aura ${command} poll.ts`,
  });
}

/** Resolves `files` against `cwd`, and throws unless each is an existing source file. */
export function resolveSourceFiles(files: readonly string[], cwd: string): readonly string[] {
  return files.map((file) => {
    const path = resolve(cwd, file);
    const kind = lookUp(file, cwd);
    if (kind === "file") {
      const problem = extensionProblem(path);
      if (problem === undefined) return path;
      throw new ProtocolError({
        code: "InvalidInput",
        what: `${file}: ${problem.what}`,
        todo: problem.todo,
      });
    }
    throw new ProtocolError({
      code: "InvalidInput",
      what: kind === "folder" ? `${file || "."} is a folder` : `there is no file ${file}`,
      todo: "Name a TypeScript file that holds a choreography",
    });
  });
}

export function isScribble(path: string): boolean {
  return /\.(?:nu)?scr$/i.test(path);
}

/** Returns the error for a path whose extension TypeScript does not read, or `undefined`. */
export function extensionProblem(path: string): Pick<SourceProblem, "what" | "todo"> | undefined {
  if (/\.[cm]?[jt]sx?$/.test(path)) return undefined;
  if (isScribble(path))
    return { what: "this is a Scribble file", todo: "Convert it with aura import first" };
  return {
    what: `TypeScript does not read files with the extension '${extname(path)}'`,
    todo: "Name a file that ends in .ts, in lower case (or in .scr, for Scribble)",
  };
}

/**
 * Returns every `choreography.ts` below `folder`, and every other file that already has generated
 * scripts.
 */
export function findChoreographies(folder: string): readonly string[] {
  if (existsSync(join(folder, frozenManifest))) return [];
  const entries = entriesOf(folder).sort((a, b) => (a.name < b.name ? -1 : 1));
  const known = new Set(sourcesIn(folder));
  return entries.flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return skippedFolders.has(entry.name) ? [] : findChoreographies(path);
    return entry.name.toLowerCase() === "choreography.ts" || known.has(path) ? [path] : [];
  });
}

/**
 * Returns the files that {@link findChoreographies} finds in `folders` or, if there are none, every
 * source that declares a choreography.
 */
export function searchChoreographies(folders: readonly string[]): readonly string[] {
  const found = folders.flatMap(findChoreographies);
  return found.length > 0 ? found : folders.flatMap(declaringSources);
}

function foldersUnder(folder: string): readonly string[] {
  const inner = entriesOf(folder).filter(
    (entry) => entry.isDirectory() && !skippedFolders.has(entry.name),
  );
  return [folder, ...inner.flatMap(({ name }) => foldersUnder(join(folder, name)))];
}

/**
 * Returns the path and text of the files to generate for `source`: scripts, protocols, events and
 * the constants of expanded fragments.
 */
export function filesToGenerate(
  source: string,
  locals: Compilation["locals"],
): readonly (readonly [path: string, text: string])[] {
  const folder = resolve(source, "..", generatedFolder);
  const named = ({ global }: SourceChoreography, part: string): string =>
    join(folder, `${global.name}.${part}.ts`);
  const choreographies = new Set(locals.map(({ choreography }) => choreography));
  return [
    ...locals.map((local) => {
      const { name, roles } = local.choreography.global;
      const file = `${scriptFile(name, local.role, Object.keys(roles))}.ts`;
      return [join(folder, file), printScript(local)] as const;
    }),
    ...[...choreographies].flatMap((one) => {
      const events = printEvents(one);
      const beside = events === undefined ? [] : [[named(one, "events"), events] as const];
      const values = [...printValues(one)].map(
        ([file, text]) => [join(folder, `${file}.ts`), text] as const,
      );
      return [[named(one, "protocol"), printProtocol(one)] as const, ...beside, ...values];
    }),
  ];
}

function updateOutput(
  file: string,
  output: Output,
  { cwd, check }: GenerationRequest,
): GenerateOutcome {
  if (output.isOnDisk) return { path: relative(cwd, file), status: "current" };
  const outcome = workOn(output.source, () => updateFile(file, output.text, cwd, check));
  output.isOnDisk = !check;
  return outcome;
}

function updateFile(file: string, text: string, cwd: string, check: boolean): GenerateOutcome {
  const path = relative(cwd, file);
  return onDisk(path, () => {
    const wanted = withResolvableImports(file, text);
    const found = asInput(file, existsSync) ? readSource(file) : "";
    if (check) return { path, status: isSameProgram(found, wanted) ? "current" : "outdated" };
    // Rewriting a formatted file would undo the formatter's work, and wake every watcher.
    if (isSameText(found, wanted)) return { path, status: "current" };
    makeFolder(dirname(file));
    writeFileSync(file, wanted);
    noteOutput(file, wanted);
    return { path, status: "written" };
  });
}

/** Returns the unwanted generated files of `sources`, and those in `folders` whose source is gone. */
function strayFiles(
  sources: ReadonlySet<string>,
  folders: ReadonlySet<string>,
  wanted: ReadonlyMap<string, unknown>,
): readonly string[] {
  return [...new Set([...[...sources].map(dirname), ...folders])]
    .flatMap((folder) => generatedAmong(folder, (path) => !wanted.has(path)))
    .filter(
      ({ source }) => sources.has(source) || (folders.has(dirname(source)) && !existsSync(source)),
    )
    .map(({ path }) => path);
}

function removeStray(file: string, cwd: string, check: boolean): GenerateOutcome {
  const path = relative(cwd, file);
  if (check) return { path, status: "stray" };
  onDisk(path, () => rmSync(file, { force: true }));
  noteOutput(file, undefined);
  return { path, status: "removed" };
}
