/** Documents when the account changes its relay. */
import { describe, expect, it } from "vitest";
import { DAY, World } from "../../device/world/world.ts";
import { sampled } from "../../../seed.ts";
import {
  appOn,
  joinWithoutKeys,
  documentOf,
  guarded,
  logOf,
  noise,
  pendingOn,
  recoverOn,
  reopen,
} from "./apps.ts";

const [OLD, NEW] = ["relay.invalid", "new.invalid"];

const move = (world: World, name: string, host = NEW) =>
  world.run(world.home(name).moveRelay(`ws://${host}`));

describe("moveRelay", () => {
  it("on a device without a Repo needs neither that device nor the old relay afterwards", async () => {
    const { world, url } = await guarded();
    await recoverOn(world, "phone", "second");
    await move(world, "second");
    world.crash("second");
    await world.pass(20);
    world.relay.down.add(OLD);
    await recoverOn(world, "second", "third");
    expect(await appOn(world, "third").read(url)).toEqual({ a: 1 });
  });

  it.each(sampled(2, [5, 25, 31, 34]))(
    "loses nothing if its device is lost after %i epochs",
    async (epochs) => {
      const { world, app } = await guarded();
      const url = await app.create({ a: 2, blob: noise(700_000) });
      world.relay.uploadEpochs = 10;
      world
        .home("phone")
        .moveRelay(`ws://${NEW}`)
        .catch(() => undefined);
      await world.pass(epochs);
      await recoverOn(world, "phone", "second");
      expect(await appOn(world, "second").read(url)).toHaveProperty("a", 2);
    },
  );

  it("carries what another device flushes during the copy", async () => {
    const world = new World();
    const home = await world.account(["laptop", "phone"]);
    const phone = appOn(world, "phone");
    await phone.create({ blob: noise(700_000) });
    world.relay.uploadEpochs = 10;
    const moving = home.moveRelay(`ws://${NEW}`);
    await world.pass(5);
    const url = await phone.create({ late: true });
    world.crash("phone");
    await world.run(moving);
    world.relay.down.add(OLD);
    expect(await appOn(world, "laptop").read(url)).toEqual({ late: true });
  });

  it("to a relay without space is not recoverable until there is, also after a restart without a Repo", async () => {
    const { world, app } = await guarded();
    const url = await app.create({ a: 2, blob: noise(1e6) });
    world.relay.quotas.set(NEW, 700_000);
    await move(world, "phone");
    await world.close("phone");
    const home = await world.open("phone");
    await world.pass(60);
    expect(await home.status()).toMatchObject({
      recoverable: false,
      pending: [{ kind: "documents", error: expect.stringContaining("over its quota") }],
    });
    world.relay.quotas.clear();
    await world.pass(60);
    expect(await home.status()).toMatchObject({ recoverable: true, pending: [] });
    await recoverOn(world, "phone", "second");
    expect(await appOn(world, "second").read(url)).toHaveProperty("a", 2);
  });

  it("to a relay without space tells the guardian, and a recovered device finds the rest", async () => {
    const { world, app } = await guarded();
    const url = await app.create({ a: 2, blob: noise(1e6) });
    world.relay.quotas.set(NEW, 700_000);
    await move(world, "phone");
    await world.pass(20);
    expect(await world.home("bob").status()).toHaveProperty("recoverable", false);
    world.crash("phone");
    world.relay.quotas.clear();
    await recoverOn(world, "phone", "second");
    const second = appOn(world, "second");
    await world.pass(60);
    expect(second.network.status()).toMatchObject({
      isCurrent: false,
      error: { reason: "Unverified" },
    });
    second.network.resolveUnverified("accept");
    await world.pass(60);
    expect(await second.read(url)).toHaveProperty("a", 2);
    expect(await world.home("bob").status()).toMatchObject({ recoverable: true, pending: [] });
  });

  it("to a relay without space stays pending after its device is removed and the mailbox has expired", async () => {
    const { world, app } = await guarded();
    await world.add("phone", "laptop");
    await app.create({ blob: noise(3e6) });
    await world.close("bob");
    world.relay.quotas.set(NEW, 2.6e6);
    await move(world, "phone");
    await world.pass(60);
    await world.run(world.home("phone").reshare("dkd", { members: ["laptop"], threshold: 1 }));
    await world.run(world.home("laptop").removeDevice("phone"));
    await world.close("phone");
    world.relay.quotas.set(NEW, 2.9e6);
    await world.pass(120);
    world.crash("laptop");
    await world.pass(40 * DAY);
    await world.open("bob");
    await world.pass(60);
    expect(await pendingOn(world, "bob")).toMatchObject([{ subject: "previous relay" }]);
  });

  it("to a relay with space for only the documents succeeds, and reports the quota", async () => {
    const { world, app } = await guarded();
    await app.create({ blob: noise(500_000) });
    const { codec } = await logOf(world, "phone");
    world.relay.quotas.set(NEW, world.relay.channelBytes(codec.channel) + 4000);
    await move(world, "phone");
    expect(world.errors).toContainEqual(expect.stringContaining("over its quota"));
  });

  it("back lets no later device accept what a removed one has written at the old relay", async () => {
    const world = new World();
    const home = await world.account(["laptop", "tablet"]);
    const url = await appOn(world, "laptop").create({ a: 1 });
    const thief = await logOf(world, "tablet");
    await move(world, "laptop");
    await world.run(home.removeDevice("tablet"));
    await world.pass(60);
    await thief.post(documentOf({ forged: true }).batch);
    await move(world, "laptop", OLD);
    await world.add("laptop", "desk");
    const { network } = appOn(world, "desk");
    await world.pass(60);
    expect(network.status()).toMatchObject({ urls: [url], error: { reason: "Unverified" } });
  });

  it("on a device that lacks the keys waits in pending for the one that has them", async () => {
    const world = new World();
    const home = await world.account(["laptop"]);
    const url = await appOn(world, "laptop").create({ a: 1 });
    await world.run(joinWithoutKeys(world, "phone", (await world.run(home.invite())).code));
    await world.close("laptop");
    const phone = await reopen(world, "phone");
    await move(world, "phone");
    expect(await pendingOn(world, "phone")).toEqual([
      { kind: "documents", subject: "previous relay", waitingFor: ["laptop"] },
    ]);
    expect(phone.network.status().isCurrent).toBe(false);
    await world.open("laptop");
    await world.pass(60);
    expect(phone.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
    expect([await pendingOn(world, "phone"), world.relay.clients(OLD)]).toEqual([[], 0]);
  });

  it("lets no device that is removed later write through the old relay", async () => {
    const world = new World();
    const home = await world.account(["laptop", "phone", "tablet", "desk"]);
    const url = await appOn(world, "tablet").create({ a: 1 });
    const thief = await logOf(world, "tablet");
    await world.close("desk");
    await move(world, "laptop");
    await world.run(home.removeDevice("tablet"));
    await thief.post(documentOf({ forged: true }).batch);
    const desk = await reopen(world, "desk");
    await world.pass(120);
    expect(desk.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
  });
});

describe("Home.open with another relay", () => {
  async function unread() {
    const { world, url } = await guarded();
    await recoverOn(world, "phone", "second");
    await world.close("second");
    world.relay.down.add(OLD);
    await world.open("second", { relay: `ws://${NEW}` });
    const app = appOn(world, "second");
    await app.flush();
    return { world, url, app };
  }

  it("works without the old one, and fetches its documents if it returns", async () => {
    const { world, url, app } = await unread();
    await world.pass(10);
    expect(await pendingOn(world, "second")).toMatchObject([{ subject: "previous relay" }]);
    world.relay.down.clear();
    await world.pass(60);
    expect(app.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
    expect(world.relay.clients(OLD)).toBe(1);
  });

  it("does not give the old one up in a short outage, however late", async () => {
    const { world, url } = await unread();
    await world.close("second");
    await world.pass(40 * DAY);
    const { network } = await reopen(world, "second");
    await world.pass(60);
    world.relay.down.clear();
    await world.pass(60);
    expect(network.status().urls).toEqual([url]);
  });

  it("reports what a device that was removed meanwhile had left at the old one", async () => {
    const world = new World();
    await world.account(["laptop", "phone", "tablet"]);
    const url = await appOn(world, "phone").create({ a: 1 });
    await world.close("laptop", "phone", "tablet");
    world.relay.down.add(OLD);
    for (const name of ["laptop", "tablet"]) await world.open(name, { relay: `ws://${NEW}` });
    await world.pass(60);
    await world.run(world.home("laptop").lost("phone"));
    const { network } = appOn(world, "laptop");
    world.relay.down.clear();
    await world.until(() => network.status().error?.reason === "Unverified", 120);
    network.resolveUnverified("accept");
    expect(network.status().urls).toEqual([url]);
  });

  it("opens although the list of former relays is damaged", async () => {
    const { world } = await unread();
    await world.close("second");
    const backup = world.backup("second");
    backup.folders.get("/aura/keys")?.get("/aura/keys/former-relays.sealed")?.fill(0, 40, 44);
    world.restore("second", backup, { isImage: true });
    await world.open("second");
    expect(world.errors).toEqual([expect.stringContaining("former-relays.sealed is damaged")]);
  });

  it("stops trying the old one after 30 days", async () => {
    const { world } = await unread();
    await world.close("bob");
    await world.pass(31 * DAY);
    expect([world.relay.clients(OLD), world.errors]).toEqual([0, []]);
  });
});
