/** A kit's calls report what has gone wrong, instead of leaving words that do not work as the user believes. */
import { expect, it } from "vitest";
import { appOn, noise } from "../../automerge/documents/apps.ts";
import { DAY, HOUR, World } from "../world/world.ts";
import { enter, fill, hasSeed, lose, makeKit, recoverWith, statusOf, withKit } from "./scene.ts";

it("refuses a cooldown that is no duration", async () => {
  const world = new World();
  const home = await world.account(["phone"]);
  const wrong = ["2 days", "48", "", true, 48, -1, null].map((cooldown) => ({ cooldown }));
  for (const options of [...wrong, "2d"])
    await expect(world.run(home.makeRecoveryKit(options as never))).rejects.toMatchObject({
      code: "InvalidInput",
    });
  expect(await home.status()).toMatchObject({ kits: [] });
}, 120_000);

it("returns only words that the relay knows, whenever the connection drops", async () => {
  const outcomes = new Set<string>();
  for (let appends = -1; !outcomes.has("undisturbed"); appends += 1) {
    const world = new World();
    await world.account(["phone"]);
    await world.settle();
    let left = appends;
    if (left < 0) world.offline("phone");
    world.relay.onAppend = () => void (left-- === 0 && world.offline("phone"));
    const kit = await makeKit(world, "phone").catch(
      (error: { code: string }) => void outcomes.add(error.code),
    );
    world.relay.onAppend = () => undefined;
    if (kit === undefined) continue;
    outcomes.add(left >= 0 ? "undisturbed" : "returned");
    world.crash("phone");
    const home = await recoverWith(world, "new", kit.words);
    expect(await home.status()).toMatchObject({ recoverable: true, pending: [] });
  }
  expect([...outcomes]).toEqual(["Timeout", "returned", "undisturbed"]);
}, 120_000);

it("names a full quota, and does not keep sending", async () => {
  const world = new World();
  await world.account(["phone"]);
  await appOn(world, "phone").create({ text: noise(100_000) });
  await world.settle();
  world.relay.quota = world.relay.storedBytes() - 20_000;
  const before = world.relay.traffic.up;
  await expect(makeKit(world, "phone")).rejects.toMatchObject({ reason: "LimitExceeded" });
  expect(world.relay.traffic.up - before).toBeLessThan(200_000);
}, 120_000);

it("keeps the kit that is the last way to a key", async () => {
  const { world, home, id, words } = await withKit(["laptop", "phone", "tablet"], { threshold: 3 });
  const check = await fill(world, "phone");
  world.crash("tablet");
  await world.run(home.lost("tablet", { abandonKeys: true }));
  const later = await makeKit(world, "laptop");
  await expect(world.run(home.revokeKit(id))).rejects.toThrow(/bring back dkd.*lost: \[\]/s);
  const remove = [id];
  const removals = [
    () => home.lost(id),
    () => home.removeDevice(id),
    () => home.reshare("dkd", { remove }),
    () => home.replaceKey("dkd", { remove }),
  ];
  for (const removal of removals)
    await expect(world.run(removal())).rejects.toThrow(/is a recovery kit. Call revokeKit/);
  await expect(world.run(home.lost("fone"))).rejects.toMatchObject({
    todo: "Name one of the other members: phone",
  });
  await recoverWith(world, "new", words, { lost: [] });
  await world.run(home.revokeKit(id));
  await lose(world, "laptop", "phone", "new");
  await recoverWith(world, "last", later.words);
  await check("last");
}, 120_000);

it("keeps one of two kits that are the last ways to a key, and are revoked at once", async () => {
  const { world, home, id } = await withKit(["laptop", "phone", "tablet"], { threshold: 3 });
  const second = await makeKit(world, "laptop");
  await world.settle();
  world.crash("tablet");
  await world.run(home.lost("tablet", { abandonKeys: true }));
  const calls = Promise.allSettled([home.revokeKit(id), home.revokeKit(second.id)]);
  expect(await world.run(calls)).toMatchObject([
    { status: "fulfilled" },
    { reason: { what: expect.stringContaining(`only ${second.id} can still bring back dkd`) } },
  ]);
}, 120_000);

it("warns if a lost device had left for another relay", async () => {
  const { world, words } = await withKit(["laptop", "phone"]);
  await world.settle();
  await world.close("laptop", "phone");
  await world.open("laptop", { relay: "ws://second.invalid" });
  await world.pass(300);
  world.crash("laptop");
  await enter(world, "new", words);
  await world.open("new");
  await world.pass(300);
  expect(world.device("new").errors.splice(0).join()).toMatch(/laptop had left for another relay/);
}, 120_000);

it("says that a recovery has expired while its device was closed", async () => {
  const { world, words } = await withKit(["phone"], { cooldown: "2d" });
  await lose(world, "phone");
  await enter(world, "new", words);
  await world.open("new");
  await world.pass(HOUR);
  await world.close("new");
  await world.pass(60 * DAY);
  await world.open("new");
  await world.pass(HOUR);
  expect(world.device("new").errors.splice(0)).toMatchObject([{ reason: "Expired" }]);
  expect(await statusOf(world, "new")).toMatchObject({ recoveries: [{ state: "failed" }] });
}, 120_000);

it.each([72, 86, 128, 142, 270])(
  "completes a recovery whose disk was full for a while from write %i",
  async (writes) => {
    const { world, words } = await withKit(["phone"], { threshold: 1 });
    const check = await fill(world, "phone");
    await lose(world, "phone");
    await enter(world, "new", words);
    const device = world.device("new");
    let left = writes;
    device.failsWrite = () => left-- <= 0;
    await world.open("new");
    await world.pass(600);
    device.failsWrite = () => false;
    await world.pass(HOUR);
    expect(device.errors.splice(0)).toContainEqual(expect.objectContaining({ code: "Storage" }));
    expect(await statusOf(world, "new")).toMatchObject({ pending: [] });
    await check("new");
    expect(hasSeed(world, "new", words)).toBe(false);
  },
  120_000,
);

it("lets the new device withdraw during the cooldown", async () => {
  const { world, words } = await withKit(["laptop", "phone"], { cooldown: "2d" });
  await lose(world, "phone");
  await enter(world, "new", words);
  const home = await world.open("new");
  await world.pass(HOUR);
  expect((await home.status()).pending.filter(({ kind }) => kind === "kit")).toEqual([]);
  await world.run(home.cancelRecovery());
  expect(hasSeed(world, "new", words)).toBe(false);
  await world.pass(3 * DAY);
  for (const name of ["laptop", "new"])
    expect(await statusOf(world, name)).toMatchObject({ recoveries: [{ state: "failed" }] });
  expect(await statusOf(world, "laptop")).toMatchObject({ standing: "voter", recoverable: true });
  expect(world.device("new").errors).toEqual([]);
}, 120_000);
