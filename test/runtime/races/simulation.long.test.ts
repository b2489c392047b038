import { describe, expect, it } from "vitest";
import { attack } from "../../../runtime/simulator/attack/attack.ts";
import { runScenario, runSeries, swarm } from "../../../runtime/simulator/index.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { trials } from "./trials.ts";

const first = seedOfRun();
const runs = Number(process.env["RUNS"] ?? sized(16, 1000));

it.each(Object.entries(trials))("%s keeps every property under random faults", async (_, trial) => {
  const scenarios = Array.from({ length: runs }, (_each, at) => swarm(first + at, { devices: 4 }));
  const { broken, notReached } = await runSeries(trial, scenarios, (each) =>
    runScenario(trial, each),
  );
  expect(broken.map(({ what, first: { scenario } }) => `seed ${scenario.seed}: ${what}`)).toEqual(
    [],
  );
  expect(notReached.filter((path) => path.startsWith("winner"))).toEqual([]);
});

describe("a Byzantine arbiter", () => {
  it.each([
    ["dispatch:winners:Arrived-Cancel", "Equivocation"],
    ["dispatch:favour:Arrived", "TooSoon"],
    ["dispatch:favour:Cancel", "TooSoon"],
  ])("is blamed for %s", async (only, reason) => {
    const [report] = await attack(trials.ride, { only });
    expect(report).toMatchObject({
      harm: "none",
      outcome: "given up",
      blamed: [report?.does.split(" ")[0]],
    });
    expect(report?.noticed.join()).toContain(reason);
  });
});
