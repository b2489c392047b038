/**
 * Refuses stale generated scripts, because running them would test an earlier version of the
 * choreography.
 */
import { existsSync, statSync } from "node:fs";
import { dirname, relative, resolve } from "node:path";
import { openProject } from "../../codegen/compile.ts";
import { hasCurrentFormat1Scripts } from "../../codegen/format1-scripts.ts";
import { generate } from "../../codegen/generate.ts";
import { sourcesIn } from "../../codegen/project/generated-files.ts";
import { readChoreographies } from "../../codegen/read/choreography.ts";
import { requireReadableImports } from "../../codegen/check/warnings.ts";
import { ProtocolError } from "../../dsl/index.ts";

/**
 * Checks that the generated scripts beside `path` match their choreographies. Scripts in the older
 * format 1 pass if they still match their source. A path that does not exist passes too.
 * @throws ProtocolError `InvalidInput` if a script is out of date, or a choreography's own error if
 * it is invalid
 * @param path a folder, or a file in it, relative to `cwd`
 */
export function expectCurrent(path: string, cwd: string): void {
  const place = resolve(cwd, path);
  if (!existsSync(place)) return;
  const folder = statSync(place).isDirectory() ? place : dirname(place);
  const files = sourcesIn(folder)
    .filter((file) => !hasCurrentFormat1Scripts(file))
    .map((file) => relative(cwd, file));
  if (files.length === 0) return;
  const { outcomes, refused } = generate({ files, cwd, check: true });
  const [problem] = refused;
  if (problem !== undefined) throw problem;
  const old = outcomes.find(({ status }) => status !== "current");
  if (old === undefined) return;
  // An unreadable import also makes scripts look stale. Report it first, since regenerating would
  // record a wrong digest.
  const project = openProject();
  requireReadableImports(
    files.flatMap((file) =>
      readChoreographies(project.addSourceFileAtPath(resolve(cwd, file)), []),
    ),
    (file) => relative(cwd, file),
  );
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${old.path} is out of date`,
    todo: `Run aura generate ${files.join(" ")}`,
  });
}
