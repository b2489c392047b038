/** Programs whose endings have found a fault. */
import { expect, it } from "vitest";
import { ServedRun } from "./served.ts";
import { SimulatedRun } from "./simulated.ts";

it.each([
  ["a crash while a save outlasts the end", 100_805],
  ["an action that throws when it runs again after a crash", 102_354],
  ["a failed call in a role whose save fails", 109_481],
  ["a crash just after a cancellation", 1_307_490_986],
])("reports the effects after %s", async (_, seed) => {
  expect(await new SimulatedRun(seed).run()).toEqual([]);
});

it("a cancel ends a stalled save soon, also after an optional peer's abort", async () => {
  expect(await new SimulatedRun(105_988).run()).toEqual([]);
});

it.each([103_891, 104_214, 108_833])(
  "a stalled save ends when an optional client aborts (%i)",
  async (seed) => {
    expect(await new ServedRun(seed).run()).toEqual([]);
  },
);
