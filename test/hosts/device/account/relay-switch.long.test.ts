/** Each member's status after one of them is opened with another relay. */
import { expect, it } from "vitest";
import { Scene, of } from "./scene.ts";
import { deviceOf } from "../parts.ts";

const [OLD, NEW] = ["ws://relay.invalid", "ws://new.invalid"];

async function entrusted(...devices: readonly string[]): Promise<Scene> {
  const w = await Scene.create(devices, ["bob"]);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(1, "bob")));
  return w;
}

async function reopen(w: Scene, id: string, relay?: string): Promise<void> {
  await w.close(id);
  await w.open(id, { relay });
  await w.pass(60);
}

async function expectRecoverable(w: Scene, recoverable: boolean): Promise<void> {
  for (const id of w.devices.keys()) {
    const status = await w.home(id).status();
    expect([id, status.recoverable, status.pending.length === 0]).toEqual([
      id,
      recoverable,
      recoverable,
    ]);
  }
}

it("is not recoverable on any member until they have followed a device", async () => {
  const w = await entrusted("phone", "laptop");
  w.relay.down.add("relay.invalid");
  await w.close("phone");
  const phone = await w.open("phone", { relay: NEW });
  expect(await phone.status()).toMatchObject({
    recoverable: false,
    guardians: [{ id: "bob", behindSince: expect.any(Number) }],
  });
  await reopen(w, "phone");
  w.relay.down.clear();
  await w.pass(60);
  await expectRecoverable(w, false);
  await reopen(w, "laptop", NEW);
  await expectRecoverable(w, false);
  await reopen(w, "bob", NEW);
  await expectRecoverable(w, true);
});

it.each(["phone", "bob"])("is recoverable again when %s moves back, under any URL", async (id) => {
  const w = await entrusted("phone");
  for (const url of [OLD, `${OLD}/token`]) {
    await reopen(w, id, NEW);
    await expectRecoverable(w, false);
    await reopen(w, id, url);
    await expectRecoverable(w, true);
  }
});

it("notices a switch that version 0.3 has made", async () => {
  const w = await entrusted("phone");
  const storage = deviceOf(w.home("phone")).storage;
  const place = storage?.saved().place;
  w.relay.down.add("relay.invalid");
  storage?.save({ place: place && { ...place, url: NEW } });
  storage?.formerRelays.add({ url: OLD, leftAt: w.clock.now, removed: [], isCopied: false });
  await reopen(w, "phone");
  expect((await w.home("phone").status()).recoverable).toBe(false);
  await reopen(w, "bob", NEW);
  await expectRecoverable(w, true);
});

it("tells a member that stays closed past the relay's retention", async () => {
  const w = await entrusted("phone");
  await w.close("phone");
  await reopen(w, "bob", NEW);
  w.relay.expire();
  await w.open("phone");
  await w.pass(60);
  await expectRecoverable(w, false);
});

it("names a guardian that missed a move because the old relay lost its database", async () => {
  const w = await entrusted("phone");
  await w.close("bob");
  await w.run(w.home("phone").moveRelay(NEW));
  w.relay.wipe("relay.invalid");
  await w.visit("bob");
  expect(await w.home("phone").status()).toMatchObject({
    recoverable: false,
    guardians: [{ id: "bob", behindSince: expect.any(Number) }],
  });
  await w.open("bob", { relay: NEW });
  await w.pass(60);
  await expectRecoverable(w, true);
});
