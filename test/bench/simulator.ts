/**
 * Simulated polls among five devices per second of wall time, with one job and with one per core. The baseline is the
 * built checkout that `BENCH_RELEASE` names, with one job. Each series runs in a new process.
 */
import { execFileSync } from "node:child_process";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { ownFolder, releaseFolder } from "./checkouts.ts";
import type { PollSetup } from "./simulated-polls.ts";

const workloads = [
  { title: "Polls without faults, with tags for signatures", count: 1000, hasFaults: false },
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
    let baseline: number | undefined;
    for (const { name, root, jobs } of ways) {
      const rate = pollsPerSecond({ ...workload, root }, jobs);
      baseline ??= rate;
      print(
        `  ${name.padEnd(24)} ${rate.toFixed(1).padStart(8)} polls/s ${(rate / baseline).toFixed(2).padStart(7)} x`,
      );
    }
  }
}

function pollsPerSecond(setup: PollSetup, jobs: number): number {
  const program = fileURLToPath(new URL("simulator-process.js", import.meta.url));
  const ms = execFileSync(process.execPath, [program, JSON.stringify({ ...setup, jobs })]);
  return (1000 * setup.count) / Number(ms.toString());
}
