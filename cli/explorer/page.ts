/**
 * Builds the explorer's HTML page for a protocol, including a simulated run if the protocol can
 * run.
 */
import { resolve } from "node:path";
import { compile, openProject } from "../../codegen/compile.ts";
import { resolveSourceFiles, noChoreography } from "../../codegen/generate.ts";
import { onDisk } from "../../codegen/files/text-file.ts";
import { ownModules } from "../../codegen/read/reach.ts";
import { errorOf } from "../../codegen/problem.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { loadTrial, trialSource } from "../loading/load.ts";
import type { TrialFlags } from "../flags/trial.ts";
import { pageOf } from "../output/html-page.ts";
import { rolesNeedingActions } from "../loading/contract-actions.ts";
import { decodeScenario } from "../loading/scenario-text.ts";
import { bundleWorker } from "./bundle.ts";
import { choreographyFile } from "./file.ts";
import { firstRun } from "./first-run.ts";
import { explored } from "./choreography.ts";
import { leadingComment } from "./comments.ts";
import { flatSteps } from "./model.ts";
import type { Explored, ShownRun } from "./model.ts";
import { play } from "./play.ts";
import { protocolOfRun, signedRunIn } from "./receipt-in.ts";
import {
  isCounterexampleCode,
  runOfCounterexample,
  decodeCounterexample,
} from "./counterexample.ts";

/**
 * The flags that select the runs to show. Without any, the page shows a fault-free simulated run.
 */
export interface WantedRuns extends TrialFlags {
  /** Replay codes printed by `aura simulate` or `aura verify`. */
  readonly replay?: readonly string[];
  /** Paths of ledger folders or receipt files. */
  readonly run?: readonly string[];
}

interface ExplorerPage {
  readonly page: string;
  /** Warnings about parts that are missing from the page, which is usable nevertheless. */
  readonly doubts: readonly string[];
  /** Sentences on the trials, protocols and flags that were not used. */
  readonly notes: readonly string[];
}

/**
 * Builds the page with the requested runs, or else a fault-free simulated one. If the protocol
 * cannot be simulated, the page still shows its steps, with a warning.
 */
export async function explorerPage(
  protocol: string,
  wanted: WantedRuns,
  cwd: string,
): Promise<ExplorerPage> {
  const { replay = [], run = [] } = wanted;
  const counterexamples = replay.filter(isCounterexampleCode).map(decodeCounterexample);
  const [receiptProtocol] = run.flatMap((from) => protocolOfRun(resolve(cwd, from)) ?? []);
  const name = counterexamples[0]?.protocol ?? receiptProtocol ?? wanted.protocol;
  let shown = choreographyIn(protocol, cwd, name);
  if (
    wanted.protocol !== undefined &&
    wanted.protocol !== shown.name &&
    run.length + counterexamples.length > 0
  )
    throw otherProtocol(protocol, shown.name, wanted.protocol);
  const ledgerRuns = run.map((from) => signedRunIn(resolve(cwd, from), shown));
  const scenarios = replay.filter((word) => !isCounterexampleCode(word)).map(decodeScenario);
  const recordedRuns = [
    ...ledgerRuns,
    ...counterexamples.map((each) => runOfCounterexample(each, shown)),
  ];
  const worlds = scenarios.map((scenario) => ({ scenario, branches: {}, usesPlaceholders: false }));
  const doubts: string[] = [];
  const notes: string[] = [];
  const simulatedRuns: ShownRun[] = [];
  let simulator: string | undefined;
  try {
    if (hasFindings(shown)) throw invalidProtocolError;
    if (worlds.length > 0 || recordedRuns.length === 0) {
      // Simulated runs share the page with recorded ones, so they must be of the same protocol.
      const flags = recordedRuns.length === 0 ? wanted : { ...wanted, protocol: shown.name };
      const source = await trialSource(protocol, cwd, flags, (note) => notes.push(note));
      // Show the choreography that the trial runs. The first one in a file is often only its
      // callee.
      if (source.protocol !== shown.name || (source.choreography ?? shown.file) !== shown.file)
        shown = choreographyIn(source.choreography ?? protocol, cwd, source.protocol);
      if (source.protocol !== shown.name)
        throw otherProtocol(protocol, shown.name, source.protocol);
      const trial = await loadTrial(protocol, cwd, source);
      const isContract = rolesNeedingActions((trial.contract ?? trial).scripts).length > 0;
      if (worlds.length === 0)
        simulatedRuns.push(await firstRun(trial, isContract || source.actions.length > 0));
      for (const world of worlds) simulatedRuns.push(await play(trial, world));
      const [first] = simulatedRuns;
      if (
        first?.world?.usesPlaceholders === true &&
        (source.actions.length > 0 || source.params !== undefined)
      )
        notes.push(`The run uses neither --actions nor --params. It is ${first.title}.`);
      simulator = await bundleWorker(source);
    } else if (wanted.actions !== undefined || wanted.params !== undefined)
      notes.push("Ignoring --actions and --params: no run on this page is simulated.");
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    doubts.push(error.message);
  }
  const runs = [...recordedRuns, ...simulatedRuns];
  const { file: _, ...choreography } = shown;
  const page = pageWith({ ...choreography, runs, doubts: [...doubts, ...notes] }, simulator);
  const empty = ledgerRuns.filter(({ moments }) => moments.length === 0);
  return { page, notes, doubts: [...doubts, ...empty.map(({ title }) => title)] };
}

function otherProtocol(path: string, shown: string, wanted: string): ProtocolError {
  return new ProtocolError({
    code: "InvalidInput",
    what: `the page for ${path} shows ${shown}, not ${wanted}`,
    todo: `Name the file that declares ${wanted}`,
  });
}

/**
 * Returns the self-contained HTML page for the data.
 * @param simulator the source of the worker that simulates "what if" scenarios. Without it the page
 * only shows its runs
 */
export function pageWith(shown: Explored, simulator?: string): string {
  const data = JSON.stringify({ explored: shown, simulator });
  return pageOf("explorer/browser/main", [`Object.assign(globalThis, ${data})`]);
}

/**
 * Compiles a protocol's choreography for display.
 * @param name selects the choreography if the file has several
 */
export function choreographyIn(
  protocol: string,
  cwd: string,
  name?: string,
): Omit<Explored, "runs" | "doubts"> & { readonly file: string } {
  const path = sourcePath(protocol, cwd, name);
  const source = onDisk(protocol, () => openProject().addSourceFileAtPath(path));
  // Called for its side effect: it adds the modules that the file imports from its folder to the
  // project.
  ownModules(source);
  const compiled = compile(source);
  const { choreographies } = compiled;
  const choreography =
    choreographies.find(({ global }) => global.name === name) ?? choreographies[0];
  if (choreography !== undefined)
    return { ...explored(choreography, compiled, leadingComment(source)), file: path };
  const [problem] = compiled.problems;
  throw problem === undefined ? noChoreography(protocol) : errorOf(problem);
}

function sourcePath(protocol: string, cwd: string, name?: string): string {
  return (
    resolveSourceFiles([choreographyFile(resolve(cwd, protocol), name) ?? protocol], cwd)[0] ?? ""
  );
}

const invalidProtocolError = new ProtocolError({
  code: "NotProjectable",
  what: "a protocol with errors cannot run",
  todo: "Fix the errors marked in red",
});

/**
 * Returns true if the checker reported a violated AURA rule, for the protocol or any of its steps.
 */
function hasFindings({ findings, steps }: Pick<Explored, "findings" | "steps">): boolean {
  return [{ findings }, ...flatSteps(steps)].some((each) => each.findings.length > 0);
}
