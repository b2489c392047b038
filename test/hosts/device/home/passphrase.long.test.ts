import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { Home, KeyStore, createAccount, needsPassphrase } from "../../../../hosts/device/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import { World } from "../world/world.ts";

it("sets, changes and removes the passphrase of an open device", async () => {
  const world = new World();
  const laptop = await world.account(["laptop"]);
  const ciphertext = await world.run(laptop.encrypt(Uint8Array.of(7)));
  await expect(laptop.setPassphrase("")).rejects.toThrow(/is empty/);
  await laptop.setPassphrase("first");
  await laptop.setPassphrase("second");
  await world.run(laptop.count("invoice"));
  await world.close("laptop");
  expect(await needsPassphrase(world.device("laptop").options())).toBe(true);
  await expect(world.open("laptop", { passphrase: "first" })).rejects.toThrow(/passphrase/);
  await (await world.open("laptop", { passphrase: "second" })).setPassphrase(null);
  world.crash("laptop");
  expect(await (await world.open("laptop")).decrypt(ciphertext)).toEqual(Uint8Array.of(7));
});

it("encrypts the ledger of a device that is created with a passphrase", async () => {
  const world = new World();
  const passphrase = "first";
  await world.run(createAccount({ ...world.device("laptop").options(), passphrase }, "laptop"));
  await world.open("laptop", { passphrase });
  await world.close("laptop");
  const stored = Buffer.concat([
    ...(world.backup("laptop").folders.get("/aura/ledger")?.values() ?? []),
  ]);
  expect(stored.length).toBeGreaterThan(0);
  expect(stored.includes("laptop")).toBe(false);
});

it.each(["power", "error"] as const)(
  "loses no secret to a %s fault at any step of a key change",
  (kind) => {
    const options = { folder: "keys", random: seededEntropy("passphrase") };
    const chance = new Chance(kind);
    let failures = 0;
    for (let step = 0; step < 160; step += 1) {
      const disk = new SimulatedDisk(() => chance.draw());
      const store = new KeyStore(options, disk);
      for (const name of ["a", "b"]) store.save(name, name);
      disk.plan = { at: disk.calls + (step % 40), kind };
      try {
        store.setPassphrase(null);
      } catch {
        failures += 1;
      }
      disk.reboot();
      const reopened = new KeyStore(options, disk);
      expect([reopened.load("a"), reopened.load("b")]).toEqual(["a", "b"]);
    }
    expect(failures).toBeGreaterThan(80);
    expect(failures).toBeLessThan(160);
  },
);

it("applies changes of passphrase in the order of the calls, and finishes them before it closes", async () => {
  const folder = mkdtempSync(join(tmpdir(), "passphrase-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const options = { folder, onError: (error: unknown) => expect.unreachable(String(error)) };
  await createAccount(options, "laptop");
  const home = await Home.open(options);
  const changes = [home.setPassphrase("first"), home.setPassphrase(null)];
  await Promise.all(changes);
  expect(await needsPassphrase(options)).toBe(false);
  const last = home.setPassphrase("last");
  await home.close();
  await (await Home.open({ ...options, passphrase: "last" })).close();
  await expect(last).resolves.toBeUndefined();
});
