/** A full quota, after the user has removed the last of twelve documents. */
import assert from "node:assert/strict";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { sampled } from "../../../seed.ts";
import { appOn, guarded, noise, recoverOn, reopen } from "./apps.ts";
import type { Note } from "./apps.ts";

async function evicting(size: number, hasLaptop = false) {
  const { world, app } = await guarded({ cooldown: 10 });
  if (hasLaptop) await world.add("phone", "laptop");
  const urls = [];
  world.relay.pageBytes = 64 * 1024;
  for (let seed = 1; seed <= 12; seed += 1)
    urls.push(await app.create({ blob: noise(size, seed) }));
  if (hasLaptop) await appOn(world, "laptop").flush();
  await world.pass(60);
  world.relay.quota = world.relay.storedBytes() + 5000;
  app.repo.create({ blob: noise(20_000) });
  await expect(app.flush()).rejects.toThrow("over its quota");
  app.network.remove(urls.pop() ?? assert.fail());
  return { world, app, urls };
}

type Scene = Awaited<ReturnType<typeof evicting>>;

/** Runs the action just after the fourth deletion. */
async function midway({ world }: Scene, action: () => void) {
  let count = 0;
  world.relay.onTruncate = (_host, _channel, truncate) => {
    truncate();
    if ((count += 1) === 4) action();
  };
  await world.until(() => count >= 4, 60);
}

async function lostInRecovery({ world, urls }: Scene) {
  for (const name of ["phone", "laptop"]) world.crash(name);
  await recoverOn(world, "phone", "new");
  world.relay.quota = Infinity;
  const app = appOn(world, "new");
  await app.flush();
  return urls.filter((url) => !app.network.status().urls.includes(url));
}

describe.each(sampled(1, [400_000, 300_000, 150_000]))("with documents of %i bytes", (size) => {
  it("a device that closes in the middle leaves all at the relay", async () => {
    const scene = await evicting(size);
    await midway(scene, () => void scene.world.home("phone").close());
    await scene.world.close("phone");
    expect(await lostInRecovery(scene)).toEqual([]);
  });

  it("a device that is lost in the middle takes none with it", async () => {
    const scene = await evicting(size);
    const home = scene.world.home("phone");
    await midway(scene, () => scene.world.offline("phone"));
    expect(await home.status()).toHaveProperty("recoverable", true);
    expect(await lostInRecovery(scene)).toEqual([]);
  });
});

it.each(["itself", "another device"])("a crash in the middle is repaired by %s", async (who) => {
  const scene = await evicting(300_000, who !== "itself");
  await midway(scene, () => scene.world.crash("phone"));
  if (who === "itself") await reopen(scene.world, "phone");
  await scene.world.pass(300);
  expect(await lostInRecovery(scene)).toEqual([]);
});

it("two devices that both lack space get it", async () => {
  const scene = await evicting(300_000, true);
  const laptop = appOn(scene.world, "laptop");
  scene.urls.push(laptop.repo.create({ blob: noise(30_000) }).url);
  await scene.world.pass(300);
  for (const app of [scene.app, laptop]) await app.flush();
  expect(await lostInRecovery(scene)).toEqual([]);
});

it("a device that is lost in the middle takes no edit with it if the notes' edits are interleaved", async () => {
  const { world, app } = await guarded({ cooldown: 10 });
  // With this many documents open, a change arrives by the Repo's own timer, which the world's clock does not drive.
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const handles = Array.from({ length: 40 }, () => app.repo.create<Note>({}));
  world.relay.pageBytes = 64 * 1024;
  for (let round = 0; round < 6; round += 1)
    for (const [at, { url }] of handles.entries()) {
      await app.edit(url, { [round]: noise(4096, 100 * round + at) });
      await vi.advanceTimersByTimeAsync(100);
    }
  await world.pass(60);
  world.relay.quota = world.relay.storedBytes() + 5000;
  app.repo.create({ blob: noise(20_000) });
  const urls = handles.map(({ url }) => url);
  for (const url of urls.splice(30)) app.network.remove(url);
  await midway({ world, app, urls }, () => world.crash("phone"));
  expect(await lostInRecovery({ world, app, urls })).toEqual([]);
  const [recovered, counts] = [appOn(world, "new"), new Array<number>()];
  for (const url of urls) counts.push(Object.keys(await recovered.read(url)).length);
  expect(counts.filter((count) => count === 6)).toHaveLength(30);
});
