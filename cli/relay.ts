/** The command `aura relay`: carries messages between devices, and keeps them for those that are away. */
import { resolve } from "node:path";
import { Option } from "commander";
import type { AddCommand } from "../codegen/command.ts";
import { portNumber } from "./flags.ts";
import { untilInterrupted } from "./interrupt.ts";

interface RelayFlags {
  readonly host: string;
  readonly port: number;
  readonly folder: string;
}

export const addRelay: AddCommand = (program, host) => {
  program
    .command("relay")
    .option(
      "--host <address>",
      "address to listen on; use a TLS proxy for a public one",
      "127.0.0.1",
    )
    .addOption(
      new Option("--port <number>", "port to listen on").argParser(portNumber).default(4711),
    )
    .option("--folder <path>", "data folder", ".aura/relay")
    .action(async (flags: RelayFlags) => {
      // Other commands do not wait until all this is loaded.
      const { startRelay } = await import("../agent/relay/server.ts");
      const relay = await startRelay({ ...flags, folder: resolve(host.cwd, flags.folder) });
      host.out(`Devices reach this relay at ${relay.url}`);
      await untilInterrupted();
      await relay.close();
    });
};
