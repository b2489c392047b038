/** Export and import between devices and accounts, in the states in which a user needs a way out. */
import * as Automerge from "@automerge/automerge";
import { parseAutomergeUrl } from "@automerge/automerge-repo";
import { describe, expect, it } from "vitest";
import { readExport, writeExport } from "../../../../hosts/automerge/documents/export-file.ts";
import { passphraseKeyAsync } from "../../../../runtime/crypto/vault.ts";
import type { ExportedDocument } from "../../../../hosts/automerge/documents/export-file.ts";
import { documents } from "../../../../hosts/automerge/index.ts";
import fixture from "../../../compat/fixtures/export-1.json" with { type: "json" };
import { World } from "../../device/world/world.ts";
import { sampled, sized } from "../../../seed.ts";
import { appOn, documentOf, logOf, noise, pair, readByNewDevice, reopen } from "./apps.ts";

const stored = () => Buffer.from(fixture.plain, "base64");
const fileOf = (all: readonly ExportedDocument[]) => writeExport(all, undefined, noise);
const exportOn = (world: World, name: string) =>
  world.run(documents(world.home(name)).export(), 60);
const importOn = (world: World, name: string, file: Uint8Array) =>
  world.run(documents(world.home(name)).import(file), 60);

function slowDown({ relay }: World): void {
  [relay.pageBytes, relay.paging.epochs] = [200_000, 5];
}

/** What the second device of another account reads after the import. */
async function contentsOf(file: Uint8Array) {
  const { world, laptop, phone } = await pair(2);
  const { imported } = await importOn(world, "laptop", file);
  await laptop.flush();
  await world.pass(10);
  const contents: Record<string, unknown> = {};
  for (const url of imported) contents[url] = await phone.read(url);
  expect(world.errors).toEqual([]);
  return contents;
}

describe("an export", () => {
  it("has the history and the latest changes, under a passphrase", async () => {
    const [{ world, laptop }, other] = [await pair(), await pair(2)];
    const url = await laptop.create({ text: "quince" });
    laptop.network.remove(await laptop.create({}));
    const handle = await laptop.find(url);
    handle.change((doc) => void (doc.b = 2));
    const fresh = laptop.repo.create({ c: 3 }).url;
    const file = await world.run(laptop.network.export({ passphrase: "horse" }));
    for (const text of ["quince", url.slice(10)])
      expect(Buffer.from(file).includes(text)).toBe(false);
    const result = await other.world.run(
      other.laptop.network.import(file.buffer, { passphrase: "horse" }),
    );
    expect(result).toEqual({ imported: [url, fresh].toSorted(), skipped: [] });
    expect((await other.laptop.find(url)).history()).toEqual(handle.history());
  });

  it("of no documents can be imported", async () => {
    expect(await contentsOf(await exportOn((await pair()).world, "laptop"))).toEqual({});
  });

  it("waits for the relay on a device that has just opened", async () => {
    const { world, laptop } = await pair();
    await world.close("phone");
    const url = await laptop.create({ blob: noise(1e6) });
    await world.close("laptop");
    slowDown(world);
    const home = await world.open("phone");
    const file = await exportOn(world, "phone");
    expect(documents(home).status().isCurrent).toBe(true);
    expect(Object.keys(await contentsOf(file))).toEqual([url]);
  });

  it("gives up on a relay that answers no read, and the status says so", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({ a: 1 });
    await world.close("laptop");
    world.relay.stalled.add("relay.invalid");
    const network = documents(await world.open("laptop"));
    expect(await contentsOf(await world.run(network.export(), 70))).toEqual({ [url]: { a: 1 } });
    expect(network.status().isCurrent).toBe(false);
  });

  it("waits for the keys on a device that was just recovered", async () => {
    const world = new World(1);
    await world.account(["laptop"], ["ann"]);
    const home = world.home("laptop");
    await world.run(home.makeKey("dkd", { members: ["laptop"], threshold: 1 }));
    await world.run(home.entrust("dkd", { members: ["ann"], threshold: 1 }));
    const url = await appOn(world, "laptop").create({ blob: noise(1e6) });
    slowDown(world);
    await world.settle();
    world.crash("laptop");
    await world.run((await world.recover("ann", "new", ["laptop"])).recovered);
    expect(Object.keys(await contentsOf(await exportOn(world, "new")))).toEqual([url]);
  });

  it("has a change whose base is hidden in a snapshot", async () => {
    const world = new World(1);
    await world.account(["laptop"]);
    await world.run(documents(world.home("laptop")).flush());
    const { url } = documentOf({});
    const first = Automerge.from({ a: 0, b: 0 });
    const branch = (key: "a" | "b") =>
      Automerge.change(Automerge.clone(first), (doc) => void (doc[key] = 1));
    const [a, b, base] = [branch("a"), branch("b"), Automerge.getHeads(first)];
    const parts = [
      {
        heads: Automerge.getHeads(a),
        base: [],
        isWhole: true,
        changes: 0,
        data: Automerge.save(a),
      },
      {
        heads: Automerge.getHeads(b),
        base,
        isWhole: false,
        changes: 1,
        data: Automerge.saveSince(b, base),
      },
    ].map((part) => ({ id: parseAutomergeUrl(url).documentId, part }));
    await (await logOf(world, "laptop")).post({ parts });
    await world.pass(10);
    const file = await exportOn(world, "laptop");
    expect((await readExport(file, undefined))[0]?.detached).toHaveLength(1);
    expect(await contentsOf(file)).toEqual({ [url]: { a: 1, b: 1 } });
  });
});

