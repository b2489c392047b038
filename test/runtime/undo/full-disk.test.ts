/** The simulator reports an action that throws while its device's disk is full. */
import { expect, it } from "vitest";
import { runScenario, swarm, trialOf } from "../../../runtime/simulator/index.ts";
import type { Service } from "../../fixtures/protocols/saga/choreography.ts";
import { saga } from "../../fixtures/protocols/saga/generated/saga.protocol.ts";

/** The first `failures` calls for the flight take a while and throw, from epoch 10 on. The airline's disk is full from epoch 8. */
async function failingFlight(failures: number, fullEpochs: number) {
  const booked = new Set<string>();
  let calls = 0;
  const trial = trialOf({
    scripts: saga.scripts,
    begin: () => ({
      params: { city: "Oslo" },
      inputs: (_device, time): Service => ({
        book: (what) => {
          if (what !== "flight to Oslo") return (booked.add(what), what);
          if ((calls += 1) > failures) return what;
          const due = Math.max(10, time.epoch() + 1);
          return new Promise((_, reject) => time.at(due, () => reject(new Error("sold out"))));
        },
        cancel: (booking) => booked.delete(booking),
      }),
    }),
  });
  const base = swarm(1, { devices: 3, threshold: 3 });
  const full = {
    kind: "full",
    devices: base.devices.slice(1, 2),
    at: 8,
    until: 8 + fullEpochs,
  } as const;
  const report = await runScenario(trial, {
    ...base,
    network: {},
    faults: [full],
    healed: full.until,
  });
  return { broken: report.broken, booked };
}

it.each([
  ["once", 1, 5],
  ["always", Infinity, 60],
])(
  "ends a role with the error of an action that throws %s",
  async (_name, failures, fullEpochs) => {
    const { broken, booked } = await failingFlight(failures, fullEpochs);
    expect(broken).toMatchObject([
      { property: "reasons", what: expect.stringContaining("sold out") },
    ]);
    expect([...booked]).toEqual([]);
  },
);
