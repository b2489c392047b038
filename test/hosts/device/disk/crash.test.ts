/** Power goes, or a call fails, at every single operation on the files of a key store: what was saved stays. */
import { expect, test } from "vitest";
import { KeyStore } from "../../../../hosts/device/index.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import { drawing } from "../../../runtime/ledger/store/fixtures.ts";

/** Saves one secret after the other, until something fails; the last of which it was told that it is saved. */
function life(
  disk: SimulatedDisk,
  seed: string,
): { readonly saved: number; readonly erased: boolean } {
  let [saved, erased] = [0, false];
  const store = new KeyStore({ folder: "keys", random: seededEntropy(seed) }, disk);
  try {
    saved = Number(store.loadOrMake("device", () => 1));
    for (const next of [2, 3]) {
      store.save("device", next);
      saved = next;
    }
    store.save("session", "secret");
    store.erase("session");
    erased = true;
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error;
    expect(error.code).toBe("Storage");
  }
  return { saved, erased };
}

const whole = new SimulatedDisk();
life(whole, "whole");

test("there are operations to interrupt", () => expect(whole.calls).toBeGreaterThan(25));

test.each(["power", "error"] as const)("nothing that was saved is lost: %s", (kind) => {
  for (let at = 0; at < whole.calls; at += 1) {
    for (let run = 0; run < 8; run += 1) {
      const disk = new SimulatedDisk(drawing(at * 8 + run));
      disk.plan = { at, kind };
      const { saved, erased } = life(disk, "first");
      disk.reboot();
      const store = new KeyStore({ folder: "keys", random: seededEntropy("again") }, disk);
      const place = `operation ${at}, run ${run}`;
      // What was under way may have come about.
      const found = Number(store.loadOrMake("device", () => 1));
      expect([saved, saved + 1], place).toContain(found);
      if (erased) expect(store.has("session"), place).toBe(false);
      else if (store.has("session")) expect(store.load("session"), place).toBe("secret");
    }
  }
});

test("what a crash has left of a secret goes with the next one that is kept in its place", () => {
  let left = 0;
  for (let at = 0; at < 60; at += 1) {
    const disk = new SimulatedDisk(drawing(at));
    const keep = (seed: string, ...secrets: readonly number[]): void => {
      const { erasable } = new KeyStore({ folder: "keys", random: seededEntropy(seed) }, disk);
      for (const secret of secrets) void erasable.save("voting-key", Uint8Array.of(secret));
    };
    const unfinished = () => [...disk.snapshot().keys()].filter((name) => name.endsWith(".tmp"));
    keep("first", 1);
    disk.plan = { at: disk.calls + (at % 12), kind: "power" };
    try {
      keep("second", 2, 3);
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
    }
    disk.reboot();
    left += unfinished().length;
    keep("third", 4);
    expect(unfinished(), `operation ${at % 12}`).toEqual([]);
  }
  expect(left).toBeGreaterThan(0);
});
