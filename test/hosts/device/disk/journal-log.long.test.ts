/** A journal in a key store, whose pages are appended to. */
import { describe, expect, it, vi } from "vitest";
import { KeyStore } from "../../../../hosts/device/disk/key-store.ts";
import { seededEntropy } from "../../../../runtime/crypto/entropy.ts";
import { readRecords } from "../../../../runtime/ledger/store/record-file.ts";
import { Journal } from "../../../../runtime/session/journal/journal.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import { encodeRecord } from "../../../../runtime/ledger/store/record.ts";
import { drive } from "../../../../runtime/task.ts";

const PAGE = "keys/role-journal-0.sealed";
const text = "confidential ".repeat(100);

function storeOn(disk: SimulatedDisk): KeyStore {
  return new KeyStore({ folder: "keys", random: seededEntropy(`after ${disk.calls}`) }, disk);
}

async function open(disk: SimulatedDisk, store = storeOn(disk)): Promise<Journal> {
  const journal = new Journal(store.erasable, "role");
  await drive(journal.recover());
  return journal;
}

function add(journal: Journal, key: string, mayDefer = false, entry = text): Promise<void> {
  journal.record(key, entry);
  return drive(journal.flush(mayDefer));
}

/** A disk with one page, which has a record for each of the entries a to d. */
async function written(): Promise<SimulatedDisk> {
  const disk = new SimulatedDisk();
  const journal = await open(disk);
  for (const key of "abcd") await add(journal, key);
  return disk;
}

async function openChanged(change: (records: Uint8Array[]) => Uint8Array[]): Promise<Journal> {
  const disk = await written();
  const { records } = readRecords(disk.read(PAGE));
  const changed = change(records.map(({ kind, payload }) => encodeRecord(kind, payload)));
  disk.restore(disk.snapshot().set(PAGE, new Uint8Array(Buffer.concat(changed))));
  return open(disk);
}

/** Changes one record. */
const at = (index: number, change: (record: Uint8Array) => Uint8Array) => (all: Uint8Array[]) =>
  all.map((record, place) => (place === index ? change(record) : record));
const withHole = (record: Uint8Array) => record.fill(0, 30, 1100);
const flipped = (record: Uint8Array) => record.map((byte, index) => byte ^ Number(index === 60));

describe.each(["power", "error"] as const)("a failure at each disk operation: %s", (kind) => {
  it.each([1, 2, 3, 4, 5, 6])("loses nothing that was flushed, seed %i", async (seed) => {
    for (let call = 0; call < 36; call += 1) {
      const random = seededEntropy(`${seed} ${call}`);
      const disk = new SimulatedDisk(() => (random(1)[0] ?? 0) / 256);
      const store = storeOn(disk);
      store.save("device", 1);
      store.reserve();
      const journal = await open(disk, store);
      disk.plan = { at: disk.calls + call, kind };
      const keys = Array.from({ length: 9 }, (_, index) => String(index));
      let flushed = 0;
      for (const [index, key] of keys.entries()) {
        const mayDefer = index % 3 !== 2;
        // The page is full after the fourth entry, whose sync is deferred.
        await add(journal, key, mayDefer, "x".repeat(index === 3 ? 66_000 : 9)).then(
          () => (flushed = journal.isUnsynced ? index : index + 1),
          () => undefined,
        );
      }
      disk.reboot();
      const resumed = await open(disk);
      const kept = resumed.keys;
      expect(kept).toEqual(keys.slice(0, Math.max(flushed, kept.length)));
      await add(resumed, "next");
      disk.reboot();
      expect((await open(disk)).keys).toEqual([...kept, "next"]);
      await drive(resumed.erase());
      disk.reboot();
      expect(disk.list("keys").toSorted()).toEqual(["device.sealed", "vault.key"]);
    }
  });
});

it("stores nothing readable", async () => {
  expect(Buffer.from((await written()).read(PAGE)).includes("confidential")).toBe(false);
});

