/**
 * `aura check`: checks TypeScript choreographies and Scribble global protocols against the AURA
 * rules.
 */
import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { Option } from "commander";
import type { Project } from "ts-morph";
import { leaksIn } from "../../codegen/check/leaks.ts";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { compile, compileScribble, openProject } from "../../codegen/compile.ts";
import {
  extensionProblem,
  filesToGenerate,
  findChoreographies,
  isScribble,
  noChoreography,
  noneFound,
} from "../../codegen/generate.ts";
import { messageOf, problemLines, withFiles } from "../../codegen/problem.ts";
import type { SourceProblem } from "../../codegen/problem.ts";
import { roleModulesOf } from "../../codegen/role-modules.ts";
import type { OnFile } from "../../codegen/generate.ts";
import { declaringSources } from "../../codegen/project/search.ts";
import { Inputs, asInput } from "../../codegen/files/inputs.ts";
import { explainedFileError, lookUp, readText } from "../../codegen/files/text-file.ts";
import { warningsIn } from "../../codegen/check/warnings.ts";
import { errorMessage } from "../../dsl/support/built-ins.ts";
import { secondsOf } from "../../dsl/model/duration.ts";
import { allSteps } from "../../dsl/model/global.ts";
import type { Steps } from "../../dsl/model/global.ts";
import { isUnbounded, lengthOf } from "../../dsl/model/length.ts";
import { Sources, followSources } from "../terminal/watch-folder.ts";
import { withFileProgress } from "../terminal/progress.ts";

const formats = ["text", "json", "tsc"] as const;

interface CheckOptions {
  readonly format: (typeof formats)[number];
  readonly json?: boolean;
  readonly watch?: boolean;
}

export const addCheck: AddCommand = (program, host, exit) => {
  program
    .command("check")
    .argument("[files...]", "files, or folders to search (default: this folder)")
    .addOption(new Option("--format <format>", "output format").choices(formats).default("text"))
    .option("--json", "print one JSON array: short for --format json")
    .option("--watch", "check again after each change, until you press Ctrl+C")
    .action((files: readonly string[], { format: named, json, watch }: CheckOptions) => {
      const format = json === true ? "json" : named;
      if (watch === true) return keepChecking(files, format, host);
      const reports = withFileProgress(host, (onFile) => checkFiles(files, host.cwd, onFile));
      for (const line of formatReports(reports, format)) host.out(line);
      warn(reports, host);
      if (reports.length === 0) throw noneFound("check");
      if (reports.some(({ problems }) => problems.length > 0)) exit(1);
      if (reports.some(({ problems }) => problems.some(({ code }) => code === unreadableCode)))
        exit(2);
      return undefined;
    });
};

/** Checks now and after each change, until the user presses Ctrl+C. */
async function keepChecking(
  files: readonly string[],
  format: CheckOptions["format"],
  host: CommandHost,
): Promise<void> {
  const sources = new Sources([host.cwd, ...files.map((file) => resolve(host.cwd, file))]);
  const check = (onFile?: OnFile): readonly FileReport[] => {
    sources.inputs = new Inputs();
    return sources.inputs.record(() => checkFiles(files, host.cwd, onFile));
  };
  const print = (run: () => readonly FileReport[]): void => {
    try {
      const reports = run();
      for (const line of formatReports(reports, format)) host.out(line);
      warn(reports, host);
    } catch (error) {
      // Another tool may be replacing a file. Its next change starts another check.
      host.error(errorMessage(explainedFileError(error, host.cwd)));
    }
  };
  print(() => withFileProgress(host, check));
  const following = followSources(sources, () => {
    host.out(checkingLine);
    print(check);
    host.out(watchingLine);
  });
  // Announce watching only once Ctrl+C is handled.
  host.out(watchingLine);
  await following;
}

/** Prints warnings on stderr, so that stdout stays machine-readable in every format. */
function warn(reports: readonly FileReport[], host: CommandHost): void {
  for (const warning of new Set(reports.flatMap(({ warnings = [] }) => warnings)))
    host.error(`warning: ${warning}`);
}

