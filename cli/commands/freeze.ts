/**
 * `aura freeze`: copies a protocol's current version, so that a server can keep serving it after an
 * upgrade.
 */
import type { AddCommand } from "../../codegen/command.ts";
import { freeze } from "../../codegen/freeze/freeze.ts";

interface FreezeFlags {
  readonly as: string;
  readonly share?: readonly string[];
}

export const addFreeze: AddCommand = (program, host) => {
  program
    .command("freeze")
    .argument("<file>", "a file with choreographies")
    .requiredOption("--as <version>", "the name of the version, such as v1")
    .option(
      "--share <paths...>",
      "files or folders to import instead of copying, such as a database connection",
    )
    .action((file: string, { as: version, share = [] }: FreezeFlags) => {
      const { entry, copied, warnings, isContract } = freeze({
        file,
        version,
        share,
        cwd: host.cwd,
      });
      for (const path of copied) host.out(`copied ${path}`);
      host.out(`written ${entry}`);
      host.out("Commit it, and serve it with withVersions(current, frozen).");
      if (isContract) host.out("Passed actions are not copied: yours must serve both versions.");
      host.out(
        "Each copy has its own module state: use --share for a module that must exist only once.",
      );
      for (const warning of warnings) host.error(`warning: ${warning}`);
    });
};
