/**
 * The framework of the `aura` command line, and its `generate` command, which must work before the
 * rest of the package is compiled. The exit code is 0 for success and 2 for bad input. It is 1 if a
 * choreography has errors, or if a file is outdated or damaged.
 */
import { createRequire } from "node:module";
import { Command, CommanderError, Option } from "commander";
import { ProtocolError } from "../dsl/errors/errors.ts";
import type { GenerateReport, OnFile } from "./generate.ts";
import { explainedFileError } from "./files/text-file.ts";

/** The working directory and output streams of the command line. Tests inject their own. */
export interface CommandHost {
  readonly cwd: string;
  out(line: string): void;
  error(line: string): void;
  /** The stream on which long commands show their progress. */
  readonly status?: StatusStream;
}

export interface StatusStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  write(text: string): unknown;
}

/**
 * Adds a command to `program`. `exit` records the exit code without ending the process, and
 * `called` is the name of the command that the user typed.
 */
export type AddCommand = (
  program: Command,
  host: CommandHost,
  exit: (code: number) => void,
  called: string | undefined,
) => void | Promise<void>;

/**
 * Runs the command that `args` selects among `commands`.
 * @returns the exit code
 */
export async function runCommand(
  args: readonly string[],
  commands: readonly AddCommand[],
  host: CommandHost = terminal,
): Promise<number> {
  let exitCode = 0;
  const program = new Command("aura")
    .description("Check, generate, test and run multi-party protocols written as choreographies.")
    .version(packageVersion())
    .exitOverride()
    .configureOutput({
      writeOut: (text) => host.out(text.trimEnd()),
      writeErr: (text) => host.error(text.trimEnd()),
      // The value of a mistyped option may be a secret.
      outputError: (text, write) => write(text.replace(/(unknown option '-[^=']*=).*'/s, "$1…'")),
    });
  const called = args.find((word) => word !== "help" && !word.startsWith("-"));
  const exit = (code: number): void => void (exitCode = code);
  for (const add of commands) await add(program, host, exit, called);
  try {
    await program.parseAsync(args, { from: "user" });
    return exitCode;
  } catch (thrown) {
    const error = explainedFileError(thrown, host.cwd);
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : 2;
    if (!(error instanceof ProtocolError)) throw error;
    host.error(error.message);
    return 2;
  }
}

function packageVersion(): string {
  const load: (name: string) => { readonly version: string } = createRequire(import.meta.url);
  return load("aura-choreography/package.json").version;
}

const terminal: CommandHost = {
  cwd: process.cwd(),
  out: (line) => void process.stdout.write(`${line}\n`),
  error: (line) => void process.stderr.write(`${line}\n`),
  status: process.stderr,
};

/** Runs the generator after each change of a source, until the user presses Ctrl+C. */
type Watch = (files: readonly string[], host: CommandHost) => Promise<void>;

/** Runs `work` while displaying its progress. */
type WithProgress = <T>(host: CommandHost, work: (onFile?: OnFile) => T) => T;

/**
 * Builds the `generate` command. `watch`, which adds the option `--watch`, and `withProgress` are
 * injected because they depend on code outside the generator.
 */
export function generateCommand(
  watch?: Watch,
  withProgress: WithProgress = (_, work) => work(),
): AddCommand {
  return (program, host, exit) => {
    const command = program
      .command("generate")
      .description("generate one script per role from choreographies")
      .argument("[files...]", "files with choreographies (default: search this folder)")
      .option("--check", "write nothing; exit with 1 if a generated file is not current")
      .action(async (files: readonly string[], flags: { check?: boolean; watch?: boolean }) => {
        if (flags.watch === true) return watch?.(files, host);
        const { check = false } = flags;
        const { generate, noneFound } = await import("./generate.ts");
        const report = withProgress(host, (onFile) =>
          generate({ files, check, cwd: host.cwd, onFile }),
        );
        if (report.outcomes.length === 0 && report.refused.length === 0)
          throw noneFound("generate");
        return printGenerated(report, check, host, exit);
      });
    const help = "generate again after each change, and find choreographies in files of any name";
    if (watch !== undefined) command.addOption(new Option("--watch", help).conflicts("check"));
  };
}

/** The `generate` command without `--watch` or a progress display. */
export const addGenerate: AddCommand = generateCommand();

/**
 * Prints the generator's report. Sets the exit code to 1 if a choreography has errors, or if
 * `--check` found a generated file that is outdated or stray (no source produces it any more).
 */
function printGenerated(
  { outcomes, refused, warnings = [] }: GenerateReport,
  check: boolean,
  host: CommandHost,
  exit: (code: number) => void,
): void {
  for (const { path, status } of outcomes) {
    if (status === "outdated" || status === "stray") {
      host.error(`${path} is ${status}: run "aura generate".`);
      exit(1);
    } else if (!check) host.out(`${status} ${path}`);
  }
  for (const warning of warnings) host.error(`warning: ${warning}`);
  for (const error of refused) host.error(error.message);
  if (refused.length > 0) exit(1);
}
