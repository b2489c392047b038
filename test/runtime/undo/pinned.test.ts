/** Scenarios of the saga that have found a fault. */
import { expect, it } from "vitest";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { trial } from "../../fixtures/protocols/saga/trial.ts";

it.each([3879, 5859, 7293, 8871])("undoes once a full disk has room (seed %i)", async (seed) => {
  const scenario = swarm(seed, { devices: 3, threshold: 3 });
  const { broken, trace } = await runScenario(trial, scenario);
  const steps = trace.flatMap(({ device, text }) => (device === "bob" ? text : []));
  expect(broken).toEqual([]);
  expect(steps).toContain("has a full disk");
  expect(steps.indexOf("undoes Seat")).toBeGreaterThan(steps.indexOf("has a full disk"));
});
