import { expect, it } from "vitest";
import { concatBytes } from "../../../../runtime/crypto/hash.ts";
import { RecordFile, readRecords } from "../../../../runtime/ledger/store/record-file.ts";
import { encodeRecord } from "../../../../runtime/ledger/store/record.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";

const payload = (byte: number): Uint8Array => new Uint8Array(1200).fill(byte);
const record = (byte: number): Uint8Array => encodeRecord("state", payload(byte));
const withHole = (byte: number): Uint8Array => record(byte).fill(0, 30, 1100);

function stored(...parts: readonly Uint8Array[]) {
  const disk = new SimulatedDisk();
  disk.makeFolder("folder");
  const file = new RecordFile(disk, "folder", "log");
  file.replace(concatBytes(...parts));
  return { disk, file };
}

it.each([1, 3, 4, 5, 24, 25, 26, 1224])(
  "continues after an append that stopped at byte %i",
  (at) => {
    for (const tail of [record(2).slice(0, at), record(2).fill(0, at)]) {
      const { disk, file } = stored(record(1), tail);
      expect(file.recover()).toEqual({ payloads: [payload(1)], isDamaged: false });
      file.append(record(3));
      disk.reboot();
      expect(file.recover()).toEqual({ payloads: [payload(1), payload(3)], isDamaged: false });
    }
  },
);

it.each([
  ["no record", []],
  ["a short first record", [record(1).slice(0, 99)]],
  ["a changed last record", [record(1), record(2).fill(9, 99, 100)]],
  ["a short record before a whole one", [record(1), record(2).slice(0, 99), record(3)]],
  ["a hole in a flushed record", [record(1), withHole(2), record(3)]],
])("reports %s as damage, and leaves the file", (_, parts) => {
  const { disk, file } = stored(...parts);
  expect(file.recover().isDamaged).toBe(true);
  expect(disk.read(file.path)).toEqual(concatBytes(...parts));
});

it("takes a hole for a torn tail only in the two records that may not have been flushed", () => {
  const bytes = concatBytes(record(1), withHole(2), record(3));
  expect(readRecords(bytes, true)).toEqual({
    records: [{ kind: "state", payload: payload(1) }],
    damaged: 0,
    torn: { at: 1225, hasZeros: true },
  });
  expect(readRecords(concatBytes(bytes, record(4)), true).damaged).toBe(1225);
});
