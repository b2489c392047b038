/** Finds the choreographies that a file exports but does not declare. The tools work on the declaring file. */
import { relative, resolve } from "node:path";
import { Node } from "ts-morph";
import { openProject } from "../../codegen/compile.ts";
import { readChoreographies } from "../../codegen/read/choreography.ts";
import { importedFiles, isFile } from "./generated-imports.ts";

interface Reexport {
  /** The protocol's name. */
  readonly name: string;
  /** The path of the file that declares it. */
  readonly file: string;
}

function reexportsOf(path: string): readonly Reexport[] {
  if (!isFile(path)) return [];
  const project = openProject();
  const source = project.addSourceFileAtPath(path);
  if (source.getExportDeclarations().length === 0) return [];
  // The project loads no imports by itself.
  for (const file of importedFiles([path])) project.addSourceFileAtPath(file);
  const exported = new Set([...source.getExportedDeclarations().values()].flat());
  return [...exported]
    .filter((each) => Node.isVariableDeclaration(each))
    .filter((each) => each.getSourceFile() !== source)
    .flatMap((each) =>
      readChoreographies(each.getSourceFile(), [])
        .filter(({ exportName }) => exportName === each.getName())
        .map(({ global, file }) => ({ name: global.name, file: resolve(file) })),
    );
}

/**
 * Says where to test each choreography that the file at `path` re-exports.
 * @param isSkipped selects them by name
 */
export function reexportNotes(
  path: string,
  cwd: string,
  isSkipped: (name: string) => boolean,
): readonly string[] {
  return reexportsOf(resolve(cwd, path))
    .filter(({ name }) => isSkipped(name))
    .map(
      ({ name, file }) =>
        `${name} is not tested: ${path} only re-exports it. Name ${relative(cwd, file)}, which declares it.`,
    );
}
