/** Recovery when guardians and devices stay offline for longer than the relay's retention. */
import { expect, it } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { DAY } from "../world/world.ts";
import { MAIL, Scene, of } from "./scene.ts";

const YEAR = 365 * DAY;
const note = (n: number) => Uint8Array.of(n);
const voters = (home: Home) => home.constitution.voters.map(({ id }) => id);

async function entrusted(devices: readonly string[], guardians = ["bob"]): Promise<Scene> {
  const w = await Scene.create(devices, guardians);
  const owner = w.home(devices[0] ?? "");
  await w.run(owner.makeKey("dkd", of(Math.min(2, devices.length), ...devices)));
  await w.run(owner.entrust("dkd", of(Math.min(2, guardians.length), ...guardians)));
  expect(await owner.status()).toMatchObject({ recoverable: true, pending: [] });
  return w;
}

async function changePhones(w: Scene, from: string, to: string): Promise<void> {
  await w.add(from, to);
  await w.run(w.home(to).account.agent.whenSealable([from]));
  await w.run(w.home(from).removeDevice(from));
  await w.pass(60);
  await w.close(from);
}

it("says since when a guardian is behind, and recovers all data from the relay's copy", async () => {
  const w = await entrusted(["old"]);
  const before = await w.run(w.home("old").encrypt(note(1)));
  await w.close("bob");
  await w.pass(DAY);
  const changedAt = w.clock.now;
  await changePhones(w, "old", "phone");
  const after = await w.run(w.home("phone").encrypt(note(2)));
  await w.pass(YEAR);
  const status = await w.home("phone").status();
  expect(status).toMatchObject({
    recoverable: false,
    keys: [{ recoverable: false }],
    pending: [{ kind: "recovery-set", waitingFor: ["bob"] }],
  });
  expect(status.guardians).toEqual([{ id: "bob", behindSince: expect.closeTo(changedAt, -2) }]);

  w.crash("phone");
  await w.open("bob");
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(before))).toEqual(note(1));
  expect(await w.run(w.home("new").decrypt(after))).toEqual(note(2));
  expect(await w.home("new").status()).toMatchObject({ recoverable: true, pending: [] });
});

it("recovers from acknowledged copies alone, which reach an owner who returns after the retention", async () => {
  const w = await entrusted(["old"], ["bob", "cy", "di"]);
  const derived = await w.run(w.home("old").derive(MAIL));
  await w.close("bob", "cy", "di");
  await changePhones(w, "old", "phone");
  const ciphertext = await w.run(w.home("phone").encrypt(note(1)));
  await w.close("phone");
  for (const guardian of ["bob", "cy"]) {
    await w.pass(40 * DAY);
    await w.visit(guardian);
  }
  await w.pass(40 * DAY);
  await w.open("phone");
  await w.settle();
  expect(await w.home("phone").status()).toMatchObject({
    recoverable: true,
    guardians: [{ id: "bob" }, { id: "cy" }, { id: "di", behindSince: expect.any(Number) }],
    pending: [],
  });

  w.crash("phone");
  w.relay.wipe();
  for (const guardian of ["bob", "cy"]) await w.open(guardian);
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").derive(MAIL))).toEqual(derived);
  expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(note(1));
});

it("keeps a guardian's escrows when it learns of their author's removal and of nothing else", async () => {
  const w = await entrusted(["old"]);
  const ciphertext = await w.run(w.home("old").encrypt(note(1)));
  await w.close("bob");
  await changePhones(w, "old", "phone");
  const { ledger } = w.home("phone").account.agent;
  const votes = ledger.events({ session: ledger.account, type: "AdoptConstitution" });
  w.crash("phone");
  w.relay.wipe();
  const bob = await w.open("bob");
  for (const { bytes } of votes) bob.account.agent.ledger.append(bytes);
  expect(voters(bob)).toEqual(["phone"]);
  await w.run((await w.recover("bob", "new")).recovered);
  expect(await w.run(w.home("new").decrypt(ciphertext))).toEqual(note(1));
});

