/**
 * The `--passphrase` flag. It prompts instead of taking a value, because other users could see a
 * value in the process list.
 */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Command } from "commander";
import type { CommandHost } from "../../codegen/command.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { Keyboard } from "../terminal/keyboard.ts";

/**
 * Adds `--passphrase` to a command that reads a ledger. The command's first argument must be a
 * path.
 */
export function addPassphraseFlag(command: Command, host: CommandHost): Command {
  return command
    .option("--passphrase", "ask for an encrypted ledger's passphrase (or set AURA_PASSPHRASE)")
    .hook("preAction", async () => {
      if (command.getOptionValue("passphrase") !== true) return;
      const [path] = command.args;
      if (path !== undefined && followsFlag(command, path) && !existsSync(resolve(host.cwd, path)))
        throw takesNoValue("the word after --passphrase names no file or folder");
      const keyboard = new Keyboard(process.stdin, (line) => host.error(line));
      // Store the passphrase in the environment, so that the explorer's child process inherits it.
      process.env["AURA_PASSPHRASE"] = await keyboard
        .secret("Passphrase:")
        .finally(() => process.stdin.destroy());
    });
}

/**
 * Returns true if the argument directly follows `--passphrase`. It may then be the passphrase
 * itself, and no error may print it.
 */
export function followsFlag({ parent }: Command, argument: string): boolean {
  const words = parent?.args ?? [];
  return words.some((word, at) => word === "--passphrase" && words[at + 1] === argument);
}

export function takesNoValue(what: string): ProtocolError {
  const todo = "Pass --passphrase last and without a value: it asks for one";
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
