/** Nobody takes an account over, brings back what was left behind, or makes it impossible to go on. */
import { describe, expect, test } from "vitest";
import { seedOfRun } from "../../seed.ts";
import { ledgersBesideModel } from "./ledgers.ts";
import { MembershipLife } from "./life.ts";
import type { Foes } from "./life.ts";
import { RULES, modelOf, without } from "./model.ts";
import { splitVote } from "./split-vote.ts";

const seed = seedOfRun();
const lives = Number(process.env["SOAK"] ?? 48);

const worlds: readonly Foes[] = [
  {},
  { hasThief: true },
  { hasThief: true, hasTraitor: true },
  { hasTraitor: true, isBusy: true },
  { hasLosses: true, hasThief: true },
  { hasLosses: true, hasTraitor: true, isBusy: true },
  { hasOldCopy: true },
  { hasLosses: true, isBusy: true },
];

/** What went wrong in so many lives, each with the number that shows it again. */
function faultsIn(
  count: number,
  live: (foes: Foes, life: number) => MembershipLife,
): readonly string[] {
  return Array.from({ length: count }, (_, at) => seed + at).flatMap((number, at) => {
    const foes = worlds[at % worlds.length] ?? {};
    const life = live(foes, number);
    life.run();
    return [...life.faults].map((fault) => `${fault} in life ${number} ${JSON.stringify(foes)}`);
  });
}

test("a model of the rules holds against thieves and a traitor", { timeout: 1e8 }, () => {
  const rules = without();
  const faults = faultsIn(
    lives,
    (foes, life) => new MembershipLife(modelOf(rules), rules, foes, life),
  );
  expect(faults).toEqual([]);
});

test("ledgers with real keys say at each step what the model says", { timeout: 1e8 }, () => {
  const count = Math.max(worlds.length, Math.ceil(lives / 50));
  const faults = faultsIn(count, (foes, life) => {
    return new MembershipLife(ledgersBesideModel(), without(), foes, life);
  });
  expect(faults).toEqual([]);
});

describe("no rule can be missing", () => {
  const others = RULES.filter((rule) => rule !== "carry");
  test.each(others)("%s", { timeout: 60_000 }, (rule) => {
    const rules = without(rule);
    const isFatal = Array.from({ length: 400 }, (_, at) => at + 1).some((number) => {
      const life = new MembershipLife(
        modelOf(rules),
        rules,
        worlds[number % worlds.length] ?? {},
        number,
      );
      life.run();
      return life.faults.size > 0;
    });
    expect(isFatal).toBe(true);
  });

  test("carry", () => {
    expect(splitVote(modelOf(without()), without())).toBe("decided");
    expect(splitVote(ledgersBesideModel(), without())).toBe("decided");
    expect(splitVote(modelOf(without("carry")), without("carry"))).toBe("frozen");
  });
});
