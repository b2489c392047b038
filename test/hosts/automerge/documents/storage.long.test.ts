/** What documents take at the relay and on a device, and what happens when either is full or loses data. */
import { describe, expect, it } from "vitest";
import { documents } from "../../../../hosts/automerge/index.ts";
import { sealAtRest } from "../../../../runtime/crypto/vault.ts";
import { hkdf } from "../../../../runtime/crypto/kdf.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import type { World } from "../../device/world/world.ts";
import { appOn, logOf, noise, pair, readByNewDevice, reopen } from "./apps.ts";

const JOURNAL = "/aura/documents";

type Pair = Awaited<ReturnType<typeof pair>>;

function journalOf({ world }: Pair, name: string): Uint8Array {
  return world.backup(name).folders.get("/aura")?.get(JOURNAL) ?? new Uint8Array();
}

describe("the relay", () => {
  it("and the devices hold a bounded amount, however long two devices edit", async () => {
    const scene = await pair();
    const { world, laptop, phone } = scene;
    const urls = [await laptop.create({}), await phone.create({})] as const;
    const [empty, sizes] = [world.relay.storedBytes(), new Array<number>()];
    for (let round = 0; round < 100; round += 1) {
      await laptop.type(urls[0], 30);
      await phone.type(urls[1], 30);
      sizes.push(world.relay.storedBytes() - empty);
    }
    expect(world.relay.traffic.up - empty).toBeGreaterThan(300_000);
    expect(Math.max(...sizes)).toBeLessThan(100_000);
    expect(journalOf(scene, "phone").length).toBeLessThan(400_000);
    expect(await readByNewDevice(world, "laptop", urls[1])).toEqual({ count: 3000 });
    expect(world.errors).toEqual([]);
  });

  it("holds a bounded amount if devices open only for one edit each", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({});
    await world.close("laptop", "phone");
    const empty = world.relay.storedBytes();
    for (let visit = 0; visit < 12; visit += 1) {
      const name = visit % 2 === 0 ? "laptop" : "phone";
      const handle = await (await reopen(world, name)).find(url);
      for (let edit = 0; edit < 300; edit += 1) handle.change((doc) => void (doc.edit = edit));
      await world.close(name);
    }
    expect(world.relay.storedBytes() - empty).toBeLessThan(100_000);
  });

  it("gets nothing again from a device that was away during a rewrite, and sends nothing at a restart", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ blob: noise(100_000) });
    await phone.find(url);
    await world.close("phone");
    for (let round = 0; round < 100; round += 1) await laptop.type(url, 30);
    expect(world.relay.traffic.up - world.relay.storedBytes()).toBeGreaterThan(150_000);
    const { up } = world.relay.traffic;
    await (await reopen(world, "phone")).flush();
    expect(world.relay.traffic.up - up).toBeLessThan(20_000);
    await world.close("phone");
    const { down } = world.relay.traffic;
    expect(await (await reopen(world, "phone")).read(url)).toHaveProperty("count", 3000);
    expect(world.relay.traffic.down - down).toBeLessThan(20_000);
  });

  it.each(["wiped", "restored", "truncated", "moved"])(
    "is refilled once it is %s",
    async (fault) => {
      const { world, laptop, phone } = await pair();
      const url = await laptop.create({ a: 1 });
      const restore = world.relay.backup();
      await phone.edit(url, { b: 2 });
      await world.pass(10);
      await world.close("phone");
      if (fault === "wiped") world.relay.wipe();
      else if (fault === "restored") restore();
      else if (fault === "moved")
        await world.run(world.home("laptop").moveRelay("ws://second.invalid"));
      else world.relay.truncateAll();
      world.relay.restart();
      await laptop.edit(url, { c: 3 });
      await laptop.flush();
      await world.open("phone");
      expect(await readByNewDevice(world, "laptop", url)).toEqual({ a: 1, b: 2, c: 3 });
    },
  );
});

