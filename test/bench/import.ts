/**
 * The time that a new process takes to import an entry point. The baseline is the checkout that `BENCH_RELEASE` names,
 * or else this one's separate modules.
 */
import { execFileSync } from "node:child_process";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import { median, row } from "./timing.ts";

const ROUNDS = 11;

const MODULES: Readonly<Record<string, string>> = {
  "aura-choreography": "./dist/index.js",
  "aura-choreography/server": "./dist/hosts/server/index.js",
  "aura-choreography/client": "./dist/hosts/client/index.js",
  "aura-choreography/dsl": "./dist/dsl/index.js",
};

export function benchImport(print: (line: string) => void): void {
  const release = releaseFolder(print);
  for (const [name, module] of Object.entries(MODULES)) {
    const rounds = Array.from({ length: ROUNDS }, () => ({
      ours: importMs(name, ownFolder),
      other: importMs(release === undefined ? module : name, release ?? ownFolder),
    }));
    const baseline = median(rounds.map(({ other }) => other));
    print(row(release === undefined ? "separate modules" : "BENCH_RELEASE", baseline, baseline));
    print(row(name, median(rounds.map(({ ours }) => ours)), baseline));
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
