import { afterAll, expect, it } from "vitest";
import { seedOfRun, sized } from "../../../../seed.ts";
import { randomLifeWithKits } from "../run.ts";

const STEPS = 12;
const first = seedOfRun();
const seeds = Array.from(
  { length: Number(process.env["LIVES"] ?? sized(1, 1000)) },
  (_, index) => first + index,
);
const TALLIES = {
  "made a kit": /is printed/,
  "with a cooldown": /kit-\w+-\d+ is printed/,
  "revoked one": /revokeKit/,
  "recovered from one": /has recovered the account/,
  "more than once": /has recovered the account.*has recovered the account/s,
};
const lives: string[] = [];

it.each(seeds)(
  "keeps every invariant in the life with kits and SEED=%i",
  { timeout: 600_000 },
  async (seed) => {
    const life = (await randomLifeWithKits(seed, STEPS)).join("\n");
    lives.push(life);
    expect(life).toContain("everybody comes online");
  },
);

// A long run says what it has covered.
afterAll(() => {
  const counts = Object.entries(TALLIES).map(
    ([name, pattern]) => `${lives.filter((life) => pattern.test(life)).length} ${name}`,
  );
  if (seeds.length > 1) console.info(`Of ${lives.length} lives, ${counts.join(", ")}`);
});
