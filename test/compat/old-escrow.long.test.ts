/** An account of version 0.5.0 with sleeping guardians, whose members upgrade one at a time by being opened. */
import { expect, it, onTestFinished, vi } from "vitest";
import { readRecords, secretNotes } from "../../hosts/device/account/secret-records.ts";
import { toHex } from "../../runtime/crypto/hash.ts";
import { deviceOf } from "../hosts/device/parts.ts";
import { DAY } from "../hosts/device/world/world.ts";
import type { World } from "../hosts/device/world/world.ts";
import { copyWorld, loadWorld } from "./tools/stored-world.ts";

const fixture = new URL("fixtures/old-escrow.json.br", import.meta.url);
const DATA = Uint8Array.of(7);
const MAIL = { application: "mail", context: "ada" };

/** Whether a threshold key opens what the laptop encrypts now. */
async function isExposed(w: World): Promise<boolean> {
  const ciphertext = toHex(await w.run(w.home("laptop").encrypt(DATA)));
  const escrows = readRecords(deviceOf(w.home("laptop")).account, "EscrowedDataKey");
  return escrows.some(({ id }) => ciphertext.includes(id));
}

async function visit(w: World, name: string): Promise<void> {
  await w.open(name);
  await w.pass(60);
  await w.close(name);
}

/** All devices and the relay's database are lost in a copy of the world, and two guardians that are not behind recover it. */
async function expectRecovery(w: World, ciphertexts: readonly Uint8Array[]): Promise<void> {
  const { guardians } = await w.home("laptop").status();
  const [sponsor = "", other = ""] = guardians
    .filter(({ behindSince }) => behindSince === undefined)
    .map(({ id }) => id)
    .toReversed();
  const copy = copyWorld(w);
  copy.relay.wipe();
  for (const name of [sponsor, other]) await copy.open(name);
  await copy.run((await copy.recover(sponsor, "new")).recovered);
  const home = copy.home("new");
  for (const each of ciphertexts) expect(await copy.run(home.decrypt(each))).toEqual(DATA);
  await copy.run(home.derive(MAIL));
  expect(copy.errors).toEqual([]);
  for (const name of copy.devices.keys()) copy.crash(name);
}

/** Each step has the members that `status()` then waits for, and whether it says recoverable. */
type Story = readonly (readonly [step: string, awaited: string, recoverable: boolean])[];

const stories: Record<string, Story> = {
  "without a removal": [
    ["laptop", "phone tablet bob cy di", true],
    ["bob", "phone tablet cy di", true],
    ["phone", "tablet cy di", true],
    ["tablet", "cy di", true],
    ["cy", "di", true],
    ["di", "", false],
    ["bob", "", true],
  ],
  "with a removal before the guardians": [
    ["laptop", "phone tablet bob cy di", true],
    ["phone", "tablet bob cy di", true],
    ["lose tablet", "bob cy di", false],
    // A guardian follows the removal of one device of three only after its cooldown.
    ["bob", "bob cy di", false],
    ["cy", "bob cy di", false],
    ["di", "bob cy di", false],
    ["days", "bob cy di", false],
    ["bob", "cy di", false],
    ["days", "cy di", false],
    ["cy", "di", true],
    ["di", "", true],
  ],
};

it.each(Object.entries(stories))("upgrades %s", async (_, story) => {
  const w = loadWorld(fixture);
  const ciphertexts: Uint8Array[] = [];
  let hasOldKey = true;
  for (const [step, awaited, recoverable] of story) {
    if (step === "lose tablet") await w.run(w.home("laptop").lost("tablet"));
    else if (step === "days") await w.pass(40 * DAY);
    else if (["laptop", "phone", "tablet"].includes(step)) await w.open(step);
    else await visit(w, step);
    await w.pass(60);
    hasOldKey &&= step !== "lose tablet" && awaited !== "";
    expect(await isExposed(w), step).toBe(hasOldKey);
    ciphertexts.push(await w.run(w.home("laptop").encrypt(DATA)));
    const status = await w.home("laptop").status();
    const waitingFor = status.pending
      .filter(({ kind }) => kind === "upgrade")
      .flatMap((work) => work.waitingFor);
    expect([step, waitingFor.join(" "), status.recoverable]).toEqual([step, awaited, recoverable]);
    if (recoverable) await expectRecovery(w, ciphertexts);
  }
  expect(w.errors).toEqual([]);
});

it("leaves the old data key after replaceKey, once every device has announced that it does", async () => {
  const w = loadWorld(fixture);
  for (const name of ["laptop", "phone", "tablet"]) await w.open(name);
  const notes = secretNotes.RetiresReplacedKeys;
  const [{ read }, { ledger: own }] = [notes, w.home("tablet").account.agent];
  const spy = vi
    .spyOn(notes, "read")
    .mockImplementation((ledger) =>
      read(ledger).filter(({ author }) => author !== "tablet" || ledger === own),
    );
  onTestFinished(() => spy.mockRestore());
  await w.run(w.home("laptop").replaceKey("vault"));
  expect((await w.home("laptop").status()).pending).toContainEqual(
    expect.objectContaining({ kind: "rewrap", waitingFor: ["tablet"] }),
  );
  spy.mockRestore();
  expect(await isExposed(w)).toBe(false);
  expect(await w.home("laptop").status()).toMatchObject({ recoverable: false });
});

it("keeps the documents' old log while a recovery would not get the new key", async () => {
  const w = loadWorld(fixture);
  for (const name of ["laptop", "phone", "tablet"]) await w.open(name);
  const { rewrap } = deviceOf(w.home("laptop")).account;
  const isSafe = async () => rewrap.escrow.isRecoverableWith((await rewrap.currentKey()).id);
  expect(await isSafe()).toBe(true);
  await w.run(w.home("laptop").replaceKey("vault"));
  await visit(w, "bob");
  expect(await isSafe()).toBe(false);
  await visit(w, "cy");
  expect(await isSafe()).toBe(true);
});

it("names no guardians in the constitution while a member could not read it", async () => {
  const w = loadWorld(fixture);
  for (const name of ["laptop", "phone", "tablet", "bob", "cy"]) await w.open(name);
  const entrusted = w.home("laptop").entrust([], { members: ["bob", "cy"], threshold: 2 });
  await expect(w.run(entrusted)).rejects.toMatchObject({ code: "Outdated", missing: ["di"] });
});
