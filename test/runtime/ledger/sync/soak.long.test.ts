/**
 * Replicas in a bad world agree in the end, and nothing is lost: a few runs here, and 10,000 runs
 * with `npm run soak`.
 */
import { expect, test } from "vitest";

import { seedOfRun } from "../../../seed.ts";
import { SyncWorld } from "./world.ts";

const seed = seedOfRun();
const runs = Number(process.env["SOAK"] ?? 8);

test("replicas agree after whatever happened, on all that anybody had", { timeout: 1e8 }, () => {
  let [run, events, frames, most] = [0, 0, 0, 0];
  for (; run < runs; run += 1) {
    const number = seed + run;
    try {
      const said = new SyncWorld(number).run(120);
      expect([...said.states], `SEED=${number}`).toEqual([said.expected]);
      const bound = 20 * said.links + 4 * said.missing;
      expect(said.frames, `frames for ${said.missing} events`).toBeLessThan(bound);
      [events, frames] = [events + said.events, frames + said.frames];
      most = Math.max(most, said.frames / bound);
    } catch (error) {
      throw new Error(`run ${run}, SEED=${number}`, { cause: error });
    }
  }
  console.info(
    `${run} runs, ${events} events, ${frames} frames; at most ${most.toFixed(2)} of the bound`,
  );
  expect(events).toBeGreaterThan(0);
});
