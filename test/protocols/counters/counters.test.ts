/** Counting on, for a relationship: alone, among rivals, and with a device that cheats. */
import { describe, expect, it } from "vitest";
import { countScripts } from "../../../protocols/counters/index.ts";
import type { CountedValues, ProposeCount } from "../../../protocols/index.ts";
import { isReserved } from "../../../runtime/index.ts";
import { trial } from "../../../protocols/counters/trial.ts";
import { runScenario } from "../../../runtime/simulator/index.ts";
import { strategies } from "../../../runtime/simulator/world/strategies.ts";
import { Chance } from "../../../runtime/simulator/world/chance.ts";
import { deviceNames } from "../../../runtime/simulator/world/device.ts";
import { seedOfRun, sized } from "../../seed.ts";
import { lying, taking } from "../lying.ts";
import { RivalDevices, endOf, relationship, valuesOf } from "../rivals.ts";

const range = { size: 5, epochs: 30 };

describe("a counter", () => {
  it.each([1, 2, 3, 4, 5, 6, 7])("counts on among %i, by ones and by ranges", async (size) => {
    const at = new RivalDevices(size, size, { tags: true });
    const ends = await at.world.run(await at.count("alice"));
    const one = { first: 1, size: 1, device: "alice" };
    expect(ends.map(({ result }) => result)).toEqual(ends.map(() => one));
    const last = at.devices.at(-1) ?? "";
    const roles = await at.count(last, { range });
    await at.world.run(roles);
    expect(valuesOf(roles)).toMatchObject({ first: 2, size: 5, device: last });
    for (const device of at.devices) expect(at.state(device).counter(relationship).value).toBe(6);
  });

  it("of two devices at once one has the value, and the other tries again with the next", async () => {
    const at = new RivalDevices(1, 4);
    const sessions = [await at.count("alice"), await at.count("bob")];
    await at.world.run(sessions.flat());
    const firsts = sessions.map((roles) => valuesOf(roles)?.first);
    expect(new Set(firsts)).toEqual(new Set([1, 2]));
  });

  it("a reserved value is nobody's when its time is over", async () => {
    const at = new RivalDevices(1, 3);
    const roles = await at.count("bob", { range });
    await at.world.run(roles);
    const counter = at.state().counter(relationship);
    const value = { device: "bob", value: 5 };
    const { expires = 0 } = valuesOf(roles) ?? {};
    expect(isReserved(counter, value, expires - 1)).toBe(true);
    expect(isReserved(counter, value, expires)).toBe(false);
    await at.world.advanceTime(40);
    const next = await at.count("alice");
    await at.world.run(next);
    expect(valuesOf(next)?.first).toBe(6);
  });
});

it("votes that come once a device has tried again are not shown for other values", async () => {
  const { broken, ends } = await runScenario(trial, {
    seed: 218,
    devices: deviceNames(4),
    threshold: 4,
    strategy: "in-order",
    healed: 20,
    network: { latency: [0, 3] },
    schedule: [],
    faults: [{ kind: "deaf", devices: ["alice"], at: 0, until: 8 }],
  });
  expect(broken).toEqual([]);
  expect(ends.map(({ result }) => result)).toMatchObject(ends.map(() => ({ device: "alice" })));
});

describe("a device that cheats", () => {
  const proposing = (propose: (honest: ProposeCount) => ProposeCount) => ({
    ...countScripts,
    counter: lying(countScripts.counter, "Propose", propose),
  });

  it.each<[string, ProposeCount]>([
    ["was given out before", { first: 3, expires: 100 }],
    ["overlaps with one that was", { first: 5, expires: 100 }],
    ["is far ahead, to use up all others", { first: 2 ** 40, expires: 100 }],
    ["goes beyond the last", { first: 2 ** 48 - 2, expires: 100 }],
    ["has run out", { first: 6, expires: 0 }],
  ])("gets no value that %s", async (_, proposal) => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.count("alice", { range }));
    const roles = await at.count(
      "bob",
      { range, tries: 1 },
      proposing(() => proposal),
    );
    await at.world.run(roles);
    expect(endOf(roles)?.error).toMatchObject({ code: "Aborted", blamed: [] });
    expect(at.state().counter(relationship).value).toBe(5);
    const next = await at.count("carol");
    await at.world.run(next);
    expect(valuesOf(next)?.first).toBe(6);
  });

  it("says that it has values without votes: it is blamed", async () => {
    const at = new RivalDevices(1, 4);
    await at.world.run(await at.count("alice", { range }));
    const counter = taking(proposing(() => ({ first: 1, expires: 99 })).counter, "Taken", true);
    const roles = await at.count("bob", { tries: 1 }, { ...countScripts, counter });
    await at.world.run(roles);
    for (const { place, end } of roles) {
      if (place.device === "bob") continue;
      const blamed = end?.error?.blamed.map(({ device, reason }) => `${device} ${reason}`);
      expect(blamed, place.device).toEqual(["bob NotVotedFor"]);
    }
  });
});

it("no two devices ever have one value, in worlds that go wrong", async () => {
  const first = seedOfRun();
  for (let seed = first; seed < first + sized(2, 100); seed += 1) {
    const chance = new Chance(seed, "counters");
    const network = { latency: [0, chance.below(4)] as const, loss: chance.below(3) / 20 };
    const strategy = strategies.random(seed);
    const at = new RivalDevices(seed, chance.between(2, 6), { strategy, network, tags: true });
    const sessions = [];
    for (const device of [...at.devices.slice(0, 3), "alice"]) {
      sessions.push(
        await at.count(device, chance.happens(0.5) ? { range, tries: 30 } : { tries: 30 }),
      );
      await at.world.advanceTime(chance.below(3));
    }
    await at.world.run(sessions.flat());
    await at.world.heal();
    const all = sessions.flatMap((roles) => valuesOf(roles) ?? []);
    expect(all, `seed ${seed}`).toHaveLength(sessions.length);
    const inOrder = all.toSorted((a: CountedValues, b: CountedValues) => a.first - b.first);
    for (const [index, { first: value }] of inOrder.entries()) {
      const before = inOrder[index - 1];
      const end = before === undefined ? 0 : before.first + before.size - 1;
      expect(value, `seed ${seed}`).toBeGreaterThan(end);
    }
  }
});
