/**
 * Refuses stale generated scripts, because running them would test an earlier version of the
 * choreography.
 */
import { existsSync, statSync } from "node:fs";
import { basename, dirname, relative, resolve } from "node:path";
import { generate } from "../../codegen/generate.ts";
import { generatedIn, sourcesIn } from "../../codegen/project/generated-files.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { trialFileIn } from "./find-trial.ts";
import { generatedImports } from "./generated-imports.ts";

/**
 * Checks that the generated scripts that `path` stands for or imports match their choreographies.
 * A path that does not exist passes.
 * @throws ProtocolError `InvalidInput` if a script is out of date, or a choreography's own error if
 * it is invalid
 * @param path a folder, or a file in it, relative to `cwd`
 */
export function expectCurrent(path: string, cwd: string): void {
  const place = resolve(cwd, path);
  if (!existsSync(place)) return;
  const files = sourcesUsedBy(place).map((file) => relative(cwd, file));
  if (files.length === 0) return;
  const { outcomes, refused } = generate({ files, cwd, check: true });
  const [problem] = refused;
  if (problem !== undefined) throw problem;
  const old = outcomes.find(({ status }) => status !== "current");
  if (old === undefined) return;
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${old.path} is out of date`,
    todo: `Run aura generate ${files.join(" ")}`,
  });
}

/**
 * Returns the choreography files behind a folder or file: its own, and those whose scripts it or its
 * trial imports. A choreography file does not depend on its other neighbours.
 */
function sourcesUsedBy(place: string): readonly string[] {
  const isFolder = statSync(place).isDirectory();
  const folder = isFolder ? place : dirname(place);
  const beside = sourcesIn(folder);
  const own = beside.includes(place) ? [place] : beside;
  const trial = isFolder || own.includes(place) ? trialFileIn(folder) : place;
  const scripts = generatedIn(folder).filter(({ source }) => own.includes(source));
  const imported = generatedImports([...scripts.map(({ path }) => path), trial ?? place]);
  // The scripts of a frozen version, which are in `_generated`, stay as they are.
  const folders = imported
    .map((file) => dirname(file))
    .filter((each) => basename(each) === "generated");
  const others = [...new Set(folders)]
    .flatMap((each) => generatedIn(dirname(each)))
    .filter(({ path, source }) => imported.includes(path) && existsSync(source));
  return [...new Set([...own, ...others.map(({ source }) => source)])];
}
