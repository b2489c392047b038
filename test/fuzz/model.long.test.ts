/** The model checker on random choreographies that select members of a family. */
import { expect, it } from "vitest";
import { checkGlobal } from "../../dsl/check/check.ts";
import { allSteps } from "../../dsl/model/global.ts";
import { verify } from "../../runtime/verify/verify.ts";
import { seedOfRun, sized } from "../seed.ts";
import { isBlurred } from "./blurred.ts";
import { randomChoreography } from "./choreography.ts";
import { meaningOf } from "./meaning.ts";
import { scriptsOf } from "./play.ts";
import type { Global } from "./steps.ts";

function isSuitable(global: Global): boolean {
  const steps = allSteps(global.steps);
  if (steps.length > 12 || steps.some(({ verb }) => verb === "call")) return false;
  const selects = steps.some((step) => "only" in step || "toOnly" in step);
  return selects && checkGlobal(global).length === 0 && !isBlurred(global);
}

const worlds = [
  { devices: { f: 3 }, faults: 0, timeouts: "none" },
  { devices: { f: 2 }, faults: 1, timeouts: "late" },
  { devices: { f: 2 }, faults: 1, timeouts: "any" },
] as const;

it(
  "finds no violation, and the same outcomes with and without its reductions",
  { timeout: 1e9 },
  () => {
    let compared = 0;
    for (let seed = seedOfRun(); compared < sized(45, 450); seed += 1) {
      const global = randomChoreography(seed);
      if (!isSuitable(global)) continue;
      for (const world of worlds) {
        const options = { ...world, meaning: meaningOf(global), limit: 4000 };
        const reduced = verify(scriptsOf(global), options);
        const place = `seed ${seed}, timeouts ${world.timeouts}: ${global.session}`;
        expect
          .soft(
            reduced.counterexamples.map(({ steps }) => steps.join("; ")),
            place,
          )
          .toEqual([]);
        const whole = verify(scriptsOf(global), {
          ...options,
          reductions: { symmetry: false, order: false, dead: false },
        });
        if (!reduced.isExhaustive || !whole.isExhaustive) continue;
        expect.soft(reduced.outcomes, place).toEqual(whole.outcomes);
        compared += 1;
      }
    }
  },
);
