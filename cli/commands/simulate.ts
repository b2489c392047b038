/**
 * `aura simulate`: runs a protocol in many scenarios with injected faults, and reports the
 * properties that are violated. A *scenario* fixes one run's devices, faults and schedule. A
 * *trial* is the optional fixture that supplies params and inputs.
 */
import { basename, extname, resolve } from "node:path";
import { InvalidArgumentError, Option } from "commander";
import type { Command } from "commander";
import type { AddCommand, CommandHost } from "../../codegen/command.ts";
import { hasStream } from "../../runtime/monitor/local-types.ts";
import { faultKinds } from "../../runtime/simulator/runs/scenario.ts";
import { strategyNames } from "../../runtime/simulator/world/strategies.ts";
import * as simulator from "../../runtime/simulator/index.ts";
import type { BrokenRuns, FaultKind, Report } from "../../runtime/simulator/index.ts";
import type { RunScenario } from "../../runtime/simulator/runs/run-scenario.ts";
import type { Series, SwarmLimits, Trial } from "../../runtime/simulator/index.ts";
import { choreographyFile } from "../explorer/file.ts";
import { MAX_RUNS, between, deviceCount, naturalNumber, replayCode } from "../flags/parsers.ts";
import { jobsOption } from "../jobs/jobs.ts";
import { batchOf, runScenarios } from "../jobs/scenarios.ts";
import type { SeriesSetup } from "../jobs/scenarios.ts";
import { trialSource } from "../loading/load.ts";
import { mayNeedTrial } from "../loading/needs-trial.ts";
import { withProgress } from "../terminal/progress.ts";
import type { ProgressLine } from "../terminal/progress.ts";
import {
  requireKnownSteps,
  readScenario,
  decodeScenario,
  encodeScenario,
} from "../loading/scenario-text.ts";
import { serverOption } from "../flags/server.ts";
import { lanesOf } from "../terminal/table.ts";
import { addTrialFlags, shellWord, trialWords } from "../flags/trial.ts";
import type { TrialFlags } from "../flags/trial.ts";

interface SimulateOptions extends SwarmLimits, TrialFlags {
  readonly runs: number;
  readonly seed: number;
  /** The roles that a server plays. */
  readonly server?: readonly string[];
  /** The replay code of the one scenario to run. */
  readonly replay?: string;
  /** True to run each scenario twice and report nondeterminism. */
  readonly check?: boolean;
  readonly jobs?: number;
  readonly json?: boolean;
}

export const addSimulate: AddCommand = (program, host, exit) => {
  addTrialFlags(program.command("simulate"))
    .argument(
      "<protocol>",
      "a protocol's folder, a simulation fixture (trial), builtin:NAME, or a TOML scenario",
    )
    .option(
      "--runs <count>",
      `number of random scenarios, up to ${MAX_RUNS}`,
      between(1, MAX_RUNS),
      100,
    )
    .option("--seed <number>", "seed of the first scenario", naturalNumber, 1)
    .option("--devices <count>", "number of devices (default: 2 to 5)", deviceCount)
    .option("--threshold <count>", "signing threshold", deviceCount)
    .option("--faults <kinds>", `none, or some of ${faultKinds.join(",")}`, parseFaultKinds)
    .option("--aim", "aim faults at steps in every run (default: for even seeds)")
    .option("--no-aim", "begin all faults at random epochs")
    .addOption(new Option("--strategy <name>", "scheduling strategy").choices(strategyNames))
    .option("--replay <run>", "repeat a run by its replay code and print its steps", replayCode)
    .option("--check", "run each scenario twice and report nondeterminism")
    .addOption(serverOption())
    .addOption(jobsOption())
    .option("--json", "print one JSON object")
    .action(async (protocol: string, options: SimulateOptions, command: Command) => {
      const setup = await seriesSetupFromFlags(protocol, options, host);
      const batch = await batchOf(setup);
      const { trial, runOne } = batch;
      if (setup.file !== undefined && setup.replay === undefined)
        requireKnownSteps(setup.file, trial, protocol);
      // Only random scenarios are shrunk. A scenario file or replay code is reported as given.
      const isRandom = setup.file === undefined && setup.replay === undefined;
      if (!isRandom) for (const note of ignoredFlags(command, setup)) host.error(note);
      const { series, findings } = await withProgress(host.status, async (progress) => {
        const all = await runScenarios(batch, setup, options.jobs, progress);
        const unshrunk = all.broken.map((each) => ({ ...each, smallest: each.first }));
        return {
          series: all,
          findings: isRandom ? await shrinkFindings(all, runOne, progress) : unshrunk,
        };
      });
      const { protocol: name, path, choreography } = setup.trial;
      const source = choreography ?? choreographyFile(resolve(host.cwd, path), name);
      const { replayCommand, exploreLines } = commandsFor(protocol, path, options, source);
      const lines =
        options.json === true
          ? [asJson(name, series, findings, replayCommand)]
          : [
              ...summary(protocol, name, series, isRandom),
              ...findings.flatMap((each) => findingLines(each, exploreLines, replayCommand)),
            ];
      for (const line of lines) host.out(line);
      if (isRandom) for (const note of unfinishedNotes(series, trial)) host.error(note);
      const lacksFixture = trial.begin === undefined;
      const mayLackInputs =
        lacksFixture && options.json !== true && series.broken.some(violatesReasons);
      if (mayLackInputs && mayNeedTrial(trial, source)) host.out(WRITE_TRIAL_ADVICE);
      if (series.broken.length > 0) exit(1);
    });
};

