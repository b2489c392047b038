/** Shows a stored session in the explorer, the HTML page that draws a choreography and its runs. */
import type { CommandHost } from "../../codegen/command.ts";
import { systemEntropy } from "../../runtime/index.ts";
import { pageWith } from "../explorer/page.ts";
import { openInBrowser, startExplorer } from "../explorer/server.ts";
import { untilInterrupted } from "../terminal/interrupt.ts";
import { writeOutput } from "../output/write-file.ts";
import type { FoundSession } from "./find.ts";
import { idText } from "./print.ts";
import { sourceOf } from "./source.ts";
import { storedRun } from "./stored-run.ts";

export interface PageFlags {
  /** The file or folder in which to search for the choreography's source. */
  readonly source?: string;
  /** The HTML file to write, instead of serving the page. */
  readonly out?: string;
  /** Overwrites `out` even if it is not an HTML page. */
  readonly force?: boolean;
  /** The port to serve the page on, or 0 for any. */
  readonly port: number;
  /** Opens the served page in a browser. */
  readonly open: boolean;
}

/**
 * Writes the session's page to `out`, or else serves it until the user presses Ctrl+C. `now` is in
 * milliseconds.
 */
export async function showSession(
  session: FoundSession,
  now: number,
  { source = ".", out, force, port, open }: PageFlags,
  host: CommandHost,
): Promise<void> {
  const { entry, manifest } = session;
  const shown = sourceOf(entry.protocol, manifest.digest, source, host.cwd);
  const page = pageWith({ ...shown, runs: [storedRun(session, shown.steps, now)] });
  for (const doubt of shown.doubts) host.error(doubt);
  if (out !== undefined) {
    writeOutput(out, page, { cwd: host.cwd, force, replaces: /^<!doctype html>/i });
    return host.out(`written: ${out}`);
  }
  const server = await startExplorer(async () => ({ page }), port, systemEntropy);
  const interrupted = untilInterrupted();
  host.out(`${idText(entry)} is shown at ${server.url} until you press Ctrl+C`);
  if (open) openInBrowser(server.url);
  await interrupted;
  server.close();
}
