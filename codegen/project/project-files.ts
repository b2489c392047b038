/** Lists the source files and folders of a user's project. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { entriesOf } from "./generated-files.ts";
import { generatedFolder } from "../read/source.ts";

/**
 * The file that marks the folder of a frozen version: a copy of a protocol that `aura freeze`
 * wrote, which is never regenerated.
 */
export const frozenManifest = "aura-frozen.json";

export function isFrozen(path: string): boolean {
  const folder = dirname(path);
  return folder !== path && (existsSync(join(folder, frozenManifest)) || isFrozen(folder));
}

export const skippedFolders: ReadonlySet<string> = new Set([
  "node_modules",
  "dist",
  ".git",
  generatedFolder,
]);

export interface ProjectFiles {
  readonly folders: readonly string[];
  readonly sources: readonly string[];
}

/**
 * The folders and sources under `folder`, without tests, hidden folders and frozen versions.
 *
 * @param outputs files and folders that a build writes
 */
export function projectFiles(folder: string, outputs: readonly string[] = []): ProjectFiles {
  const entries = entriesOf(folder).filter(
    ({ name }) => !name.startsWith(".") && !outputs.includes(join(folder, name)),
  );
  if (entries.some(({ name }) => name === frozenManifest)) return { folders: [], sources: [] };
  const inner = entries
    .filter((entry) => entry.isDirectory() && !skippedFolders.has(entry.name))
    .map(({ name }) => projectFiles(join(folder, name), outputs));
  const own = entries.filter((entry) => entry.isFile() && isSource(entry.name));
  return {
    folders: [folder, ...inner.flatMap(({ folders }) => folders)],
    sources: [
      ...own.map(({ name }) => join(folder, name)),
      ...inner.flatMap(({ sources }) => sources),
    ],
  };
}

function isSource(name: string): boolean {
  return /(?<!\.(?:d|test|test-d|spec))\.(?:[cm]?[jt]sx?|vue|svelte)$/.test(name);
}

/** The nearest folder with a package.json, from `folder` upwards; `folder` itself if there is none. */
export function packageFolder(folder: string): string {
  for (let each = folder; each !== dirname(each); each = dirname(each))
    if (existsSync(join(each, "package.json"))) return each;
  return folder;
}
