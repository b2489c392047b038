/** Reads the tsconfig files that determine how `tsc` builds the user's project. */
import { posix, sep } from "node:path";
import type { ts } from "ts-morph";
import { noteListing } from "../files/inputs.ts";
import { entriesOf } from "./generated-files.ts";
import { Configs, nearestConfig, readConfig } from "../reach/tsconfig.ts";

/**
 * Returns the compiler options of each configuration in a folder, such as `tsconfig.json` and
 * `tsconfig.build.json`.
 */
export function optionsIn(folder: string): readonly ts.CompilerOptions[] {
  noteListing(folder, "tsconfig");
  return entriesOf(folder)
    .filter(({ name }) => /^tsconfig\b.*\.json$/.test(name))
    .map(({ name }) => readConfig(posix.join(folder, name)).options);
}

export function emits({ noEmit, emitDeclarationOnly }: ts.CompilerOptions): boolean {
  return noEmit !== true && emitDeclarationOnly !== true;
}

/**
 * Returns the options of the configurations that emit JavaScript, among those that govern `path`
 * and those in the folder of its nearest tsconfig.
 */
export function optionsOfBuilds(path: string): readonly ts.CompilerOptions[] {
  const config = nearestConfig(path);
  if (config === undefined) return [];
  const governing = new Configs().governing(path.replaceAll(sep, "/"));
  return [...governing.map(({ options }) => options), ...optionsIn(posix.dirname(config))].filter(
    emits,
  );
}
