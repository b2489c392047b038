/** Runs many scenarios of a protocol, and aggregates their outcomes. */
import { isCalled, pathsOf } from "./coverage.ts";
import type { Broken, Report, RunScenario } from "./run-scenario.ts";
import type { Scenario } from "./scenario.ts";
import { stepInWords } from "./trace.ts";
import type { End, Trial } from "../trial.ts";

/** @tier advanced */
export interface Series {
  readonly runs: number;
  /** The number of roles with each outcome: a result, or a kind of abort. */
  readonly ends: ReadonlyMap<string, number>;
  /**
   * The number of timeouts in runs without any device fault, by outcome. They suggest that a wait
   * is too short.
   */
  readonly hasty: ReadonlyMap<string, number>;
  /** The branches, timeouts and aborts that no run reached: `branch No of Yes | No`, `Timeout at Vote`, `absent at Bid`. */
  readonly notReached: readonly string[];
  /** For each violated property, the number of violating runs and the report of the first. */
  readonly broken: readonly BrokenRuns[];
}

/** @tier advanced */
export interface BrokenRuns extends Broken {
  readonly runs: number;
  readonly first: Report;
}

/**
 * Runs the scenarios in order, and aggregates their outcomes, coverage and violations.
 * @param done called after each run, with the number of runs so far
 * @tier advanced
 */
export async function runSeries(
  trial: Trial,
  scenarios: readonly Scenario[],
  run: RunScenario,
  done: (runs: number) => void = () => undefined,
): Promise<Series> {
  const tally = new SeriesTally(trial);
  for (const [index, scenario] of scenarios.entries()) {
    const report = await run(scenario);
    tally.add(summaryOf(trial, report), report);
    done(index + 1);
  }
  return tally.series();
}

/** One run's contribution to a series, as plain data. */
export interface RunSummary {
  /** The outcome of each role in words, such as "a result" or "Timeout at Vote". */
  readonly ends: readonly string[];
  /** The outcomes that are timeouts, if the run had no device fault. */
  readonly hasty: readonly string[];
  /** The branches, timeouts and aborts that the run reached. */
  readonly reached: readonly string[];
  readonly broken: readonly Broken[];
}

/** Reduces a run's report to the facts that a series counts. */
export function summaryOf({ scripts }: Trial, report: Report): RunSummary {
  const isOwn = ({ error }: End): boolean =>
    // Count only the outermost choreography's errors, because a callee can use the same labels and
    // reasons.
    error?.where.protocol === undefined || !isCalled(error.where.protocol, scripts);
  const isTimeoutWithoutFault = ({ error }: End): boolean =>
    error?.code === "Timeout" && report.scenario.faults.length === 0;
  return {
    ends: report.ends.map(outcomeInWords),
    hasty: report.ends.filter(isTimeoutWithoutFault).map(outcomeInWords),
    reached: [...report.reached, ...report.ends.filter(isOwn).map(outcomeInWords)],
    broken: firstPerProperty(report.broken),
  };
}

/** Aggregates run summaries into a `Series`. Add them in the order of their scenarios. */
export class SeriesTally {
  readonly #trial: Trial;
  readonly #ends = new Map<string, number>();
  readonly #hasty = new Map<string, number>();
  readonly #broken = new Map<string, BrokenRuns>();
  readonly #reached = new Set<string>();
  #runs = 0;

  constructor(trial: Trial) {
    this.#trial = trial;
  }

  /**
   * Checks whether this run is the first to violate a property, in which case `add` needs its
   * report.
   */
  needsReport({ broken }: RunSummary): boolean {
    return broken.some(({ property }) => !this.#broken.has(property));
  }

  add({ ends, hasty, reached, broken }: RunSummary, report: Report | undefined): void {
    this.#runs += 1;
    for (const path of reached) this.#reached.add(path);
    for (const end of ends) this.#ends.set(end, (this.#ends.get(end) ?? 0) + 1);
    for (const end of hasty) this.#hasty.set(end, (this.#hasty.get(end) ?? 0) + 1);
    for (const { property, what } of broken) {
      const before =
        this.#broken.get(property) ?? (report && { property, what, runs: 0, first: report });
      if (before === undefined) throw new TypeError("the first violation needs its report");
      this.#broken.set(property, { ...before, runs: before.runs + 1 });
    }
  }

  series(): Series {
    const notReached = pathsOf(this.#trial.scripts).filter((path) => !this.#reached.has(path));
    const broken = [...this.#broken.values()];
    return { runs: this.#runs, ends: this.#ends, hasty: this.#hasty, notReached, broken };
  }
}

function firstPerProperty(broken: readonly Broken[]): readonly Broken[] {
  return broken.filter(
    ({ property }, index) => broken.findIndex((each) => each.property === property) === index,
  );
}

function outcomeInWords({ error }: End): string {
  if (error === undefined) return "a result";
  const { code, what, where } = error;
  // Show the reason only for the script's own `abort` step. Other aborts quote a peer's error,
  // which is long.
  const isOwn = code === "Aborted" && where.step === "abort";
  return isOwn ? `aborted: ${what}` : `${code} at ${stepInWords(where.step ?? "the start")}`;
}