/**
 * Returns true if the violated property is `reasons`: an honest role aborted because its own code
 * failed or its inputs were invalid. That may only mean that no trial supplies params and inputs.
 */
const violatesReasons = ({ property }: BrokenRuns): boolean => property === "reasons";
const WRITE_TRIAL_ADVICE =
  "There is no trial, so the actions had neither params nor inputs. Write a trial.ts that gives them: docs/guides/testing.md";

/** Warns if a series passed although no role returned in any run. A stream need not return. */
function unfinishedNotes({ ends, broken }: Series, { scripts }: Trial): readonly string[] {
  if (broken.length > 0 || ends.has("a result")) return [];
  const infeasible = [...ends.keys()].filter((end) => end.startsWith("Infeasible at "));
  if (infeasible.length < ends.size && Object.values(scripts).some(hasStream)) return [];
  const remedy =
    infeasible.length > 0
      ? "A family may be smaller than its step's atLeast: raise --devices, or set participants in the trial."
      : "Raise --runs, pass --faults none, or give params and actions with which the protocol completes.";
  return [`No run returned a result, so any steps after those failures were not tested. ${remedy}`];
}

/**
 * Returns the formatters of the commands that repeat a run.
 * @param given the command's argument, which can be a scenario file for the protocol at `path`
 * @param source the choreography's file, which the explorer needs
 */
function commandsFor(
  given: string,
  path: string,
  options: SimulateOptions,
  source: string | undefined,
): {
  readonly replayCommand: (report: Report) => string;
  readonly exploreLines: (report: Report) => readonly string[];
} {
  const { server, check = false } = options;
  const flags = trialWords(options);
  const own = (server ? ` --server ${server.join()}` : "") + (check ? " --check" : "");
  // `aura explore` has no `--server` flag and would show a different run, so it is suggested only
  // without that flag.
  const canExplore = source !== undefined && server === undefined;
  const replay = ({ scenario }: Report): string => `--replay ${encodeScenario(scenario)}`;
  return {
    replayCommand: (report) => `aura simulate ${shellWord(given)}${flags}${own} ${replay(report)}`,
    exploreLines: (report) =>
      canExplore ? [`Explore: aura explore ${shellWord(path)}${flags} ${replay(report)}`] : [],
  };
}

/** Names the protocol that ran, unless the path does. */
function rolesOf(path: string, protocol: string): string {
  const words = basename(path, extname(path)).replace("builtin:", "");
  return `-${words}-`.includes(`-${protocol}-`) ? "The roles" : `The roles of ${protocol}`;
}

/** Names the flags for random scenarios that were given beside a scenario file or a replay code. */
function ignoredFlags(command: Command, { replay }: SeriesSetup): readonly string[] {
  const ignored = ["runs", "seed", "devices", "threshold", "faults", "aim", "strategy"]
    .filter((name) => command.getOptionValueSource(name) === "cli")
    .map((name) => `--${name}`);
  const fixed = replay === undefined ? "the scenario file" : "the replay code";
  return ignored.length === 0 ? [] : [`Ignoring ${ignored.join(", ")}: ${fixed} fixes the run.`];
}

