/** Documents when devices are removed and the account is recovered. */
import { describe, expect, it } from "vitest";
import { PieceCodec } from "../../../../hosts/device/documents/pieces.ts";
import { fenceTag } from "../../../../hosts/device/documents/fences.ts";
import { joinBytes } from "../../../../runtime/crypto/hash.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { DAY, World } from "../../device/world/world.ts";
import { appOn, documentOf, logOf, noise, pair, readByNewDevice, reopen } from "./apps.ts";

async function trio() {
  const world = new World();
  await world.account(["laptop", "phone", "tablet"]);
  return world;
}

async function lose(world: World, name: string) {
  world.offline(name);
  await world.pass(60);
  await world.run(world.home("laptop").lost(name));
  await world.settle();
}

describe("a removed device", () => {
  it("reads nothing newer, keeps what it had, and is told", async () => {
    const world = await trio();
    const [laptop, tablet] = [appOn(world, "laptop"), appOn(world, "tablet")];
    const url = await tablet.create({ before: 1 });
    await world.run(world.home("laptop").removeDevice("tablet"));
    await laptop.edit(url, { after: 2 });
    const newer = await laptop.create({ secret: 3 });
    await tablet.edit(url, { late: 4 });
    await world.pass(120);
    expect(await tablet.read(url)).toEqual({ before: 1, late: 4 });
    await expect(tablet.find(newer)).rejects.toThrow("unavailable");
    await expect(tablet.flush()).rejects.toThrow("this device was removed");
    expect(await appOn(world, "phone").read(url)).toEqual({ before: 1, after: 2 });
  });

  it("cannot write, although no other device had a Repo at the removal; its earlier changes count", async () => {
    const world = await trio();
    const url = await appOn(world, "tablet").create({ before: 1 });
    const thief = await logOf(world, "tablet");
    await lose(world, "tablet");
    const forged = documentOf({ forged: true });
    await thief.post(forged.batch);
    await world.add("laptop", "desk");
    for (const name of ["desk", "phone"]) {
      const app = appOn(world, name);
      expect(await app.read(url)).toEqual({ before: 1 });
      expect(app.network.status().urls).toEqual([url]);
    }
  });

  it("cannot write under another's name, or after the relay has lost the fence", async () => {
    const world = await trio();
    const phone = appOn(world, "phone");
    const url = await phone.create({ a: 1 });
    const thief = await logOf(world, "tablet");
    await lose(world, "tablet");
    await world.close("laptop", "phone");
    world.relay.wipe();
    await thief.post(documentOf({ forged: 1 }).batch);
    await thief.post(
      documentOf({ forged: 2 }).batch,
      new PieceCodec(thief.key, { ...thief.device, id: "laptop" }),
    );
    const again = await reopen(world, "phone");
    await again.flush();
    expect(again.network.status().urls).toEqual([url]);
  });

  it.each(["offline", "asleep"])(
    "gets no edit of a device that was %s during the removal",
    async (absence) => {
      const world = new World();
      await world.account(["laptop", "phone", "tablet", "desk"]);
      const [desk, thief] = [appOn(world, "desk"), await logOf(world, "tablet")];
      const url = await desk.create({ a: 1 });
      const seen: string[] = [];
      thief.logs.read(thief.codec.channel, "", ({ messages }) =>
        seen.push(...messages.map((one) => thief.codec.open(one).kind)),
      );
      if (absence === "offline") world.offline("desk");
      else world.suspend("desk");
      await world.run(world.home("laptop").removeDevice("tablet"));
      await world.pass(40 * DAY);
      if (absence === "asleep") world.resume("desk");
      await desk.edit(url, { b: 2 });
      world.online("desk");
      await desk.flush();
      expect(seen.filter((kind) => kind === "piece")).toHaveLength(1);
      expect(await appOn(world, "phone").read(url)).toEqual({ a: 1, b: 2 });
    },
  );

  it("cannot write while its fence is ahead of the votes; a fence without votes only delays", async () => {
    const world = await trio();
    const [phone, tablet] = [appOn(world, "phone"), await logOf(world, "tablet")];
    await phone.flush();
    const fence = joinBytes(["", "tablet"].map((id) => fenceTag(tablet.key, id)));
    await world.run(tablet.logs.append(tablet.codec.channel, fence, "permanent"));
    const { url, batch } = documentOf({ late: true });
    await tablet.post(batch);
    await world.pass(5);
    expect(phone.network.status().urls).toEqual([]);
    await world.pass(15);
    expect(phone.network.status().urls).toEqual([url]);
  });

  it.each(["lost", "recovered", "overridden"])(
    "is told, and never that it is in sync, after it was %s",
    async (way) => {
      const world = new World();
      const home = await world.account(["laptop", "phone", "tablet"], ["bob"]);
      await world.run(
        home.makeKey("dkd", { members: ["laptop", "phone", "tablet"], threshold: 2 }),
      );
      await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
      const url = await appOn(world, "tablet").create({ a: 1 });
      await world.close("tablet");
      if (way === "lost") await lose(world, "tablet");
      else if (way === "recovered")
        await world.run((await world.recover("bob", "new", ["tablet"])).recovered);
      else {
        const roster = changedByHand(home.account.agent.ledger, { remove: ["tablet"] });
        for (const name of ["laptop", "phone"]) await world.run(world.home(name).adopt(roster));
      }
      await world.settle();
      world.online("tablet");
      const tablet = await reopen(world, "tablet");
      await tablet.edit(url, { late: true });
      const cause = way === "overridden" ? "such as a manual override" : "this device was removed";
      await expect(tablet.flush()).rejects.toThrow(cause);
      expect(await appOn(world, "phone").read(url)).toEqual({ a: 1 });
    },
  );

  it("leaves one copy of the documents at the relay, under the new key", async () => {
    const world = await trio();
    const [laptop, phone] = [appOn(world, "laptop"), appOn(world, "phone")];
    const url = await laptop.create({ blob: noise(1e6) });
    await phone.find(url);
    await lose(world, "tablet");
    await world.pass(60);
    expect(world.relay.storedBytes()).toBeLessThan(1.3e6);
    await world.close("phone");
    await world.open("phone");
    expect(await readByNewDevice(world, "laptop", url)).toHaveProperty(
      "blob.length",
      noise(1e6).length,
    );
  });
});

