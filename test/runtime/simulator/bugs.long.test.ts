/** The simulator finds what is wrong with a protocol, says it in a few steps, and shows it again. */
import { describe, expect, it } from "vitest";
import { decodeScenario, encodeScenario } from "../../../cli/loading/scenario-text.ts";
import { lanesOf } from "../../../cli/terminal/table.ts";
import { runScenario, shrink } from "../../../runtime/simulator/index.ts";
import type { Report } from "../../../runtime/simulator/index.ts";
import { deviceNames } from "../../../runtime/simulator/world/device.ts";
import { bugs, worldFor } from "./bugs/index.ts";
import type { Bug } from "./bugs/index.ts";
import { poll } from "./poll.ts";

async function firstBroken(bug: Bug): Promise<Report> {
  for (let seed = 1; seed <= 300; seed += 1) {
    const report = await runScenario(bug.trial, worldFor(bug, seed));
    if (report.broken.some(({ property }) => property === bug.property)) return report;
  }
  throw new Error(`no run of 300 broke ${bug.property}`);
}

describe.each(Object.entries(bugs))("%s", (_, bug) => {
  const { trial, property } = bug;

  it("is found, made small, and replayed", async () => {
    const first = await firstBroken(bug);
    const smallest = await shrink(
      { property, first },
      (scenario) => runScenario(trial, scenario),
      20,
    );
    expect(smallest.trace.length, lanesOf(smallest).join("\n")).toBeLessThanOrEqual(25);
    const again = await runScenario(trial, decodeScenario(encodeScenario(smallest.scenario)));
    expect(again.broken).toEqual(smallest.broken);
    expect(again.fingerprint).toBe(smallest.fingerprint);
    const other = await runScenario(trial, { ...smallest.scenario, seed: "other" });
    expect(other.fingerprint).not.toBe(smallest.fingerprint);
  });
});

it("leaves out devices, faults and delays that a mistake does not take", async () => {
  const { trial, property } = bugs["own-view"] ?? { trial: poll, property: "" };
  const first = await runScenario(trial, {
    seed: 1,
    devices: deviceNames(4),
    threshold: 2,
    healed: 20,
    strategy: "random",
    network: { latency: [0, 2], duplicates: 0.2 },
    faults: [
      { kind: "crash", devices: ["dave"], at: 1, until: 3 },
      { kind: "clock", devices: ["bob"], at: 0, by: 2 },
    ],
  });
  const { scenario } = await shrink({ property, first }, (each) => runScenario(trial, each), 60);
  expect(scenario).toMatchObject({ devices: deviceNames(3), network: {}, faults: [], healed: 0 });
  const { schedule = [] } = scenario;
  const turns = schedule.filter((decision) => decision > 0).length;
  expect(turns).toBeGreaterThan(0);
  expect(turns).toBeLessThan(8);
});