/**
 * In watch mode, an editor's problem matcher uses these two lines to find the start and end of each
 * check's output.
 */
const checkingLine = "Checking again";
const watchingLine = "Watching for changes";

/** The result of checking one file. */
interface FileReport {
  /** The file's path as the user gave it. */
  readonly file: string;
  readonly problems: readonly SourceProblem[];
  /**
   * The file's choreographies, each with its maximum duration in epochs. Empty if the file has
   * problems.
   */
  readonly lengths: readonly ChoreographyLength[];
  readonly warnings?: readonly string[];
}

interface ChoreographyLength {
  readonly name: string;
  readonly endsWithin: string;
  /**
   * True if the choreography states timeouts as durations such as "5m", so its length is also
   * printed in time units.
   */
  readonly hasDurations: boolean;
}

/**
 * Checks each file independently: a problem in one does not stop the others from being checked.
 * @param files files, and folders to search. If empty, `cwd` is searched
 */
export function checkFiles(
  files: readonly string[],
  cwd: string,
  onFile?: OnFile,
): readonly FileReport[] {
  const named = expandFiles(files, cwd);
  const project = openProject();
  // Add all files up front, because each file added later makes the compiler rebuild its program.
  for (const path of named.keys())
    if (extensionProblem(path) === undefined && typeof readText(path) === "string")
      project.addSourceFileAtPathIfExists(path);
  // A file found by searching a folder may use the DSL without declaring a choreography. That is an
  // error only for a file named explicitly.
  const explicitPaths = new Set(files.map((file) => resolve(cwd, file)));
  const seenScriptKeys = new Set<string>();
  return [...named].flatMap(([path, file], done) => {
    onFile?.(done, named.size);
    const nameOf = (each: string) => named.get(each) ?? relative(cwd, each);
    const { problems, ...rest } = checkFile(path, project, seenScriptKeys, nameOf);
    if (!explicitPaths.has(path) && problems.some(({ code }) => code === noChoreographyCode))
      return [];
    return [{ file, ...rest, problems: problems.map((problem) => withFiles(problem, nameOf)) }];
  });
}

/**
 * Expands folders into the choreography files inside them, and maps each absolute path to the name
 * to print for it.
 */
function expandFiles(files: readonly string[], cwd: string): ReadonlyMap<string, string> {
  const named = new Map<string, string>();
  const add = (path: string, name: string) => named.set(path, named.get(path) ?? name);
  const folders: string[] = [];
  const addFolder = (folder: string) => {
    folders.push(folder);
    for (const path of findChoreographies(folder)) add(path, relative(cwd, path));
  };
  if (files.length === 0) addFolder(cwd);
  for (const file of files) {
    const path = resolve(cwd, file);
    // A path that is not a folder is treated as a file. If it cannot be read, its report says why.
    if (existsSync(`${path}/`) && lookUp(file, cwd) === "folder") addFolder(path);
    else add(path, file);
  }
  if (named.size === 0)
    for (const path of folders.flatMap(declaringSources)) add(path, relative(cwd, path));
  return named;
}

/** The diagnostic codes for a file that cannot be read, and for one without a choreography. */
const unreadableCode = "AURA1804";
const noChoreographyCode = "AURA1805";

/**
 * Compiles one TypeScript or Scribble file, and returns its problems, or else its choreographies'
 * durations and warnings.
 * @param seenScriptKeys identifies the script paths of the choreographies checked so far, so that a
 * clash between files is reported. This call adds to it
 */
