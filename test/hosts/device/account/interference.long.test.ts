/** A recovery meets another event in the account's life. */
import { expect, it } from "vitest";
import { DAY, HOUR } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

async function entrusted(devices: readonly string[], guardians = ["bob"]): Promise<Scene> {
  const w = await Scene.create(["laptop", ...devices], guardians);
  await w.run(
    w.home("laptop").makeKey("dkd", of(Math.min(2, devices.length + 1), "laptop", ...devices)),
  );
  await w.run(w.home("laptop").entrust("dkd", of(Math.min(2, guardians.length), ...guardians)));
  await w.settle();
  return w;
}

it("ends a recovery when a survivor changes the account, which counts as no veto", async () => {
  const w = await entrusted([]);
  const { recovered } = await w.recover("bob", "new", []);
  await w.pass(HOUR);
  await w.run(w.home("laptop").reshare("dkd"));
  await expect(w.run(recovered, 60)).rejects.toThrow("have changed the account");
  await w.close("new");
  await w.run((await w.recover("bob", "new", [])).recovered, 3 * DAY);
  expect(await w.home("laptop").status()).toMatchObject({
    keys: [of(2, "laptop", "new")],
    recoverable: true,
  });
});

it("ends a recovery when the guardians get new shares", async () => {
  const w = await entrusted([], ["bob", "cy"]);
  const { recovered } = await w.recover("bob", "new");
  await w.settle();
  await w.run(w.home("laptop").entrust("dkd", of(2, "bob", "cy")));
  await expect(w.run(recovered, 60)).rejects.toThrow("have changed the account");
});

it("keeps its guardians when the survivors remove the lost device during the cooldown", async () => {
  const w = await entrusted(["phone", "tablet"]);
  await w.close("phone");
  await w.recover("bob", "new", ["phone"]);
  await w.pass(HOUR);
  await w.close("bob");
  await w.run(w.home("laptop").lost("phone"));
  await w.pass(3 * DAY);
  await w.open("bob");
  await w.pass(3 * DAY);
  expect(w.home("bob").constitution.hash).toBe(w.home("laptop").constitution.hash);
  expect(await w.on("new").shares.all()).toEqual([]);
});

it("drops the new device if the sponsor crashes before it opens the session", async () => {
  const w = await entrusted([]);
  const { code } = await w.run(w.home("bob").recover());
  w.home("bob").subscribe(({ kind }) => kind === "members" && w.crash("bob"));
  await expect(w.run(w.join("new", code))).rejects.toThrow("disconnected");
  await w.open("bob");
  await w.settle();
  expect(w.home("bob").constitution.hash).toBe(w.home("laptop").constitution.hash);
});

it("says how to replace the recovery of a sponsor that has gone", async () => {
  const w = await entrusted([], ["bob", "cy", "di"]);
  await w.close("laptop");
  await w.recover("bob", "new");
  await w.pass(HOUR);
  await w.close("bob", "new");
  await expect(w.run(w.home("cy").recover())).rejects.toThrow(/bob, di support .* cancelRecovery/);
  await w.run(w.home("di").cancelRecovery());
  await w.run((await w.recover("cy", "new")).recovered);
  expect(await w.home("new").status()).toMatchObject({ keys: [{ hasShare: true }] });
});

it("does not count the share that a restored backup lacks", async () => {
  const w = await entrusted(["phone", "tablet"]);
  const laptop = w.home("laptop");
  const derived = await w.run(laptop.derive(MAIL));
  const backup = w.backup("tablet");
  await w.run(laptop.reshare("dkd"));
  await w.settle();
  w.restore("tablet", backup);
  await w.open("tablet");
  await w.settle();
  expect(await laptop.status()).toMatchObject({ keys: [{ missing: ["tablet"], usable: true }] });
  await w.close("phone");
  await expect(w.run(laptop.lost("phone"))).rejects.toThrow("too few shares");
  await w.run((await w.recover("bob", "new", ["phone"])).recovered);
  expect(await w.run(w.home("tablet").derive(MAIL))).toEqual(derived);
});

it("erases a removed guardian's share", async () => {
  const w = await entrusted([]);
  await w.run(w.home("laptop").removeDevice("bob"));
  await w.settle();
  expect(await w.on("bob").shares.all()).toEqual([]);
});
