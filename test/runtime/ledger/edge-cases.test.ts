/** The ledger's corner cases, each by its name. */
import { describe, expect, test } from "vitest";

import { toHex } from "../../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import {
  COUNTER_ID,
  ROSTER,
  SESSION,
  decision,
  memberKeys,
  removalOf,
  stepEvent,
  withFrank,
} from "../account/fixtures.ts";

function ledgerOf(...events: readonly SignedEvent[]): MemoryLedger {
  const ledger = new MemoryLedger(ROSTER);
  for (const { bytes } of events) ledger.append(bytes);
  return ledger;
}

const hashOf = (ledger: MemoryLedger) => toHex(ledger.state.hash());
const refused = (reason: string) => ({ status: "quarantined", reason });

describe("events of devices", () => {
  test("a removal that cannot be stored costs none of them, however many there are", () => {
    let isFull = false;
    const ledger = new MemoryLedger(ROSTER, () => {
      if (isFull) throw new Error("ENOSPC");
    });
    // Together they are more than may wait.
    const large = Array.from({ length: 300 }, (_, nonce) =>
      stepEvent("carol", { nonce, epoch: 5, payload: "x".repeat(60_000) }),
    );
    for (const { bytes } of [...large]) ledger.append(bytes);
    const before = ledger.size;
    isFull = true;
    const [first, last] = removalOf("carol");
    const voteBytes = (vote: SignedEvent | undefined) => vote?.bytes ?? new Uint8Array();
    isFull = false;
    ledger.append(voteBytes(first));
    isFull = true;
    expect(() => ledger.append(voteBytes(last))).toThrow("ENOSPC");
    expect(ledger.size).toBe(before + 1);
    isFull = false;
    ledger.append(voteBytes(last));
    expect(ledger.waiting().length).toBeLessThan(large.length);
  });

  test("replayed nonce: the author ran from two states, and that is evidence", () => {
    const twice = [stepEvent("bob", { step: "One" }), stepEvent("bob", { step: "Two" })];
    const hashes = twice.map(({ hash }) => hash).sort();
    expect(ledgerOf(...twice).forks(SESSION)).toEqual([{ author: "bob", nonce: 0, hashes }]);
  });

  test("out-of-order delivery: a child before its parent is admitted, and ordered behind it", () => {
    const parent = stepEvent("alice");
    const child = stepEvent("bob", { parents: [parent.hash] });
    const ledger = ledgerOf(child, parent);
    expect(ledger.events({ session: SESSION })).toEqual([parent, child]);
    expect(ledger.heads(SESSION)).toEqual([child.hash]);
  });

  test("concurrent siblings with one parent: one order on every replica", () => {
    const parent = stepEvent("alice");
    const siblings = ["bob", "carol"].map((author) =>
      stepEvent(author, { parents: [parent.hash] }),
    );
    const [one, two] = [ledgerOf(parent, ...siblings), ledgerOf(...siblings.toReversed(), parent)];
    expect(one.events({ session: SESSION })).toEqual(two.events({ session: SESSION }));
    expect(hashOf(one)).toBe(hashOf(two));
  });

  test("unknown parent: the event is admitted, and whoever judges it waits for its past", () => {
    const orphan = stepEvent("bob", { parents: ["ab".repeat(32)] });
    const ledger = ledgerOf(orphan);
    expect(ledger.get(orphan.hash)).toEqual(orphan);
    expect(ledger.get("ab".repeat(32))).toBeUndefined();
  });

  test("fork by one author: two contents in one slot are evidence, and neither counts", () => {
    const two = [1, 2].map((nonce) => stepEvent("bob", { nonce, payload: nonce }));
    const [first] = two;
    if (first === undefined) throw new Error("no event");
    expect(ledgerOf(...two).equivocation(first)).toEqual(two.map(({ hash }) => hash).sort());
  });

  test("event for another account: refused", () => {
    const other = stepEvent("bob", { account: "cd".repeat(32) });
    expect(ledgerOf().append(other.bytes)).toEqual(refused("WrongAccount"));
  });

  test("apply failure: what is refused leaves the state untouched", () => {
    const ledger = ledgerOf(...withFrank.votes);
    const before = hashOf(ledger);
    const heard: string[] = [];
    ledger.subscribe(({ hash }) => heard.push(hash));
    const bad = [
      stepEvent("frank", { signer: "bob" }),
      stepEvent("frank", { account: "cd".repeat(32) }),
      stepEvent("mallory"),
      stepEvent("alice", { session: ROSTER.account }),
    ];
    for (const { bytes } of bad) ledger.append(bytes);
    ledger.append(Uint8Array.of(1, 2, 3));
    expect([hashOf(ledger), heard, ledger.quarantined()]).toEqual([
      before,
      [],
      expect.objectContaining({ length: 5 }),
    ]);
  });

  test("restart from the log: the identical state hash", () => {
    const events = [...withFrank.votes, stepEvent("frank"), stepEvent("alice")];
    const ledger = ledgerOf(...events);
    const log = [ROSTER.account, SESSION].flatMap((session) => ledger.events({ session }));
    expect(hashOf(ledgerOf(...log))).toBe(hashOf(ledger));
  });
});

describe("counters", () => {
  const about = { relationship: COUNTER_ID, session: SESSION };
  const reserve = (start: number, size: number, expires: number) =>
    decision("ReserveCounterRange", { ...about, start, size, device: "bob", expires });

  test("expired reservation: its values are not given out again", () => {
    const ledger = ledgerOf(...reserve(1, 5, 3), stepEvent("alice", { epoch: 9 }));
    expect(ledger.state.counter(COUNTER_ID).value).toBe(5);
    for (const { bytes } of reserve(1, 5, 30)) ledger.append(bytes);
    expect(ledger.state.counter(COUNTER_ID)).toMatchObject({
      value: 5,
      latest: [{ first: 1, size: 5 }],
    });
  });

  test("overflow: a range beyond the last value is no range", () => {
    const start = 2 ** 48 - 4;
    expect(() => reserve(start, 5, 30)).toThrow(/beyond the last value/);
    expect(reserve(start, 4, 30)[0]?.payload).toMatchObject({ start });
  });

  test("replayed counter: a value is given out once", () => {
    const step = (previous: number, device: string) =>
      decision("IncrementCounter", { ...about, previous, device });
    const ledger = ledgerOf(...step(0, "alice"), ...step(1, "bob"));
    for (const { bytes } of step(1, "alice")) ledger.append(bytes);
    expect(ledger.state.counter(COUNTER_ID).value).toBe(2);
  });
});

test("a device that was added is told apart from one of its name in another account", () => {
  const ledger = ledgerOf(...withFrank.votes);
  expect(ledger.state.member("frank")).toMatchObject(memberKeys("frank"));
});
