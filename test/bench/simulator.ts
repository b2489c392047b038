/**
 * Simulated polls among five devices per second of wall time, with one job and with one per core. The baseline is the
 * built checkout that `BENCH_RELEASE` names, with one job. Each series runs in a new process. Its first half includes
 * the start of the workers, and the seconds in which V8 compiles the code anew for each thread.
 */
import { execFileSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import type { PollSetup } from "./simulated-polls.ts";

const workloads = [
  { title: "Polls without faults, with tags for signatures", count: 2000, hasFaults: false },
  { title: "Polls with random faults, signatures and checks", count: 200, hasFaults: true },
] as const;

export function benchSimulator(print: (line: string) => void): void {
  const release = releaseFolder(print);
  const cores = availableParallelism();
  const ways = [
    ...(release === undefined ? [] : [{ name: "BENCH_RELEASE, 1 job", root: release, jobs: 1 }]),
    { name: "this checkout, 1 job", root: ownFolder, jobs: 1 },
    { name: `this checkout, ${cores} jobs`, root: ownFolder, jobs: cores },
  ];
  for (const { title, ...workload } of workloads) {
    print(`${title} (${workload.count} polls)`);
    print(
      `  ${"".padEnd(24)}${["whole series", "second half"].map((name) => name.padStart(26)).join("")}`,
    );
    let baseline: readonly number[] | undefined;
    for (const { name, root, jobs } of ways) {
      const rates = pollsPerSecond({ ...workload, root }, jobs);
      const first = (baseline ??= rates);
      const cells = rates.map(
        (rate, at) =>
          `${rate.toFixed(1).padStart(10)} polls/s ${(rate / (first[at] ?? rate)).toFixed(2).padStart(5)} x`,
      );
      print(`  ${name.padEnd(24)}${cells.join("")}`);
    }
  }
}

/** Over the whole series, and over its second half. */
function pollsPerSecond(setup: PollSetup, jobs: number): readonly number[] {
  const program = fileURLToPath(new URL("simulator-process.js", import.meta.url));
  const printed = execFileSync(process.execPath, [program, JSON.stringify({ ...setup, jobs })]);
  const [half, all]: [number, number] = JSON.parse(printed.toString());
  return [(1000 * setup.count) / all, (500 * setup.count) / (all - half)];
}
