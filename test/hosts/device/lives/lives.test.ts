import { expect, it } from "vitest";
import { seedOfRun, sized } from "../../../seed.ts";
import { randomLife } from "./run.ts";

const STEPS = 12;
const first = seedOfRun();
const seeds = Array.from(
  { length: Number(process.env["LIVES"] ?? sized(1, 1000)) },
  (_, index) => first + index,
);

it.each(seeds)(
  "keeps every invariant in the life with SEED=%i",
  { timeout: 600_000 },
  async (seed) => {
    expect(await randomLife(seed, STEPS)).toContainEqual(
      expect.stringMatching(/everybody comes online/),
    );
  },
);
