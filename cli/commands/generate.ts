/** `aura generate --watch`: regenerates the role scripts whenever their sources change. */
import type { CommandHost } from "../../codegen/command.ts";
import { resolveSourceFiles } from "../../codegen/generate.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { LiveScripts } from "../../codegen/plugin/live-scripts.ts";
import type { Refreshed } from "../../codegen/plugin/live-scripts.ts";
import { watchScripts } from "../../codegen/plugin/watch.ts";

export async function watch(files: readonly string[], host: CommandHost): Promise<void> {
  resolveSourceFiles(files, host.cwd);
  const scripts = new LiveScripts(host.cwd, files.length > 0 ? { files } : {});
  const print = ({ changes }: Refreshed): void => {
    for (const { status, path } of changes) host.out(`${status} ${path}`);
    for (const warning of scripts.warnings) host.error(`warning: ${warning}`);
    for (const { message } of scripts.failures) host.error(message);
    host.out("Watching for changes");
  };
  print(scripts.refresh());
  let stop: (() => void) | undefined;
  const failure = new Promise<never>((_, failed) => {
    const refreshed = (result: Refreshed): void => {
      if (result.hasNews || result.changes.length > 0) print(result);
    };
    stop = watchScripts(scripts, { refreshed, failed });
  });
  try {
    await Promise.race([untilInterrupted(), failure]);
  } finally {
    stop?.();
  }
}
