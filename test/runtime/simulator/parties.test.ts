import { expect, it } from "vitest";
import { trial as twoBuyer } from "../../fixtures/protocols/two-buyer/trial.ts";
import { trial as auction } from "../../fixtures/protocols/auction/trial.ts";
import { trial as payment } from "../../fixtures/protocols/payment/trial.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { trial as order } from "../../fixtures/protocols/checkout/trial.ts";
import { Simulation, runScenario, swarm, trialOf } from "../../../runtime/simulator/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { sized } from "../../seed.ts";

it.each([true, false])("a shop restarts amid two private sessions (disks: %s)", async (disks) => {
  const world = new Simulation(1, { disks, network: { latency: [1, 1] } });
  world.addAccountWithDevices(["shop", "ann", "bob"]);
  const buy = (customer: string) =>
    world.start(
      trialOf({
        scripts: checkout.scripts,
        parties: true,
        begin: () => ({
          participants: { customer, shop: "shop" },
          params: { item: "tea" },
          inputs: () => ({ address: customer }),
        }),
      }),
    );
  const roles = [...(await buy("ann")), ...(await buy("bob"))];
  await world.tick();
  world.crash("shop");
  await world.advanceTime(3);
  world.restart("shop");
  expect((await world.run(roles)).map(({ result }) => result)).toEqual(
    ["ann", "ann", "bob", "bob"].map((name) => ({ order: `tea to ${name}` })),
  );
  const held = world.devices.map(({ ledgers }) =>
    [...ledgers.values()].flatMap((ledger) =>
      ledger.state.sessions().map(({ participants }) => participants["customer"]),
    ),
  );
  expect(held).toEqual([["ann", "bob"], ["ann"], ["bob"]]);
});

it.each(Object.entries({ twoBuyer, auction, order }))(
  "%s runs between parties under faults",
  async (_, trial) => {
    let completed = 0;
    for (let seed = 1; seed <= sized(6, 200); seed += 1) {
      const { broken, ends, counts } = await runScenario({ ...trial, parties: true }, swarm(seed));
      expect(broken, `seed ${seed}`).toEqual([]);
      if (counts.events > 0 && ends.every(({ error }) => error === undefined)) completed += 1;
    }
    expect(completed).toBeGreaterThan(0);
  },
);

it("refuses steps that need an account", async () => {
  await expect(runScenario({ ...payment, parties: true }, swarm(1))).rejects.toThrow(
    /parties share no account/,
  );
});

it("a fleet plays between parties", async () => {
  const { result } = await fleet("ann", "shop").play(checkout, {
    parties: true,
    participants: { customer: "ann", shop: "shop" },
    params: { item: "tea" },
    inputs: () => ({}),
  });
  expect(result).toEqual({ order: "tea to the counter" });
});
