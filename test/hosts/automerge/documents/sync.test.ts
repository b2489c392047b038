/** Documents between an account's devices, with real `Repo`s on simulated `Home`s. */
import { Repo, generateAutomergeUrl } from "@automerge/automerge-repo";
import { describe, expect, it } from "vitest";
import { documents } from "../../../../hosts/automerge/index.ts";
import { DAY, World } from "../../device/world/world.ts";
import { MemoryStorage, appOn, joinWithoutKeys, noise, pair, reopen } from "./apps.ts";

describe("a document", () => {
  it("follows edits in both directions, and merges those made offline", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    expect(await phone.read(url)).toEqual({ a: 1 });
    world.offline("phone");
    await phone.edit(url, { b: 2 });
    await laptop.edit(url, { c: 3 });
    expect(phone.network.status().unsent).toBe(1);
    world.online("phone");
    await world.pass(5);
    for (const app of [laptop, phone]) {
      expect(await app.read(url)).toEqual({ a: 1, b: 2, c: 3 });
      expect(app.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
    }
    expect(world.errors).toEqual([]);
  });

  it("reaches a device that is never online with its author, a year later", async () => {
    const { world, laptop } = await pair();
    await world.close("phone");
    const url = await laptop.create({ a: 1 });
    await world.close("laptop");
    await world.pass(365 * DAY);
    const phone = await reopen(world, "phone");
    await phone.edit(url, { b: 2 });
    await world.close("phone");
    await world.pass(365 * DAY);
    expect(await (await reopen(world, "laptop")).read(url)).toEqual({ a: 1, b: 2 });
    expect(world.errors).toEqual([]);
  });

  it("is found by a device that joins later, which lists it", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({ a: 1 });
    await world.add("laptop", "tablet");
    const tablet = appOn(world, "tablet");
    expect(await tablet.read(url)).toEqual({ a: 1 });
    expect(tablet.network.status().urls).toEqual([url]);
  });

  it("is not taken to be absent by a device whose inviter left before it gave the keys", async () => {
    const world = new World();
    const home = await world.account(["laptop"]);
    const url = await appOn(world, "laptop").create({ a: 1 });
    await world.run(joinWithoutKeys(world, "phone", (await world.run(home.invite())).code));
    await world.close("laptop");
    const phone = await reopen(world, "phone");
    await world.pass(600);
    expect(phone.network.status()).toMatchObject({ urls: [], isCurrent: false });
    await world.open("laptop");
    await world.pass(30);
    expect(phone.network.status()).toMatchObject({ urls: [url], isCurrent: true });
  });

  it("is found in its latest state on a first sync that takes a while", async () => {
    const { world, laptop } = await pair();
    await world.close("phone");
    const url = await laptop.create({ n: 0 });
    for (let n = 1; n <= 10; n += 1) await laptop.edit(url, { n });
    await world.open("phone");
    await world.settle();
    world.relay.paging = { messages: 1, epochs: 1 };
    expect(await appOn(world, "phone").read(url)).toEqual({ n: 10 });
  });

  it("that nobody has is unavailable, online and offline, until it arrives", async () => {
    const { world, laptop, phone } = await pair();
    await expect(phone.find(generateAutomergeUrl())).rejects.toThrow("unavailable");
    world.offline("phone");
    await world.close("phone");
    const url = await laptop.create({ a: 1 });
    const again = await reopen(world, "phone");
    await expect(again.find(url)).rejects.toThrow("unavailable");
    world.online("phone");
    await world.pass(5);
    expect(await again.read(url)).toEqual({ a: 1 });
  });

  it("is found by a device that sees a link to it while it is on a slow way", async () => {
    const { world, laptop, phone } = await pair();
    const note = await laptop.create({});
    await phone.find(note);
    world.relay.uploadEpochs = 15;
    world.offline("laptop");
    const { url } = laptop.repo.create({ a: 1, blob: noise(500_000) });
    await laptop.edit(note, { url });
    world.online("laptop");
    await world.pass(2);
    expect([await phone.read(note), phone.network.status().urls]).toEqual([{ url }, [note]]);
    expect(await phone.read(url)).toHaveProperty("a", 1);
  });

  it("is unavailable in the end if its author leaves before it has been sent", async () => {
    const { world, laptop, phone } = await pair();
    const note = await laptop.create({});
    world.relay.uploadEpochs = 15;
    world.offline("laptop");
    const { url } = laptop.repo.create({ blob: noise(500_000) });
    await laptop.edit(note, { url });
    world.online("laptop");
    await world.pass(2);
    world.crash("laptop");
    await expect(world.run(phone.repo.find(url), 50)).rejects.toThrow("unavailable");
  });

  it("is cut into messages, and a small edit of it stays small", async () => {
    const { world, laptop, phone } = await pair();
    const blob = noise(3e6);
    const url = await laptop.create({ blob });
    expect(Math.max(...world.relay.stored().map(({ length }) => length))).toBeLessThan(300_000);
    const before = world.relay.storedBytes();
    await laptop.edit(url, { a: 1 });
    await phone.edit(url, { b: 2 });
    await world.pass(2);
    expect(world.relay.storedBytes() - before).toBeLessThan(5000);
    const { blob: received, ...rest } = await phone.read(url);
    expect([received instanceof Uint8Array && Buffer.from(blob).equals(received), rest]).toEqual([
      true,
      { a: 1, b: 2 },
    ]);
  });

  it("carries ephemeral messages", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({});
    const heard: unknown[] = [];
    (await phone.find(url)).on("ephemeral-message", ({ message }) => heard.push(message));
    (await laptop.find(url)).broadcast({ cursor: 7 });
    await world.pass(1);
    expect(heard).toEqual([{ cursor: 7 }]);
  });

  it("returns to a Repo that has dropped it", async () => {
    const { laptop } = await pair();
    const url = await laptop.create({ a: 1 });
    laptop.repo.delete(url);
    await laptop.edit(url, { b: 2 });
    await laptop.repo.removeFromCache((await laptop.find(url)).documentId);
    expect(await laptop.read(url)).toEqual({ a: 1, b: 2 });
  });

  it("that is removed from the account stays removed, whatever is edited meanwhile", async () => {
    const { world, laptop, phone } = await pair();
    const [url, kept] = [await laptop.create({ blob: noise(1e6) }), await laptop.create({})];
    await phone.find(url);
    world.offline("phone");
    await phone.edit(url, { late: true });
    laptop.network.remove(url);
    await world.pass(5);
    expect(world.relay.storedBytes()).toBeLessThan(200_000);
    world.online("phone");
    await world.pass(10);
    await world.close("phone");
    const again = await reopen(world, "phone");
    await expect(again.find(url)).rejects.toThrow("unavailable");
    expect([again, laptop].map(({ network }) => network.status().urls)).toEqual([[kept], [kept]]);
  });
});

