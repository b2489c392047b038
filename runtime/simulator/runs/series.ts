/** Many runs of a protocol, and what they came to. */
import { isCalled, pathsOf } from "./coverage.ts";
import type { Broken, Report, RunScenario } from "./run-scenario.ts";
import type { Scenario } from "./scenario.ts";
import { stepInWords } from "./trace.ts";
import type { End, Trial } from "../trial.ts";

export interface Series {
  readonly runs: number;
  /** How many roles ended so: with a result, or how they gave up. */
  readonly ends: ReadonlyMap<string, number>;
  /** How many of them were timeouts though no device had a fault: the wait may be too short. */
  readonly hasty: ReadonlyMap<string, number>;
  /** The branches, timeouts and aborts that no run reached: `branch No of Yes | No`, `Timeout at Vote`, `absent at Bid`. */
  readonly notReached: readonly string[];
  /** For each property that was broken, in how many runs, and the first of them. */
  readonly broken: readonly BrokenRuns[];
}

export interface BrokenRuns extends Broken {
  readonly runs: number;
  readonly first: Report;
}

/** @param done told after each run how many there have been */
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

/** What one run adds to a series, as plain data. */
export interface RunSummary {
  readonly ends: readonly string[];
  readonly hasty: readonly string[];
  readonly reached: readonly string[];
  readonly broken: readonly Broken[];
}

export function summaryOf({ scripts }: Trial, report: Report): RunSummary {
  const isOwn = ({ error }: End): boolean =>
    // A callee can use the same labels and reasons as its caller.
    error?.where.protocol === undefined || !isCalled(error.where.protocol, scripts);
  const isHasty = ({ error }: End): boolean =>
    error?.code === "Timeout" && report.scenario.faults.length === 0;
  return {
    ends: report.ends.map(wayOf),
    hasty: report.ends.filter(isHasty).map(wayOf),
    reached: [...report.reached, ...report.ends.filter(isOwn).map(wayOf)],
    broken: firstOfEach(report.broken),
  };
}

/** Adds up runs, in their order. */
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

  /** Whether this run is the first to violate a property, so that `add` needs its report. */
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

function firstOfEach(broken: readonly Broken[]): readonly Broken[] {
  return broken.filter(
    ({ property }, index) => broken.findIndex((each) => each.property === property) === index,
  );
}

function wayOf({ error }: End): string {
  if (error === undefined) return "a result";
  const { code, what, where } = error;
  // Only the reason of the script itself is short: what others gave up for is quoted.
  const isOwn = code === "Aborted" && where.step === "abort";
  return isOwn ? `aborted: ${what}` : `${code} at ${stepInWords(where.step ?? "the start")}`;
}
