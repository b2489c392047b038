/**
 * Finds the source of a stored session's choreography, which the store knows only by name and
 * digest. None of the user's code is executed.
 */
import { resolve } from "node:path";
import { compile, openProject } from "../../codegen/compile.ts";
import { digestOf } from "../../codegen/digest/digest.ts";
import { searchChoreographies } from "../../codegen/generate.ts";
import { errorOf } from "../../codegen/problem.ts";
import type { SourceProblem } from "../../codegen/problem.ts";
import { ownModules } from "../../codegen/read/reach.ts";
import { lookUp, readSource } from "../../codegen/files/text-file.ts";
import { printable } from "../../runtime/event/show.ts";
import { explored } from "../explorer/choreography.ts";
import { leadingComment } from "../explorer/comments.ts";
import type { Explored } from "../explorer/model.ts";
import { invalid } from "./access.ts";

/** The explorer's data about a choreography itself, without any runs. */
type ChoreographyView = Omit<Explored, "runs">;

const OTHER_VERSION =
  "The session began under another version of this choreography, so its steps may differ. Name that version with --source.";

/**
 * Returns the choreography with this digest (its version hash). Failing that, returns another
 * version with the same name, with a warning in `doubts`.
 * @param place a file, or a folder to search
 */
export function sourceOf(
  name: string | undefined,
  digest: string,
  place: string,
  cwd: string,
): ChoreographyView {
  const project = openProject();
  let problem: SourceProblem | undefined;
  let otherVersion: ChoreographyView | undefined;
  for (const path of filesIn(place, cwd).filter((each) => readSource(each).includes(name ?? ""))) {
    const source = project.addSourceFileAtPath(path);
    // Add the imported modules to the project now, because each later addition makes ts-morph
    // rebuild its program.
    ownModules(source);
    const compiled = compile(source);
    problem ??= compiled.problems[0];
    for (const each of compiled.choreographies) {
      const shown = explored(each, compiled, leadingComment(source));
      if (digestOf(each).digest === digest) return { ...shown, doubts: [] };
      if (shown.name === name) otherVersion ??= { ...shown, doubts: [OTHER_VERSION] };
    }
  }
  if (otherVersion !== undefined) return otherVersion;
  if (problem !== undefined) throw errorOf(problem);
  throw invalid(
    `the choreography ${printable(name ?? "of the session")} is not in ${resolve(cwd, place)}`,
    "Name its file or folder with --source, or pass --json for the session's state alone",
  );
}

function filesIn(place: string, cwd: string): readonly string[] {
  const kind = lookUp(place, cwd);
  const path = resolve(cwd, place);
  if (kind === undefined) return [];
  return kind === "file" ? [path] : searchChoreographies([path]);
}
