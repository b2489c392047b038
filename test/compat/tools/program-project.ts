/** A temporary project in which released programs are compiled against a build of the package. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";

/** One configuration for Node's programs and for pages, so that a single run of the compiler checks them all. */
const compilerOptions = {
  target: "es2023",
  lib: ["es2023", "dom", "dom.iterable"],
  module: "preserve",
  moduleDetection: "force",
  jsx: "react-jsx",
  types: ["node", "vite/client"],
  strict: true,
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  verbatimModuleSyntax: true,
  allowImportingTsExtensions: true,
  skipLibCheck: true,
  noEmit: true,
};

export interface CompilerError {
  /** The path within the project. */
  readonly file: string;
  readonly line: number;
  /** The first line of the message, with its code. */
  readonly text: string;
}

export interface ProgramProject {
  readonly folder: string;
  readonly compile: () => readonly CompilerError[];
  readonly remove: () => void;
}

/** @param build the folder of a built checkout. All other packages are those of the working directory. */
export function programProject(build: string): ProgramProject {
  const outer = mkdtempSync(join(tmpdir(), "aura-programs-"));
  const folder = join(outer, "project");
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(resolve("node_modules"), join(outer, "node_modules"));
  symlinkSync(resolve(build), join(folder, "node_modules", "aura-choreography"));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  writeFileSync(join(folder, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  return {
    folder,
    compile: () => errorsIn(folder),
    remove: () => rmSync(outer, { recursive: true, force: true }),
  };
}

function errorsIn(folder: string): readonly CompilerError[] {
  const command = [
    resolve("node_modules/typescript/bin/tsc"),
    "--pretty",
    "false",
    "--checkers",
    "1",
  ];
  const { stdout, stderr, status } = spawnSync(process.execPath, command, {
    cwd: folder,
    encoding: "utf8",
    maxBuffer: 64 * 1024 * 1024,
  });
  const errors = [...stdout.matchAll(/^(\S.*?)\((\d+),\d+\): error (.*)$/gm)].map(
    ([, file = "", line, text = ""]) => ({ file, line: Number(line), text }),
  );
  if (status !== 0 && errors.length === 0)
    throw new Error(`The compiler failed: ${stdout}${stderr}`);
  return errors;
}
