/**
 * The time that a new process takes to import an entry point. The baseline is the checkout that `BENCH_RELEASE` names,
 * or else this one's separate modules.
 */
import { execFileSync } from "node:child_process";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import { median, row } from "./timing.ts";

const ROUNDS = 11;

export function benchImport(print: (line: string) => void): void {
  const release = releaseFolder(print);
  for (const name of ["", "/server", "/client", "/dsl"].map((path) => `aura-choreography${path}`)) {
    const rounds = Array.from({ length: ROUNDS }, () => ({
      ours: importMs(name, ownFolder),
      other:
        release !== undefined
          ? importMs(name, release)
          : importMs(name, ownFolder, "--conditions=module"),
    }));
    const baseline = median(rounds.map(({ other }) => other));
    print(row(release !== undefined ? "BENCH_RELEASE" : "separate modules", baseline, baseline));
    print(row(name, median(rounds.map(({ ours }) => ours)), baseline));
  }
}

function importMs(name: string, cwd: string, ...flags: readonly string[]): number {
  const program = `
    const start = performance.now();
    await import("${name}");
    console.log(performance.now() - start);`;
  const words = [...flags, "--input-type=module", "--eval", program];
  return Number(execFileSync(process.execPath, words, { cwd, encoding: "utf8" }));
}
