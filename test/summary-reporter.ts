/**
 * Ends a run with its slowest files, and with the programs for which tests were skipped. It also writes all times into
 * the folder `AURA_TIMES`, which `npm run test:record` sets.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Reporter, TestModule } from "vitest/node";

const LISTED_FILES = 20;

export class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const line of [...slowest(modules), ...skipped(modules)]) console.log(line);
    const folder = process.env["AURA_TIMES"];
    if (folder === undefined) return;
    const times = modules.map((module) => [module.relativeModuleId, secondsOf(module)]);
    writeFileSync(join(folder, `${process.pid}.json`), JSON.stringify(Object.fromEntries(times)));
  }
}

/** The time of a file's tests and its own loading. Its imports do not count, because a worker's files share them. */
function secondsOf(module: TestModule): number {
  const { collectDuration, duration, importDurations } = module.diagnostic();
  const { selfTime = 0, totalTime = 0 } = importDurations[module.moduleId] ?? {};
  return (collectDuration - (totalTime - selfTime) + duration) / 1000;
}

function slowest(modules: readonly TestModule[]): readonly string[] {
  if (modules.length < 2) return [];
  const rows = modules
    .map((module) => ({ file: module.relativeModuleId, seconds: secondsOf(module) }))
    .toSorted((a, b) => b.seconds - a.seconds)
    .slice(0, LISTED_FILES)
    .map(({ file, seconds }) => `${seconds.toFixed(1).padStart(8)} s  ${file}`);
  return ["Slowest files:", ...rows];
}

function skipped(modules: readonly TestModule[]): readonly string[] {
  const missing = new Set(modules.flatMap((module) => module.meta().missingTools ?? []));
  const tests = modules.flatMap((module) => [...module.children.allTests("skipped")]);
  if (missing.size === 0 || tests.length === 0) return [];
  const names = [...missing].toSorted().join(", ");
  return [`Tests were skipped because this machine lacks: ${names}. See CONTRIBUTING.md.`];
}
