/** A document of events in the hands of other programs: here, of Automerge itself. */
import * as Automerge from "@automerge/automerge";
import fc from "fast-check";
import { describe, expect, test } from "vitest";

import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import {
  documentOf,
  readDocument,
  readEventChanges,
} from "../../../../runtime/ledger/sync/document.ts";
import { seedOfRun } from "../../../seed.ts";
import { ROSTER, SESSION, eventOf } from "../fixtures.ts";

const seed = seedOfRun();
const EVENTS = [
  ...Array.from({ length: 20 }, (_, nonce) => eventOf({ nonce, payload: "x".repeat(nonce ** 2) })),
  eventOf({ author: "bob", payload: "y".repeat(20_000) }),
];

type Document = Automerge.Doc<Record<string, unknown>>;

const load = (events = EVENTS): Document => Automerge.load(documentOf(events));

/** What a ledger makes of all changes of a document that Automerge holds. */
function hashesIn(document: Document): readonly string[] {
  const ledger = new MemoryLedger(ROSTER);
  for (const change of Automerge.getAllChanges(document)) {
    for (const event of readDocument(change).events) ledger.append(event);
  }
  return ledger.events({ session: SESSION }).map(({ hash }) => hash);
}

const all = hashesIn(load());

describe("a document of events", () => {
  test("is to Automerge a map from the hash of each event to its bytes", () => {
    const document = load();
    expect(Object.keys(document).toSorted()).toEqual(EVENTS.map(({ hash }) => hash).toSorted());
    for (const { hash, bytes } of EVENTS) expect(document[hash]).toEqual(bytes);
    expect([...all].sort()).toEqual(EVENTS.map(({ hash }) => hash).toSorted());
  });

  test("merges with one that was made apart, also by synchronisation, into that of all events", () => {
    const [left, right] = [load(EVENTS.slice(0, 14)), load(EVENTS.slice(7))];
    const merged = Automerge.merge(Automerge.clone(left), right);
    expect(Automerge.getHeads(merged)).toEqual(Automerge.getHeads(load()));
    let ends = [left, right].map((doc) => ({ doc, state: Automerge.initSyncState() }));
    for (let silent = 0; silent < 2; ends = ends.toReversed()) {
      const [from, to] = ends;
      if (from === undefined || to === undefined) throw new Error("two ends");
      const [state, message] = Automerge.generateSyncMessage(from.doc, from.state);
      from.state = state;
      silent = message === null ? silent + 1 : 0;
      if (message !== null)
        [to.doc, to.state] = Automerge.receiveSyncMessage(to.doc, to.state, message);
    }
    for (const { doc } of ends) expect(hashesIn(doc)).toEqual(all);
  });

  test("keeps every event, whatever other programs do to it", () => {
    const [first, second] = EVENTS;
    const edited = Automerge.change(load(), (root) => {
      delete root[first?.hash ?? ""];
      root[second?.hash ?? ""] = "something else";
      root["note"] = { of: "another program" };
    });
    expect(hashesIn(Automerge.load(Automerge.save(edited)))).toEqual(all);
  });

  test("is read after Automerge has merged, edited, saved and appended to it", () => {
    const [first, ...rest] = EVENTS;
    const apart = Automerge.from({ [first?.hash ?? ""]: first?.bytes });
    const edited = Automerge.change(Automerge.merge(load(rest.slice(1)), apart), (root) => {
      delete root[first?.hash ?? ""];
    });
    const saved = Automerge.save(edited);
    const later = Automerge.change(
      edited,
      (root) => void (root[rest[0]?.hash ?? ""] = rest[0]?.bytes),
    );
    const bytes = Uint8Array.from([...saved, ...Automerge.saveIncremental(later)]);
    const { events, damaged } = readDocument(bytes);
    expect([new Set(events), damaged]).toEqual([new Set(EVENTS.map((event) => event.bytes)), 0]);
    expect(readEventChanges(bytes)).toEqual([]);
  });

  test("that is damaged gives the events that are whole, and says how much is not", () => {
    const document = documentOf(EVENTS);
    const accident = fc.record({
      at: fc.nat(document.length - 1),
      bit: fc.nat(7),
      cut: fc.nat(500),
    });
    fc.assert(
      fc.property(accident, ({ at, bit, cut }) => {
        const flipped = document.with(at, (document[at] ?? 0) ^ (1 << bit));
        const { events, damaged } = readDocument(flipped.subarray(0, document.length - cut));
        expect(damaged).toBeGreaterThan(0);
        const known = new Set(EVENTS.map(({ bytes }) => Buffer.from(bytes).toString("hex")));
        for (const event of events) expect(known).toContain(Buffer.from(event).toString("hex"));
        const least = cut === 0 ? EVENTS.length - 1 : EVENTS.length - 3;
        expect(events.length).toBeGreaterThanOrEqual(least);
      }),
      { seed, numRuns: 300 },
    );
  });

  test("cannot hold what makes Automerge panic: no foreign change is applied, and a mailbox decodes none", () => {
    const panic = Automerge.encodeChange({
      actor: "cc".repeat(16),
      author: null,
      seq: 1,
      startOp: 300,
      time: 0,
      message: null,
      deps: [],
      ops: [{ action: "set", obj: `7@${"cc".repeat(16)}`, key: "k", value: 1, pred: [] }],
    });
    const whole = documentOf(EVENTS);
    const bytes = Uint8Array.from([...panic, ...whole, ...panic]);
    expect(readDocument(bytes)).toEqual({ events: EVENTS.map((event) => event.bytes), damaged: 0 });
    expect(readEventChanges(bytes)).toEqual(EVENTS.map((event) => event.bytes));
  });
});
