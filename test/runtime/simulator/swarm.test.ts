/** The worlds that are drawn, and what each fault does in them. */
import { describe, expect, it } from "vitest";
import { lanesOf } from "../../../cli/terminal/table.ts";
import { runScenario, swarm } from "../../../runtime/simulator/index.ts";
import { faultKinds, healthyIn } from "../../../runtime/simulator/runs/scenario.ts";
import type { DeviceFault, Scenario } from "../../../runtime/simulator/index.ts";
import { poll } from "./poll.ts";

const seeds = Array.from({ length: 200 }, (_, seed) => seed);

describe("the scenarios of a swarm", () => {
  it("leave a quorum that is well, and fewer liars than make one", () => {
    for (const scenario of seeds.map((seed) => swarm(seed))) {
      const { threshold, faults } = scenario;
      expect(healthyIn(scenario).length).toBeGreaterThanOrEqual(threshold);
      const liars = faults.filter(({ kind }) => kind === "corrupt").flatMap((each) => each.devices);
      expect(liars.length).toBeLessThan(threshold);
    }
  });

  it("have each kind of fault, and lack each", () => {
    const drawn = seeds.map((seed) => swarm(seed).faults);
    const counts = faultKinds.map(
      (kind) => drawn.filter((faults) => faults.some((each) => each.kind === kind)).length,
    );
    for (const count of counts) {
      expect(count).toBeGreaterThan(20);
      expect(count).toBeLessThan(100);
    }
  });

  it("are the same for the same seed; one kind of fault moves no other", () => {
    for (const seed of seeds) {
      const { faults, ...world } = swarm(seed, { faults: faultKinds });
      const crashes = faults.filter(({ kind }) => kind === "crash");
      expect(swarm(seed, { faults: ["crash"] })).toEqual({ ...world, faults: crashes });
    }
  });
});

describe("a fault", () => {
  const calm: Scenario = {
    seed: 2,
    devices: ["alice", "bob", "carol"],
    threshold: 2,
    healed: 30,
    strategy: "in-order",
    network: {},
    faults: [],
  };
  const stepsWith = async (fault: Omit<DeviceFault, "devices">, latency: number) => {
    const network = { latency: [latency, latency] } as const;
    const faults = [{ ...fault, devices: ["bob"] }];
    const report = await runScenario(poll, { ...calm, network, faults });
    expect(report.broken).toEqual([]);
    const errors = report.ends.map(({ device, error }) => `${device} ${error?.code ?? "returns"}`);
    return { errors, steps: lanesOf(report).join("\n") };
  };
  const [well, timeout] = [
    ["alice returns", "bob returns", "carol returns"],
    ["alice Timeout", "carol Timeout"],
  ];

  it.each<[Omit<DeviceFault, "devices">, readonly string[], string | RegExp, latency?: number]>([
    [{ kind: "crash", at: 1 }, timeout, "loses power"],
    [{ kind: "crash", at: 1, until: 4 }, well, "restarts"],
    [{ kind: "disk", at: 1, until: 4 }, well, /power again[^]*receives Ask/],
    [{ kind: "pause", at: 1, until: 4 }, well, "resumes"],
    [{ kind: "partition", at: 0, until: 1 }, well, "is connected again"],
    [
      { kind: "mute", at: 0, step: "Vote" },
      ["alice Timeout", "bob Aborted", "carol Timeout"],
      "loses outgoing",
    ],
    [
      { kind: "deaf", at: 0, until: 30 },
      ["alice Timeout", "bob Timeout", "carol Timeout"],
      "loses incoming messages",
    ],
    [
      { kind: "clock", at: 1, by: 40 },
      ["alice Aborted", "bob Timeout", "carol Aborted"],
      "wrong clock",
      3,
    ],
    [{ kind: "corrupt", at: 0, step: "Vote" }, well, "corrupts Vote"],
  ])("%j", async (fault, ends, words, latency = 1) => {
    const { errors, steps } = await stepsWith(fault, latency);
    expect(errors, steps).toEqual(ends);
    expect(steps).toMatch(words);
  });
});
