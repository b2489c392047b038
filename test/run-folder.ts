/** A temporary folder that all workers of one run share, for files that are slow to make. */
import { existsSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Vitest's global setup. Workers and their child processes inherit the environment. */
export function setup(): () => void {
  const folder = mkdtempSync(join(tmpdir(), "aura-run-"));
  process.env["AURA_RUN_FOLDER"] = folder;
  // From Node 22 on, a child process reuses the bytecode of earlier ones.
  process.env["NODE_COMPILE_CACHE"] = join(folder, "bytecode");
  return () => rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
}

/**
 * The path of a file that is made once in a run.
 *
 * @param make writes the file `name` into the given folder
 */
export function madeOnce(name: string, make: (folder: string) => void): string {
  const folder = process.env["AURA_RUN_FOLDER"];
  if (folder === undefined)
    throw new Error("vitest.config.ts must name test/run-folder.ts as a globalSetup");
  const path = join(folder, name);
  if (!existsSync(path)) {
    const draft = mkdtempSync(join(folder, "draft-"));
    make(draft);
    renameSync(join(draft, name), path);
  }
  return path;
}