it("keeps a deferred entry when the process dies, and syncs it before it is used", async () => {
  const disk = await written();
  const journal = await open(disk);
  await add(journal, "e");
  await add(journal, "f", true);
  expect((await open(disk)).keys.join("")).toBe("abcdef");
  disk.reboot();
  expect((await open(disk)).keys.join("")).toBe("abcdef");
});

it("takes an append and a sync for each flush", async () => {
  const disk = new SimulatedDisk();
  const store = storeOn(disk);
  store.reserve();
  const journal = await open(disk, store);
  await add(journal, "a");
  const before = disk.calls;
  await add(journal, "b");
  expect(disk.calls - before).toBe(2);
});

it("continues a page that was saved whole", async () => {
  const disk = new SimulatedDisk();
  const { erasable } = storeOn(disk);
  const save: typeof erasable.save = (name, secret) => erasable.save(name, secret);
  await add(new Journal({ ...erasable, save }, "role"), "a");
  expect(readRecords(disk.read(PAGE)).records).toEqual([]);
  await add(await open(disk), "b");
  expect((await open(disk)).keys).toEqual(["a", "b"]);
});

it("continues after a change of the store's key", async () => {
  const disk = await written();
  const store = storeOn(disk);
  const journal = await open(disk, store);
  await add(journal, "e");
  store.setPassphrase(null);
  await add(journal, "f");
  expect((await open(disk)).keys.join("")).toBe("abcdef");
});

it.each([
  ["the last record is cut short", at(3, (record) => record.slice(0, 99)), "abc"],
  ["the last record lacks a sector", at(3, withHole), "abc"],
  ["a deferred record lacks a sector", at(2, withHole), "ab"],
])("opens if %s", async (_, change, keys) => {
  expect((await openChanged(change)).keys.join("")).toBe(keys);
});

it.each([
  ["a bit of the first record is flipped", at(0, flipped)],
  ["a bit of an inner record is flipped", at(2, flipped)],
  ["a bit of the last record is flipped", at(3, flipped)],
  ["a synced record lacks a sector", at(1, withHole)],
  ["a record is missing", (all: Uint8Array[]) => all.toSpliced(1, 1)],
  ["the records are in another order", (all: Uint8Array[]) => all.toReversed()],
  ["the first record is cut short", (all: Uint8Array[]) => [all[0]?.slice(0, 99) ?? Buffer.of()]],
])("is damaged if %s", async (_, change) => {
  await expect(openChanged(change)).rejects.toMatchObject({ code: "Storage" });
});

it("refuses a page of a newer release", async () => {
  const newer = (all: Uint8Array[]) => all.map((record) => record.fill(0xa2, 3, 4));
  await expect(openChanged(newer)).rejects.toMatchObject({ code: "Outdated" });
});

it("is damaged if a page before the last is cut short", async () => {
  const disk = await written();
  const journal = await open(disk);
  await add(journal, "e");
  await add(journal, "f", false, "x".repeat(66_000));
  await add(journal, "g");
  expect((await open(disk)).keys.join("")).toBe("abcdefg");
  disk.restore(disk.snapshot().set(PAGE, disk.read(PAGE).slice(0, 20_000)));
  await expect(open(disk)).rejects.toMatchObject({ code: "Storage" });
});

it("is erased though its first page is damaged", async () => {
  const disk = await written();
  disk.restore(disk.snapshot().set(PAGE, flipped(disk.read(PAGE))));
  await drive(new Journal(storeOn(disk).erasable, "role").erase());
  expect(disk.list("keys")).toEqual(["vault.key"]);
});

it("is erased though its page cannot be synced", async () => {
  const disk = await written();
  const sync = vi.spyOn(disk, "sync");
  await drive(new Journal(storeOn(disk).erasable, "role").erase());
  expect(sync).not.toHaveBeenCalled();
  expect(disk.list("keys")).toEqual(["vault.key"]);
});
