/** `aura device`: runs one device of an account from a folder. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { Option } from "commander";
import type { Command } from "commander";
import type { HomeFolder, KitWords } from "../../hosts/device/index.ts";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { ProtocolError } from "../../dsl/errors/errors.ts";
import { present } from "../../dsl/support/defined-fields.ts";
import { wallClock } from "../../runtime/time/wall-clock.ts";
import type { Observer } from "../../runtime/index.ts";
import { Keyboard } from "../terminal/keyboard.ts";
import { secondsUpTo } from "../flags/parsers.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { followsFlag, takesNoValue } from "../flags/passphrase.ts";

interface DeviceFlags {
  readonly folder?: string;
  readonly yes?: boolean;
  readonly relay?: string;
  readonly log?: boolean;
  readonly passphrase?: boolean;
  readonly restored?: boolean;
  readonly cooldown?: number;
}

interface RecoverFlags extends Omit<KitWords, "words"> {
  readonly keepAll?: boolean;
}

const PASSPHRASE_HELP = "ask for a passphrase to encrypt the keys (or set AURA_PASSPHRASE)";

export const addDevice: AddCommand = (program, host) => {
  const device = program
    .command("device")
    .description("run an interactive device: manage members, derive keys, sign");
  const command = (usage: string, description: string): Command =>
    device
      .command(usage)
      .description(description)
      .option(
        "--folder <path>",
        "where the device stores its keys and ledger (default: .aura/<name>)",
      )
      .option("--yes", "approve every request without asking")
      .option(
        "--cooldown <duration>",
        "how long a recovery by guardians can be vetoed, such as 10m or 2d; saved for later starts (default: the saved one, or 2d)",
        secondsUpTo(365),
      )
      .option("--log", "log protocol steps to stderr, as JSON lines");
  command("create <name>", "create an account with this device, and run it")
    .option("--relay <address>", "the URL printed by `aura relay`")
    .option("--passphrase", PASSPHRASE_HELP)
    .action((name: string, _: unknown, invokedCommand: Command) =>
      runDevice(name, invokedCommand, host, async (home) => {
        const { createAccount } = await import("../../hosts/device/index.ts");
        await createAccount(home, name, invokedCommand.opts<DeviceFlags>().relay);
      }),
    );
  // `<code...>` takes several words, because the shell splits an invitation code that was wrapped
  // across lines.
  command("join <name> <code...>", "join an account with an invitation code, and run the device")
    .option("--passphrase", PASSPHRASE_HELP)
    .action((name: string, code: readonly string[], _: unknown, invokedCommand: Command) =>
      runDevice(name, invokedCommand, host, async (home) => {
        const { joinAccount } = await import("../../hosts/device/index.ts");
        const onFingerprint = (digits: string): void =>
          host.out(`Asking to join. Type yes on the other devices, if they show ${digits}.`);
        const cancel = new AbortController();
        void untilInterrupted().then(() => cancel.abort());
        return joinAccount({ ...home, onFingerprint, signal: cancel.signal }, name, code.join(" "));
      }),
    );
  addRecover(command, host);
  command(
    "open <name>",
    "run an existing device; asks for its passphrase unless AURA_PASSPHRASE is set",
  )
    .option("--relay <address>", "use and save this relay URL, if the old one has changed")
    .option("--restored", "catch up before writing, as after restoring a disk image")
    .option("--no-restored", "treat a copied folder as the device's latest state")
    .action((name: string, _: unknown, invokedCommand: Command) =>
      runDevice(name, invokedCommand, host),
    );
};

function addRecover(
  command: (usage: string, description: string) => Command,
  host: CommandHost,
): void {
  command("recover <name>", "ask for a recovery kit's words, and run the account's new device")
    .requiredOption("--relay <address>", "the URL of the account's relay")
    .option("--lost <devices...>", "the devices to remove (default: all)")
    .addOption(new Option("--keep-all", "remove no device").conflicts("lost"))
    .option("--passphrase", PASSPHRASE_HELP)
    .allowExcessArguments()
    .action((name: string, { relay, lost, keepAll }: RecoverFlags, invokedCommand: Command) => {
      if (invokedCommand.args.length > 1)
        throw new ProtocolError({
          code: "InvalidInput",
          what: "recover takes only the new device's name, and asks for the kit's words",
          todo: "If you have typed them here, delete them from the shell's history, and replace the kit afterwards",
        });
      return runDevice(name, invokedCommand, host, async (home, keyboard) => {
        const { recoverFromKit } = await import("../device/kits.ts");
        const kit = { relay, lost: keepAll === true ? [] : lost };
        await recoverFromKit(home, name, kit, keyboard, (line) => host.out(line));
      });
    });
}

/**
 * Gets the passphrase, opens the device, and runs its console until the user quits. An existing
 * device uses a passphrase only if its keys are encrypted. A new device is encrypted if
 * `AURA_PASSPHRASE` is set or `--passphrase` is passed.
 * @param setUp creates, joins or recovers the account first. Absent for an existing device
 */
async function runDevice(
  name: string,
  invokedCommand: Command,
  host: CommandHost,
  setUp?: (home: HomeFolder, keyboard: Keyboard) => Promise<void>,
): Promise<void> {
  const flags = invokedCommand.opts<DeviceFlags>();
  const { needsPassphrase } = await import("../../hosts/device/index.ts");
  const { DeviceConsole } = await import("../device/console.ts");
  const keyboard = new Keyboard(process.stdin, (line) => host.out(line));
  try {
    const folder = resolve(host.cwd, flags.folder ?? `.aura/${name}`);
    let passphrase = process.env["AURA_PASSPHRASE"];
    if (passphrase === "") passphrase = undefined;
    if (existsSync(folder) && (await needsPassphrase({ folder })))
      passphrase ??= await keyboard.secret("Passphrase:");
    else if (setUp === undefined) passphrase = undefined;
    else if (flags.passphrase === true) passphrase ??= await keyboard.newPassphrase();
    // In `create --passphrase secret`, the word meant as the passphrase becomes the device's name.
    if (passphrase === name && followsFlag(invokedCommand, name))
      throw takesNoValue("the passphrase would also be the device's name, which is not secret");
    const home = { folder, ...present({ passphrase }) };
    await setUp?.(home, keyboard);
    const { restored, cooldown, yes: agrees = false } = flags;
    // `recover` may have followed a move, which the typed URL would undo.
    const relay = setUp === undefined ? flags.relay : undefined;
    const observe = flags.log === true ? await jsonLog(host) : undefined;
    const options = {
      ...home,
      ...present({ observe, restored, relay }),
      time: wallClock({ epochMs: 1000 }),
      agrees,
      cooldown,
    };
    const console = await DeviceConsole.open(options, host);
    await Promise.race([console.run(keyboard), untilInterrupted()]);
    await console.close();
  } finally {
    // An open stdin would keep the process alive.
    process.stdin.destroy();
  }
}

/** Logs JSON lines with Pino's fields and levels, so that its tools can read them. */
async function jsonLog(host: CommandHost): Promise<Observer> {
  const { loggingTo } = await import("../../runtime/index.ts");
  const clock = wallClock({ epochMs: 1 });
  const at =
    (level: number) =>
    (fields: object, msg: string): void =>
      host.error(JSON.stringify({ level, time: clock.epoch(), ...fields, msg }));
  return loggingTo({ debug: at(20), info: at(30), warn: at(40) });
}
