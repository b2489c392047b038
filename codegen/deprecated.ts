/**
 * Deprecated exports of the generator's entry point, kept for code that was written against its
 * first version. See `docs/operate/upgrading-early.md`.
 */
import { Command, CommanderError } from "commander";
import { addCheck } from "../cli/commands/check.ts";
import { addDraw } from "../cli/commands/draw.ts";
import { addExplain } from "../cli/commands/explain.ts";
import { addImport } from "../cli/commands/import.ts";
import { ProtocolError } from "../dsl/errors/errors.ts";
import { addGenerate, printGenerated } from "./command.ts";
import type { CommandHost } from "./command.ts";
import { generate } from "./generate.ts";

/** @deprecated Run the `aura` program, or call `generate`. @tier internal */
export type CliHost = CommandHost;

/**
 * Runs `generate`, `check`, `explain`, `import`, `draw` or one of `more`, synchronously.
 *
 * @deprecated Run the `aura` program, or call `generate`.
 * @returns the exit code
 * @tier internal
 */
export function runCli(
  args: readonly string[],
  host: CliHost,
  more: readonly ((program: Command, host: CliHost, exit: (code: number) => void) => void)[] = [],
): number {
  let exitCode = 0;
  const exit = (code: number): void => void (exitCode = code);
  const program = new Command("aura").exitOverride().configureOutput({
    writeOut: (text) => host.out(text.trimEnd()),
    writeErr: (text) => host.error(text.trimEnd()),
  });
  for (const add of [addGenerate, addCheck, addExplain, addImport, addDraw])
    void add(program, host, exit, args[0]);
  // Replace the usual action of `generate`, which loads the compiler asynchronously.
  program.commands[0]?.action((files: readonly string[], { check = false }: { check?: boolean }) =>
    printGenerated(generate({ files, check, cwd: host.cwd }), check, host, exit),
  );
  for (const add of more) add(program, host, exit);
  try {
    program.parse(args, { from: "user" });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof ProtocolError)) throw error;
    host.error(error.message);
    return 2;
  }
}
