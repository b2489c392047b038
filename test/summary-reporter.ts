/** Ends a run with its slowest files, and with the programs for which tests were skipped. */
import type { Reporter, TestModule } from "vitest/node";

const LISTED_FILES = 20;

export class SummaryReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    for (const line of [...slowest(modules), ...skipped(modules)]) console.log(line);
  }
}

function slowest(modules: readonly TestModule[]): readonly string[] {
  if (modules.length < 2) return [];
  const rows = modules
    .map((module) => {
      const { collectDuration, duration } = module.diagnostic();
      return { file: module.relativeModuleId, seconds: (collectDuration + duration) / 1000 };
    })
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
