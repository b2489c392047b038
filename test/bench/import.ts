/** The time that a new process takes to import an entry point, beside the checkout that `BENCH_RELEASE` names. */
import { execFileSync } from "node:child_process";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import { median, row } from "./timing.ts";

const ROUNDS = 11;

const ENTRY_POINTS: readonly string[] = [
  "aura-choreography",
  "aura-choreography/server",
  "aura-choreography/client",
  "aura-choreography/dsl",
];

export function benchImport(print: (line: string) => void): void {
  const release = releaseFolder(print);
  for (const name of ENTRY_POINTS) {
    const rounds = Array.from({ length: ROUNDS }, () => ({
      ours: importMs(name, ownFolder),
      other: release === undefined ? undefined : importMs(name, release),
    }));
    const time = median(rounds.map(({ ours }) => ours));
    const baseline = median(rounds.map(({ other }) => other ?? time));
    if (release !== undefined) print(row("BENCH_RELEASE", baseline, baseline));
    print(row(name, time, baseline));
  }
}

function importMs(name: string, cwd: string): number {
  const program = `
    const start = performance.now();
    await import("${name}");
    console.log(performance.now() - start);`;
  const words = ["--input-type=module", "--eval", program];
  return Number(execFileSync(process.execPath, words, { cwd, encoding: "utf8" }));
}
