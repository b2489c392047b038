/** The `--passphrase` flag of the commands that read a ledger. It takes no value, which other users could see. */
import type { Command } from "commander";
import type { CommandHost } from "../codegen/command.ts";
import { Keyboard } from "./device/keyboard.ts";

export function addPassphraseFlag(command: Command, host: CommandHost): Command {
  return command
    .option("--passphrase", "ask for an encrypted ledger's passphrase (or set AURA_PASSPHRASE)")
    .hook("preAction", async () => {
      if (command.getOptionValue("passphrase") !== true) return;
      const keyboard = new Keyboard(process.stdin, (line) => host.error(line));
      // Through the environment, it also reaches the explorer's worker.
      process.env["AURA_PASSPHRASE"] = await keyboard
        .secret("Passphrase:")
        .finally(() => process.stdin.destroy());
    });
}
