/** Compares the CPU time of two kinds of work in one process. Their rounds alternate, so that load affects both alike. */
import { setTimeout as sleep } from "node:timers/promises";

const WARM_UP = 15;
const ROUNDS = 5;
const CALLS = 10;
/** Devices finish their part of a session after the caller has its result. */
const SETTLE_MS = 300;

/** Milliseconds per call, in the round with the median ratio. */
export async function compareCpu(
  ours: () => unknown,
  baseline: () => unknown,
): Promise<{ readonly ours: number; readonly baseline: number }> {
  await cpuMs(ours, WARM_UP);
  await cpuMs(baseline, WARM_UP);
  const rounds = [];
  for (let round = 0; round < ROUNDS; round += 1)
    rounds.push({ ours: await cpuMs(ours, CALLS), baseline: await cpuMs(baseline, CALLS) });
  const sorted = rounds.toSorted((a, b) => a.ours / a.baseline - b.ours / b.baseline);
  return sorted[ROUNDS >> 1] ?? { ours: Number.NaN, baseline: Number.NaN };
}

/** Milliseconds per call, with the work that follows the last one. */
export async function cpuMs(work: () => unknown, calls: number): Promise<number> {
  const start = process.cpuUsage();
  for (let call = 0; call < calls; call += 1) await work();
  await sleep(SETTLE_MS);
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1000 / calls;
}
