/** Whose copies count, and how the relay's copy of the recovery set is kept. */
import { expect, it } from "vitest";
import { secretNotes } from "../../../../hosts/device/account/secret-records.ts";
import { skipNotes } from "../../../../protocols/ballot/high-marks.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import type { SignedEvent } from "../../../../runtime/index.ts";
import { copies } from "../../../../runtime/ledger/kept-notes.ts";
import { DAY } from "../world/world.ts";
import { Scene, of } from "./scene.ts";
import { deviceOf } from "../parts.ts";

async function entrusted(devices: readonly string[], guardians: readonly string[]): Promise<Scene> {
  const w = await Scene.create(devices, guardians);
  await w.run(w.home("phone").makeKey("dkd", of(1, "phone")));
  await w.run(w.home("phone").entrust("dkd", of(guardians.length, ...guardians)));
  return w;
}

async function copy(w: Scene, guardian: string, { bytes }: SignedEvent): Promise<void> {
  const { agent, constitution } = w.on(guardian);
  copies.write(agent, { constitution: constitution.hash, events: [bytes] });
  await w.settle();
}

it("ignores a guardian's copy of a note that no device has signed", async () => {
  const w = await entrusted(["phone"], ["bob"]);
  const { ledger, time, device } = w.on("bob").agent;
  const forger = { ledger, time, device: { id: "phone", signing: device.signing } };
  const skip = { kind: "counters", count: 1, age: 0, constitution: "" } as const;
  await copy(w, "bob", skipNotes.sign(forger, skip));
  expect(await w.run(w.home("phone").count("invoices"))).toMatchObject({ first: 1 });
});

it("takes a link that a removed device signed later only from a threshold of guardians", async () => {
  const w = await entrusted(["phone", "stolen"], ["bob", "cy"]);
  w.offline("stolen");
  const link = secretNotes.StoredLink.sign(w.on("stolen").agent, {
    serial: 0,
    ciphertext: Uint8Array.of(1),
  });
  const roster = changedByHand(w.on("phone").agent.ledger, { remove: ["stolen"] });
  for (const name of ["phone", "bob", "cy"]) await w.run(w.home(name).adopt(roster));
  const trusted = () =>
    deviceOf(w.home("phone")).account.recoverySet.trusted(secretNotes.StoredLink);
  await copy(w, "bob", link);
  expect(trusted()).toEqual([]);
  await copy(w, "cy", link);
  expect(trusted()).toHaveLength(1);
});

it("is not recoverable while a data key is not in escrow", async () => {
  const w = await entrusted(["phone"], ["bob"]);
  const { ledger } = w.on("phone").agent;
  const append = ledger.append.bind(ledger);
  ledger.append = (bytes) => {
    if (Buffer.from(bytes).includes("EscrowPiece")) throw new Error("the disk is full");
    return append(bytes);
  };
  await w.add("phone", "laptop");
  await w.close("laptop");
  const roster = changedByHand(ledger, { remove: ["laptop"] });
  for (const name of ["phone", "bob"]) await w.run(w.home(name).adopt(roster));
  await w.pass(60);
  expect(await w.home("phone").status()).toMatchObject({
    recoverable: false,
    guardians: [{ id: "bob" }],
  });
  ledger.append = append;
  await w.pass(DAY);
  expect((await w.home("phone").status()).recoverable).toBe(true);
  expect(w.device("phone").errors.splice(0).map(String)).toContain("Error: the disk is full");
});

it.each(["loses its database", "is left for another"])(
  "gives an absent guardian a later device and its data after the relay %s",
  async (event) => {
    const w = await entrusted(["phone"], ["bob"]);
    await w.close("bob");
    const laptop = await w.add("phone", "laptop");
    await w.settle();
    if (event === "loses its database") {
      await w.close("phone", "laptop");
      w.relay.wipe();
      await w.visit("phone", "laptop");
    } else {
      await w.run(laptop.moveRelay("ws://new.invalid"));
      for (const name of ["phone", "laptop"]) w.crash(name);
    }
    await w.pass(40 * DAY);
    const bob = await w.open("bob");
    await w.pass(60);
    expect(bob.constitution.hash).toBe(laptop.constitution.hash);
  },
);

it("keeps the membership although a client truncates every log", async () => {
  const w = await entrusted(["phone"], ["bob"]);
  await w.close("bob");
  const laptop = await w.add("phone", "laptop");
  await w.settle();
  await w.close("phone", "laptop");
  w.relay.truncateAll();
  const bob = await w.open("bob");
  await w.settle();
  expect(bob.constitution.hash).toBe(laptop.constitution.hash);
});

it("grows by the same amount with each replaced device", async () => {
  const w = await entrusted(["phone"], ["bob"]);
  const stored: number[] = [];
  for (let round = 0; round < 6; round += 1) {
    await w.add("phone", `laptop-${round}`);
    await w.run(w.home("phone").removeDevice(`laptop-${round}`));
    await w.close(`laptop-${round}`);
    await w.pass(31 * DAY);
    stored.push(w.relay.storedBytes());
  }
  const growth = stored.slice(1).map((bytes, round) => bytes - (stored[round] ?? 0));
  expect(growth.at(-1)).toBeLessThan(1.3 * (growth[0] ?? 0));
});
