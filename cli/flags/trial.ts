/**
 * The options `--actions` and `--params`. They let a contract (a choreography without its roles'
 * code) run without a trial, the simulation fixture that would otherwise supply them.
 */
import { Option } from "commander";
import type { Command } from "commander";

export interface TrialFlags {
  /** The name of the protocol to run, if the path has several. */
  readonly protocol?: string | undefined;
  readonly actions?: readonly string[] | undefined;
  /** The session's params, as JSON text or `@file`. */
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
    .option("--params <json>", "the session's params, or @file, instead of the trial's")
    .option("--protocol <name>", "the protocol to run, if there are several");
}

/** Converts the flags back to arguments, for passing to another command. */
export function trialArguments({ protocol, actions = [], params }: TrialFlags): readonly string[] {
  return [
    ...(protocol === undefined ? [] : ["--protocol", protocol]),
    ...actions.flatMap((file) => ["--actions", file]),
    ...(params === undefined ? [] : ["--params", params]),
  ];
}

/**
 * Formats the flags for a command that the user will paste into a shell. Each word is quoted if
 * necessary and preceded by a space.
 */
export function trialWords(flags: TrialFlags): string {
  return trialArguments(flags)
    .map((word) => ` ${shellWord(word)}`)
    .join("");
}

/** Quotes a word for a shell, if it needs that. */
export function shellWord(word: string): string {
  return /^[\w@.:/-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
