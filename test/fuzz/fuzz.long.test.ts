/** Random choreographies do what they mean, or are refused: 100 of them, and 10,000 with `npm run soak`. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import type { Global } from "./steps.ts";
import { seedOfRun } from "../seed.ts";
import { isBlurred } from "./blurred.ts";
import { randomCaller, randomChoreography } from "./choreography.ts";
import { difference } from "./play.ts";
import { smallest } from "./smaller.ts";

const first = seedOfRun();
const soak = Number(process.env["SOAK"] ?? 0);
const schedules = soak > 0 ? 20 : 3;
const count = soak > 0 ? soak : 100;

/** What goes wrong with an accepted choreography. */
async function fault(global: Global): Promise<string | undefined> {
  if (checkGlobal(global).length > 0 || isBlurred(global)) {
    return undefined;
  }
  for (let schedule = 0; schedule < schedules; schedule += 1) {
    const found = await difference(global, schedule);
    if (found !== undefined) return found;
  }
  return undefined;
}

const makers = [
  ["choreographies", randomChoreography, count],
  ["callers", randomCaller, count / 2],
] as const;

it.each(makers)("accepted %s do what they say", { timeout: 1e9 }, async (_, make, seeds) => {
  let accepted = 0;
  const found: string[] = [];
  for (let seed = first; seed < first + seeds; seed += 1) {
    const global = make(seed);
    if (checkGlobal(global).length > 0) continue;
    accepted += 1;
    if ((await fault(global)) === undefined) continue;
    const small = await smallest(global, async (each) => (await fault(each)) !== undefined);
    found.push(`seed ${seed}: ${small.session}: ${await fault(small)}`);
  }
  console.info(`${accepted} choreographies were accepted`);
  expect(found).toEqual([]);
  expect(accepted).toBeGreaterThan(10);
});
