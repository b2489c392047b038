/**
 * The compiler's pipeline for one source file: read its choreographies, check them, and project
 * them onto their roles.
 */
import { posix } from "node:path";
import { Project, ts } from "ts-morph";
import type { SourceFile } from "ts-morph";
import type { DiagnosticCode } from "../dsl/check/diagnostics.ts";
import { ProtocolError } from "../dsl/index.ts";
import { checkActions } from "./check/actions.ts";
import { checkDeviceState } from "./check/checkpoints.ts";
import { checkBranchValues } from "./check/branch-values.ts";
import { checkKeyReads } from "./check/keys.ts";
import { checkOperations } from "./check/operations.ts";
import { checkSealing } from "./check/sealing.ts";
import { refusalsIn } from "./check/refusals.ts";
import { checkSecrets } from "./check/secrets.ts";
import { checkIterationReads } from "./check/iteration-counts.ts";
import { checkUndeclaredLast } from "./check/undeclared-last.ts";
import { checkChoreography, readErrorToProblem } from "./problem.ts";
import type { SourceProblem } from "./problem.ts";
import { readChoreographies } from "./read/choreography.ts";
import type { SourceChoreography } from "./read/choreography.ts";
import { languageOf } from "./read/modules.ts";
import type { ProjectedRole } from "./read/source.ts";
import { attempt } from "./read/steps.ts";
import { leftFactoredChoice } from "./scribble/beginnings.ts";
import { parseScribble } from "./scribble/parse.ts";
import { readScribble } from "./scribble/read-scribble.ts";
import { compilerHost } from "./files/compiler-host.ts";
import { readSource } from "./files/text-file.ts";
import { refuseClashes } from "./write/imports.ts";

/** The result of compiling one source file. */
export interface Compilation {
  /** The choreographies that could be read, including those that break rules. */
  readonly choreographies: readonly SourceChoreography[];
  /** The projection of each role of each choreography. Empty if there is a problem that no allow comment can lift. */
  readonly locals: readonly ProjectedRole<SourceChoreography>[];
  readonly problems: readonly SourceProblem[];
}

/**
 * Returns an empty ts-morph project that resolves no imports or libraries, since the generator only
 * parses source.
 */
export function openProject(): Project {
  const project = new Project({
    compilerOptions: {
      noLib: true,
      noResolve: true,
      allowImportingTsExtensions: true,
      allowJs: true,
    },
    skipAddingFilesFromTsConfig: true,
    skipFileDependencyResolution: true,
  });
  const disk = project.getFileSystem();
  const readUtf8 = disk.readFileSync.bind(disk);
  // ts-morph recognises a missing file by the error of its own reader.
  disk.readFileSync = (path) => (compilerHost.fileExists(path) ? readSource(path) : readUtf8(path));
  return project;
}

/**
 * Compiles the choreographies of `file`, without running it. Errors in the source are returned as
 * `problems`.
 * @param taken the `scriptsKey` of each choreography compiled so far, to detect two with one name.
 * The keys of this file are added to it.
 */
export function compile(file: SourceFile, taken: Set<string> = new Set()): Compilation {
  const path = file.getFilePath();
  const asProblems = (code: DiagnosticCode, errors: readonly ProtocolError[]) =>
    errors.map((error) => readErrorToProblem(code, error, path));
  const syntax = asProblems("AURA1801", syntaxErrors(file));
  if (syntax.length > 0) return { choreographies: [], locals: [], problems: syntax };

  const readErrors: ProtocolError[] = [];
  const choreographies = readChoreographies(file, readErrors);
  const checked = choreographies.map((each) => {
    const { problems: ruleViolations, locals } = checkChoreography(each);
    const checkUserCode = () => [
      ...checkActions(each, file),
      ...locals.flatMap(checkIterationReads),
      ...checkBranchValues(each, locals),
      ...checkUndeclaredLast(each),
      ...checkDeviceState(each),
      ...checkOperations(each),
      ...checkPrivacy(each),
      ...checkKeyReads(each),
    ];
    return { problems: ruleViolations.length > 0 ? ruleViolations : checkUserCode(), locals };
  });
  const problems = [
    ...asProblems("AURA1802", readErrors),
    ...checked.flatMap((each) => each.problems),
    ...asProblems("AURA1803", duplicateNameErrors(choreographies, taken)),
  ];
  if (problems.length > 0) return { choreographies, locals: [], problems };

  const clashes: ProtocolError[] = [];
  for (const { locals } of checked) attempt(clashes, () => locals.forEach(refuseClashes));
  if (clashes.length > 0)
    return { choreographies, locals: [], problems: asProblems("AURA1802", clashes) };
  const locals = checked.flatMap((each) => each.locals);
  return { choreographies, locals, problems: refusalsIn(choreographies) };
}

