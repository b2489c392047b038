/** An application shares `device.erasable` with the device's own records. */
import { expect, it } from "vitest";
import { isOwnName, refusingOwnNames } from "../../../../hosts/device/disk/own-names.ts";
import { KeptShares } from "../../../../protocols/index.ts";
import { packageHash } from "../../../../protocols/shared-key.ts";
import { memorySecrets } from "../../../../runtime/event/erasable.ts";
import { nodeFiles } from "../../../../runtime/platform/node-files.ts";
import { of } from "../account/scene.ts";
import { Family } from "../standing/scenes.ts";
import { World } from "../world/world.ts";

const BYTES = Uint8Array.of(1);

it("refuses every name that a device writes", { timeout: 120_000 }, async () => {
  const w = await Family.create();
  const names = new Set<string>();
  const collect = (): boolean => {
    for (const id of w.devices.keys())
      for (const path of w.backup(id).folders.get("/aura/keys")?.keys() ?? [])
        for (const name of /([\w-]+)\.sealed$/.exec(path)?.slice(1) ?? []) names.add(name);
    return false;
  };
  const laptop = w.home("laptop");
  await laptop.card();
  await w.run(laptop.secrets("pool").put("a", BYTES));
  await w.run(laptop.setPassphrase("secret"));
  await w.run(laptop.moveRelay("ws://second.invalid"));
  await w.settle();
  w.restore("tablet", w.backup("tablet"));
  await w.open("tablet");
  await w.close("phone");
  const { recovered } = await w.recover("bob", "new", ["phone"]);
  await w.within(collect, 20);
  await w.run(recovered);
  collect();

  expect([...names].filter((name) => !isOwnName(name))).toEqual([]);
  expect([...names].join()).toMatch(/admitted-/);
  const { erasable } = laptop.account.agent.device;
  for (const name of names) {
    expect(() => erasable.save(name, BYTES), name).toThrow("the device's own records");
    expect(() => erasable.erase(name), name).toThrow("the device's own records");
  }
});

it("leaves an application its own names, and the package's classes theirs", async () => {
  const w = new World();
  const home = await w.account(["phone"]);
  const { erasable } = home.account.agent.device;
  for (const name of ["session-token", "sealing-wax", "accounts", "Account", "member-keys"]) {
    await erasable.save(name, BYTES);
    expect(await erasable.load(name)).toEqual(BYTES);
    await erasable.erase(name);
  }
  await w.run(home.makeKey("sig", of(1, "phone")));
  const shares = new KeptShares(erasable);
  for (const share of await shares.all()) {
    await shares.erase(packageHash(share.publicPackage));
    expect(await home.account.key("sig")).toBeUndefined();
    await shares.save(share);
  }
  expect(await home.account.key("sig")).toBeDefined();
});

it("refuses other spellings on a disk that ignores case", () => {
  const has = (path: string): boolean => path.toLowerCase() === "keys/device.sealed";
  const store = refusingOwnNames(memorySecrets(), { ...nodeFiles, has }, "keys");
  expect(() => store.save("Account", BYTES)).toThrow("the device's own records");
  expect(() => store.erase("KEY-shares")).toThrow("the device's own records");
});
