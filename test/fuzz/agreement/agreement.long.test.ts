/** Honest devices agree, whatever the schemas, values, restarts and versions. `SOAK=N` runs N programs, from `SEED`. */
import { expect, it } from "vitest";
import { smallest } from "../smaller.ts";
import type { Global } from "../steps.ts";
import { choreographyOf, isAccepted } from "./programs.ts";
import { runProgram } from "./run.ts";

const programs = Number(process.env["SOAK"] ?? 40);
const first = Number(process.env["SEED"] ?? 1);

/** Bypasses the reporter, which may hold console output until the test ends. */
const progress = (line: string): void => void process.stderr.write(`${line}\n`);

it("no two results differ, and no honest device is blamed", { timeout: 1e9 }, async () => {
  const totals = { programs: 0, completed: 0, restarts: 0 };
  const faults: string[] = [];
  for (let seed = first; totals.programs < programs; seed += 1) {
    const global = choreographyOf(seed);
    if (!isAccepted(global)) continue;
    const { fault, isCompleted, restarts } = await runProgram(global, seed);
    totals.programs += 1;
    totals.completed += Number(isCompleted);
    totals.restarts += restarts;
    if (totals.programs % 100 === 0) {
      const heapMB = Math.round(process.memoryUsage().heapUsed / 2 ** 20);
      progress(JSON.stringify({ ...totals, faults: faults.length, seed, heapMB }));
    }
    if (fault === undefined) continue;
    progress(`SEED=${seed} ${fault}`);
    const fails = async (each: Global) =>
      isAccepted(each) && (await runProgram(each, seed)).fault !== undefined;
    const small = faults.length < 10 ? await smallest(global, fails) : global;
    faults.push(`SEED=${seed} ${(await runProgram(small, seed)).fault} in ${small.session}`);
  }
  console.info(totals);
  expect(faults).toEqual([]);
  expect(totals.completed).toBeGreaterThan(programs / 2);
  expect(totals.restarts).toBeGreaterThan(programs / 2);
});
