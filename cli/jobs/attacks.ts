/** Runs the attacks of `aura attack` as a batch that worker threads can share. */
import { prepareAttacks } from "../../runtime/simulator/attack/attack.ts";
import type {
  AttackOptions,
  AttackReport,
  Attacks,
} from "../../runtime/simulator/attack/attack.ts";
import { loadTrial } from "../loading/load.ts";
import type { TrialSource } from "../loading/load.ts";
import { requireRunnableTrial } from "../loading/contract-actions.ts";
import type { ProgressLine } from "../terminal/progress.ts";
import { runJobs } from "./jobs.ts";

interface AttackSetup {
  readonly trial: TrialSource;
  readonly options: AttackOptions;
}

/** Prepares the batch of attacks. Worker threads import this function by name. @public */
export async function batchOf({ trial, options }: AttackSetup): Promise<Attacks> {
  return prepareAttacks(
    requireRunnableTrial(await loadTrial(trial.path, trial.cwd, trial)),
    options,
  );
}

export async function runAttacks(
  batch: Attacks,
  setup: AttackSetup,
  jobs: number | undefined,
  progress: ProgressLine,
): Promise<readonly AttackReport[]> {
  const reports: AttackReport[] = [];
  await runJobs(batch, (report) => reports.push(report), {
    source: { module: import.meta.url, setup },
    jobs,
    done: (count) => progress.count(count, batch.count, "attacks"),
    warn: (text) => progress.warn(text),
  });
  return reports;
}