function checkFile(
  path: string,
  project: Project,
  seenScriptKeys: Set<string>,
  nameOf: (path: string) => string,
): Omit<FileReport, "file"> {
  const places = [{ file: path, line: 1, column: 1 }] as const;
  const text = asInput(path, readText);
  const rejectedWith = (problems: readonly SourceProblem[]) => ({ problems, lengths: [] });
  if (typeof text !== "string") return rejectedWith([{ code: unreadableCode, ...text, places }]);
  // Scribble has no timeouts, so no durations are reported.
  if (isScribble(path)) return rejectedWith(compileScribble(text, path).problems);
  const misnamed = extensionProblem(path);
  if (misnamed !== undefined) return rejectedWith([{ code: unreadableCode, ...misnamed, places }]);
  const { choreographies, locals, problems } = compile(
    project.addSourceFileAtPath(path),
    seenScriptKeys,
  );
  if (problems.length > 0) return rejectedWith(problems);
  if (choreographies.length > 0) {
    const lengths = choreographies.map(({ global }) => ({
      name: global.name,
      endsWithin: lengthOf(global),
      hasDurations: usesDurations(global.steps),
    }));
    const generated = new Map([...filesToGenerate(path, locals), ...roleModulesOf(locals)]);
    const leaks = leaksIn(locals, generated, nameOf);
    if (leaks.errors.length > 0) return rejectedWith(leaks.errors.map(({ problem }) => problem));
    return {
      problems,
      lengths,
      warnings: [...warningsIn(choreographies, nameOf), ...leaks.warnings],
    };
  }
  const { todo } = noChoreography(path);
  return rejectedWith([
    { code: noChoreographyCode, what: "the file holds no choreography", todo, places },
  ]);
}

/** Formats the reports as plain text, as JSON, or in the style of `tsc` diagnostics. */
function formatReports(
  reports: readonly FileReport[],
  format: CheckOptions["format"],
): readonly string[] {
  switch (format) {
    case "text":
      return reports.flatMap(({ file, problems, lengths }) =>
        problems.length > 0
          ? problems.flatMap(problemLines)
          : [`${file} is accepted.`, ...lengths.map(lengthLine)],
      );
    case "json":
      return [JSON.stringify(reports.map(asJson), undefined, 2)];
    case "tsc":
      return reports.flatMap(({ problems }) =>
        problems.map((problem) => {
          const [{ file, line, column }] = problem.places;
          return `${file}(${line},${column}): error ${problem.code}: ${messageOf(problem)}`;
        }),
      );
  }
}

function lengthLine({ name, endsWithin, hasDurations }: ChoreographyLength): string {
  if (isUnbounded(endsWithin)) return `  ${name} can run until it is cancelled.`;
  const seconds = Number(endsWithin);
  const time = hasDurations && seconds >= 60 ? ` (${inUnits(seconds)} at one second each)` : "";
  return `  ${name} ends within ${endsWithin} epoch${endsWithin === "1" ? "" : "s"}${time}.`;
}

/** Formats a number of seconds like `1d 2h 30s`. */
function inUnits(seconds: number): string {
  const counts = {
    d: seconds / 86_400,
    h: (seconds / 3600) % 24,
    m: (seconds / 60) % 60,
    s: seconds % 60,
  };
  return Object.entries(counts)
    .flatMap(([unit, count]) => (count >= 1 ? `${Math.floor(count)}${unit}` : []))
    .join(" ");
}

function usesDurations(steps: Steps<unknown>): boolean {
  return allSteps(steps).some((step) => {
    if ("callee" in step) return usesDurations(step.callee.steps);
    const wait = step.verb === "wait" ? step.epochs : "within" in step && step.within;
    return secondsOf(wait) !== undefined;
  });
}

function asJson({ file, problems, lengths, warnings = [] }: FileReport) {
  return {
    file,
    accepted: problems.length === 0,
    choreographies:
      lengths.length > 0
        ? lengths.map(({ name, endsWithin }) => ({
            name,
            endsWithin: isUnbounded(endsWithin) ? null : endsWithin,
          }))
        : undefined,
    diagnostics: problems.map((problem) => {
      const { code, role, step, places } = problem;
      return { code, message: messageOf(problem), role, step, places };
    }),
    // Warnings are kept apart from `diagnostics`, because any diagnostic means that the file is
    // rejected.
    warnings: warnings.length > 0 ? warnings : undefined,
  };
}
