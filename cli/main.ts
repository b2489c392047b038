#!/usr/bin/env node
import { runCommand } from "../codegen/command.ts";
import { commands } from "./commands.ts";

// A reader such as `head` may close the pipe early.
process.stdout.on("error", (error: NodeJS.ErrnoException) => {
  if (error.code !== "EPIPE") throw error;
});
process.exitCode = await runCommand(process.argv.slice(2), commands);
