/** The simulated world: honest sessions end well in it whatever it does, and one seed is one run. */
import { describe, expect, it } from "vitest";
import { toHex } from "../../../runtime/crypto/hash.ts";
import { ProtocolExecutor, Simulation } from "../../../runtime/simulator/index.ts";
import { strategies } from "../../../runtime/simulator/world/strategies.ts";
import type { SimulationOptions } from "../../../runtime/simulator/index.ts";
import { poll } from "./poll.ts";

const names = ["alice", "bob", "carol", "dave"];

async function world(seed: number, options: SimulationOptions = {}) {
  const simulation = new Simulation(seed, options);
  simulation.addAccountWithDevices(names);
  return { simulation, roles: await simulation.start(poll) };
}

/** What each role returned, or why it did not. */
const resultsOf = (endings: Awaited<ReturnType<Simulation["run"]>>) =>
  endings.map((end) => end.error?.message ?? end.result);

const digests = ({ devices }: Simulation) =>
  new Set(devices.map(({ ledger }) => toHex(ledger.shared().digest())));

const all = Array.from({ length: 4 }, () => "bob carol dave");

describe("a simulated world", () => {
  it("runs a session to one result on all devices, without any time passing", async () => {
    const { simulation, roles } = await world(1);
    expect(resultsOf(await simulation.run(roles))).toEqual(all);
    expect(simulation.scheduler.epoch).toBe(0);
    await simulation.runUntilIdle();
    expect(digests(simulation).size).toBe(1);
  });

  it("runs several sessions side by side", async () => {
    const simulation = new Simulation(2);
    simulation.addAccountWithDevices(names);
    const endings = await new ProtocolExecutor(simulation).runMany([poll, poll, poll]);
    expect(endings.map(resultsOf)).toEqual([all, all, all]);
  });

  it("ends well though messages are slow, lost, doubled and reordered", async () => {
    for (let seed = 0; seed < 20; seed += 1) {
      const network = { latency: [0, 1], loss: 0.05, duplicates: 0.2 } as const;
      const { simulation, roles } = await world(seed, {
        network,
        strategy: strategies.random(seed),
      });
      expect(resultsOf(await simulation.run(roles)), `seed ${seed}`).toEqual(all);
      expect(simulation.networkStats().lost).toBeGreaterThan(0);
      await simulation.heal();
      expect(digests(simulation).size, `seed ${seed}`).toBe(1);
    }
  });

  it.each([[false], [true]])("goes on after a crash: disks %s", async (disks) => {
    const { simulation, roles } = await world(3, { disks, network: { latency: [1, 1] } });
    await simulation.advanceTime(1);
    simulation.crash("bob");
    expect(simulation.waiting().map(({ device }) => device)).not.toContain("bob");
    await simulation.advanceTime(3);
    expect(simulation.waiting()).toContainEqual(
      expect.objectContaining({ device: "alice", step: "Vote", from: ["bob"], have: 2, need: 3 }),
    );
    simulation.restart("bob");
    expect(resultsOf(await simulation.run(roles))).toEqual(all);
  });

  it("loses power in the middle of what a device does", async () => {
    let hasPower = true;
    const simulation: Simulation = new Simulation(6, {
      notice: ({ device, step, kind }) => {
        if (device !== "carol" || step !== "Vote" || kind !== "wrote" || !hasPower) return;
        hasPower = false;
        simulation.crash(device);
      },
    });
    simulation.addAccountWithDevices(names);
    const roles = await simulation.start(poll);
    await simulation.advanceTime(1);
    expect(simulation.device("carol").state).toBe("off");
    simulation.restart("carol");
    expect(resultsOf(await simulation.run(roles))).toEqual(all);
  });

  it("stops where those that have not ended are off for good", async () => {
    const { simulation, roles } = await world(7);
    simulation.crash("carol");
    expect(resultsOf(await simulation.run(roles))).toHaveLength(3);
  });

  it("says who was not heard where a partition lasts, one way only", async () => {
    const { simulation, roles } = await world(4);
    simulation.network.cut(["bob"], ["alice", "carol", "dave"]);
    const [alice, bob, ...others] = resultsOf(await simulation.run(roles));
    for (const each of [alice, ...others]) expect(each).toContain("not heard from: bob");
    // He has heard all, and ends as the others do: the tally is nobody's without alice.
    expect(bob).toContain("aborted by alice");
  });

  it("lets a paused device sleep, and a clock go wrong", async () => {
    const { simulation, roles } = await world(5);
    simulation.device("carol").pause();
    simulation.device("dave").time.set(4);
    await simulation.advanceTime(3);
    expect(simulation.waiting().map(({ from }) => from)).toContainEqual(["carol"]);
    simulation.device("carol").resume();
    expect(resultsOf(await simulation.run(roles))).toEqual(all);
  });
});