describe("export and import", () => {
  it.each(["offline", "over the quota", "restored", "removed"])(
    "work without a Repo on a device that is %s",
    async (state) => {
      const { world, phone } = await pair();
      const url = await phone.create({ a: 1 });
      if (state === "removed") await world.run(world.home("laptop").removeDevice("phone"));
      else if (state === "over the quota") world.relay.quota = 1;
      else world.offline("phone");
      await world.pass(10);
      await phone.edit(url, { b: 2 });
      expect(
        phone.network.status().error?.todo.includes("export") === true || state !== "removed",
      ).toBe(true);
      await world.close("phone");
      if (state === "restored") world.restore("phone", world.backup("phone"));
      await world.open("phone");
      await importOn(world, "phone", stored());
      world.crash("phone");
      await world.open("phone");
      expect(await contentsOf(await exportOn(world, "phone"))).toEqual({
        ...fixture.documents,
        [url]: { a: 1, b: 2 },
      });
    },
  );

  it("on a full disk: the export works, and the import says that it is not saved", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({ a: 1 });
    await world.settle();
    world.device("laptop").failsWrite = () => true;
    await laptop.edit(url, { b: 2 });
    expect(await contentsOf(await exportOn(world, "laptop"))).toEqual({ [url]: { a: 1, b: 2 } });
    await expect(importOn(world, "laptop", stored())).rejects.toMatchObject({ code: "Storage" });
    world.device("laptop").failsWrite = () => false;
    expect((await importOn(world, "laptop", stored())).imported).toHaveLength(2);
  });

  it("refuse wrong arguments and a closed device, and change nothing", async () => {
    const {
      world,
      laptop: { network },
    } = await pair();
    const refusal = { code: "InvalidInput", message: expect.not.stringContaining("horse") };
    for (const options of [
      "horse",
      null,
      { password: "horse" },
      { passphrase: "" },
      { passphrase: 7 },
    ]) {
      await expect(Reflect.apply(network.export, undefined, [options])).rejects.toMatchObject(
        refusal,
      );
      await expect(
        Reflect.apply(network.import, undefined, [stored(), options]),
      ).rejects.toMatchObject(refusal);
    }
    for (const file of [undefined, "horse", [1], new Blob([]), stored().subarray(0, -1)])
      await expect(Reflect.apply(network.import, undefined, [file])).rejects.toMatchObject(refusal);
    await world.close("laptop");
    await expect(network.export()).rejects.toMatchObject({ reason: "Closed" });
    await expect(network.import(stored())).rejects.toMatchObject({ reason: "Closed" });
    expect(network.status().urls).toEqual([]);
  });

  const count = sized(600, 3000);
  it(`carry ${count} documents of ${count / 30} MB in all`, async () => {
    const world = new World(1);
    await world.account(["laptop"]);
    world.offline("laptop");
    const parts = documentOf({ blob: noise(34_000) }).batch.parts.map(({ part }) => part);
    const all = Array.from({ length: count }, () => ({
      id: documentOf({}).url.slice(10),
      parts,
      detached: [],
    }));
    const [file, network] = [await fileOf(all), documents(world.home("laptop"))];
    expect(file.length).toBeGreaterThan((count / 30) * 1e6);
    expect((await importOn(world, "laptop", file)).imported).toHaveLength(count);
    const again = await world.run(network.export({ passphrase: "horse" }));
    const read = await readExport(again, (salt) => passphraseKeyAsync("horse", salt));
    expect(Buffer.compare(await fileOf(read), file)).toBe(0);
  }, 120_000);
});

