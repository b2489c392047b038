/** Somebody's project, with the built package in it. Reads dist/, which `npm run build` makes. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { sparing } from "../messages/compilers.ts";
import { madeOnce } from "../run-folder.ts";
import { root } from "../tidy/source.ts";
import manifest from "../../package.json" with { type: "json" };

/** The path of the built package, packed as it is published. */
export function tarball(): string {
  return madeOnce(`${manifest.name}-${manifest.version}.tgz`, (folder) => {
    const flags = ["--ignore-scripts", "--pack-destination", folder];
    execFileSync("npm", ["pack", ...flags], { cwd: root, stdio: "pipe" });
  });
}

/** Installs the tarball in `folder` with what it depends on, and `more`. */
export function install(folder: string, ...more: readonly string[]): void {
  const installed = join(folder, "node_modules", manifest.name);
  mkdirSync(installed, { recursive: true });
  execFileSync("tar", ["-xzf", tarball(), "-C", installed, "--strip-components=1"]);
  writeFileSync(join(folder, "package.json"), '{ "type": "module" }');
  const ofNode = ["@types/node", "undici-types"];
  for (const name of [...Object.keys(manifest.dependencies), ...ofNode, ...more]) {
    const link = join(folder, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(join(root, "node_modules", name), link);
  }
}

/** What `compiler` says in `folder`. */
export function tsc(compiler: string, folder: string, options = sparing(compiler)): string {
  const program = join(root, "node_modules", compiler, "bin", "tsc");
  return spawnSync(process.execPath, [program, ...options], { cwd: folder, encoding: "utf8" })
    .stdout;
}

/** What a compiled program of the project does. */
export function run(project: string, program: string, ...args: readonly string[]) {
  return spawnSync(process.execPath, [program, ...args], { cwd: project, encoding: "utf8" });
}

/** Node's arguments for `npx tsx`, in a project that has installed it. */
export const tsx = ["--import", "tsx"] as const;

/** `npx aura generate FILE` in a folder of `project`: the command as it is installed there. */
export function generate(project: string, file: string) {
  const command = join(project, "node_modules", manifest.name, manifest.bin.aura);
  return run(dirname(join(project, file)), command, "generate", basename(file));
}

/** Code without its line breaks, to compare an excerpt in the manual with a generated file. */
export function unwrapped(code: string): string {
  return code.replaceAll(/\s+/g, " ").replaceAll(", }", " }");
}