describe("over the quota", () => {
  it("the application is told once, and its changes arrive after a restart when there is space", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    world.relay.quota = 600_000;
    await laptop.edit(url, { blob: noise(1e6) });
    await expect(laptop.flush()).rejects.toMatchObject({
      code: "Storage",
      reason: "LimitExceeded",
    });
    await world.pass(3600);
    await expect(laptop.flush()).rejects.toThrow("over its quota");
    expect(world.device("laptop").errors).toEqual([laptop.network.status().error]);
    expect(await phone.read(url)).toEqual({ a: 1 });
    await world.close("laptop");
    world.relay.quota = 1.2e6;
    const again = await reopen(world, "laptop");
    await world.pass(60);
    expect(again.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
    expect(await phone.read(url)).toHaveProperty("blob.length", noise(1e6).length);
  });

  it("the documents that the relay has acknowledged stay there", async () => {
    const { world, laptop } = await pair();
    await world.close("phone");
    world.relay.quota = 3e6;
    const urls = [];
    for (const seed of [1, 2, 3, 4, 5])
      urls.push(await laptop.create({ blob: noise(500_000, seed) }));
    const before = world.relay.stored();
    laptop.repo.create({ blob: noise(500_000, 6) });
    await expect(laptop.flush()).rejects.toThrow("over its quota");
    await world.pass(600);
    expect(before.filter((message) => !world.relay.stored().includes(message))).toEqual([]);
    const phone = await reopen(world, "phone");
    await phone.flush();
    expect(phone.network.status().urls).toEqual(urls.toSorted());
  });

  it("removing the document that does not fit makes space for the others", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1, old: noise(600_000, 2) });
    world.relay.quota = world.relay.storedBytes() + 2 * 263_000;
    const large = laptop.repo.create({ blob: noise(1e6) }).url;
    await expect(laptop.flush()).rejects.toThrow("over its quota");
    laptop.network.remove(large);
    await laptop.edit(url, { blob: noise(100_000) });
    await laptop.flush();
    expect(await phone.read(url)).toHaveProperty("blob");
    expect(await readByNewDevice(world, "laptop", url)).toHaveProperty("a", 1);
  });
});

describe("after remove, over the quota", () => {
  async function full() {
    const scene = await pair();
    const urls = [];
    scene.world.relay.quota = 2e6;
    for (const seed of [1, 2, 3])
      urls.push(await scene.laptop.create({ blob: noise(500_000, seed) }));
    const refused = scene.laptop.repo.create({ blob: noise(500_000, 4) }).url;
    await expect(scene.laptop.flush()).rejects.toThrow("over its quota");
    return { ...scene, removed: urls.slice(0, 2), kept: [...urls.slice(2), refused].toSorted() };
  }

  async function urlsAtRelay(world: World) {
    world.relay.quota = Infinity;
    await world.add("laptop", "tablet");
    await world.close("laptop", "phone");
    const tablet = appOn(world, "tablet");
    await tablet.flush();
    return tablet.network.status().urls;
  }

  it("there is space, also if another device removed the documents", async () => {
    const { world, laptop, phone, removed, kept } = await full();
    for (const url of removed) phone.network.remove(url);
    await world.until(() => laptop.network.status().unsent === 0, 120);
    expect(await urlsAtRelay(world)).toEqual(kept);
  });

  it("a device that crashes when it has deleted the log posts everything at its next start", async () => {
    const { world, laptop, removed, kept } = await full();
    await world.close("phone");
    const { onTruncate } = world.relay;
    world.relay.onTruncate = (_host, _channel, truncate) => {
      truncate();
      world.crash("laptop");
    };
    for (const url of removed) laptop.network.remove(url);
    await world.until(() => world.device("laptop").home === undefined, 120);
    world.relay.onTruncate = onTruncate;
    await (await reopen(world, "laptop")).flush();
    await world.open("phone");
    expect(await urlsAtRelay(world)).toEqual(kept);
  });
});

