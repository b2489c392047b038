/** The owner has the whole cooldown to veto, although some clocks are wrong. */
import { expect, it } from "vitest";
import { DAY, HOUR } from "../world/world.ts";
import { Scene, of } from "./scene.ts";

type Skews = Readonly<Record<string, number>>;

function setClocks(w: Scene, skews: Skews): void {
  for (const [name, skew] of Object.entries(skews)) w.skew(name, skew);
}

async function withLostPhone(guardians: readonly string[], skews: Skews): Promise<Scene> {
  const w = await Scene.create(["phone"], guardians);
  await w.run(w.on("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.on("phone").entrust("dkd", of(guardians.length, ...guardians)));
  await w.settle();
  await w.close("phone", ...guardians);
  await w.pass(10 * DAY);
  setClocks(w, skews);
  for (const name of guardians) await w.open(name);
  return w;
}

/** A recovery with a cooldown of two days, which all guardians have approved with these clocks. */
async function approved(guardians: readonly string[], skews: Skews) {
  const w = await withLostPhone(guardians, skews);
  const requestedAt = w.clock.now;
  (await w.recover("bob", "new")).recovered.catch(() => undefined);
  await w.pass(60);
  const passUntil = (time: number) => w.pass(requestedAt + time - w.clock.now);
  /** The real time from the request to the end of the cooldown, as this device shows it, in hours. */
  const hoursOn = async (name: string) => {
    const end = (await attemptOn(w, name))?.cooldownEndsAt ?? NaN;
    return Math.round((end - w.device(name).skew - requestedAt) / HOUR);
  };
  return { w, passUntil, hoursOn };
}

async function attemptOn(w: Scene, name: string) {
  return (await w.home(name).status()).recoveries.at(-1);
}

it.each<[string, readonly string[], Skews, Skews]>([
  ["a slow guardian is corrected", ["bob"], { bob: -DAY }, { bob: 0 }],
  ["a guardian is slow by more than the cooldown", ["bob"], { bob: -5 * DAY }, { bob: 0 }],
  ["a guardian jumps forward", ["bob"], {}, { bob: 3 * DAY }],
  [
    "two slow guardians are corrected",
    ["bob", "cy"],
    { bob: -DAY, cy: -9 * HOUR },
    { bob: 0, cy: 0 },
  ],
  ["a slow new device is corrected", ["bob"], { new: -DAY }, { new: 0 }],
  ["a fast new device is corrected", ["bob"], { new: 1.5 * DAY }, { new: 0 }],
  ["a new device that is 15 days fast is corrected", ["bob"], { new: 15 * DAY }, { new: 0 }],
  ["the new device jumps forward", ["bob"], {}, { new: 3 * DAY }],
  ["a guardian stays slow", ["bob"], { bob: -DAY }, {}],
  ["a guardian stays fast", ["bob", "cy"], { cy: 5 * DAY }, {}],
  ["the new device stays slow", ["bob"], { new: -5 * DAY }, {}],
  ["the new device stays fast", ["bob"], { new: 5 * DAY }, {}],
])("lasts two days if %s", async (_, guardians, before, after) => {
  const { w, passUntil } = await approved(guardians, before);
  await w.close(...guardians, "new");
  setClocks(w, after);
  await passUntil(DAY + HOUR);
  for (const name of [...guardians, "new"]) await w.open(name);
  await passUntil(2 * DAY - 60);
  expect(await attemptOn(w, "new")).toMatchObject({ state: "open" });
  expect(await w.on("new").shares.all()).toEqual([]);
  await passUntil(2 * DAY + HOUR);
  expect(await attemptOn(w, "new")).toMatchObject({ state: "adopted" });
});

it.each([
  { days: 3, skew: 0 },
  { days: 15, skew: 0 },
  { days: 3, skew: 5 * DAY },
])("is over if the new device first opens on day $days (joined $skew s fast)", async (late) => {
  const w = await withLostPhone(["bob"], { new: late.skew });
  const { code, recovered } = await w.run(w.home("bob").recover());
  await w.run(w.join("new", code));
  setClocks(w, { new: 0 });
  await w.pass(late.days * DAY);
  await w.open("new");
  await w.run(recovered, 120);
});

it("the new device counts a veto that comes after the guardians' cooldown", async () => {
  const { w, passUntil } = await approved(["bob"], { bob: -DAY });
  setClocks(w, { bob: 0 });
  await w.close("bob");
  await w.open("bob");
  await passUntil(DAY + HOUR);
  await w.close("bob");
  w.device("phone").policy = { recovery: () => false };
  await w.open("phone");
  await passUntil(3 * DAY);
  await w.open("bob");
  await w.pass(HOUR);
  expect(await attemptOn(w, "new")).toMatchObject({ state: "failed" });
  expect(await w.on("new").shares.all()).toEqual([]);
});

it("shows the real end after a slow guardian is corrected, and counts a veto until then", async () => {
  const { w, passUntil, hoursOn } = await approved(["bob"], { bob: -DAY });
  setClocks(w, { bob: 0 });
  await passUntil(2 * DAY - HOUR);
  for (const name of ["bob", "new"]) {
    expect(await hoursOn(name)).toBe(48);
    expect(await attemptOn(w, name)).toMatchObject({ waitingFor: [] });
  }
  w.device("phone").policy = { recovery: () => false };
  await w.open("phone");
  await passUntil(3 * DAY);
  for (const name of ["bob", "new"])
    expect(await attemptOn(w, name)).toMatchObject({ state: "failed" });
  expect(await w.on("new").shares.all()).toEqual([]);
});

it("promises no extra time because of a fast guardian, also after a restart", async () => {
  const { w, passUntil, hoursOn } = await approved(["bob", "cy"], { cy: 5 * DAY });
  w.device("phone").policy = { recovery: () => new Promise(() => undefined) };
  await w.open("phone");
  await passUntil(DAY);
  await w.close("phone", "new");
  for (const name of ["phone", "new"]) await w.open(name);
  for (const name of ["phone", "bob", "cy", "new"]) expect(await hoursOn(name), name).toBe(48);
});
