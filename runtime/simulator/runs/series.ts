/** Many runs of a protocol, and what they came to. */
import type { ProtocolError } from "../../../dsl/errors.ts";
import { isCalled, pathsOf } from "./coverage.ts";
import type { Broken, Report, RunScenario } from "./run-scenario.ts";
import type { Scenario } from "./scenario.ts";
import { stepInWords } from "./trace.ts";
import type { Trial } from "../trial.ts";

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
  const ends = new Map<string, number>();
  const hasty = new Map<string, number>();
  const broken = new Map<string, BrokenRuns>();
  const reached = new Set<string>();
  for (const [index, scenario] of scenarios.entries()) {
    const report = await run(scenario);
    for (const path of report.reached) reached.add(path);
    for (const { error } of report.ends) {
      const end = error === undefined ? "a result" : wayOf(error);
      ends.set(end, (ends.get(end) ?? 0) + 1);
      // A callee can use the same labels and reasons as its caller.
      const protocol = error?.where.protocol;
      if (protocol === undefined || !isCalled(protocol, trial.scripts)) reached.add(end);
      const isHasty = error?.code === "Timeout" && scenario.faults.length === 0;
      if (isHasty) hasty.set(end, (hasty.get(end) ?? 0) + 1);
    }
    for (const { property, what } of firstOfEach(report.broken)) {
      const before = broken.get(property) ?? { property, what, runs: 0, first: report };
      broken.set(property, { ...before, runs: before.runs + 1 });
    }
    done(index + 1);
  }
  const notReached = pathsOf(trial.scripts).filter((path) => !reached.has(path));
  return { runs: scenarios.length, ends, hasty, notReached, broken: [...broken.values()] };
}

function firstOfEach(broken: readonly Broken[]): readonly Broken[] {
  return broken.filter(
    ({ property }, index) => broken.findIndex((each) => each.property === property) === index,
  );
}

function wayOf({ code, what, where }: ProtocolError): string {
  // Only the reason of the script itself is short: what others gave up for is quoted.
  const isOwn = code === "Aborted" && where.step === "abort";
  return isOwn ? `aborted: ${what}` : `${code} at ${stepInWords(where.step ?? "the start")}`;
}
