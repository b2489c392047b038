/** How many runs it takes to find a mistake, with each strategy of the simulator: a table in Markdown. */
import { runScenario } from "../../runtime/simulator/index.ts";
import { strategyNames } from "../../runtime/simulator/world/strategies.ts";
import type { StrategyName } from "../../runtime/simulator/index.ts";
import { bugs, worldFor } from "../runtime/simulator/bugs/index.ts";
import type { Bug } from "../runtime/simulator/bugs/index.ts";
import { median } from "./timing.ts";

const SEARCHES = 20;
/** Where a search ends that finds nothing. */
const MOST_RUNS = 100;

export async function benchStrategies(print: (line: string) => void): Promise<void> {
  print(`Runs until the mistake was found, median of ${SEARCHES} searches:\n`);
  print(`| mistake | ${strategyNames.join(" | ")} |`);
  print(`| --- |${" ---: |".repeat(strategyNames.length)}`);
  for (const [name, bug] of Object.entries(bugs)) {
    const cells: string[] = [];
    for (const strategy of strategyNames) cells.push(await medianRuns(bug, strategy));
    print(`| ${name} | ${cells.join(" | ")} |`);
  }
}

async function medianRuns(bug: Bug, strategy: StrategyName): Promise<string> {
  const found: number[] = [];
  for (let search = 0; search < SEARCHES; search += 1) {
    found.push(await runsUntilFound(bug, strategy, search * MOST_RUNS));
    // More than half found nothing: nothing that follows changes the median.
    if (found.filter((runs) => runs > MOST_RUNS).length > SEARCHES / 2) break;
  }
  const middle = median(found);
  return middle > MOST_RUNS ? `over ${MOST_RUNS}` : String(middle);
}

async function runsUntilFound(bug: Bug, strategy: StrategyName, seed: number): Promise<number> {
  for (let run = 1; run <= MOST_RUNS; run += 1) {
    const { broken } = await runScenario(bug.trial, worldFor(bug, seed + run, strategy));
    if (broken.some(({ property }) => property === bug.property)) return run;
  }
  return MOST_RUNS + 1;
}
