/** The command `aura simulate`: runs a protocol in worlds that go wrong, and says where it breaks. */
import { extname, resolve } from "node:path";
import { InvalidArgumentError, Option } from "commander";
import type { AddCommand } from "../codegen/command.ts";
import * as simulator from "../runtime/simulator/index.ts";
import type { BrokenRuns, FaultKind, Report, RunScenario } from "../runtime/simulator/index.ts";
import type { Scenario, Series, SwarmLimits, Trial } from "../runtime/simulator/index.ts";
import { choreographyFile } from "./explorer/file.ts";
import { expectCurrent } from "./current.ts";
import { MAX_RUNS, between, deviceCount, naturalNumber, replayCode } from "./flags.ts";
import { loadTrial } from "./load.ts";
import { mayNeedTrial } from "./needs-trial.ts";
import { runnable } from "./passed.ts";
import {
  expectSteps,
  expecting,
  readScenario,
  scenarioOfWord,
  scenariosOf,
  wordOf,
} from "./scenario.ts";
import { lanesOf } from "./table.ts";
import { addTrialFlags, trialWords } from "./trial-flags.ts";
import type { TrialFlags } from "./trial-flags.ts";

interface SimulateOptions extends SwarmLimits, TrialFlags {
  readonly runs: number;
  readonly seed: number;
  readonly replay?: string;
  readonly check?: boolean;
  readonly json?: boolean;
}

export const addSimulate: AddCommand = (program, host, exit) => {
  const { faultKinds, strategyNames } = simulator;
  addTrialFlags(program.command("simulate"))
    .argument("<protocol>", "a protocol's folder, a simulation fixture (trial), or a TOML scenario")
    .option(
      "--runs <count>",
      `number of random scenarios, up to ${MAX_RUNS}`,
      between(1, MAX_RUNS),
      100,
    )
    .option("--seed <number>", "seed of the first scenario", naturalNumber, 1)
    .option("--devices <count>", "number of devices (default: 2 to 5)", deviceCount)
    .option("--threshold <count>", "signing threshold", deviceCount)
    .option("--faults <kinds>", `none, or some of ${faultKinds.join(",")}`, faultsNamed)
    .option("--aim", "aim faults at steps in every run (default: for even seeds)")
    .option("--no-aim", "begin all faults at random epochs")
    .addOption(new Option("--strategy <name>", "scheduling strategy").choices(strategyNames))
    .option("--replay <run>", "repeat a run by its replay code and print its steps", replayCode)
    .option("--check", "run each scenario twice and report nondeterminism")
    .option("--json", "print one JSON object")
    .action(async (protocol: string, options: SimulateOptions) => {
      const plan = await planOf(protocol, options, host.cwd);
      const done = progress(plan.scenarios.length);
      const series = await simulator.runSeries(plan.trial, plan.scenarios, plan.run, done);
      const findings = await findingsIn(series, plan);
      const flags = trialWords(options);
      const again = (report: Report) =>
        `aura simulate ${protocol}${flags} --replay ${wordOf(report.scenario)}`;
      const source = choreographyFile(resolve(host.cwd, plan.place));
      const isShown = source !== undefined;
      const see = ({ scenario }: Report): readonly string[] =>
        isShown ? [`Explore: aura explore ${plan.place}${flags} --replay ${wordOf(scenario)}`] : [];
      const lines =
        options.json === true
          ? [asJson(series, findings, again)]
          : [
              ...summary(protocol, series, plan.isFree),
              ...findings.flatMap((each) => told(each, see, again)),
            ];
      for (const line of lines) host.out(line);
      const isBare = plan.trial.begin === undefined;
      const hasFailed = isBare && options.json !== true && series.broken.some(isOfReasons);
      if (hasFailed && mayNeedTrial(plan.trial, source)) host.out(writeTrial);
      if (series.broken.length > 0) exit(1);
    });
};

const isOfReasons = ({ property }: BrokenRuns): boolean => property === "reasons";
const writeTrial =
  "There is no trial, so the actions had neither params nor inputs. Write a trial.ts that gives them: docs/testing.md";

interface Plan {
  /** Where the protocol is. */
  readonly place: string;
  readonly trial: Trial;
  readonly scenarios: readonly Scenario[];
  readonly run: RunScenario;
  /** Whether what fails may be run in another, smaller world. */
  readonly isFree: boolean;
}

