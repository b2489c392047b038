/** Finds the files outside a protocol's folder on which its explorer page depends. */
import { existsSync } from "node:fs";
import { dirname, resolve, sep } from "node:path";
import { Inputs, asInput } from "../../codegen/files/inputs.ts";
import { importsOf } from "../../codegen/project/built-files.ts";
import { Resolver } from "../../codegen/reach/resolve.ts";
import { choreographyFile } from "./file.ts";

/**
 * Records the modules that the protocol at `place`, its trial and its `actions` import, and the
 * settings that resolve them. The page is built in another process, whose reads cannot be recorded.
 */
export function pageInputs(place: string, actions: readonly string[], cwd: string): Inputs {
  const inputs = new Inputs();
  const resolver = new Resolver();
  inputs.record(() => {
    const source = sourceOrPlace(place);
    const trials = [dirname(source), place].flatMap((folder) =>
      ["trial.ts", "trial.js"].map((name) => resolve(folder, name)),
    );
    const entries = [place, source, ...trials, ...actions.map((file) => resolve(cwd, file))];
    const files = new Set(
      entries.filter((path) => asInput(path, existsSync)).map((path) => path.replaceAll(sep, "/")),
    );
    for (const file of files) for (const path of importsOf(file, resolver)) files.add(path);
  });
  return inputs;
}

function sourceOrPlace(place: string): string {
  try {
    return choreographyFile(place) ?? place;
  } catch {
    // The page shows why the protocol cannot be read.
    return place;
  }
}
