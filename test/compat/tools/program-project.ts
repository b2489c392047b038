/** A temporary project in which a release's programs are compiled and run against the build of the working directory. */
import { execFile, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";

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

/** This lesson has a tsconfig.json of its own, without `exactOptionalPropertyTypes`. */
const NOTES = "programs/examples/15-notes";
const CONFIGS: Readonly<Record<string, object>> = {
  "tsconfig.json": { compilerOptions, exclude: [NOTES] },
  "tsconfig.notes.json": {
    compilerOptions: { ...compilerOptions, exactOptionalPropertyTypes: false },
    include: [NOTES],
  },
};

interface CompilerError {
  /** The path within the project. */
  readonly file: string;
  readonly line: number;
  /** The first line of the message, with its code. */
  readonly text: string;
}

/** A program that ends by itself. */
export interface ProgramRun {
  readonly file: string;
  /** What the manual says that it prints. */
  readonly output?: string;
}

export interface ProgramProject {
  readonly folder: string;
  readonly compile: () => readonly CompilerError[];
  /** Resolves with the standard output, and rejects if the command fails. So does `run`. */
  readonly aura: (...args: readonly string[]) => Promise<string>;
  readonly run: (file: string) => Promise<string>;
  readonly remove: () => void;
}

export function programProject(): ProgramProject {
  const outer = mkdtempSync(join(tmpdir(), "aura-programs-"));
  const folder = join(outer, "project");
  mkdirSync(join(folder, "node_modules"), { recursive: true });
  symlinkSync(resolve("node_modules"), join(outer, "node_modules"));
  symlinkSync(resolve("."), join(folder, "node_modules", "aura-choreography"));
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  for (const [name, config] of Object.entries(CONFIGS))
    writeFileSync(join(folder, name), JSON.stringify(config));
  return {
    folder,
    compile: () => Object.keys(CONFIGS).flatMap((config) => errorsIn(folder, config)),
    aura: (...args) => node(folder, [resolve("aura.js"), ...args]),
    run: (file) => node(join(folder, dirname(file)), ["--import", "tsx", basename(file)]),
    remove: () => rmSync(outer, { recursive: true, force: true }),
  };
}

async function node(cwd: string, args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, args, { cwd, timeout: 300_000 })).stdout;
}

function errorsIn(folder: string, config: string): readonly CompilerError[] {
  const command = [
    resolve("node_modules/typescript/bin/tsc"),
    "--project",
    config,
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
