/** Runs the scenarios of `aura simulate` as a batch that worker threads can share. */
import { runScenario, swarm } from "../../runtime/simulator/index.ts";
import { runTwice } from "../../runtime/simulator/runs/run-scenario.ts";
import type { Report, Scenario, Series } from "../../runtime/simulator/index.ts";
import type { RunScenario } from "../../runtime/simulator/runs/run-scenario.ts";
import type { SwarmLimits, Trial } from "../../runtime/simulator/index.ts";
import { SeriesTally, summaryOf } from "../../runtime/simulator/runs/series.ts";
import type { RunSummary } from "../../runtime/simulator/runs/series.ts";
import { loadTrial } from "../loading/load.ts";
import type { TrialSource } from "../loading/load.ts";
import { requireRunnableTrial } from "../loading/contract-actions.ts";
import type { ProgressLine } from "../terminal/progress.ts";
import { withExpectation, scenarioAt } from "../loading/scenario-text.ts";
import type { ScenarioFile } from "../loading/scenario-text.ts";
import { served } from "../flags/server.ts";
import type { Batch } from "./batch.ts";
import { runJobs } from "./jobs.ts";

export interface SeriesSetup {
  /** The location of the protocol's simulation fixture, which each thread loads for itself. */
  readonly trial: TrialSource;
  /** True to run each scenario twice and report nondeterminism. */
  readonly check: boolean;
  /** The roles that a server plays, from `--server`. */
  readonly server?: readonly string[] | undefined;
  readonly file: ScenarioFile | undefined;
  /** The scenario from `--replay`. If given, no other scenario runs. */
  readonly replay: Scenario | undefined;
  /** The settings for random scenarios, used if there is no scenario file or replay. */
  readonly random: { readonly runs: number; readonly seed: number; readonly limits: SwarmLimits };
}

export interface ScenarioBatch extends Batch<RunSummary> {
  readonly trial: Trial;
  readonly runOne: RunScenario;
  /**
   * Runs the scenario with this index and returns its full report. `run` returns only a summary
   * that can be sent between threads.
   */
  reportAt(index: number): Promise<Report>;
}

/**
 * Loads the protocol and returns its scenarios as a batch. Each worker imports this function by
 * name to rebuild the same batch.
 */
export async function batchOf(setup: SeriesSetup): Promise<ScenarioBatch> {
  const { check, file, replay, random } = setup;
  const loaded = requireRunnableTrial(
    await loadTrial(setup.trial.path, setup.trial.cwd, setup.trial),
  );
  const trial = setup.server === undefined ? loaded : served(loaded, setup.server);
  const plain: RunScenario = check ? runTwice(trial) : (scenario) => runScenario(trial, scenario);
  const runOne = file === undefined ? plain : withExpectation(file.expect, plain);
  const reportAt = (index: number): Promise<Report> =>
    runOne(replay ?? (file ? scenarioAt(file, index) : swarm(random.seed + index, random.limits)));
  const count = replay === undefined ? (file ?? random).runs : 1;
  const run = async (index: number) => summaryOf(trial, await reportAt(index));
  return { trial, runOne, reportAt, count, run };
}

/** Runs all scenarios on up to `jobs` threads, and tallies their outcomes and violations. */
export async function runScenarios(
  batch: ScenarioBatch,
  setup: SeriesSetup,
  jobs: number | undefined,
  progress: ProgressLine,
): Promise<Series> {
  const { trial, count } = batch;
  const tally = new SeriesTally(trial);
  const run = async (index: number): Promise<RunSummary & { readonly report?: Report }> => {
    const report = await batch.reportAt(index);
    return { ...summaryOf(trial, report), report };
  };
  await runJobs({ count, run }, (result) => tally.add(result, result.report), {
    source: { module: import.meta.url, setup },
    jobs,
    // Rerun on the main thread if the full report is needed. It holds errors and user results,
    // which a worker cannot send.
    mustRepeat: (summary) => tally.needsReport(summary),
    done: (done) => progress.count(done, count, "runs"),
    warn: (text) => progress.warn(text),
  });
  return tally.series();
}
