/** Writes a self-contained copy of a protocol's current version, so that its sessions can finish after an upgrade. */
import { existsSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { posix, relative, resolve, sep } from "node:path";
import { isPassed } from "../../dsl/model/contract.ts";
import { allSteps, optionsIn } from "../../dsl/model/global.ts";
import type { Steps } from "../../dsl/model/global.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { optionsOfBuilds } from "../project/builds.ts";
import { compile, openProject } from "../compile.ts";
import { digestOf } from "../digest/digest.ts";
import { resolveSourceFiles, generate, noChoreography } from "../generate.ts";
import { generatedIn } from "../project/generated-files.ts";
import { errorOf, withFiles } from "../problem.ts";
import { frozenManifest } from "../project/project-files.ts";
import { Resolver } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { moduleExtension } from "../read/extension.ts";
import { generatedFolder } from "../read/source.ts";
import { roleProtocolFile } from "../files/script-names.ts";
import { makeFolder, onDisk } from "../files/text-file.ts";
import { withResolvableImports } from "../project/turbopack.ts";
import { Copies } from "./copy.ts";
import { javaScriptToConvert, isJavaScript } from "./javascript.ts";
import { isWithin, sourcesFrom } from "./sources.ts";
import type { Source } from "./sources.ts";

interface FreezeOptions {
  readonly file: string;
  readonly version: string;
  /**
   * Files and folders that are not copied. The frozen version imports them from their current
   * place.
   */
  readonly share: readonly string[];
  readonly cwd: string;
}

/** The result of `freeze`. Its paths are relative to the working directory. */
interface Frozen {
  /** The module that exports the frozen protocols. */
  readonly entry: string;
  readonly copied: readonly string[];
  readonly warnings: readonly string[];
  /**
   * True if roles pass some of their actions at run time. Those actions are in the application, so
   * they are not frozen.
   */
  readonly isContract: boolean;
}

/**
 * Copies the protocols of `file`, and the user code that they import, to `frozen/NAME.VERSION`
 * beside it. The scripts of the choreographies that they call must be current too.
 * @throws ProtocolError if the version exists, the scripts are not current, or the copy could behave differently
 */
export function freeze({ file, version, share, cwd: workingFolder }: FreezeOptions): Frozen {
  requireVersionName(version);
  const cwd = realpathSync(workingFolder);
  const displayPath = (path: string): string => relative(cwd, path);
  const real = (path: string): string =>
    onDisk(path, () => realpathSync(resolve(cwd, path)).replaceAll(sep, "/"));
  const [path = ""] = resolveSourceFiles([file], cwd).map(real);
  const choreographies = currentChoreographies(path, cwd);
  const sourceFolder = posix.dirname(path);
  const folder = posix.join(sourceFolder, "frozen", `${choreographies[0]?.global.name}.${version}`);
  if (existsSync(folder)) {
    throw invalid(
      `${displayPath(folder)} already exists`,
      "Choose another name, or delete that folder if no session uses it",
    );
  }
  const shared = share.map(real);
  const isShared = (each: string): boolean => shared.some((place) => isWithin(place, each));
  const entries = choreographies.map(({ global }) =>
    posix.join(sourceFolder, generatedFolder, `${global.name}.protocol.ts`),
  );
  const wronglyShared = [
    path,
    ...entries,
    ...choreographies.flatMap((each) => digestOf(each).files),
  ].find(isShared);
  if (wronglyShared !== undefined) {
    throw invalid(
      `${displayPath(wronglyShared)} cannot be shared, because the digest covers code in it`,
      "Move the part to share into its own module",
    );
  }
  const resolver = new Resolver();
  const roleProtocols = choreographies.flatMap(existingRoleProtocolFiles);
  const sources = sourcesFrom([...entries, ...roleProtocols], resolver, isShared);
  for (const callee of choreographyFilesOf(sources))
    if (callee !== path) currentChoreographies(callee, cwd);
  const entry = posix.join(folder, "index.ts");
  for (const source of sources) requireResolvableImports(source, entry, resolver, displayPath);
  // `tsc` would leave copied JavaScript out of an `outDir`, so such a project gets it as
  // TypeScript.
  const hasOutDir = optionsOfBuilds(path).some(({ outDir }) => outDir !== undefined);
  const toConvert = hasOutDir ? javaScriptToConvert(sources) : [];
  const copies = new Copies(sources, posix.join(folder, "src"), moduleExtension(path), toConvert);
  const exportOf = (each: string) =>
    `export * from ${JSON.stringify(copies.specifier(entry, each))};\n`;
  const manifest = `${JSON.stringify({ source: posix.relative(folder, path), version }, null, 2)}\n`;
  const files = new Map([
    [posix.join(folder, frozenManifest), manifest],
    [entry, entries.map(exportOf).join("")],
    ...roleProtocols.map(
      (each) => [posix.join(folder, posix.basename(each)), exportOf(each)] as const,
    ),
    ...copies.files(),
  ]);
  onDisk(displayPath(folder), () => writeAtomically(folder, files));
  return {
    entry: displayPath(entry),
    copied: sources.map((each) => displayPath(each.path)).sort(),
    isContract: choreographies.some(({ global }) => hasPassedAction(global.steps)),
    warnings: sources.flatMap((each) =>
      warningsOf(each, toConvert.includes(each)).map(
        (text) => `${displayPath(each.path)} ${text}.`,
      ),
    ),
  };
}

function requireVersionName(version: string): void {
  if (!/^\w[\w.-]*$/.test(version)) {
    throw invalid(
      `'${version}' cannot name a version`,
      "Use letters, digits, '.', '-' and '_', as in v1",
    );
  }
}

/**
 * Returns the paths of the generated modules that export a choreography's protocol with only one
 * role's code.
 */
function existingRoleProtocolFiles({
  file,
  global: { name, roles },
}: SourceChoreography): readonly string[] {
  return Object.keys(roles)
    .map((role, _, all) => `${roleProtocolFile(name, role, all)}.ts`)
    .map((each) => posix.join(file, "..", generatedFolder, each))
    .filter((path) => existsSync(path));
}

/**
 * Returns whether any step, also in a callee, leaves its function for the role to pass at run time.
 */
function hasPassedAction(steps: Steps<unknown>): boolean {
  return allSteps(steps).some(
    (step) =>
      optionsIn(step).some(isPassed) || ("callee" in step && hasPassedAction(step.callee.steps)),
  );
}

/**
 * Returns the choreographies of `path`, and throws if their scripts are stale. Stale scripts would
 * freeze new code under an old digest (version hash).
 */
function currentChoreographies(path: string, cwd: string): readonly SourceChoreography[] {
  const file = relative(cwd, path);
  const {
    choreographies,
    problems: [problem],
  } = compile(onDisk(file, () => openProject().addSourceFileAtPath(path)));
  if (problem !== undefined) throw errorOf(withFiles(problem, (each) => relative(cwd, each)));
  if (choreographies.length === 0) throw noChoreography(file);
  const { outcomes, refused } = generate({ files: [file], cwd, check: true });
  if (refused[0] !== undefined) throw refused[0];
  if (outcomes.every(({ status }) => status !== "outdated")) return choreographies;
  throw invalid(
    `the scripts of ${file} are not current`,
    `To freeze a deployed version, restore its sources first; to freeze these sources, run aura generate ${file}`,
  );
}

/** Returns the source files of the choreographies whose scripts are among `sources`. */
function choreographyFilesOf(sources: readonly Source[]): ReadonlySet<string> {
  const paths = new Set(sources.map(({ path }) => resolve(path)));
  const folders = new Set([...paths].map((path) => resolve(path, "../..")));
  return new Set(
    [...folders]
      .flatMap(generatedIn)
      .flatMap(({ path, source }) => (paths.has(path) ? source : [])),
  );
}

/**
 * Throws if a relative import of `source` does not exist, or if a package that it imports cannot be
 * resolved from the frozen `entry`.
 */
function requireResolvableImports(
  source: Source,
  entry: string,
  resolver: Resolver,
  displayPath: (path: string) => string,
): void {
  for (const {
    specifier: { text },
    target,
  } of source.imports) {
    const imports = `${displayPath(source.path)} imports "${text}"`;
    if (text.startsWith(".")) {
      if (target.kind !== "missing" || existsSync(posix.join(source.path, "..", text))) continue;
      throw invalid(
        `${imports}, which does not exist`,
        "Correct the import, or run aura generate if it is a script",
      );
    }
    if (target.kind === "library" && resolver.resolve(text, entry).kind === "missing") {
      throw invalid(
        `${imports}, which its copy could not resolve`,
        "Install it in the package that holds the choreography",
      );
    }
  }
}

function warningsOf(
  { path, usesLocation, imports }: Source,
  isConverted: boolean,
): readonly string[] {
  return [
    ...(usesLocation
      ? ["may find files by its own location, which differs for its copy; consider --share"]
      : []),
    ...(isJavaScript(path) && !isConverted
      ? [
          "is JavaScript: unless you bundle, your build must include its copy, as tsc does with allowJs",
        ]
      : []),
    ...imports.flatMap(({ target }) =>
      target.kind === "missing"
        ? `imports "${target.name}", which was not resolved and is not frozen`
        : [],
    ),
  ];
}

function writeAtomically(folder: string, files: ReadonlyMap<string, string>): void {
  const partial = `${folder}~`;
  rmSync(partial, { recursive: true, force: true });
  for (const [path, text] of files) {
    const place = posix.join(partial, posix.relative(folder, path));
    makeFolder(posix.dirname(place));
    writeFileSync(place, withResolvableImports(path, text));
  }
  renameSync(partial, folder);
}

function invalid(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
