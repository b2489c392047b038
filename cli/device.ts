/** The command `aura device`: one device of an account, in a folder, for as long as the command runs. */
import { resolve } from "node:path";
import type { AddCommand, CommandHost } from "../codegen/command.ts";
import { loggingTo, wallClock } from "../runtime/index.ts";
import type { Observer } from "../runtime/index.ts";
import { untilInterrupted } from "./interrupt.ts";

interface DeviceFlags {
  readonly folder?: string;
  readonly yes?: boolean;
  readonly relay?: string;
  readonly log?: boolean;
}

export const addDevice: AddCommand = (program, host) => {
  const device = program
    .command("device")
    .description("be a device of an account, and do with the others what it takes several for");
  const command = (usage: string, description: string) =>
    device
      .command(usage)
      .description(description)
      .option("--folder <path>", "what it keeps (default: .aura/<name>)")
      .option("--yes", "agree to whatever the other devices ask")
      .option(
        "--log",
        "say what it does in its sessions: a JSON object a line, apart from the rest",
      );
  command("create <name>", "begin an account with this device, and stay on")
    .option("--relay <address>", "what `aura relay` says")
    .action(async (name: string, flags: DeviceFlags) => {
      const { createAccount } = await import("../agent/index.ts");
      await createAccount({ folder: folderOf(name, flags, host) }, name, flags.relay);
      await stayOn(name, flags, host);
    });
  command("join <name> <code>", "join the account that invites, and stay on").action(
    async (name: string, code: string, flags: DeviceFlags) => {
      const { joinAccount } = await import("../agent/index.ts");
      const onFingerprint = (digits: string): void =>
        host.out(`Asking to be taken in. Type yes on the other devices, if they show ${digits}.`);
      await joinAccount({ folder: folderOf(name, flags, host), onFingerprint }, name, code, time);
      await stayOn(name, flags, host);
    },
  );
  command("open <name>", "come back with this device, and stay on").action(
    async (name: string, flags: DeviceFlags) => stayOn(name, flags, host),
  );
};

const time = wallClock({ epochMs: 1000 });

function folderOf(name: string, { folder }: DeviceFlags, host: CommandHost): string {
  return resolve(host.cwd, folder ?? `.aura/${name}`);
}

async function stayOn(name: string, flags: DeviceFlags, host: CommandHost): Promise<void> {
  const { DeviceConsole } = await import("./device-console.ts");
  const observe = flags.log === true ? { observe: await jsonLog(host) } : {};
  const place = { folder: folderOf(name, flags, host), time };
  const options = { ...place, ...observe, agrees: flags.yes === true };
  const console = await DeviceConsole.open(options, host);
  await Promise.race([console.run(process.stdin), untilInterrupted()]);
  await console.close();
  // As long as it could still hear something, the process would not end.
  process.stdin.destroy();
}

async function jsonLog(host: CommandHost): Promise<Observer> {
  const { pino } = await import("pino");
  const lines = { write: (line: string) => host.error(line.trimEnd()) };
  return loggingTo(pino({ base: null, level: "debug" }, lines));
}
