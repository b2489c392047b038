/** `aura draw`: writes choreographies as Mermaid diagrams. */
import { writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import type { AddCommand } from "../../codegen/command.ts";
import { compile, openProject } from "../../codegen/compile.ts";
import type { Compilation } from "../../codegen/compile.ts";
import { drawSequence } from "../../codegen/draw/sequence.ts";
import { drawStates } from "../../codegen/draw/states.ts";
import { resolveSourceFiles, noChoreography } from "../../codegen/generate.ts";
import { makeFolder, onDisk } from "../../codegen/files/text-file.ts";
import { errorOf, withFiles } from "../../codegen/problem.ts";
import { ProtocolError } from "../../dsl/index.ts";

interface DrawOptions {
  readonly role?: string;
  readonly output?: string;
}

export const addDraw: AddCommand = (program, host, exit) => {
  program
    .command("draw")
    .argument("<file>", "a file with choreographies")
    .option("--role <name>", "draw this role's states only")
    .option("-o, --output <folder>", "folder for the diagrams (default: diagrams beside the file)")
    .action((file: string, { role, output }: DrawOptions) => {
      const { cwd } = host;
      const [path = ""] = resolveSourceFiles([file], cwd);
      const compiled = compile(onDisk(file, () => openProject().addSourceFileAtPath(path)));
      for (const problem of compiled.problems) {
        host.error(errorOf(withFiles(problem, (name) => relative(cwd, name))).message);
        exit(1);
      }
      if (compiled.problems.length > 0) return;
      const folder = output === undefined ? join(dirname(path), "diagrams") : resolve(cwd, output);
      for (const [name, text] of diagramsOf(compiled, file, role)) {
        const target = relative(cwd, join(folder, name));
        onDisk(target, () => {
          makeFolder(folder);
          writeFileSync(join(folder, name), text);
        });
        host.out(`written ${target}`);
      }
    });
};

/**
 * Returns the file name and text of each diagram: a sequence diagram per choreography and a state
 * diagram per role. With `only`, returns just that role's state diagrams.
 */
function diagramsOf(
  { choreographies, locals }: Compilation,
  file: string,
  only?: string,
): readonly (readonly [name: string, text: string])[] {
  if (choreographies.length === 0) throw noChoreography(file);
  const diagrams = choreographies.flatMap((choreography) => {
    const { global } = choreography;
    const states = locals
      .filter((local) => local.choreography === choreography)
      .filter(({ role }) => only === undefined || role === only)
      .map((local) => [`${global.name}.${local.role}.mmd`, drawStates(local)] as const);
    if (only !== undefined) return states;
    return [[`${global.name}.mmd`, drawSequence(global)] as const, ...states];
  });
  if (diagrams.length > 0) return diagrams;
  const roles = new Set(locals.map(({ role }) => role));
  throw new ProtocolError({
    code: "InvalidInput",
    what: `${file} has no role '${only}'`,
    todo: `Name one of: ${[...roles].join(", ")}`,
  });
}
