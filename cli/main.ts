#!/usr/bin/env node
/** The entry point of the `aura` command. */
import { runCommand } from "../codegen/command.ts";
import { fileError } from "../dsl/errors/file-error.ts";
import { commands } from "./commands.ts";

// A reader such as `head` may close the pipe early.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code === "EPIPE") return;
  process.stderr.write(
    `${fileError("InvalidInput", "the output cannot be written", error).message}\n`,
  );
  process.exit(2);
});
// Node exits without a word if all that is left is a promise that nothing can settle.
function reportStall(): void {
  process.stderr.write(
    "The command cannot finish, because an action or a function of the trial returned a promise that never settles. Make it return. If it waits for a person, read its signal, so that simulated time passes.\n",
  );
  process.exitCode = 2;
}
process.once("beforeExit", reportStall);
process.exitCode = await runCommand(process.argv.slice(2), commands);
process.off("beforeExit", reportStall);
// A module of actions may hold a connection open, which would keep the process alive.
if (process.argv.some((word) => /^--actions(?:=|$)/.test(word)))
  process.stdout.write("", () => process.stderr.write("", () => process.exit()));
