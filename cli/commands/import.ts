/**
 * `aura import`: converts a Scribble protocol to a choreography skeleton for the author to
 * complete.
 */
import type { AddCommand } from "../../codegen/command.ts";
import { compileScribble } from "../../codegen/compile.ts";
import { problemLines } from "../../codegen/problem.ts";
import { requireText } from "../../codegen/files/text-file.ts";
import type { ImportedChoreography } from "../../codegen/scribble/read-scribble.ts";
import { writeChoreography } from "../../codegen/scribble/write-choreography.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { forceFlag, writeOutput } from "../output/write-file.ts";

interface ImportOptions {
  readonly output?: string;
  readonly protocol?: string;
  readonly contract?: boolean;
  readonly force?: boolean;
  readonly check: boolean;
}

export const addImport: AddCommand = (program, host, exit) => {
  program
    .command("import")
    .argument("<file>", "the Scribble file")
    .option("-o, --output <file>", "the file to write (default: print it)")
    .option("--protocol <name>", "the global protocol to convert, if the file has several")
    .option("--contract", "write a contract, whose roles pass their actions at run time")
    .option("--no-check", "convert it even if it breaks a rule")
    .option(...forceFlag)
    .action((file: string, { output, protocol, check, force, contract }: ImportOptions) => {
      const source = requireText(file, host.cwd);
      const { choreographies, problems } = compileScribble(source, file, protocol);
      const isRead = choreographies.length > 0;
      const chosen = isRead ? onlyOne(choreographies, file) : undefined;
      if (chosen === undefined || (check && problems.length > 0)) {
        for (const line of problems.flatMap(problemLines)) host.error(line);
        return exit(1);
      }
      const text = writeChoreography(chosen, { contract });
      if (output === undefined) return host.out(text.trimEnd());
      writeOutput(output, text, { cwd: host.cwd, force });
      host.out(`written ${output}`);
    });
};

/**
 * Returns the only protocol found. The command writes one choreography, so with several the user
 * must pass `--protocol`.
 */
function onlyOne(found: readonly ImportedChoreography[], file: string): ImportedChoreography {
  const [first, ...others] = found;
  if (first !== undefined && others.length === 0) return first;
  const names = found.map(({ protocol }) => protocol).join(", ");
  throw badFile(
    `${file} holds ${found.length} global protocols`,
    `Choose with --protocol: ${names}`,
  );
}

function badFile(what: string, todo: string): ProtocolError {
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
