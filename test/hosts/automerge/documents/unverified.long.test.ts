/** A removed device's changes in a restored relay. */
import { expect, it } from "vitest";
import { World } from "../../device/world/world.ts";
import { PieceCodec } from "../../../../hosts/device/documents/pieces.ts";
import {
  appOn,
  documentOf,
  guarded,
  logOf,
  noise,
  pair,
  pendingOn,
  recoverOn,
  reopen,
} from "./apps.ts";

it.each([false, true])(
  "return to a recovered device that found the relay empty (restart: %s)",
  async (restarts) => {
    const { world, url } = await guarded();
    const restore = world.relay.backup();
    world.crash("phone");
    world.relay.wipe();
    await recoverOn(world, "phone", "second");
    let app = appOn(world, "second");
    const own = await app.create({ b: 2 });
    if (restarts) await world.close("second");
    restore();
    if (restarts) app = await reopen(world, "second");
    await world.pass(60);
    expect(app.network.status()).toEqual({
      urls: [url, own].toSorted(),
      isCurrent: true,
      unsent: 0,
    });
  },
);

it.each(["accept", "discard"] as const)(
  "that nobody has are kept until one user says %s",
  async (decision) => {
    const { world, url, app } = await guarded();
    const older = world.relay.backup();
    const late = await app.create({ blob: noise(1e6) });
    const newer = world.relay.backup();
    world.crash("phone");
    older();
    await recoverOn(world, "phone", "second");
    await appOn(world, "second").flush();
    await world.add("second", "third");
    const third = appOn(world, "third");
    await third.flush();
    newer();
    await world.pass(60);
    await world.close("second");
    const second = await reopen(world, "second");
    await second.edit(url, { b: 2 });
    await second.flush();
    await world.pass(3600);
    for (const { network } of [second, third])
      expect(network.status()).toMatchObject({
        urls: [url],
        isCurrent: false,
        error: { reason: "Unverified" },
      });
    expect(await pendingOn(world, "second")).toHaveLength(1);
    expect(world.relay.storedBytes()).toBeGreaterThan(1e6);
    second.network.resolveUnverified(decision);
    await world.pass(60);
    const urls = decision === "accept" ? [url, late].toSorted() : [url];
    for (const { network } of [second, third])
      expect(network.status()).toEqual({ urls, isCurrent: true, unsent: 0 });
    expect(world.relay.storedBytes()).toBeLessThan(decision === "accept" ? 1.8e6 : 0.8e6);
  },
);

it("that a snapshot holds raise no question", async () => {
  const world = new World();
  const home = await world.account(["laptop", "phone"]);
  const url = await appOn(world, "phone").create({ a: 1 });
  const restore = world.relay.backup();
  await world.run(home.removeDevice("phone"));
  const laptop = appOn(world, "laptop");
  for (let round = 0; round < 80; round += 1) await laptop.type(url, 10);
  await world.close("laptop", "phone");
  restore();
  await world.open("laptop");
  await world.pass(60);
  expect(await pendingOn(world, "laptop")).toHaveLength(1);
  const { network } = appOn(world, "laptop");
  await world.pass(60);
  expect(network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
  expect(world.device("laptop").errors).toEqual([]);
});

it("of an unknown device are discarded for all devices by one", async () => {
  const { world, laptop, phone } = await pair();
  const url = await laptop.create({ a: 1 });
  const { post, key, device } = await logOf(world, "phone");
  await post(documentOf({ b: 2 }).batch, new PieceCodec(key, { ...device, id: "stranger" }));
  await world.until(() => phone.network.status().error?.reason === "Unverified", 60);
  laptop.network.resolveUnverified("discard");
  await world.pass(60);
  expect(phone.network.status()).toEqual({ urls: [url], isCurrent: true, unsent: 0 });
});

it("are not accepted by a recovered device that has removed their author itself", async () => {
  const { world, url } = await guarded();
  await recoverOn(world, "phone", "second");
  await appOn(world, "second").flush();
  await world.add("second", "tablet");
  const thief = await logOf(world, "tablet");
  await world.close("second");
  await reopen(world, "second");
  const restore = world.relay.backup();
  await world.run(world.home("second").removeDevice("tablet"));
  await world.pass(60);
  await world.close("second", "tablet");
  restore();
  await thief.post(documentOf({ forged: true }).batch);
  const { network } = await reopen(world, "second");
  await world.pass(60);
  expect(network.status()).toMatchObject({ urls: [url], error: { reason: "Unverified" } });
});
