/** Choreographies in, local scripts out: one file a role, in a folder beside the choreography. */
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { dirname, extname, join, relative, resolve, sep } from "node:path";
import type { SourceFile } from "ts-morph";
import { ProtocolError } from "../dsl/index.ts";
import { hasScripts, ownCallees } from "./project/callees.ts";
import { leakWarnings } from "./check/leaks.ts";
import { compile, openProject, scriptsKey } from "./compile.ts";
import type { Compilation } from "./compile.ts";
import { hasLegacyScripts } from "./digest/legacy.ts";
import {
  entriesOf,
  generatedIn,
  isHandWritten,
  orphansIn,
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
import { explainedFileError, lookUp, makeFolder, onDisk, readSource } from "./files/text-file.ts";
import { withResolvableImports } from "./project/turbopack.ts";
import { warningsIn } from "./check/warnings.ts";
import { isSameProgram, isSameText } from "./write/compare.ts";
import { printEvents } from "./write/events.ts";
import { printProtocol } from "./write/protocol.ts";
import { scriptFile } from "./files/script-names.ts";
import { printScript } from "./write/script.ts";
import { printValues } from "./write/values.ts";

export interface GenerateOptions {
  /** Files with choreographies; without any, those that {@link searchChoreographies} finds. */
  readonly files?: readonly string[];
  /** Folder that paths are relative to. */
  readonly cwd: string;
  /** Only compare: write nothing, and report what is not current. */
  readonly check?: boolean;
  /** @internal */
  readonly onFile?: OnFile | undefined;
}

/** Called before each source is compiled. */
export type OnFile = (done: number, all: number) => void;

/** What became of one generated file. */
export interface GenerateOutcome {
  /** Path relative to the folder. */
  readonly path: string;
  readonly status: "current" | "written" | "removed" | "outdated" | "stray";
}

export interface GenerateReport {
  readonly outcomes: readonly GenerateOutcome[];
  /** What cannot be read statically, and rules that are broken, each with its place. */
  readonly refused: readonly ProtocolError[];
  /** Risks that do not stop generation; absent if there are none. */
  readonly warnings?: readonly string[];
}

/**
 * Projects the choreographies of `options.files` and writes one local script a role beside each.
 * So it does for the user's choreographies that they call, if those have missing or stale scripts.
 * Nothing is written for a file in which anything is refused.
 *
 * @throws ProtocolError `InvalidInput` for a file that is not there, holds no choreography, or
 *   cannot be read or written
 */
export function generate(options: GenerateOptions): GenerateReport {
  const { files = [], cwd, check = false, onFile } = options;
  try {
    const isNamed = files.length > 0;
    const paths = existing(isNamed ? files : searchChoreographies([resolve(cwd)]), cwd);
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

interface Generating {
  readonly paths: readonly string[];
  /** Sources that are generated too, unless they are refused. */
  readonly optional?: readonly string[];
  /** Where to remove the scripts of sources that are gone. */
  readonly folders: readonly string[];
  /** The user named the paths, so each must hold a choreography. */
  readonly isNamed: boolean;
  readonly cwd: string;
  readonly check: boolean;
  readonly onFile?: OnFile | undefined;
}

export interface Generation {
  readonly outcomes: readonly GenerateOutcome[];
  readonly problems: readonly SourceProblem[];
  readonly warnings: readonly string[];
  readonly sources: readonly SourceFile[];
  readonly locals: Compilation["locals"];
}

/** A compiled source. */
interface Compiled extends Compilation {
  readonly path: string;
  readonly source: SourceFile;
}

/** A search by text also finds the source of a choreography inside a string. */
function isEmpty({ choreographies, problems }: Compilation): boolean {
  return choreographies.length === 0 && problems.length === 0;
}

function compiledOf(source: SourceFile, taken: Set<string>): Compiled {
  return { path: source.getFilePath(), source, ...compile(source, taken) };
}

/**
 * Compiles `paths`, and the other sources whose scripts are needed. A project that works must not fail for a file that
 * was not asked for, so only a callee without scripts can be refused or outdated.
 */
function compileAll(generating: Generating): readonly Compiled[] {
  const { paths, optional = [], isNamed, cwd, check, onFile } = generating;
  const project = openProject();
  const open = (path: string) =>
    onDisk(relative(cwd, path), () => project.addSourceFileAtPath(path));
  // All at once, for every file that is added later makes the compiler begin anew.
  const sources = paths.map(open);
  const others = check ? [] : optional.map(open);
  for (const source of [...sources, ...others]) ownModules(source);
  const taken = namesTakenBeside(paths);
  const compiled = [...new Set(sources)].map((source, done, all) => {
    onFile?.(done, all.length);
    return compiledOf(source, taken);
  });
  const empty = compiled.find(isEmpty);
  if (isNamed && empty !== undefined) throw noChoreography(relative(cwd, empty.path));
  const further = (source: SourceFile): Compiled => {
    const names = compiled.flatMap(({ choreographies }) => choreographies.map(scriptsKey));
    const beside = namesTakenBeside([resolve(source.getFilePath())]);
    return compiledOf(source, new Set([...beside, ...names]));
  };
  for (const other of others) compiled.push(...[further(other)].filter(needsWriting));
  // The map grows while it is walked.
  const seen = new Map(compiled.map((each) => [each.path, each]));
  for (const caller of seen.values()) {
    for (const callee of caller.problems.length > 0 ? [] : ownCallees(caller.choreographies)) {
      const found = seen.get(callee.file) ?? further(open(callee.file));
      seen.set(callee.file, found);
      if (compiled.includes(found)) continue;
      const isStale = !check && hasScripts(callee, [".ts"]) && needsWriting(found);
      if (isStale || !hasScripts(callee)) compiled.push(found);
    }
  }
  return compiled;
}

/** Whether scripts are missing or stale, and can be written. Those of version 0.1 stay, or their digest would change. */
function needsWriting({ path, locals, choreographies }: Compiled): boolean {
  const files = filesOf(path, locals);
  return (
    files.some(
      ([file, text]) =>
        !existsSync(file) || !isSameProgram(readSource(file), withResolvableImports(file, text)),
    ) &&
    !files.some(([file]) => isHandWritten(file)) &&
    !choreographies.some(hasLegacyScripts)
  );
}

export function generateAll(generating: Generating): Generation {
  const { folders, cwd, check } = generating;
  const compiled = compileAll(generating);
  const named = (path: string) => relative(cwd, path);
  const accepted = compiled.filter(({ problems }) => problems.length === 0);
  const roles = accepted.flatMap(({ locals }) => locals);
  const wanted = new Map([
    ...accepted.flatMap(({ path, locals }) => filesOf(path, locals)),
    ...roleModulesOf(roles, check),
  ]);
  if (!check) for (const path of wanted.keys()) refuseHandWritten(path, cwd);
  const failed = new Set(
    compiled.flatMap(({ path, problems }) => (problems.length > 0 ? resolve(path, "..") : [])),
  );
  const stale = new Set([
    ...accepted.flatMap(({ path }) => generatedFrom(resolve(path))),
    ...folders.filter((folder) => !failed.has(folder)).flatMap(orphansIn),
  ]);
  // First: where case is ignored, a stale file can be the very file that is written next.
  const removed = [...stale]
    .filter((path) => !wanted.has(path))
    .map((path) => removeStray(path, cwd, check));
  const warnings = [
    ...warningsIn(
      accepted.flatMap(({ choreographies }) => choreographies),
      named,
    ),
    ...leakWarnings(roles, wanted, named),
  ];
  return {
    outcomes: [
      ...[...wanted].map(([path, text]) => updateFile(path, text, cwd, check)),
      ...removed,
    ],
    problems: compiled.flatMap(({ problems }) => problems),
    warnings,
    sources: compiled.map(({ source }) => source),
    locals: roles,
  };
}

/** The protocol names that other files in the same folders use, in the form that `compile` takes. */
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

/** The error that `file`, which was asked for by name, holds nothing to work on. */
export function noChoreography(file: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `${file} holds no choreography`,
    todo: "Name a file with export const name = choreography(…) … .returns(…)",
  });
}

/** The error that `command` was to look for choreographies itself, and found none. */
export function noneFound(command: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: "no choreography was found outside tests, hidden folders and node_modules",
    todo: `Name the file that holds yours: aura ${command} poll.ts`,
  });
}

