/** The files that were generated in a project before: each says in its first line what it is from. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { generatedFolder } from "./read/source.ts";
import { readSource } from "./text-file.ts";
import { generatedMark } from "./write/script.ts";

/** A generated file, and the source that it names. */
interface Generated {
  readonly path: string;
  readonly source: string;
}

/** The generated files beside the sources in `folder`. What they were compiled to is none of them. */
export function generatedIn(folder: string): readonly Generated[] {
  const scripts = join(folder, generatedFolder);
  return filesIn(scripts)
    .filter((name) => isTypeScript(name) || isScriptOfRoleD(name))
    .flatMap((name) => {
      const path = join(scripts, name);
      const [head = ""] = readSource(path).split("\n", 1);
      if (!head.startsWith(generatedMark)) return [];
      const source = /^ from \.\.\/(.+): do not edit/.exec(head.slice(generatedMark.length))?.[1];
      return source === undefined ? [] : [{ path, source: join(folder, basename(source)) }];
    });
}

/**
 * The sources of the generated files in `folder`. If one is missing it may have been renamed, so every file there
 * that declares a choreography counts.
 */
export function sourcesIn(folder: string): readonly string[] {
  const sources = [...new Set(generatedIn(folder).map(({ source }) => source))];
  if (sources.every(existsSync)) return sources;
  return filesIn(folder)
    .map((name) => join(folder, name))
    .filter(
      (path) =>
        sources.includes(path) ||
        (isTypeScript(path) && /=\s*(?:\w+\.)?choreography\(/.test(readSource(path))),
    );
}

/** The generated files whose source has been renamed or deleted. */
export function orphansIn(folder: string): readonly string[] {
  return generatedIn(folder).flatMap(({ path, source }) => (existsSync(source) ? [] : path));
}

function filesIn(folder: string): readonly string[] {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== true) return [];
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? entry.name : [],
  );
}

/** Version 0.1 wrote the role `d` to `NAME.d.ts`. A real declaration file has one more dot. */
function isScriptOfRoleD(name: string): boolean {
  return /^[^.]+\.d\.ts$/.test(name);
}

/** Whether a file's name is that of a source, and no declaration. */
export function isTypeScript(name: string): boolean {
  return /(?<!\.d)\.ts$/.test(name);
}