describe("an import", () => {
  it.each(
    sampled(2, [
      [1, 1],
      [1, 20],
      [20, 1],
      [20, 20],
    ]),
  )("merges %i and %i rounds of divergent edits into an open handle, once", async (here, there) => {
    const [{ world, laptop }, other] = [await pair(), await pair(2)];
    const url = await laptop.create({});
    await importOn(other.world, "laptop", await exportOn(world, "laptop"));
    for (let round = 0; round < here; round += 1) await laptop.type(url, 30);
    for (let round = 0; round < there; round += 1) await other.laptop.type(url, 30);
    await laptop.edit(url, { a: 1 });
    await other.laptop.edit(url, { b: 2 });
    const [file, handle] = [await exportOn(other.world, "laptop"), await laptop.find(url)];
    await importOn(world, "laptop", file);
    expect(handle.doc()).toMatchObject({ a: 1, b: 2 });
    await laptop.flush();
    world.offline("laptop");
    expect(await importOn(world, "laptop", file)).toEqual({ imported: [url], skipped: [] });
    expect(laptop.network.status().unsent).toBe(0);
    world.online("laptop");
    expect(await readByNewDevice(world, "laptop", url)).toEqual(handle.doc());
    expect(world.errors).toEqual([]);
  });

  it.each([true, false])(
    "of an old export after snapshots rolls nothing back (with a Repo: %s)",
    async (hasRepo) => {
      const { world, laptop, phone } = await pair();
      const url = await laptop.create({});
      await laptop.type(url, 30);
      const file = await exportOn(world, "laptop");
      for (let round = 1; round < 60; round += 1) await laptop.type(url, 30);
      await world.close("laptop");
      const network = documents(await world.open("laptop"));
      if (hasRepo) await appOn(world, "laptop").find(url);
      await importOn(world, "laptop", file);
      await world.run(network.flush());
      await phone.type(url, 1);
      await world.close("laptop");
      expect(await (await reopen(world, "laptop")).read(url)).toEqual({ count: 1801 });
      expect(await readByNewDevice(world, "laptop", url)).toEqual({ count: 1801 });
      expect(world.errors).toEqual([]);
    },
  );

  it("skips a document that another device has removed meanwhile", async () => {
    const { world, laptop, phone } = await pair();
    const [kept, removed] = [await laptop.create({}), await laptop.create({})];
    const file = await exportOn(world, "laptop");
    await world.close("laptop");
    await phone.create({ blob: noise(1e6) });
    slowDown(world);
    phone.network.remove(removed);
    await phone.flush();
    await world.open("laptop");
    expect(await importOn(world, "laptop", file)).toEqual({ imported: [kept], skipped: [removed] });
  });

  it("keeps the changes that a file falsely claims to contain", async () => {
    const { world, laptop } = await pair();
    const url = await laptop.create({ a: 1 });
    const base = Automerge.getHeads(await laptop.read(url));
    const parts = documentOf({ b: 2 }).batch.parts.map(({ part }) => ({ ...part, base }));
    await world.close("laptop");
    const network = documents(await world.open("laptop"));
    await importOn(world, "laptop", await fileOf([{ id: url.slice(10), parts, detached: [] }]));
    await world.run(network.flush());
    expect(await readByNewDevice(world, "laptop", url)).toEqual({ a: 1, b: 2 });
  });

  it("does not keep the caller's buffer", async () => {
    const [{ world, laptop }, file] = [await pair(), stored()];
    const importing = laptop.network.import(file);
    file.fill(0);
    await world.run(importing);
    expect(await contentsOf(await exportOn(world, "laptop"))).toEqual(fixture.documents);
  });
});