/** The paths of `files`, each of which must be there. */
export function existing(files: readonly string[], cwd: string): readonly string[] {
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

/** Why the compiler would not read a file of this name. */
export function extensionProblem(path: string): Pick<SourceProblem, "what" | "todo"> | undefined {
  if (/\.[cm]?[jt]sx?$/.test(path)) return undefined;
  if (isScribble(path))
    return { what: "this is a Scribble file", todo: "Convert it with aura import first" };
  return {
    what: `TypeScript does not read files with the extension '${extname(path)}'`,
    todo: "Name a file that ends in .ts, in lower case (or in .scr, for Scribble)",
  };
}

/** Every `choreography.ts` below `folder`, and every other file that scripts were generated of. */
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

/** What {@link findChoreographies} finds in `folders`; if that is nothing, every source that declares a choreography. */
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

/** The scripts of `locals` and their protocols, beside `source`. */
export function filesOf(
  source: string,
  locals: Compilation["locals"],
  format: 1 | 2 = 2,
): readonly (readonly [path: string, text: string])[] {
  const folder = resolve(source, "..", generatedFolder);
  const named = ({ global }: SourceChoreography, part: string): string =>
    join(folder, `${global.name}.${part}.ts`);
  const choreographies = new Set(locals.map(({ choreography }) => choreography));
  return [
    ...locals.map((local) => {
      const { name, roles } = local.choreography.global;
      const file = `${scriptFile(name, local.role, Object.keys(roles))}.ts`;
      return [join(folder, file), printScript(local, format)] as const;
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

function updateFile(file: string, text: string, cwd: string, check: boolean): GenerateOutcome {
  const path = relative(cwd, file);
  return onDisk(path, () => {
    const wanted = withResolvableImports(file, text);
    const found = existsSync(file) ? readSource(file) : "";
    if (check) {
      // Earlier versions wrote `.js` in Next.js projects too.
      const isCurrent = [...new Set([wanted, text])].some((each) => isSameProgram(found, each));
      return { path, status: isCurrent ? "current" : "outdated" };
    }
    // Rewriting a formatted file would undo the formatter's work, and wake every watcher.
    if (isSameText(found, wanted)) return { path, status: "current" };
    makeFolder(dirname(file));
    writeFileSync(file, wanted);
    return { path, status: "written" };
  });
}

export function generatedFrom(source: string): readonly string[] {
  return generatedIn(dirname(source)).flatMap((each) => (each.source === source ? each.path : []));
}

function removeStray(file: string, cwd: string, check: boolean): GenerateOutcome {
  const path = relative(cwd, file);
  if (check) return { path, status: "stray" };
  onDisk(path, () => rmSync(file));
  return { path, status: "removed" };
}
