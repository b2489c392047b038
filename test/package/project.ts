/** Somebody's project, with the built package in it. Reads dist/, which `npm run build` makes. */
import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { sparing } from "../messages/compilers.ts";
import { root } from "../tidy/source.ts";
import manifest from "../../package.json" with { type: "json" };

/** Packs the built package as it is published, and installs it in `folder` with what it depends on, and `more`. */
export function install(folder: string, ...more: readonly string[]): void {
  const packed = spawnSync("npm", ["pack", "--ignore-scripts", "--pack-destination", folder], {
    cwd: root,
    encoding: "utf8",
  });
  const installed = join(folder, "node_modules", manifest.name);
  mkdirSync(installed, { recursive: true });
  const tarball = join(folder, packed.stdout.trim());
  const unpacked = spawnSync("tar", ["-xzf", tarball, "-C", installed, "--strip-components=1"]);
  if (unpacked.status !== 0) throw new Error(`${packed.stderr}${unpacked.stderr.toString()}`);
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
