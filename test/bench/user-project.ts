/** Projects that are compiled as a user's are: against the package's built declarations. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { compilers } from "./type-cost.ts";
import type { CompilerVersion } from "./type-cost.ts";

/** Without the `outDir` of this package's own options, its name leads to dist/ and not to the sources. */
const compilerOptions = {
  strict: true,
  target: "es2023",
  module: "nodenext",
  skipLibCheck: true,
  types: ["node"],
  noEmit: true,
};

/** After this time a compiler is stopped, because one that takes exponential time would never end. */
const PATIENCE_MS = 150_000;

/** Calls `run` with a folder for projects, and removes it. It is inside this package, so that the package's name resolves. */
export async function inUserFolder<T>(run: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(process.cwd(), ".bench-user-"));
  try {
    return await run(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** Creates the folder `project` with its `tsconfig.json`. */
export function writeUserProject(project: string): void {
  mkdirSync(project, { recursive: true });
  writeFileSync(join(project, "tsconfig.json"), JSON.stringify({ compilerOptions }));
}

/** Compiles `project`, which must have no errors, and returns the compiler's CPU time in seconds. */
export async function compileAsUser(
  version: CompilerVersion,
  project: string,
  flags: readonly string[] = [],
): Promise<number> {
  const tsc = join("node_modules", compilers[version], "bin", "tsc");
  const single = version === "7.0" ? ["--singleThreaded"] : [];
  const command = [process.execPath, tsc, "-p", project, "--pretty", "false", ...single, ...flags];
  // The shell's `times` ends with the CPU time of its descendants. TypeScript 7.0's launcher starts
  // a native program, so the compiler gets a process group that can be stopped as a whole.
  const shell = spawn("sh", ["-c", '"$@" && times', "sh", ...command], {
    detached: true,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const timer = setTimeout(() => {
    if (shell.pid !== undefined) process.kill(-shell.pid, "SIGKILL");
  }, PATIENCE_MS);
  const [output] = await Promise.all([text(shell.stdout), once(shell, "close")]);
  clearTimeout(timer);
  if (shell.exitCode !== 0)
    throw new Error(
      `${project} ${shell.exitCode === null ? "takes too long" : "is wrong"}:\n${output}`,
    );
  return [...output.matchAll(/(\d+)m([\d.]+)s/g)]
    .slice(-2)
    .reduce((total, [, minutes, seconds]) => total + 60 * Number(minutes) + Number(seconds), 0);
}