/** A secret has only one of the two fixes that a message with a bystander has, so it is reported first. */
function checkPrivacy(choreography: SourceChoreography): readonly SourceProblem[] {
  const secrets = checkSecrets(choreography);
  return secrets.length > 0 ? secrets : checkSealing(choreography);
}

/** Reads and checks the choreographies of a Scribble file, or only the one named `protocol`. */
export function compileScribble(text: string, file: string, protocol?: string) {
  const readErrors: ProtocolError[] = [];
  const choreographies = attempt(readErrors, () => readScribble(text, file, protocol)) ?? [];
  const problems = [
    ...readErrors.map((error) => readErrorToProblem("AURA1806", error, file)),
    ...choreographies.flatMap((each) => checkChoreography(each).problems),
  ];
  return {
    choreographies,
    problems: problems.map((problem) => withScribbleAdvice(problem, text, file)),
  };
}

/**
 * For branches that start with the same message (AURA1018), rewrites the advice to show the
 * left-factored choice in Scribble syntax.
 */
function withScribbleAdvice(problem: SourceProblem, text: string, file: string): SourceProblem {
  if (problem.code !== "AURA1018") return problem;
  const better = leftFactoredChoice(parseScribble(text, file), problem.places[0]);
  if (better === undefined) return problem;
  return { ...problem, todo: `Write what they have in common once: '${better}'` };
}

/** Returns the syntax errors of `file`, if it holds choreographies. */
function syntaxErrors(file: SourceFile): readonly ProtocolError[] {
  if (languageOf(file) === undefined) return [];
  const { compilerObject } = file.getProject().getProgram();
  return compilerObject.getSyntacticDiagnostics(file.compilerNode).map(({ start, messageText }) => {
    const what = ts.flattenDiagnosticMessageText(messageText, " ").replace(/\.$/, "");
    const source = { file: file.getFilePath(), ...file.getLineAndColumnAtPos(start) };
    const todo = "Correct the syntax error";
    return new ProtocolError({ code: "NotProjectable", what, todo, where: { source } });
  });
}

/**
 * Returns a key that is equal for two choreographies if their scripts would have the same paths,
 * ignoring case.
 */
export function scriptsKey({ file, global }: SourceChoreography): string {
  return posix.join(posix.dirname(file), global.name.toLowerCase());
}

/**
 * Returns an error for each choreography whose scripts would overwrite another's, and adds the keys
 * of the remaining ones to `taken`.
 */
function duplicateNameErrors(
  choreographies: readonly SourceChoreography[],
  taken: Set<string>,
): readonly ProtocolError[] {
  return choreographies.flatMap((choreography) => {
    const { global, headerPlace } = choreography;
    const name = global.name;
    const scripts = scriptsKey(choreography);
    if (!taken.has(scripts)) {
      taken.add(scripts);
      return [];
    }
    const what = `two choreographies of this folder are named '${name}'`;
    const todo =
      "Rename one: the scripts' file names come from it, and some file systems ignore case";
    const where = { protocol: name, source: headerPlace };
    return [new ProtocolError({ code: "NotProjectable", what, todo, where })];
  });
}
