/**
 * The commands of `aura`, in the order in which its help lists them. A command's module is loaded
 * only when the command is called.
 */
import { generateCommand } from "../codegen/command.ts";
import type { AddCommand } from "../codegen/command.ts";
import { withFileProgress } from "./terminal/progress.ts";

export const commands: readonly AddCommand[] = [
  onDemand(
    "new",
    "create a starter contract with its actions, a test and a program that runs it",
    async () => (await import("./commands/new.ts")).addNew,
  ),
  generateCommand(
    async (files, host) => (await import("./commands/generate.ts")).watch(files, host),
    withFileProgress,
  ),
  onDemand(
    "freeze",
    "copy the current version of a protocol, to serve it after an upgrade",
    async () => (await import("./commands/freeze.ts")).addFreeze,
  ),
  onDemand(
    "check",
    "check choreographies and Scribble protocols against the AURA rules",
    async () => (await import("./commands/check.ts")).addCheck,
  ),
  onDemand(
    "verify",
    "model-check choreographies under message reordering, crashes and timeouts",
    async () => (await import("./commands/verify.ts")).addVerify,
  ),
  onDemand(
    "explain",
    "explain an AURA rule and how to fix a violation",
    async () => (await import("./commands/explain.ts")).addExplain,
  ),
  onDemand(
    "explore",
    "step through a choreography and its runs in a browser",
    async () => (await import("./commands/explore.ts")).addExplore,
  ),
  onDemand(
    "import",
    "convert a Scribble protocol to a choreography",
    async () => (await import("./commands/import.ts")).addImport,
  ),
  onDemand(
    "draw",
    "write Mermaid sequence and state diagrams",
    async () => (await import("./commands/draw.ts")).addDraw,
  ),
  onDemand(
    "simulate",
    "run a protocol with fault injection",
    async () => (await import("./commands/simulate.ts")).addSimulate,
  ),
  onDemand(
    "run",
    "play a role of a protocol, with other terminals",
    async () => (await import("./commands/run.ts")).addRun,
  ),
  onDemand(
    "ledger",
    "inspect a device's ledger, read-only",
    async () => (await import("./commands/ledger.ts")).addLedger,
  ),
  onDemand(
    "sessions",
    "list the sessions in a server's store, or explore one, read-only",
    async () => (await import("./commands/sessions.ts")).addSessions,
  ),
  onDemand(
    "receipt",
    "export or verify the signed record of a session",
    async () => (await import("./commands/receipt.ts")).addReceipt,
  ),
  onDemand(
    "attack",
    "run the built-in attacks with one simulated Byzantine device",
    async () => (await import("./commands/attack.ts")).addAttack,
  ),
  onDemand(
    "relay",
    "forward encrypted messages and store them for offline devices",
    async () => (await import("./commands/relay.ts")).addRelay,
  ),
  onDemand(
    "device",
    "run an interactive device: manage members, derive keys, sign",
    async () => (await import("./commands/device.ts")).addDevice,
  ),
];

/**
 * Registers a command, loading its module only if it is the one called. Otherwise a stub with its
 * description serves the help.
 */
function onDemand(name: string, description: string, load: () => Promise<AddCommand>): AddCommand {
  return async (program, host, exit, called) => {
    if (called === name) await (await load())(program, host, exit, called);
    else program.command(name);
    program.commands.at(-1)?.description(description);
  };
}
