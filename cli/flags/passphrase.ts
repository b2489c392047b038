/** The `--passphrase` flag. It takes no value, which other users could see. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import type { Command } from "commander";
import type { CommandHost } from "../../codegen/command.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { Keyboard } from "../terminal/keyboard.ts";

/** For the commands that read a ledger. Their first argument is a path. */
export function addPassphraseFlag(command: Command, host: CommandHost): Command {
  return command
    .option("--passphrase", "ask for an encrypted ledger's passphrase (or set AURA_PASSPHRASE)")
    .hook("preAction", async () => {
      if (command.getOptionValue("passphrase") !== true) return;
      const [path] = command.args;
      if (path !== undefined && followsFlag(command, path) && !existsSync(resolve(host.cwd, path)))
        throw takesNoValue("the word after --passphrase names no file or folder");
      const keyboard = new Keyboard(process.stdin, (line) => host.error(line));
      // Through the environment, it also reaches the explorer's worker.
      process.env["AURA_PASSPHRASE"] = await keyboard
        .secret("Passphrase:")
        .finally(() => process.stdin.destroy());
    });
}

/** Such an argument may have been meant as the passphrase, so no error repeats it. */
export function followsFlag({ parent }: Command, argument: string): boolean {
  const words = parent?.args ?? [];
  return words.some((word, at) => word === "--passphrase" && words[at + 1] === argument);
}

export function takesNoValue(what: string): ProtocolError {
  const todo = "Pass --passphrase last and without a value: it asks for one";
  return new ProtocolError({ code: "InvalidInput", what, todo });
}
