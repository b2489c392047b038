/**
 * `aura explore`: serves or writes a web page that shows a choreography, each role's part in it,
 * and a run.
 */
import { statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { Option } from "commander";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { systemEntropy } from "../../runtime/index.ts";
import type { WantedRuns } from "../explorer/page.ts";
import { portNumber, replayCode } from "../flags/parsers.ts";
import { Sources, followSources } from "../terminal/watch-folder.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { forceFlag, writeOutput } from "../output/write-file.ts";
import { addPassphraseFlag } from "../flags/passphrase.ts";
import { addTrialFlags, trialArguments } from "../flags/trial.ts";

interface ExploreFlags extends WantedRuns {
  readonly out?: string;
  readonly force?: boolean;
  readonly watch?: boolean;
  readonly port: number;
  readonly open: boolean;
}

export const addExplore: AddCommand = (program, host, exit) => {
  addPassphraseFlag(addTrialFlags(program.command("explore")), host)
    .argument("<protocol>", "a folder with a protocol, or a file with a choreography")
    .option("--out <file>", "write a self-contained HTML file and exit")
    .option("--watch", "reload the page when the protocol changes")
    .option(
      "--replay <run...>",
      "show a run by the replay code that aura simulate or aura verify printed",
      (code: string, codes: readonly string[] | undefined) => [...(codes ?? []), replayCode(code)],
    )
    .option("--run <from...>", "show a real run from a receipt, or follow a device's folder live")
    .addOption(
      new Option("--port <number>", "port to listen on").argParser(portNumber).default(0, "any"),
    )
    .option("--no-open", "do not open a browser")
    .option(...forceFlag)
    .action(async (protocol: string, flags: ExploreFlags) => {
      if (flags.out === undefined) exit(await servePage(protocol, flags, host));
      else await writePage(protocol, flags, flags.out, host);
    });
};

async function writePage(protocol: string, flags: ExploreFlags, out: string, host: CommandHost) {
  const { explorerPage } = await import("../explorer/page.ts");
  const { page, doubts, notes } = await explorerPage(protocol, flags, host.cwd);
  writeOutput(out, page, { cwd: host.cwd, force: flags.force, replaces: /^<!doctype html>/i });
  for (const note of notes) host.error(note);
  for (const doubt of doubts) host.error(`The page is incomplete: ${doubt}`);
  host.out(`written: ${out}`);
}

/**
 * Serves the explorer page until the user interrupts the command.
 * @returns the exit code
 */
async function servePage(protocol: string, flags: ExploreFlags, host: CommandHost): Promise<0 | 2> {
  const { openInBrowser, pageFor, startExplorer } = await import("../explorer/server.ts");
  const { followLedger } = await import("../explorer/live.ts");
  const { choreographyIn } = await import("../explorer/page.ts");
  const { pageInputs } = await import("../explorer/inputs.ts");
  const { replay = [], run = [], port, open } = flags;
  const runs = [
    ...replay.flatMap((word) => ["--replay", word]),
    ...run.flatMap((from) => ["--run", from]),
    ...trialArguments(flags),
  ];
  const place = resolve(host.cwd, protocol);
  const sources = flags.watch === true ? new Sources([folderOf(place)]) : undefined;
  const makePage = () => {
    if (sources !== undefined) sources.inputs = pageInputs(place, flags.actions ?? [], host.cwd);
    return pageFor([protocol, ...runs], host.cwd);
  };
  const server = await startExplorer(makePage, port, systemEntropy);
  try {
    // With `--watch`, a build error is shown on the page until it is fixed. It ends the command
    // only without `--watch`, or with `--run`, since following a ledger needs a choreography that
    // compiles.
    const failure = flags.watch === true && run.length === 0 ? undefined : await server.failure();
    if (failure !== undefined) {
      host.error(failure);
      return 2;
    }
    const watchers = [
      sources === undefined ? untilInterrupted() : followSources(sources, server.update),
      ...run.map(async (from, at) => {
        const shown = choreographyIn(protocol, host.cwd, flags.protocol);
        await followLedger(resolve(host.cwd, from), shown, (live) => server.show(at, live));
      }),
    ];
    host.out(`${protocol} is shown at ${server.url} until you press Ctrl+C`);
    if (open) openInBrowser(server.url);
    await Promise.all(watchers);
    return 0;
  } finally {
    server.close();
  }
}

function folderOf(place: string): string {
  const isFolder = statSync(place, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder ? place : dirname(place);
}
