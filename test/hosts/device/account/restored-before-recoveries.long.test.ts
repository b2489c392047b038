/** A member is restored from a backup that is older than several recoveries. */
import { expect, it } from "vitest";
import { DAY } from "../world/world.ts";
import { sampled } from "../../../seed.ts";
import { Scene, of } from "./scene.ts";

const DATA = Uint8Array.of(7);

/** @param losses the devices that each recovery removes. The new ones are `new1`, `new2` and so on */
async function restored(id: string, losses: readonly (readonly string[])[], days = 0) {
  const w = await Scene.create(["phone", "laptop"], ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(2, "phone", "laptop")));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  const backup = w.backup(id);
  for (const [index, lost] of losses.entries()) {
    for (const name of lost) w.crash(name);
    await w.run((await w.recover("bob", `new${index + 1}`, lost)).recovered);
    await w.pass(120);
  }
  await w.pass(days * DAY);
  w.restore(id, backup);
  return w;
}

/** In small steps, because the simulator skips idle time. */
async function openAndWait(w: Scene, id: string) {
  const home = await w.open(id);
  for (let left = 20; left > 0; left -= 1) await w.pass(10);
  return home;
}

it.each(
  sampled(2, [
    { id: "bob", losses: [["laptop", "phone"], ["new1"]], days: 40 },
    { id: "phone", losses: [[], []], days: 0 },
    { id: "phone", losses: [["laptop"]], days: 40 },
    { id: "phone", losses: [["laptop"], ["new1"]], days: 0 },
    { id: "phone", losses: [["laptop"], ["new1"], ["new2"]], days: 40 },
  ]),
)("catches up: %j", async ({ id, losses, days }) => {
  const w = await restored(id, losses, days);
  const [home, latest] = [await openAndWait(w, id), w.home(`new${losses.length}`)];
  expect(home.constitution.hash).toBe(latest.constitution.hash);
  for (const one of [home, latest])
    expect(await one.status()).toMatchObject({ recoverable: true, pending: [], forks: [] });
  await w.run(latest.count("invoices"));
  const reader = id === "bob" ? latest : home;
  expect(await w.run(reader.decrypt(await w.run(latest.encrypt(DATA))))).toEqual(DATA);
});

it.each(sampled(1, ["phone", "bob"]))(
  "tells %s which device to bring online, and catches up after a restart",
  async (id) => {
    const w = await restored(id, [id === "bob" ? ["laptop", "phone"] : ["laptop"], ["new1"]]);
    await w.close("new2");
    const { pending } = await (await openAndWait(w, id)).status();
    expect(pending.find(({ kind }) => kind === "membership")?.waitingFor).toEqual(["new2"]);
    expect(String(w.device(id).errors.splice(0))).toContain("bring one of new2 online");
    await w.close(id);
    const home = await openAndWait(w, id);
    const latest = await openAndWait(w, "new2");
    expect(home.constitution.hash).toBe(latest.constitution.hash);
    expect((await home.status()).pending).toEqual([]);
  },
);

it.each(sampled(1, [[[["phone"], ["new1"]]], [[["laptop"], ["phone"]]]]))(
  "tells a device that was removed in %j to join again",
  async (losses) => {
    const w = await restored("phone", losses, 40);
    const { pending } = await (await openAndWait(w, "phone")).status();
    expect(pending.flatMap(({ waitingFor }) => waitingFor)).not.toContain("phone");
    expect(w.device("phone").errors.splice(0).map(String)).toEqual([
      expect.stringContaining("join again from a new folder"),
    ]);
  },
);
