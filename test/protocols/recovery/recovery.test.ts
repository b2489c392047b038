/** Guardians give new devices the account back, and the key stays what it was. */
import { describe, expect, it } from "vitest";
import { trial } from "../../../protocols/recovery/trial.ts";
import { runScenario, runSeries, swarm } from "../../../runtime/simulator/index.ts";
import type { Scenario, Trial } from "../../../runtime/simulator/index.ts";
import { outcomeOf, found, untilOver } from "../../runtime/stage.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { undivided } from "../fleet.ts";
import { begin, cooldown, sceneOf } from "./scene.ts";

describe("an account comes back", () => {
  it.each([
    [2, 3, { seekers: 1 }],
    [2, 3, { seekers: 2 }],
    [3, 5, { seekers: 1 }],
  ])("with %i of %i guardians, and %o", async (threshold, guardians, cast) => {
    const scene = sceneOf(threshold, guardians, cast);
    const { endings } = begin(scene);
    await untilOver(scene.stage);
    for (const ending of Object.values(await endings)) expect(outcomeOf(ending).blamed).toEqual([]);
    const shares = scene.cast.seekers.map((id) => found(scene.kept[id]));
    expect(undivided(shares)).toEqual(undivided(scene.shares));
    expect(scene.stage.clock.epoch()).toBe(cooldown);
  });
});

it("keeps its properties in bad worlds, in which the owner's device may object", async () => {
  const seed = seedOfRun();
  const objecting: Trial = {
    ...trial,
    begin: async (setting) => {
      const { 0: epoch = 0 } = setting.random(1);
      const [owner] = setting.devices;
      return {
        ...(await trial.begin?.(setting)),
        cancels: ({ id }) => (id === owner?.id && epoch < 24 ? epoch : undefined),
      };
    },
  };
  const scenarios = Array.from({ length: sized(4, 100) }, (_, run) => swarm(seed + run));
  const run = (scenario: Scenario) => runScenario(objecting, scenario);
  const { broken } = await runSeries(objecting, scenarios, run);
  expect(broken.map(({ what, first }) => `${what}: ${JSON.stringify(first.scenario)}`)).toEqual([]);
});
