/** However a simulated run ends, the explorer has seen it: for random protocols, right and wrong. */
import { expect, it } from "vitest";
import { seedOfRun } from "../../seed.ts";
import { checkModel, simulate } from "./differ.ts";
import { randomProtocol } from "./random.ts";

const seed = seedOfRun();
const soak = Number(process.env["SOAK"] ?? 0);
const [protocols, runs] = soak > 0 ? [soak, 50] : [6, 2];

it("the explorer knows each way in which simulated runs end", { timeout: 1e8 }, async () => {
  let compared = 0;
  for (let at = 0; at < protocols; at += 1) {
    // Every other protocol has waits that are too short for its messages.
    const isHasty = at % 2 === 1;
    const { scripts, mistake } = randomProtocol(seed + at, isHasty ? 2 : 100);
    const { outcomes, isExhaustive } = checkModel(scripts, isHasty);
    if (!isExhaustive) continue;
    for (let run = 0; run < runs; run += 1) {
      const { outcome, modelled, broken } = await simulate(scripts, (seed + at) * 100 + run);
      const name = `protocol ${seed + at}, mistake: ${mistake}, run ${run}`;
      expect(outcomes, name).toContain(modelled.find((each) => outcomes.includes(each)) ?? outcome);
      const wrong = broken.filter(({ property }) => property !== "agreement");
      expect(wrong, name).toEqual([]);
      compared += 1;
    }
  }
  expect(compared).toBeGreaterThan(0);
});
