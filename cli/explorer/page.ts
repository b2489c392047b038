/** Makes the explorer's page of a protocol, with a run of it where it can run. */
import { resolve } from "node:path";
import { compile, openProject } from "../../codegen/compile.ts";
import { hasCurrentFormat1Scripts } from "../../codegen/format1-scripts.ts";
import { existing, noChoreography } from "../../codegen/generate.ts";
import { onDisk } from "../../codegen/files/text-file.ts";
import { ownModules } from "../../codegen/read/reach.ts";
import { errorOf } from "../../codegen/problem.ts";
import { ProtocolError } from "../../dsl/index.ts";
import { expectCurrent } from "../loading/stale-scripts.ts";
import { findTrial, withFlags } from "../loading/load.ts";
import { readJson } from "../flags/json.ts";
import type { TrialFlags } from "../flags/trial.ts";
import { pageOf } from "../output/html-page.ts";
import { openRoles } from "../loading/contract-actions.ts";
import { scenarioOfWord } from "../loading/scenario-text.ts";
import { bundled } from "./bundle.ts";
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

/** Which runs are shown; a calm one where none is named. */
export interface WantedRuns extends TrialFlags {
  /** As `aura simulate` and `aura verify` name them. */
  readonly replay?: readonly string[];
  /** Folders of ledgers, and receipts. */
  readonly run?: readonly string[];
}

interface ExplorerPage {
  readonly page: string;
  /** Why something is left out: the page is there all the same. */
  readonly doubts: readonly string[];
}

export async function explorerPage(
  protocol: string,
  wanted: WantedRuns,
  cwd: string,
): Promise<ExplorerPage> {
  const { replay = [], run = [], actions = [] } = wanted;
  const told = replay.filter(isCounterexampleCode).map(decodeCounterexample);
  const [receipt] = run.flatMap((from) => protocolOfRun(resolve(cwd, from)) ?? []);
  let shown = choreographyIn(protocol, cwd, told[0]?.protocol ?? receipt);
  const signed = run.map((from) => signedRunIn(resolve(cwd, from), shown));
  const scenarios = replay.filter((word) => !isCounterexampleCode(word)).map(scenarioOfWord);
  const given = [...signed, ...told.map((each) => runOfCounterexample(each, shown))];
  const worlds = scenarios.map((scenario) => ({ scenario, branches: {}, isMadeUp: false }));
  const doubts: string[] = [];
  const played: ShownRun[] = [];
  let simulator: string | undefined;
  try {
    // The scripts of version 0.1 run, even if their choreography breaks a later rule.
    if (isWrong(shown) && !hasCurrentFormat1Scripts(sourcePath(protocol, cwd))) throw unfinished;
    if (worlds.length > 0 || given.length === 0) {
      expectCurrent(protocol, cwd);
      const { trial: found, modules } = await findTrial(protocol, cwd);
      const name = Object.values(found.scripts)[0]?.protocol;
      // A file's first choreography is often one that the trial's calls.
      if (given.length === 0 && name !== shown.name) shown = choreographyIn(protocol, cwd, name);
      const trial = await withFlags(found, wanted, cwd);
      const isContract = openRoles((found.contract ?? found).scripts).length > 0;
      if (worlds.length === 0) played.push(await firstRun(trial, isContract));
      for (const world of worlds) played.push(await play(trial, world));
      const files = actions.map((file) => resolve(cwd, file));
      simulator = await bundled(modules, files, readJson("--params", wanted.params, cwd));
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    doubts.push(error.message);
  }
  const page = pageWith({ ...shown, runs: [...given, ...played], doubts }, simulator);
  const empty = signed.filter(({ moments }) => moments.length === 0);
  return { page, doubts: [...doubts, ...empty.map(({ title }) => title)] };
}

export function pageWith(shown: Explored, simulator?: string): string {
  const data = JSON.stringify({ explored: shown, simulator });
  return pageOf("explorer/browser/main", [`Object.assign(globalThis, ${data})`]);
}

/** @param name of the choreography, where the file has several */
export function choreographyIn(
  protocol: string,
  cwd: string,
  name?: string,
): Omit<Explored, "runs" | "doubts"> {
  const path = sourcePath(protocol, cwd);
  const source = onDisk(protocol, () => openProject().addSourceFileAtPath(path));
  ownModules(source);
  const compiled = compile(source);
  const { choreographies } = compiled;
  const choreography =
    choreographies.find(({ global }) => global.name === name) ?? choreographies[0];
  if (choreography !== undefined) return explored(choreography, compiled, leadingComment(source));
  const [problem] = compiled.problems;
  throw problem === undefined ? noChoreography(protocol) : errorOf(problem);
}

function sourcePath(protocol: string, cwd: string): string {
  return existing([choreographyFile(resolve(cwd, protocol)) ?? protocol], cwd)[0] ?? "";
}

const unfinished = new ProtocolError({
  code: "NotProjectable",
  what: "a protocol with errors cannot run",
  todo: "Fix the errors marked in red",
});

function isWrong({ findings, steps }: Pick<Explored, "findings" | "steps">): boolean {
  return [{ findings }, ...flatSteps(steps)].some((each) => each.findings.length > 0);
}