describe("a device's disk", () => {
  it("that is full does not keep close from sending the last edit", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    await world.settle();
    world.device("laptop").failsWrite = () => true;
    (await laptop.find(url)).change((doc) => void (doc.b = 2));
    await expect(world.close("laptop")).rejects.toThrow("ENOSPC");
    expect(await phone.read(url)).toEqual({ a: 1, b: 2 });
  });

  it("with a damaged length keeps the offline edits behind it", async () => {
    const { world, laptop } = await pair();
    await laptop.create({});
    world.offline("laptop");
    const { url } = laptop.repo.create({ a: 1 });
    await world.close("laptop");
    const backup = world.backup("laptop");
    backup.folders.get("/aura")?.get(JOURNAL)?.fill(9, 0, 2);
    world.restore("laptop", backup, { isImage: true });
    expect(await (await reopen(world, "laptop")).read(url)).toEqual({ a: 1 });
  });

  it("that is full is reported, while changes still reach the relay and are saved later", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    await world.settle();
    world.device("laptop").failsWrite = () => true;
    await laptop.edit(url, { b: 2 });
    await expect(laptop.flush()).rejects.toThrow("cannot save documents");
    expect(await phone.read(url)).toEqual({ a: 1, b: 2 });
    world.device("laptop").failsWrite = () => false;
    await world.pass(10);
    expect(laptop.network.status().error).toBeUndefined();
    world.crash("laptop");
    world.offline("laptop");
    expect(await (await reopen(world, "laptop")).read(url)).toEqual({ a: 1, b: 2 });
  });

  it("has no plaintext, and damage to it is reported and repaired from the relay", async () => {
    const scene = await pair();
    const { world, laptop } = scene;
    const url = await laptop.create({ text: "quince-marmalade" });
    await laptop.edit(url, { b: 2 });
    await world.close("laptop");
    const backup = world.backup("laptop");
    const journal = backup.folders.get("/aura")?.get(JOURNAL) ?? new Uint8Array();
    expect(journal.length).toBeGreaterThan(300);
    for (const bytes of [journal, ...world.relay.stored()])
      expect(Buffer.from(bytes).includes("quince")).toBe(false);
    journal.fill(0, 40, 44);
    world.restore("laptop", backup, { isImage: true });
    const again = await reopen(world, "laptop");
    expect(await again.read(url)).toEqual({ text: "quince-marmalade", b: 2 });
    expect(world.errors).toEqual([expect.stringContaining("/aura/documents is damaged")]);
  });

  it("that is restored from a backup catches up, and edits on", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    const backup = world.backup("laptop");
    await laptop.edit(url, { b: 2 });
    await laptop.flush();
    world.restore("laptop", backup);
    const again = await reopen(world, "laptop");
    await again.edit(url, { c: 3 });
    await again.flush();
    expect(await phone.read(url)).toEqual({ a: 1, b: 2, c: 3 });
  });
});

describe("data of a newer release", () => {
  it("at the relay is reported, and never deleted by a rewrite", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({ blob: noise(500_000) });
    const { key, logs, codec, device } = await logOf(world, "phone");
    const body = Buffer.concat([new Uint8Array(64), encode({ version: 3 })]);
    const messageKey = hkdf(key.key, "aura/documents/messages/v1", "", 32);
    const newer = sealAtRest(body, messageKey, Buffer.from(codec.channel), device.random);
    await world.run(logs.append(codec.channel, newer, "until-truncated"));
    laptop.network.remove(url);
    await world.pass(60);
    expect(laptop.network.status().error).toMatchObject({ code: "Outdated" });
    expect(world.relay.stored()).toContain(newer);
  });

  it("on the disk is refused", async () => {
    const { world, laptop } = await pair();
    await laptop.create({});
    await world.close("laptop");
    const backup = world.backup("laptop");
    backup.folders.get("/aura")?.get(JOURNAL)?.fill(2, 8, 9);
    world.restore("laptop", backup, { isImage: true });
    const home = await world.open("laptop");
    expect(() => documents(home)).toThrow("was written by a newer version");
  });
});
