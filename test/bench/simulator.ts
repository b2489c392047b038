/**
 * Simulated polls among five devices per second of wall time, with one job and with one per core. The baseline is the
 * built checkout that `BENCH_RELEASE` names, with one job. Each series runs in a new process.
 */
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { PollSetup } from "./simulated-polls.ts";

const workloads = [
  { title: "Polls without faults, with tags for signatures", count: 1000, hasFaults: false },
  { title: "Polls with random faults, signatures and checks", count: 200, hasFaults: true },
] as const;

export function benchSimulator(print: (line: string) => void): void {
  const own = fileURLToPath(new URL("../../..", import.meta.url));
  const release = releaseFolder();
  const cores = availableParallelism();
  const ways = [
    ...(release === undefined ? [] : [{ name: "BENCH_RELEASE, 1 job", root: release, jobs: 1 }]),
    { name: "this checkout, 1 job", root: own, jobs: 1 },
    { name: `this checkout, ${cores} jobs`, root: own, jobs: cores },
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
  if (release === undefined)
    print("To compare with another version, set BENCH_RELEASE to the folder of a built checkout.");
}

function releaseFolder(): string | undefined {
  const folder = process.env["BENCH_RELEASE"];
  if (folder === undefined || folder === "") return undefined;
  if (existsSync(join(folder, "dist/test/runtime/simulator/poll.js"))) return resolve(folder);
  throw new Error(`BENCH_RELEASE=${folder} is not a built checkout: run npm ci in it.`);
}

function pollsPerSecond(setup: PollSetup, jobs: number): number {
  const program = fileURLToPath(new URL("simulator-process.js", import.meta.url));
  const ms = execFileSync(process.execPath, [program, JSON.stringify({ ...setup, jobs })]);
  return (1000 * setup.count) / Number(ms.toString());
}
