/** The saga in the model checker and the simulator. */
import { expect, it } from "vitest";
import { runScenario, runSeries, swarm } from "../../../runtime/simulator/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { verify } from "../../../runtime/verify/verify.ts";
import { saga } from "../../fixtures/protocols/saga/generated/saga.protocol.ts";
import { trial } from "../../fixtures/protocols/saga/trial.ts";
import { seedOfRun, sized } from "../../seed.ts";

const participants = { agency: "ann", airline: "ben", hotel: "cat" };

it("holds in every run with a crash", () => {
  const found = verify(saga.scripts, { devices: {}, timeouts: "any", faults: 1 });
  expect(found).toMatchObject({ holds: true, isExhaustive: true });
});

it("leaves everything booked or nothing, under faults and cancellations", async () => {
  const first = seedOfRun();
  const scenarios = Array.from({ length: sized(60, 1000) }, (_, at) =>
    swarm(first + at, { devices: 3, threshold: 3 }),
  );
  const { broken, ends } = await runSeries(trial, scenarios, (each) => runScenario(trial, each));
  expect(broken.map(({ what, first: { scenario } }) => `${scenario.seed}: ${what}`)).toEqual([]);
  expect(ends.get("a result")).toBeGreaterThan(0);
  expect(ends.size).toBeGreaterThan(3);
});

it.each([
  ["flight to Oslo", ["seat for Ann"]],
  ["room in Oslo", ["flight to Oslo", "seat for Ann"]],
  ["fare", ["deposit", "flight to Oslo", "room in Oslo", "seat for Ann"]],
])("has undone all earlier steps when a test of a failing %s returns", async (failing, undone) => {
  const log: string[] = [];
  const played = fleet("ann", "ben", "cat").play(saga, {
    participants,
    params: { city: "Oslo" },
    inputs: () => ({
      book: (what) => (what === failing ? Promise.reject(new Error("sold out")) : what),
      cancel: (booking) => log.push(booking),
    }),
  });
  await expect(played).rejects.toMatchObject({ reason: "ActionFailed" });
  expect(log.toSorted()).toEqual(undone);
});
