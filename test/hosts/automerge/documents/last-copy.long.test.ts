/** Freeing space at a full quota never deletes the last copy of a flushed change. */
import { expect, it } from "vitest";
import { sampled } from "../../../seed.ts";
import { appOn, guarded, noise, pair, recoverOn, reopen } from "./apps.ts";

/** The removed document is the newest, so that deleting from the start of the log gains nothing at first. */
async function full(size = 270_000, removedSize = 500_000) {
  const { world, app, url } = await guarded({ cooldown: 10 });
  world.relay.pageBytes = 64 * 1024;
  const large = await app.create({ blob: noise(size) });
  for (const one of [url, large]) await app.type(one, 1);
  const removed = await app.create({ blob: noise(removedSize, 2) });
  await world.pass(60);
  world.relay.quota = world.relay.storedBytes();
  const expectKept = async (name: string) => {
    const { read } = appOn(world, name);
    expect(await read(url)).toEqual({ a: 1, count: 1 });
    expect(await read(large)).toHaveProperty("count", 1);
  };
  /** Calls back after each write to the relay's database. */
  const onWrite = (callback: () => void) => {
    world.relay.onAppend = callback;
    world.relay.onTruncate = (_host, _channel, truncate) => {
      truncate();
      callback();
    };
  };
  return { world, app, url, large, removed, expectKept, onWrite };
}

it.each(["phone", "recovered"])(
  "a recovery finds all, wherever the %s device stops",
  async (name) => {
    // The freed space must also hold the account's messages of two recoveries, about 630 kB.
    const { world, app, removed, expectKept, onWrite } = await full(270_000, 700_000);
    if (name !== "phone") await recoverOn(world, "phone", name);
    const { network, flush } = name === "phone" ? app : appOn(world, name);
    await world.close("bob");
    const [guardian, points] = [world.backup("bob"), new Array<() => void>()];
    onWrite(() => points.push(world.relay.backup()));
    network.remove(removed);
    await flush();
    onWrite(() => undefined);
    expect(points.length).toBeGreaterThan(6);
    world.crash(name);
    for (const [at, restoreRelay] of sampled(3, [...points.entries()])) {
      restoreRelay();
      world.restore("bob", guardian, { isImage: true });
      await world.open("bob");
      await recoverOn(world, name, `new-${at}`);
      await expectKept(`new-${at}`);
      const next = appOn(world, `new-${at}`);
      next.network.remove(removed);
      await next.create({ b: 2 });
      for (const one of ["bob", `new-${at}`]) world.crash(one);
    }
  },
);

it("a crash at each point in turn loses nothing, and does not use up the headroom", async () => {
  const { world, app, removed, expectKept, onWrite } = await full(900_000);
  app.network.remove(removed);
  app.repo.create({ blob: noise(20_000, 3) });
  for (let limit = 1; ; limit += 1) {
    let writes = 0;
    onWrite(() => (writes += 1) === limit && world.crash("phone"));
    if (!(await world.within(() => writes >= limit, 60))) break;
    await reopen(world, "phone");
  }
  onWrite(() => undefined);
  await appOn(world, "phone").create({ blob: noise(20_000, 4) });
  await recoverOn(world, "phone", "new");
  await expectKept("new");
});

it.each(["upgraded", "rid of the oldest documents"])(
  "a relay without headroom keeps all, and has space once it is %s",
  async (remedy) => {
    const { world, app, url, large, removed } = await full();
    world.relay.version = "0.3";
    const before = world.relay.stored();
    app.network.remove(removed);
    await expect(app.flush()).rejects.toThrow("the oldest first");
    expect(before.filter((message) => !world.relay.stored().includes(message))).toEqual([]);
    if (remedy === "upgraded") {
      world.relay.version = "current";
      world.relay.restart();
    } else for (const one of [url, large]) app.network.remove(one);
    await app.create({ blob: noise(20_000, 3) });
  },
);

it("an upload that another device has begun arrives whole", async () => {
  const { world, app, removed, onWrite } = await full();
  world.relay.quota = Infinity;
  await world.add("phone", "laptop");
  const laptop = appOn(world, "laptop");
  await world.pass(60);
  onWrite(() => world.offline("laptop"));
  const { url } = laptop.repo.create({ blob: noise(270_000, 3) });
  await world.pass(10);
  onWrite(() => undefined);
  world.relay.quota = world.relay.storedBytes();
  app.network.remove(removed);
  await app.flush();
  world.online("laptop");
  await laptop.flush();
  world.crash("laptop");
  await recoverOn(world, "phone", "new");
  expect(await appOn(world, "new").read(url)).toHaveProperty("blob");
});

it("moves a document that is larger than the free space to a new key", async () => {
  const { world, expectKept } = await full();
  world.relay.quota += 250_000;
  await recoverOn(world, "phone", "new");
  await appOn(world, "new").create({ b: 2 });
  await recoverOn(world, "new", "newer");
  await expectKept("newer");
});

it("does not fill the headroom with a refused edit when the key changes", async () => {
  const { world, laptop: app } = await pair();
  world.relay.pageBytes = 64 * 1024;
  const [large, small] = [await app.create({ blob: noise(100_000) }), await app.create({ a: 1 })];
  await world.pass(60);
  world.relay.quota = world.relay.storedBytes() + 200_000;
  await app.edit(large, { more: noise(400_000, 2) });
  // So many changes are merged into a snapshot, which includes the refused edit.
  const handle = await app.find(large);
  for (let count = 0; count < 1200; count += 1)
    handle.change((doc) => Object.assign(doc, { count }));
  for (const last of [1, 2]) {
    await app.edit(large, { last });
    await world.pass(30);
  }
  await world.run(world.home("laptop").removeDevice("phone"));
  await world.pass(120);
  const before = world.relay.storedBytes();
  expect(before).toBeLessThan(world.relay.quota);
  await app.edit(small, { blob: noise(2000, 5) });
  await world.pass(120);
  expect(world.relay.storedBytes()).toBeGreaterThan(before + 2000);
});
