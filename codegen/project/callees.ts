/**
 * Finds the user's choreographies that others call. They need scripts too, because a caller's
 * scripts import them.
 */
import { existsSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { allSteps } from "../../dsl/model/global.ts";
import { frozenManifest } from "./project-files.ts";
import { isBuiltIn } from "../reach/resolve.ts";
import type { SourceChoreography } from "../read/choreography.ts";
import { generatedFolder } from "../read/source.ts";
import type { CalleeScripts } from "../read/source.ts";
import { scriptFile } from "../files/script-names.ts";

/**
 * Returns the direct callees of `callers`, except built-in, installed and frozen choreographies.
 */
export function ownCallees(callers: readonly SourceChoreography[]): readonly CalleeScripts[] {
  return callers
    .flatMap(({ global }) => allSteps(global.steps))
    .flatMap((step) => ("choreography" in step ? (step.choreography.scripts ?? []) : []))
    .filter(({ file }) => !isBuiltIn(file) && !file.includes("/node_modules/"))
    .filter(({ file }) => !isFrozen(dirname(file)));
}

/**
 * Returns whether `folder` is inside a copy that `aura freeze` wrote, which must never be
 * regenerated.
 */
function isFrozen(folder: string): boolean {
  if (existsSync(join(folder, frozenManifest))) return true;
  return folder !== dirname(folder) && isFrozen(dirname(folder));
}

/** Returns whether every role of a callee has a script, as source or compiled. */
export function hasScripts(
  { file, name, roles }: CalleeScripts,
  extensions: readonly string[] = [".ts", ".js"],
): boolean {
  return roles.every((role) => {
    const script = resolve(file, "..", generatedFolder, scriptFile(name, role, roles));
    return extensions.some((extension) => existsSync(script + extension));
  });
}
