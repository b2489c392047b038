/** Prepares the user's project so that the folder written by `aura new` compiles and runs. */
import { existsSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { ts } from "ts-morph";
import * as v from "valibot";
import type { CommandHost } from "../../codegen/command.ts";
import { onDisk, requireText } from "../../codegen/files/text-file.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";

const packageJsonShape = v.looseObject({
  type: v.optional(v.string()),
  scripts: v.optional(v.record(v.string(), v.string())),
});
type PackageJson = v.InferOutput<typeof packageJsonShape>;

const generateAndCompile = "aura generate && tsc";

/**
 * Reads the project's `package.json`, if it has one.
 * @throws ProtocolError `InvalidInput` if there is a `package.json` that cannot be read
 */
export function readPackageJson(cwd: string): PackageJson | undefined {
  if (!existsSync(join(cwd, "package.json"))) return undefined;
  const text = requireText("package.json", cwd);
  try {
    const packageJson: unknown = JSON.parse(text);
    v.assert(packageJsonShape, packageJson);
    return packageJson;
  } catch (cause) {
    const what = `package.json is invalid: ${cause instanceof Error ? cause.message : ""}`;
    throw new ProtocolError({ code: "InvalidInput", what, todo: "Correct it first", cause });
  }
}

/**
 * Adds missing configuration: a tsconfig.json, a `build` script, and a package.json that marks the
 * new folder as ES modules if the compiler options need that. Existing settings are never changed.
 * @returns lines that tell the user what to do next
 */
export function setUpProject(
  folder: string,
  packageJson: PackageJson | undefined,
  host: CommandHost,
): readonly string[] {
  const write = (file: string, value: object, note = ""): void => {
    const text = `${JSON.stringify(value, undefined, 2)}\n`;
    onDisk(file, () => writeFileSync(join(host.cwd, file), text));
    host.out(`written ${file}${note}`);
  };
  if (packageJson !== undefined && readConfig(host.cwd) === undefined) {
    const compilerOptions = {
      target: "es2023",
      module: "nodenext",
      rootDir: ".",
      outDir: "dist",
      strict: true,
      skipLibCheck: true,
    };
    write("tsconfig.json", { compilerOptions });
  }
  const config = readConfig(host.cwd);
  const advice: string[] = [];
  if (
    packageJson !== undefined &&
    packageJson.type !== "module" &&
    needsEsm(config?.options ?? {})
  ) {
    // A package.json in the new folder applies only to files in it, so it does not help if the
    // compiler writes to `outDir`.
    if (config?.options.outDir === undefined) {
      write(
        `${folder}/package.json`,
        { type: "module" },
        ": your tsconfig.json needs ES modules here",
      );
    } else {
      advice.push(
        'In a CommonJS project, set "module": "nodenext" and "verbatimModuleSyntax": false in tsconfig.json',
      );
    }
  }
  if (config !== undefined && emitsBesideSources(config.options)) {
    const needsType = packageJson?.type !== "module" && needsEsm(config.options);
    advice.push(
      `To keep .js files out of your sources, set "outDir": "dist" in tsconfig.json${needsType ? ' and "type": "module" in package.json' : ""}`,
    );
  }
  let build = packageJson?.scripts?.["build"];
  if (packageJson !== undefined && build === undefined) {
    build = generateAndCompile;
    const scripts = { ...packageJson.scripts, build };
    write("package.json", { ...packageJson, scripts }, `: npm run build is ${build}`);
  }
  const generates = build?.includes("aura generate") === true;
  if (!generates) {
    advice.push(
      'Start your build with "aura generate": the compiler does not detect every change to a protocol',
    );
  }
  return [...advice, nextStep(folder, generates ? "npm run build" : "npx tsc", config, host.cwd)];
}

function emitsBesideSources({ outDir, noEmit, emitDeclarationOnly }: ts.CompilerOptions): boolean {
  return outDir === undefined && noEmit !== true && emitDeclarationOnly !== true;
}

/**
 * Returns the advice on how to build and run the new folder's test and program under the project's
 * configuration.
 * @param compile the shell command that compiles the project
 */
function nextStep(
  folder: string,
  compile: string,
  config: ts.ParsedCommandLine | undefined,
  cwd: string,
): string {
  if (config?.options.noEmit === true) {
    return `Next: npx tsx ${folder}/test.ts and npx tsx ${folder}/main.ts`;
  }
  let output = folder;
  if (config !== undefined) {
    const main = config.fileNames.find((file) => relative(join(cwd, folder), file) === "main.ts");
    const { rootDir = cwd } = config.options;
    if (main === undefined || relative(rootDir, main).startsWith("..")) {
      return `Next: move ${folder} into the source folder of your tsconfig.json, ${compile}, then run its test.js and main.js`;
    }
    const [emitted = main] = ts.getOutputFileNames(config, main, false);
    output = relative(cwd, join(emitted, "..")) || ".";
  }
  return `Next: ${compile}, then node ${output}/test.js and node ${output}/main.js`;
}

/**
 * Returns true if a CommonJS file cannot import this package under these compiler options.
 * `tsc --init` sets one of them, `verbatimModuleSyntax`.
 */
function needsEsm({ verbatimModuleSyntax, module, noEmit }: ts.CompilerOptions): boolean {
  const isOldNode = module === ts.ModuleKind.Node16 || module === ts.ModuleKind.Node18;
  return isOldNode || (verbatimModuleSyntax === true && noEmit !== true);
}

function readConfig(cwd: string): ts.ParsedCommandLine | undefined {
  const file = ts.findConfigFile(cwd, existsSync);
  const host = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: (): void => undefined };
  const read = (path: string): ts.ParsedCommandLine | undefined =>
    ts.getParsedCommandLineOfConfigFile(path, {}, host);
  const config = file === undefined ? undefined : read(file);
  // Vite's tsconfig.json has no sources of its own. Its first project reference is the
  // application's configuration.
  const [reference] = config?.fileNames.length === 0 ? (config.projectReferences ?? []) : [];
  return (reference && read(ts.resolveProjectReferencePath(reference))) ?? config;
}