async function seriesSetupFromFlags(
  path: string,
  options: SimulateOptions,
  host: CommandHost,
): Promise<SeriesSetup> {
  const {
    runs,
    seed,
    replay,
    check = false,
    actions,
    params,
    protocol,
    server,
    ...limits
  } = options;
  const file = extname(path).toLowerCase() === ".toml" ? readScenario(path, host.cwd) : undefined;
  return {
    trial: await trialSource(
      file?.protocol ?? path,
      host.cwd,
      { actions, params, protocol },
      (note) => host.error(note),
    ),
    check,
    server,
    file,
    replay: replay === undefined ? undefined : decodeScenario(replay),
    random: { runs, seed, limits },
  };
}

/** A violated property, with the smallest run found that violates it. */
interface Finding extends BrokenRuns {
  readonly smallest: Report;
}

/**
 * Shrinks the first failing scenario of each violated property to a smaller one that still violates
 * it.
 */
async function shrinkFindings(
  { broken }: Series,
  run: RunScenario,
  progress: ProgressLine,
): Promise<readonly Finding[]> {
  const findings: Finding[] = [];
  for (const each of broken) {
    let tries = 0;
    const smallest = await simulator.shrink(each, (scenario) => {
      tries += 1;
      progress.show(`Shrinking the violation of ${each.property}: attempt ${tries}`);
      return run(scenario);
    });
    findings.push({ ...each, smallest });
  }
  return findings;
}

/**
 * Formats the number of runs, and how often the roles ended with each outcome. `hasty` counts the
 * timeouts in runs without a device fault, which suggest that a step's `within` is too short.
 * @param isRandomSeries true if the runs are random, which makes it meaningful to list endings that
 * were never reached
 */
function summary(
  path: string,
  protocol: string,
  { runs, ends, hasty, notReached }: Series,
  isRandomSeries: boolean,
): readonly string[] {
  const never = isRandomSeries ? notReached : [];
  const sorted = [...ends].toSorted(([, one], [, other]) => other - one);
  return [
    `${path}: ${runs === 1 ? "1 run" : `${runs} runs`}. ${rolesOf(path, protocol)} ended with`,
    ...sorted.map(([end, count]) => `${String(count).padStart(8)}  ${end}`),
    ...never.map((end) => `${"never".padStart(8)}  ${end}`),
    ...[...hasty].map(
      ([end, count]) =>
        `${end}: ${count} of these occurred without any fault. The step's within may be too short.`,
    ),
  ];
}

/**
 * Formats a violated property with its reasons, its smallest trace and the commands that replay it.
 */
function findingLines(
  { property, runs, smallest }: Finding,
  exploreLines: (report: Report) => readonly string[],
  replayCommand: (report: Report) => string,
): readonly string[] {
  const { broken, trace } = smallest;
  const reasons = broken.filter((each) => each.property === property).map(({ what }) => what);
  return [
    "",
    `Violated: ${property}, in ${runs === 1 ? "1 run" : `${runs} runs`}`,
    ...reasons.map((what) => `  ${what}.`),
    `In ${trace.length} steps:`,
    ...lanesOf(smallest),
    ...exploreLines(smallest),
    `Replay: ${replayCommand(smallest)}`,
  ];
}

function asJson(
  protocol: string,
  { runs, ends, hasty, notReached }: Series,
  findings: readonly Finding[],
  replayCommand: (report: Report) => string,
): string {
  const broken = findings.map(({ property, what, runs: count, smallest }) => {
    const { scenario, trace, fingerprint } = smallest;
    return {
      property,
      what,
      runs: count,
      scenario,
      trace,
      fingerprint,
      again: replayCommand(smallest),
    };
  });
  const counts = { ends: Object.fromEntries(ends), hasty: Object.fromEntries(hasty) };
  return JSON.stringify({ protocol, runs, ...counts, notReached, broken }, undefined, 2);
}

function parseFaultKinds(text: string): readonly FaultKind[] {
  const names = text === "none" ? [] : text.split(",").map((name) => name.trim());
  const unknownName = names.find((name) => !faultKinds.some((kind) => kind === name));
  if (unknownName === undefined) return faultKinds.filter((kind) => names.includes(kind));
  throw new InvalidArgumentError(
    `Unknown fault '${unknownName}'. Choose from ${faultKinds.join(", ")}, or pass none.`,
  );
}
