/** Reads the tsconfig files that determine how `tsc` builds the user's project. */
import { posix, sep } from "node:path";
import { ts } from "ts-morph";
import { entriesOf } from "./generated-files.ts";
import { readConfig } from "../reach/resolve.ts";

export function nearestConfig(path: string): string | undefined {
  const folder = posix.dirname(path.replaceAll(sep, "/"));
  return ts.findConfigFile(folder, (file) => ts.sys.fileExists(file));
}

/**
 * Returns the compiler options of each configuration in a folder, such as `tsconfig.json` and
 * `tsconfig.build.json`.
 */
export function optionsIn(folder: string): readonly ts.CompilerOptions[] {
  return entriesOf(folder)
    .filter(({ name }) => /^tsconfig\b.*\.json$/.test(name))
    .flatMap(({ name }) => readConfig(posix.join(folder, name)) ?? [])
    .map(({ options }) => options);
}

export function emits({ noEmit, emitDeclarationOnly }: ts.CompilerOptions): boolean {
  return noEmit !== true && emitDeclarationOnly !== true;
}

/**
 * Returns the options of the configurations that emit JavaScript, in the folder of the tsconfig
 * nearest to `path`.
 */
export function optionsOfBuilds(path: string): readonly ts.CompilerOptions[] {
  const config = nearestConfig(path);
  return config === undefined ? [] : optionsIn(posix.dirname(config)).filter(emits);
}