async function planOf(protocol: string, options: SimulateOptions, cwd: string): Promise<Plan> {
  const { runs, seed, replay, check = false, actions, params, ...limits } = options;
  const file =
    extname(protocol).toLowerCase() === ".toml" ? readScenario(protocol, cwd) : undefined;
  const place = file?.protocol ?? protocol;
  expectCurrent(place, cwd);
  const trial = runnable(await loadTrial(place, cwd, { actions, params }));
  const plain: RunScenario = check
    ? simulator.runTwice(trial)
    : (scenario) => simulator.runScenario(trial, scenario);
  const run = file === undefined ? plain : expecting(file.expect, plain);
  const isFree = file === undefined && replay === undefined;
  if (replay !== undefined)
    return { place, trial, run, isFree, scenarios: [scenarioOfWord(replay)] };
  if (file !== undefined) {
    expectSteps(file, trial, protocol);
    return { place, trial, run, isFree, scenarios: scenariosOf(file) };
  }
  const seeds = Array.from({ length: runs }, (_, index) => seed + index);
  return {
    place,
    trial,
    run,
    isFree,
    scenarios: seeds.map((each) => simulator.swarm(each, limits)),
  };
}

interface Finding extends BrokenRuns {
  readonly smallest: Report;
}

async function findingsIn({ broken }: Series, { run, isFree }: Plan): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const each of broken) {
    const smallest = isFree ? await simulator.shrink(each, run) : each.first;
    findings.push({ ...each, smallest });
  }
  return findings;
}

/** @param isWide whether the runs differ so much that they might have taken each way */
function summary(
  protocol: string,
  { runs, ends, hasty, notReached }: Series,
  isWide: boolean,
): readonly string[] {
  const never = isWide ? notReached : [];
  const sorted = [...ends].toSorted(([, one], [, other]) => other - one);
  return [
    `${protocol}: ${runs === 1 ? "1 run" : `${runs} runs`}. The roles ended with`,
    ...sorted.map(([end, count]) => `${String(count).padStart(8)}  ${end}`),
    ...never.map((end) => `${"never".padStart(8)}  ${end}`),
    ...[...hasty].map(
      ([end, count]) =>
        `${end}: ${count} of them though no device had a fault. Is its within too short?`,
    ),
  ];
}

/** What broke, how it comes about, and how to see it again. */
function told(
  { property, runs, smallest }: Finding,
  see: (report: Report) => readonly string[],
  again: (report: Report) => string,
): readonly string[] {
  const { broken, trace } = smallest;
  const reasons = broken.filter((each) => each.property === property).map(({ what }) => what);
  return [
    "",
    `Violated: ${property}, in ${runs === 1 ? "1 run" : `${runs} runs`}`,
    ...reasons.map((what) => `  ${what}.`),
    `In ${trace.length} steps:`,
    ...lanesOf(smallest),
    ...see(smallest),
    `Replay: ${again(smallest)}`,
  ];
}

function asJson(
  { runs, ends, hasty, notReached }: Series,
  findings: readonly Finding[],
  again: (report: Report) => string,
): string {
  const broken = findings.map(({ property, what, runs: count, smallest }) => {
    const { scenario, trace, fingerprint } = smallest;
    return { property, what, runs: count, scenario, trace, fingerprint, again: again(smallest) };
  });
  const counts = { ends: Object.fromEntries(ends), hasty: Object.fromEntries(hasty) };
  return JSON.stringify({ runs, ...counts, notReached, broken }, undefined, 2);
}

const BAR = 30;

/** Draws a bar where somebody looks on, and wipes it at the end. */
function progress(all: number): (done: number) => void {
  const { stderr } = process;
  if (!stderr.isTTY) return () => undefined;
  return (done) => {
    const full = Math.round((BAR * done) / all);
    const bar = `${"█".repeat(full)}${"░".repeat(BAR - full)} ${done} of ${all}`;
    stderr.write(done === all ? "\r\u001B[K" : `\r${bar}`);
  };
}

function faultsNamed(text: string): readonly FaultKind[] {
  const { faultKinds } = simulator;
  const names = text === "none" ? [] : text.split(",").map((name) => name.trim());
  const strange = names.find((name) => !faultKinds.some((kind) => kind === name));
  if (strange === undefined) return faultKinds.filter((kind) => names.includes(kind));
  throw new InvalidArgumentError(
    `There is no '${strange}'. Name some of ${faultKinds.join(", ")}; or none.`,
  );
}