describe("a recovered device", () => {
  it.each([false, true])(
    "reads everything after a year (a device was removed before: %s)",
    async (wasRemoval) => {
      const world = new World();
      const home = await world.account(["laptop", "phone", "tablet"], ["bob"]);
      await world.run(
        home.makeKey("dkd", { members: ["laptop", "phone", "tablet"], threshold: 2 }),
      );
      await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
      const url = await appOn(world, "tablet").create({ a: 1 });
      if (wasRemoval) await world.run(home.removeDevice("tablet"));
      const laptop = appOn(world, "laptop");
      await laptop.edit(url, { b: 2 });
      await laptop.flush();
      await world.settle();
      const thief = await logOf(world, "phone");
      for (const name of ["laptop", "phone", "tablet", "bob"]) world.crash(name);
      await world.pass(365 * DAY);
      await world.open("bob");
      const { recovered } = await world.recover("bob", "new");
      await world.run(recovered);
      await world.settle();
      await thief.post(documentOf({ forged: true }).batch);
      const app = appOn(world, "new");
      expect(await app.read(url)).toEqual({ a: 1, b: 2 });
      await app.edit(url, { c: 3 });
      await app.flush();
      expect(app.network.status().urls).toEqual([url]);
      expect(await readByNewDevice(world, "new", url)).toEqual({ a: 1, b: 2, c: 3 });
    },
  );
});

describe("a part that claims changes which nobody has", () => {
  it("stops no later edit", async () => {
    const { world, laptop, phone } = await pair();
    const url = await laptop.create({ a: 1 });
    const part = {
      heads: ["ab".repeat(32)],
      base: [],
      isWhole: true,
      changes: 1,
      data: new Uint8Array(),
    };
    await (
      await logOf(world, "phone")
    ).post({ parts: [{ id: url.slice("automerge:".length), part }] });
    await world.pass(5);
    await laptop.edit(url, { b: 2 });
    await phone.edit(url, { c: 3 });
    await world.pass(5);
    for (const app of [laptop, phone]) expect(await app.read(url)).toEqual({ a: 1, b: 2, c: 3 });
    expect(await readByNewDevice(world, "laptop", url)).toEqual({ a: 1, b: 2, c: 3 });
  });
});