it.each(["during the cooldown", "after the retention"])(
  "does not split when the guardian missed a new device, which returns %s",
  async (when) => {
    const w = await entrusted(["phone"]);
    await w.close("bob");
    await w.add("phone", "laptop");
    await w.run(w.home("phone").reshare("dkd", of(2, "phone", "laptop")));
    const derived = await w.run(w.home("phone").derive(MAIL));
    await w.run(w.home("phone").count("invoices"));
    await w.close("phone", "laptop");
    await w.pass(YEAR);

    await w.open("bob");
    const { recovered } = await w.recover("bob", "new", ["phone"]);
    await w.pass(when === "during the cooldown" ? DAY : 3 * DAY);
    expect((await w.home("bob").status()).pending).not.toEqual([]);
    if (when === "after the retention") {
      await w.pass(40 * DAY);
      await expect(recovered).rejects.toMatchObject({ code: "Timeout", missing: ["laptop"] });
    }
    const laptop = await w.open("laptop");
    await w.pass(3 * DAY);
    expect(laptop.constitution.hash).toBe(w.home("new").constitution.hash);
    expect(await laptop.status()).toMatchObject({
      keys: [of(2, "laptop", "new")],
      recoverable: true,
      pending: [],
    });
    expect(await w.run(laptop.derive(MAIL))).toEqual(derived);
    expect(await w.run(w.home("new").count("invoices"))).toMatchObject({ first: 2 });
  },
);

it("stays recoverable while counters advance, and keeps the relay's copy bounded", async () => {
  const w = await entrusted(["phone"]);
  await w.close("bob");
  const stored: number[] = [];
  for (let round = 0; round < 3; round += 1) {
    for (let left = 90; left > 0; left -= 1) {
      await w.run(w.home("phone").count("invoices"));
      await w.pass(12);
    }
    await w.pass(31 * DAY);
    stored.push(w.relay.storedBytes());
  }
  expect(await w.home("phone").status()).toMatchObject({ recoverable: true, pending: [] });
  // Without compaction, 270 votes alone would take more.
  expect(Math.max(...stored)).toBeLessThan(100_000);
});

it("counts guardians that took their shares one after the other and did not return", async () => {
  const w = await Scene.create(["phone"], ["bob", "cy"]);
  const phone = w.home("phone");
  await w.run(phone.makeKey("dkd", of(1, "phone")));
  await w.close("bob", "cy");
  const entrusting = phone.entrust("dkd", of(2, "bob", "cy"));
  await w.visit("bob", "cy", "bob", "cy");
  await w.run(entrusting);
  expect(await phone.status()).toMatchObject({ recoverable: true, pending: [] });
});

it("tells a guardian that was restored from before a manual override how to rejoin", async () => {
  const w = await entrusted(["laptop", "phone"]);
  await w.run(w.home("laptop").reshare("dkd", of(1, "laptop")));
  const backup = w.backup("bob");
  await w.close("phone");
  const laptop = w.home("laptop");
  const roster = changedByHand(laptop.account.agent.ledger, { remove: ["phone"] });
  await w.run(laptop.adopt(roster));
  await w.pass(60);
  expect(await laptop.status()).toMatchObject({ recoverable: false });
  expect((await w.home("bob").status()).pending).toMatchObject([{ kind: "membership" }]);
  await w.run(w.home("bob").adopt(roster));
  await w.pass(60);

  w.restore("bob", backup);
  const bob = await w.open("bob");
  await w.pass(60);
  expect(w.device("bob").errors.splice(0).map(String)).toEqual([
    expect.stringMatching(/laptop adopted a membership change .* manual override.*adopt/s),
  ]);
  await expect(w.run(bob.recover(["phone"]))).rejects.toThrow(/manual override/);
  await w.run(bob.adopt(laptop.account.agent.ledger.state.roster));
  await w.pass(120);
  expect(bob.network.connected).toEqual(["laptop"]);
  for (const home of [laptop, bob])
    expect(await home.status()).toMatchObject({ recoverable: true, pending: [] });
});
