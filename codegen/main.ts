#!/usr/bin/env node
/**
 * A command line with only `generate`, for this package's own scripts. `cli/main.ts` is the entry
 * point of the full `aura` command.
 */
import { addGenerate, runCommand } from "./command.ts";

process.exitCode = await runCommand(process.argv.slice(2), [addGenerate]);
