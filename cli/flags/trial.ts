/** The options `--actions` and `--params`, with which a contract runs without a trial of its own. */
import { Option } from "commander";
import type { Command } from "commander";

export interface TrialFlags {
  readonly actions?: readonly string[] | undefined;
  /** JSON, or `@file`. */
  readonly params?: string | undefined;
}

export function actionsOption(): Option {
  return new Option(
    "--actions <file>",
    "a module that exports a contract's actions by role; repeat it for several",
  ).argParser((file: string, files: readonly string[] | undefined) => [...(files ?? []), file]);
}

export function addTrialFlags(command: Command): Command {
  return command
    .addOption(actionsOption())
    .option("--params <json>", "the session's params, or @file, instead of the trial's");
}

/** The arguments that give another command the same flags. */
export function trialArguments({ actions = [], params }: TrialFlags): readonly string[] {
  return [
    ...actions.flatMap((file) => ["--actions", file]),
    ...(params === undefined ? [] : ["--params", params]),
  ];
}

/** The same for a command that the user pastes into a shell, each after a space. */
export function trialWords(flags: TrialFlags): string {
  return trialArguments(flags)
    .map((word) => (/^[\w@./-]+$/.test(word) ? ` ${word}` : ` '${word.replaceAll("'", "'\\''")}'`))
    .join("");
}
