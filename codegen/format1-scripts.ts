/**
 * Recognises the scripts that version 0.1 generated (script format 1). They still run, and
 * regenerating them would change their digest, the hash that identifies a protocol's version.
 */
import { existsSync } from "node:fs";
import { basename } from "node:path";
import { projection } from "../dsl/projection/project.ts";
import { openProject } from "./compile.ts";
import { hasLegacyScripts } from "./digest/legacy.ts";
import { filesToGenerate, generatedFrom } from "./generate.ts";
import { readChoreographies } from "./read/choreography.ts";
import { isRoleModule } from "./files/script-names.ts";
import { onDisk, readSource } from "./files/text-file.ts";
import { isSameProgram } from "./write/compare.ts";

/**
 * Returns whether the existing scripts of `path` are the same program that version 0.1 would
 * generate from it. Equal digests would not prove that, because a digest omits single roles'
 * actions. The language's rules are not checked, since some are stricter than in that version.
 */
export function hasCurrentFormat1Scripts(path: string): boolean {
  const source = onDisk(path, () => openProject().addSourceFileAtPath(path));
  const choreographies = readChoreographies(source, []);
  if (choreographies.length === 0 || !choreographies.every(hasLegacyScripts)) return false;
  const locals = choreographies.flatMap((choreography) =>
    Object.keys(choreography.global.roles).flatMap((role) => {
      const { body } = projection(choreography.global, role);
      return body === undefined ? [] : [{ choreography, role, body }];
    }),
  );
  const wanted = new Map(filesToGenerate(path, locals, 1));
  // Ignore the per-role protocol modules. Version 0.1 wrote none, but a later version adds them
  // when it generates a caller of this choreography.
  const present = generatedFrom(path).filter((file) => !isRoleModule(basename(file)));
  return [...wanted.keys(), ...present].every(
    (file) => existsSync(file) && isSameProgram(readSource(file), wanted.get(file) ?? ""),
  );
}
