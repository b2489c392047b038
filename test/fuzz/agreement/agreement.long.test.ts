/** Honest devices agree, whatever the schemas, values, restarts and versions. `SOAK=N` runs N programs, from `SEED`. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../../dsl/check/check.ts";
import { everyone } from "../../../dsl/model/role.ts";
import { isBlurred } from "../blurred.ts";
import { plainChoreography, randomChoreography } from "../choreography.ts";
import { smallest } from "../smaller.ts";
import { compute, globalOf } from "../steps.ts";
import type { Global } from "../steps.ts";
import { runProgram } from "./run.ts";

const programs = Number(process.env["SOAK"] ?? 40);
const first = Number(process.env["SEED"] ?? 1);

/** Bypasses the reporter, which may hold console output until the test ends. */
const progress = (line: string): void => void process.stderr.write(`${line}\n`);

const isAccepted = (global: Global): boolean =>
  checkGlobal(global).length === 0 && !isBlurred(global);

/** Most programs end by computing their result from every agreed value. */
function choreographyOf(seed: number, draw: (seed: number) => Global = randomChoreography): Global {
  const global = draw(seed);
  if (seed % 4 === 0) return global;
  return globalOf(global.roles, [...global.steps, compute("A0", everyone)], { result: "A0" });
}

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

it.each([
  [6631, "a restart replays a loop that everyone decides to leave"],
  [10475, "a device whose shared computation differs selects itself to write"],
  [11056, "a restart replays a choice by everyone whose branches share a step"],
  [77, "a restart between a commitment and its event computes another payload"],
  [12636, "a loop repeated in two branches stops at its bound"],
])("seed %i: %s", async (seed) => {
  const global = choreographyOf(seed, plainChoreography);
  expect(isAccepted(global)).toBe(true);
  expect((await runProgram(global, seed)).fault).toBeUndefined();
});