describe("the last edit", () => {
  it("reaches the relay when the Home closes at once", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    (await laptop.find(url)).change((doc) => void (doc.b = 2));
    await world.close("laptop");
    expect(await phone.read(url)).toEqual({ a: 1, b: 2 });
  });

  it("is kept when a Repo shuts down before it has connected", async () => {
    const { world, phone } = await pair();
    const repo = new Repo({ network: [documents(world.home("laptop"))] });
    const { url } = repo.create({ a: 1 });
    await world.run(repo.shutdown());
    await world.pass(2);
    expect(await phone.read(url)).toEqual({ a: 1 });
    expect(repo.peers).toEqual([]);
  });

  it("is flushed from a Repo whose storage delays its connection", async () => {
    const { world, phone } = await pair();
    const storage = new MemoryStorage();
    storage.load = () => world.sleep(10).then(() => undefined);
    const url = await appOn(world, "laptop", { storage }).create({ a: 1 });
    world.crash("laptop");
    expect(await phone.read(url)).toEqual({ a: 1 });
  });

  it("outlasts a crash offline, and is sent although no Repo opens its document", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    world.offline("laptop");
    await laptop.edit(url, { b: 2 });
    world.crash("laptop");
    const offline = await reopen(world, "laptop");
    expect(offline.network.status()).toEqual({ urls: [url], isCurrent: false, unsent: 1 });
    world.online("laptop");
    await offline.flush();
    expect(await phone.read(url)).toEqual({ a: 1, b: 2 });
  });

  it("comes from the Repo's storage if it was made without the adapter", async () => {
    const { world, laptop, phone } = await pair();
    const storage = new MemoryStorage();
    const alone = new Repo({ storage });
    const { url } = alone.create({ a: 1 });
    await alone.shutdown();
    const second = appOn(world, "laptop", { storage });
    await second.find(url);
    await second.flush();
    expect([await phone.read(url), await laptop.read(url)]).toEqual([{ a: 1 }, { a: 1 }]);
  });
});

describe("status", () => {
  it("is the same object until it changes, and listeners see the new one", async () => {
    const { world, laptop, phone } = await pair();
    await phone.flush();
    const { status, subscribe } = phone.network;
    const [first, seen] = [status(), new Array<unknown>()];
    subscribe(() => seen.push(status().urls));
    await world.pass(60);
    expect(status()).toBe(first);
    const url = await laptop.create({});
    await laptop.edit(url, { a: 1 });
    await world.pass(2);
    expect(seen).toEqual([[url]]);
  });

  it("names what keeps a guardian from syncing, and so do flush and onError", async () => {
    const world = new World();
    await world.account(["laptop"], ["friend"]);
    const url = await appOn(world, "laptop").create({ a: 1 });
    const friend = appOn(world, "friend");
    await expect(friend.find(url)).rejects.toThrow("unavailable");
    await expect(friend.flush()).rejects.toThrow("a guardian has no keys");
    await expect(friend.network.export()).rejects.toThrow("a guardian has no documents");
    expect(world.device("friend").errors).toEqual([friend.network.status().error]);
  });
});

describe("flush", () => {
  it("ends on its signal and on close while the relay is unreachable", async () => {
    const { world, laptop } = await pair();
    world.offline("laptop");
    laptop.repo.create({});
    const controller = new AbortController();
    const waits = [laptop.network.flush(controller), laptop.network.flush()];
    const ends = Promise.allSettled(waits);
    await world.pass(60);
    controller.abort();
    await world.pass(1);
    await world.close("laptop");
    expect(await ends).toMatchObject([
      { reason: { reason: "Cancelled" } },
      { reason: { reason: "Closed" } },
    ]);
  });
});
