/** The envelope of sync messages, against Automerge's own codec. */
import * as Automerge from "@automerge/automerge";
import fc from "fast-check";
import { expect, it } from "vitest";
import {
  countChanges,
  decodeSync,
  encodeSnapshotRequest,
  encodeSync,
  isSavedDocument,
} from "../../../../hosts/automerge/documents/sync-message.ts";

const hash = fc
  .uint8Array({ minLength: 32, maxLength: 32 })
  .map((bytes) => Buffer.from(bytes).toString("hex"));
const hashes = fc.uniqueArray(hash, { maxLength: 200 }).map((all) => all.toSorted());
const chunks = fc.array(fc.uint8Array({ minLength: 1, maxLength: 300, size: "max" }));
const runs = { seed: 1, numRuns: 50 };

it("is read by the library as it was written", () => {
  const property = fc.property(hashes, chunks, (heads, changes) => {
    const have = [{ lastSync: heads, bloom: new Uint8Array() }];
    expect(Automerge.decodeSyncMessage(encodeSync(heads.toReversed(), changes))).toMatchObject({
      heads,
      need: [],
      have,
      changes,
    });
  });
  fc.assert(property, runs);
});

it("is read as the library wrote it, and refused when cut short", () => {
  const property = fc.property(hashes, hashes, hashes, chunks, (heads, need, shared, changes) => {
    const have = [{ lastSync: shared, bloom: new Uint8Array() }];
    const message = Automerge.encodeSyncMessage({ heads, need, have, changes });
    expect(decodeSync(message)).toEqual({
      heads,
      shared,
      needs: need,
      isFromStart: false,
      chunks: changes,
    });
    expect(decodeSync(message.subarray(0, 3))).toBeUndefined();
    expect(decodeSync(Uint8Array.of(0x44, ...message.subarray(1)))).toBeUndefined();
  });
  fc.assert(property, runs);
});

it("gets single changes, unless it asks for a snapshot", () => {
  const answerTo = (message: Uint8Array) => {
    const doc = Automerge.change(Automerge.from({ a: 1 }), (one) => void (one.a = 2));
    const [same, state] = Automerge.receiveSyncMessage(doc, Automerge.initSyncState(), message);
    const [, answer] = Automerge.generateSyncMessage(same, state);
    return decodeSync(answer ?? new Uint8Array())?.chunks.map(isSavedDocument);
  };
  expect([answerTo(encodeSync([], [])), answerTo(encodeSnapshotRequest())]).toEqual([
    [false, false],
    [true],
  ]);
});

it("has its changes counted, but not a saved document", () => {
  let doc = Automerge.from({ text: "" });
  const saved = Automerge.save(doc);
  for (const text of ["a", "b".repeat(20_000)])
    doc = Automerge.change(doc, (one) => void (one.text = text));
  expect(countChanges(Buffer.concat([saved, ...Automerge.getAllChanges(doc)]))).toBe(3);
});
