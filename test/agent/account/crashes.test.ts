/** A device loses power at a disk write in the middle of an operation. The operation finishes without being called again. */
import { expect, it } from "vitest";
import { sized } from "../../seed.ts";
import { DAY } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

function crashPoints(...devices: readonly string[]): readonly (readonly [string, number])[] {
  return Array.from({ length: sized(1, 12) }, (_, index) => [
    devices[index % devices.length] ?? "",
    20 + ((index * 67 + 50) % 400),
  ]);
}

/** Restarts the device if the crash happens within that time. */
async function crashAndRestart(
  w: Scene,
  name: string,
  writes: number,
  epochs: number,
): Promise<void> {
  const end = w.clock.now + epochs;
  void w.sleep(epochs);
  w.crash(name, writes);
  await w.until(() => w.device(name).home === undefined || w.clock.now >= end);
  w.crash(name);
  await w.pass(100);
  await w.open(name);
}

it.each(crashPoints("new", "bob", "cy"))(
  "recovers although %s crashes at write %i",
  async (name, writes) => {
    const w = await Scene.create(["phone"], ["bob", "cy"]);
    for (const keyset of ["dkd", "sig"]) await w.run(w.on("phone").makeKey(keyset, of(1, "phone")));
    await w.run(w.on("phone").entrust(["dkd", "sig"], of(2, "bob", "cy")));
    const derived = await w.run(w.on("phone").derive(MAIL));
    await w.close("phone");
    await w.recover("bob", "new");
    await w.pass(DAY);
    await crashAndRestart(w, name, writes, 2 * DAY);
    await w.pass(DAY);
    const restored = { ...of(1, "new"), hasShare: true };
    expect(await w.on("new").status()).toMatchObject({ keys: [restored, restored], pending: [] });
    expect(await w.run(w.on("new").derive(MAIL))).toEqual(derived);
    for (const guardian of ["bob", "cy"])
      expect(w.home(guardian).constitution.hash).toBe(w.home("new").constitution.hash);
  },
);

it.each(crashPoints("laptop", "tablet"))(
  "replaces a phone although %s crashes at write %i",
  async (name, writes) => {
    const w = await Scene.create(["laptop", "phone", "tablet"]);
    await w.run(w.on("laptop").makeKey("dkd", of(2, "laptop", "phone")));
    await w.settle();
    w.on("laptop")
      .removeDevice("phone")
      .catch(() => undefined);
    await w.pass(1);
    await crashAndRestart(w, name, writes, 100);
    await w.pass(DAY);
    expect(await w.on("tablet").status()).toMatchObject({
      keys: [{ ...of(2, "laptop", "tablet"), hasShare: true }],
      pending: [],
    });
    expect(w.home("tablet").constitution.former).toMatchObject([{ id: "phone" }]);
    w.device("phone").errors.length = 0;
  },
);
