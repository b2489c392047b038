/** Documents that were lost with the account's devices, because their data key or the relay's copy is gone. */
import { expect, it, onTestFinished, vi } from "vitest";
import { dismissUnreadable } from "../../../../hosts/automerge/index.ts";
import * as logUse from "../../../../hosts/device/documents/log-use.ts";
import { DAY, World } from "../../device/world/world.ts";
import { appOn, guarded, joinWithoutKeys, pair, pendingOn, recoverOn, reopen } from "./apps.ts";
import { replaceWithoutPieces } from "./without-pieces.ts";

const UNREADABLE = { isCurrent: false, error: { code: "InvalidState", reason: "Unreadable" } };
const CURRENT = { isCurrent: true, error: undefined };

/** The phone replaces its key while bob is closed, may write a document, and is lost at once. */
async function recovered({ writes = true, days = 0 } = {}) {
  const { world, app: phone, url: early } = await guarded();
  await world.close("bob");
  await replaceWithoutPieces(world, "phone");
  await world.pass(60);
  const late = writes ? phone.repo.create({ late: true }).url : early;
  await world.run(phone.network.flush().then(() => world.crash("phone")));
  await world.pass(days * DAY);
  await world.open("bob");
  await recoverOn(world, "phone", "new");
  const app = appOn(world, "new");
  await world.pass(10);
  return { world, app, early, late };
}

it.each([0, 40])(
  "both statuses say so after %i days, and the other documents keep working",
  async (days) => {
    const { world, app, early, late } = await recovered({ days });
    expect(app.network.status()).toMatchObject({ ...UNREADABLE, urls: [early] });
    const { error } = app.network.status();
    expect(await pendingOn(world, "new")).toMatchObject([{ error: error?.message }]);
    await app.type(early, 1);
    await world.run(app.network.save(), 1);
    await world.run(app.network.export(), 1);
    await expect(world.run(app.repo.find(late), 5)).rejects.toThrow("unavailable");
    expect(world.device("new").errors).toEqual([error]);
  },
);

it("survives a restart, also offline and without a Repo", async () => {
  const { world } = await recovered();
  await world.close("new");
  world.offline("new");
  await world.open("new");
  await world.pass(10);
  expect(await pendingOn(world, "new")).toMatchObject([
    { error: expect.stringContaining("dismissUnreadable") },
  ]);
  expect(appOn(world, "new").network.status().isCurrent).toBe(false);
});

it("the advice brings the documents back from the lost phone, and ends the report everywhere", async () => {
  const { world, app, late } = await recovered();
  await world.add("new", "tablet");
  const tablet = appOn(world, "tablet");
  await world.pass(60);
  expect(tablet.network.status()).toMatchObject(UNREADABLE);
  const phone = await reopen(world, "phone");
  await world.run(app.network.import(await world.run(phone.network.export())));
  dismissUnreadable(world.home("new"));
  await world.settle();
  expect(await tablet.read(late)).toEqual({ late: true });
  await world.close("new");
  const again = await reopen(world, "new");
  await world.pass(60);
  for (const { network } of [tablet, again]) expect(network.status()).toMatchObject(CURRENT);
  expect(await pendingOn(world, "new")).toEqual([]);
});

it.each(["dismissUnreadable", "import"])(
  "is reported if the relay has lost every document, until %s",
  async (remedy) => {
    const { world, app: phone, url } = await guarded();
    const file = await world.run(phone.network.export());
    world.crash("phone");
    world.relay.wipe();
    await recoverOn(world, "phone", "new");
    const app = appOn(world, "new");
    expect(await world.within(() => app.network.status().isCurrent, 60)).toBe(false);
    expect(app.network.status()).toMatchObject(UNREADABLE);
    expect(app.network.status().error?.message).toContain("the relay has none");
    await expect(world.run(app.repo.find(url), 5)).rejects.toThrow("unavailable");
    if (remedy === "import") await world.run(app.network.import(file));
    else dismissUnreadable(world.home("new"));
    await world.pass(10);
    expect(app.network.status()).toMatchObject(CURRENT);
  },
);

it("is not reported if nothing was sent under the lost key", async () => {
  const { world, app } = await recovered({ writes: false });
  await world.pass(60);
  expect(app.network.status()).toMatchObject(CURRENT);
  expect(world.device("new").errors).toEqual([]);
});

it.each([
  { devices: ["phone"], hasDocuments: false },
  { devices: ["phone", "tablet"], hasDocuments: true },
])("is not reported if one of $devices never opened documents", async (account) => {
  const { devices: members, hasDocuments } = account;
  const world = new World();
  const home = await world.account(members, ["bob"]);
  await world.run(home.makeKey("dkd", { members, threshold: members.length }));
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await world.run(home.encrypt(new Uint8Array(3)));
  if (hasDocuments) await appOn(world, "phone").create({ a: 1 });
  await world.settle();
  await world.close("bob");
  await replaceWithoutPieces(world, "phone");
  await world.pass(60);
  for (const name of members) world.crash(name);
  await world.open("bob");
  await world.run((await world.recover("bob", "new")).recovered);
  const { network } = appOn(world, "new");
  await world.pass(60);
  expect(network.status()).toMatchObject(CURRENT);
});

it("is not reported if the lost phone ran a release that does not record a log's use", async () => {
  const spy = vi.spyOn(logUse, "announceUse").mockReturnValue(true);
  onTestFinished(() => spy.mockRestore());
  expect((await recovered({ writes: false })).app.network.status()).toMatchObject(CURRENT);
});

it("a full disk, which cannot record a log's use, does not hold back its first post", async () => {
  const { world, laptop, phone } = await pair();
  await world.settle();
  world.device("laptop").failsWrite = () => true;
  const { url } = laptop.repo.create({ a: 1 });
  await expect(laptop.flush()).rejects.toMatchObject({ code: "Storage" });
  await world.pass(5);
  expect(await phone.read(url)).toEqual({ a: 1 });
});

it("never appears on a device that joins after an ordinary recovery", async () => {
  const { world } = await guarded();
  await recoverOn(world, "phone", "new");
  appOn(world, "new");
  await world.add("new", "tablet");
  const { network } = appOn(world, "tablet");
  await world.until(() => network.status().isCurrent, 5);
  await world.pass(60);
  expect(world.errors).toEqual([]);
});

it("home.status names the device that has a missing key, until that has sent it", async () => {
  const world = new World();
  await world.account(["laptop", "phone"]);
  const url = await appOn(world, "laptop").create({ a: 1 });
  const { code } = await world.run(world.home("laptop").invite());
  await world.run(joinWithoutKeys(world, "tablet", code));
  await world.close("laptop", "phone");
  const app = await reopen(world, "tablet");
  await world.pass(60);
  expect(app.network.status().isCurrent).toBe(false);
  expect(await pendingOn(world, "tablet")).toMatchObject([{ waitingFor: ["laptop", "phone"] }]);
  await world.open("phone");
  await world.pass(60);
  expect([await app.read(url), await pendingOn(world, "tablet")]).toEqual([{ a: 1 }, []]);
});
