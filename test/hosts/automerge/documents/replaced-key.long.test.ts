/** Documents that fill most of the quota, after `replaceKey` with a guardian that is away and has no piece of the new data key. */
import { expect, it } from "vitest";
import { appOn, guarded, noise, recoverOn, reopen } from "./apps.ts";
import { replaceWithoutPieces } from "./without-pieces.ts";

async function replaced() {
  const { world, app, url } = await guarded();
  world.relay.pageBytes = 64 * 1024;
  for (let seed = 1; seed <= 12; seed += 1) await app.create({ blob: noise(150_000, seed) });
  world.relay.quota = world.relay.storedBytes() + 900_000;
  await world.close("bob");
  const upgrade = await replaceWithoutPieces(world, "phone");
  await app.flush();
  await world.close("phone");
  const again = await reopen(world, "phone");
  await again.edit(url, { b: 2 });
  await again.flush();
  return { world, url, upgrade };
}

it("the old shares recover the earlier changes, and the new device waits for no lost key", async () => {
  const { world, url } = await replaced();
  world.crash("phone");
  await world.open("bob");
  await recoverOn(world, "phone", "new");
  const app = appOn(world, "new");
  await world.run(app.network.export(), 5);
  expect([await app.read(url), app.network.status().urls.length]).toEqual([{ a: 1 }, 13]);
  expect(app.network.status().isCurrent).toBe(false);
});

it.each([false, true])(
  "the new shares recover all changes (relay wiped before: %s)",
  async (isWiped) => {
    const { world, url, upgrade } = await replaced();
    upgrade();
    if (isWiped) world.relay.wipe();
    await world.pass(60);
    await world.open("bob");
    await world.pass(300);
    expect(await world.home("phone").status()).toMatchObject({ recoverable: true, pending: [] });
    await recoverOn(world, "phone", "new");
    const app = appOn(world, "new");
    expect([await app.read(url), app.network.status().urls.length]).toEqual([{ a: 1, b: 2 }, 13]);
  },
);

it("a guardian with an encryption key recovers all changes, although it was away", async () => {
  const { world, app, url } = await guarded();
  await world.close("bob");
  await world.run(world.home("phone").replaceKey("dkd"));
  await app.edit(url, { b: 2 });
  await app.flush();
  world.crash("phone");
  await world.open("bob");
  await recoverOn(world, "phone", "new");
  expect(await appOn(world, "new").read(url)).toEqual({ a: 1, b: 2 });
});
