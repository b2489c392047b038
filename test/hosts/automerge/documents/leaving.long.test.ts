/** The unsent changes of a device that is about to be removed. */
import { expect, it } from "vitest";
import type { World } from "../../device/world/world.ts";
import { noise, pair, pendingOn } from "./apps.ts";

const removals = {
  "its own removeDevice": (world: World) => world.home("phone").removeDevice("phone"),
  "its own reshare": (world: World) =>
    world.home("phone").reshare("dkd", { members: ["laptop"], threshold: 1, remove: ["phone"] }),
  "its vote for another device's call": (world: World) =>
    world.home("laptop").removeDevice("phone"),
};

it.each(Object.entries(removals))("are sent before %s, also without a Repo", async (_, remove) => {
  const { world, laptop, phone } = await pair();
  await world.run(
    world.home("laptop").makeKey("dkd", { members: ["laptop", "phone"], threshold: 2 }),
  );
  world.offline("phone");
  const urls = [1, 2, 3].map((seed) => phone.repo.create({ blob: noise(700_000, seed) }).url);
  await world.close("phone");
  world.relay.uploadEpochs = 15;
  world.online("phone");
  await world.open("phone");
  await world.run(remove(world));
  world.crash("phone");
  await world.pass(20);
  expect(laptop.network.status().urls).toEqual(urls.toSorted());
});

it("show in pending while the call waits offline, and its signal ends the wait", async () => {
  const { world, phone } = await pair();
  const [home, controller] = [world.home("phone"), new AbortController()];
  world.offline("phone");
  phone.repo.create({ a: 1 });
  const removal = home.removeDevice("phone", { signal: controller.signal });
  await world.pass(600);
  expect(await pendingOn(world, "phone")).toMatchObject([{ subject: "unsent changes" }]);
  controller.abort();
  await expect(world.run(removal, 5)).rejects.toMatchObject({ reason: "Cancelled" });
  world.online("phone");
  await world.pass(60);
  expect(await home.status()).toMatchObject({ pending: [], members: [{}, {}] });
});

it("over the quota stop its own call, whose advice works", async () => {
  const { world, laptop, phone } = await pair();
  world.relay.quota = world.relay.storedBytes() + 200_000;
  const { url } = phone.repo.create({ a: 1, blob: noise(1e6) });
  await expect(world.run(world.home("phone").removeDevice("phone"))).rejects.toMatchObject({
    reason: "LimitExceeded",
    todo: expect.stringContaining("export"),
  });
  const file = await world.run(phone.network.export());
  await world.run(world.home("laptop").removeDevice("phone"), 600);
  await world.run(laptop.network.import(file));
  expect(await laptop.read(url)).toHaveProperty("a", 1);
});

it("hold its vote up only as far as they were made before it", async () => {
  const { world, phone } = await pair();
  world.relay.uploadEpochs = 15;
  phone.repo.create({ blob: noise(200_000) });
  const removal = world.home("laptop").removeDevice("phone");
  for (let seed = 2; seed < 14; seed += 1) {
    phone.repo.create({ blob: noise(210_000, seed) });
    await world.pass(10);
  }
  await expect(world.run(removal, 0)).resolves.toBeUndefined();
});
