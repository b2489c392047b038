/** Random programs end properly between `serve` and `connect`: 100 of them, and 10,000 with `npm run soak`. */
import { expect, it } from "vitest";
import { seedOfRun } from "../../seed.ts";
import { WITH_CHECKPOINTS } from "../checkpoints.ts";
import { ServedRun } from "./served.ts";

it(
  "no action starts after the end, no effect is lost, and both sides end and are told the truth",
  { timeout: 1e9 },
  async () => {
    const first = seedOfRun();
    const count = Number(process.env["SOAK"] ?? 100);
    const found: string[] = [];
    const total = { effects: 0, orphans: 0 };
    for (let seed = first; seed < first + count; seed += 1) {
      const run = new ServedRun(seed);
      const [violation] = await run.run();
      if (violation !== undefined)
        found.push(`seed ${seed}: ${violation} in ${run.program.notation}`);
      total.effects += run.witness.counts.effects;
      total.orphans += run.witness.counts.orphans;
    }
    console.info(`${count} programs: ${total.effects} effects, ${total.orphans} orphans`);
    expect(found).toEqual([]);
    // A replay of a few seeds is too small a sample for these proportions, and loops alone have others.
    if (count < 20 || WITH_CHECKPOINTS) return;
    expect(total.orphans).toBeGreaterThan(count / 4);
    expect(total.effects).toBeGreaterThan(total.orphans);
  },
);
