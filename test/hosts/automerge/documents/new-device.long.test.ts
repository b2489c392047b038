/** Adding a device generates no data key, and no document is uploaded again. */
import { describe, expect, it } from "vitest";
import type { KeyKind } from "../../../../hosts/device/account/secrets/data-keys.ts";
import { World } from "../../device/world/world.ts";
import { appOn, joinWithoutKeys, noise, reopen } from "./apps.ts";
import { deviceOf } from "../../device/parts.ts";

const SIZE = 300_000;

async function kindsOn(world: World, name: string) {
  const keys = deviceOf(world.home(name)).account.dataKeys;
  return (await keys.all()).map((key) => keys.kindOf(key));
}

describe.each([[[]], [["tablet"]]])("after the removal of %j", (removed) => {
  /** The inviter closes before the phone first opens. */
  async function joined(hasKeys = true) {
    const world = new World();
    const home = await world.account(["laptop", ...removed]);
    for (const id of removed) await world.run(home.removeDevice(id));
    const url = await appOn(world, "laptop").create({ blob: noise(SIZE) });
    const [before, { up }] = [await kindsOn(world, "laptop"), world.relay.traffic];
    expect(before).toEqual(["regular", ...removed.map(() => "regular")]);
    const { code } = await world.run(home.invite());
    await world.run(hasKeys ? world.join("phone", code) : joinWithoutKeys(world, "phone", code));
    await world.close("laptop");
    const expectAdded = async (...kinds: readonly KeyKind[]) => {
      const laptop = await reopen(world, "laptop");
      await world.pass(120);
      expect(await kindsOn(world, "laptop")).toEqual([...before, ...kinds]);
      expect(world.relay.traffic.up - up).toBeLessThan(SIZE);
      expect(await appOn(world, "phone").read(url)).toHaveProperty("blob");
      return laptop;
    };
    return { world, url, expectAdded };
  }

  it.each(["online", "offline", "slow"])("a new device that is %s edits at once", async (link) => {
    const { world, url, expectAdded } = await joined();
    if (link === "offline") world.offline("phone");
    if (link === "slow") world.relay.paging = { messages: 1, epochs: 8 };
    const phone = await reopen(world, "phone");
    const own = phone.repo.create({ a: 1 }).url;
    await world.pass(60);
    world.online("phone");
    await phone.flush();
    expect(phone.network.status().urls).toContain(url);
    expect(await (await expectAdded()).read(own)).toEqual({ a: 1 });
  });

  it.each([true, false])("a new device encrypts offline; handed keys: %s", async (hasKeys) => {
    const { world, expectAdded } = await joined(hasKeys);
    world.offline("phone");
    const sealed = await world.run((await world.open("phone")).encrypt(Uint8Array.of(7)), 0);
    await world.pass(60);
    world.online("phone");
    await (hasKeys ? expectAdded() : expectAdded("interim"));
    expect(await world.run(world.home("laptop").decrypt(sealed))).toEqual(Uint8Array.of(7));
  });

  it("a new device that was handed no keys flushes alone", async () => {
    const { world, expectAdded } = await joined(false);
    const own = await (await reopen(world, "phone")).create({ a: 1 });
    expect(await (await expectAdded("interim")).read(own)).toEqual({ a: 1 });
  });
});

it("devices that join before the relay has the key's announcement share that key", async () => {
  const world = new World();
  await world.account(["tablet", "phone", "laptop", "desk"]);
  await world.settle();
  expect(await kindsOn(world, "desk")).toEqual(["regular"]);
});

it("a guardian, and a device that awaits its recovery, are handed no keys", async () => {
  const world = new World();
  const home = await world.account(["phone"], ["bob"]);
  await world.run(home.makeKey("dkd", { members: ["phone"], threshold: 1 }));
  await world.run(home.entrust("dkd", { members: ["bob"], threshold: 1 }));
  await world.recover("bob", "new");
  for (const name of ["bob", "new"]) expect(await kindsOn(world, name)).toEqual([]);
});
