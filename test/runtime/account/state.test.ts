/** The account's state, part by part. Who belongs to it is for the conformance suite and `test/runtime/membership`. */
import { describe, expect, test } from "vitest";

import { isReserved } from "../../../runtime/account/counters.ts";
import { isHeld } from "../../../runtime/account/locks.ts";
import { accountAt } from "../../../runtime/account/summary.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import {
  COUNTER_ID,
  SESSION,
  ROSTER,
  accountEvent,
  decision,
  memberKeys,
  removalOf,
  stepEvent,
  withFrank,
} from "./fixtures.ts";

type Events = readonly SignedEvent[];

function ledgerOf(...events: Events): MemoryLedger {
  const ledger = new MemoryLedger(ROSTER);
  for (const { bytes } of events) ledger.append(bytes);
  return ledger;
}

describe("what is voted on", () => {
  const bump = decision("BumpSessionEpoch", { to: 3 });

  test("is so once a quorum voted for the same, under one constitution", () => {
    const [alice, bob] = bump;
    if (alice === undefined || bob === undefined) throw new Error("no votes");
    expect(ledgerOf(alice, alice).state.sessionEpoch).toBe(0);
    expect(ledgerOf(alice, bob).state.sessionEpoch).toBe(3);
    const other = accountEvent("BumpSessionEpoch", { to: 4 }, { author: "bob" });
    expect(ledgerOf(alice, other).state.sessionEpoch).toBe(0);
    const later = accountEvent(
      "BumpSessionEpoch",
      { to: 3 },
      { author: "bob", on: withFrank.next },
    );
    expect(ledgerOf(...withFrank.votes, alice, later).state.sessionEpoch).toBe(0);
  });

  test("stays so when the account goes on, and is none of a constitution that never held", () => {
    expect(ledgerOf(...bump, ...withFrank.votes).state.sessionEpoch).toBe(3);
    const under = decision("BumpSessionEpoch", { to: 5 }, { on: withFrank.next });
    const [one] = withFrank.votes;
    if (one === undefined) throw new Error("no vote");
    expect(ledgerOf(one, ...under).state.sessionEpoch).toBe(0);
    expect(ledgerOf(...under, ...withFrank.votes).state.sessionEpoch).toBe(5);
  });
});

describe("session epochs and presence", () => {
  const ticket = (author: string, sessionEpoch: number, expires: number, serial = 0) =>
    accountEvent(
      "CachePresenceTicket",
      { serial, sessionEpoch, digest: memberKeys(author).signingKey, expires },
      { author, nonce: serial + 1 },
    );

  test("a bump invalidates the tickets of the epochs before", () => {
    const ledger = ledgerOf(ticket("alice", 0, 100));
    expect(ledger.state.ticket("alice")).toMatchObject({ sessionEpoch: 0 });
    for (const { bytes } of decision("BumpSessionEpoch", { to: 1 })) ledger.append(bytes);
    expect(ledger.state.sessionEpoch).toBe(1);
    expect(ledger.state.ticket("alice")).toBeUndefined();
    ledger.append(ticket("alice", 1, 100, 1).bytes);
    expect(ledger.state.ticket("alice")).toMatchObject({ sessionEpoch: 1 });
  });

  test("a ticket ends with its time, and with its device's membership", () => {
    const ledger = ledgerOf(ticket("alice", 0, 3), ticket("carol", 0, 100));
    const devices = ["alice", "bob", "carol", "dave"];
    for (const id of devices.slice(0, 3)) ledger.append(stepEvent(id, { epoch: 3 }).bytes);
    expect(ledger.state.ticket("alice")).toBeDefined();
    ledger.append(stepEvent("dave", { epoch: 3 }).bytes);
    expect(ledger.state.epoch).toBe(3);
    expect(ledger.state.ticket("alice")).toBeUndefined();
    expect(ledger.state.ticket("carol")).toBeDefined();
    for (const { bytes } of removalOf("carol")) ledger.append(bytes);
    expect(ledger.state.ticket("carol")).toBeUndefined();
  });

  test("one device with a fast clock does not move the account's epoch", () => {
    const ledger = ledgerOf(stepEvent("carol", { epoch: 1_000_000 }));
    expect([ledger.epoch, ledger.state.epoch]).toEqual([1_000_000, 0]);
  });
});

describe("the operation lock", () => {
  const grant = (token: number, holder: string, from: number, lease = 10) =>
    decision("GrantOperationLock", {
      operation: "resharing",
      holder,
      session: "07".repeat(32),
      token,
      from,
      lease,
    });
  const release = (token: number, author: string): Events => [
    accountEvent("ReleaseOperationLock", { operation: "resharing", token }, { author, nonce: 9 }),
  ];
  const lock = (...events: readonly Events[]) => ledgerOf(...events.flat()).state.lock("resharing");

  test("and who belongs to the account, are told to actions", () => {
    const votes = grant(1, "alice", 5);
    const last = votes.find(({ author }) => author === "bob");
    const { state } = ledgerOf(...votes, ...removalOf("bob", last));
    expect(accountAt(state, 14).lock("resharing")).toEqual({
      holder: "alice",
      token: 1,
      until: 15,
    });
    expect(accountAt(state, 15).lock("resharing")).toBeUndefined();
    expect(accountAt(state, 15).lock("recovery")).toBeUndefined();
    expect(accountAt(state, 2).members.map(({ id }) => id)).toEqual([
      ...["alice", "carol", "dave", "erin"],
    ]);
  });

  test("is held from its grant to its release", () => {
    const held = lock(grant(1, "alice", 5));
    expect(held).toMatchObject({ holder: "alice", token: 1, from: 5, until: 15 });
    expect([4, 5, 14, 15].map((epoch) => isHeld(held, epoch))).toEqual([false, true, true, false]);
    const released = lock(grant(1, "alice", 5), release(1, "alice"));
    expect(isHeld(released, 6)).toBe(false);
  });

  test("is released by its holder only", () => {
    expect(isHeld(lock(grant(1, "alice", 5), release(1, "bob")), 6)).toBe(true);
  });

  test("is granted again after the release, or when the lease has run out", () => {
    expect(lock(grant(1, "alice", 5), grant(2, "bob", 14))).toMatchObject({ holder: "alice" });
    expect(lock(grant(1, "alice", 5), grant(2, "bob", 15))).toMatchObject({ holder: "bob" });
    const all = [grant(1, "alice", 5), release(1, "alice"), grant(2, "bob", 6)];
    expect(lock(...all)).toMatchObject({ holder: "bob", token: 2 });
    expect(lock(...all.toReversed())).toMatchObject({ holder: "bob", token: 2 });
  });

  test("two grants of one token void each other, and a third does not revive them", () => {
    const all = [
      grant(1, "alice", 5),
      release(1, "alice"),
      grant(2, "bob", 6),
      grant(2, "carol", 6),
    ];
    expect(lock(...all)).toMatchObject({ holder: "alice", isReleased: true });
    expect(lock(...all, grant(2, "alice", 7))).toMatchObject({ holder: "alice", token: 1 });
    expect(lock(...all, grant(3, "bob", 7))).toMatchObject({ holder: "bob", token: 3 });
    expect(ledgerOf(...all.flat()).state.nextToken("resharing")).toBe(3);
  });
});

describe("counters", () => {
  const about = { relationship: COUNTER_ID, session: SESSION };
  const increment = (previous: number, device: string) =>
    decision("IncrementCounter", { ...about, previous, device });
  const reserve = (start: number, size: number, device = "bob") =>
    decision("ReserveCounterRange", { ...about, start, size, device, expires: 50 });
  const counter = (...events: readonly Events[]) =>
    ledgerOf(...events.flat()).state.counter(COUNTER_ID);

  test("of two devices that count on at once, one has the value, the same in any order", () => {
    const both = [increment(0, "alice"), increment(0, "bob")];
    const one = counter(...both);
    expect(one).toMatchObject({ value: 1, latest: [{ first: 1 }] });
    expect(counter(...both.toReversed())).toEqual(one);
  });

  test("a range that overlaps an increment is refused, a replayed value too", () => {
    expect(counter(increment(0, "alice"), reserve(2, 4))).toMatchObject({ value: 5 });
    expect(counter(increment(0, "alice"), reserve(2, 4), increment(3, "alice")).value).toBe(5);
    expect(counter(increment(0, "alice"), increment(0, "alice")).value).toBe(1);
  });

  test("a value for which the votes were split is left out, and given out where they come after all", () => {
    const later = reserve(2, 4);
    expect(counter(later).value).toBe(5);
    expect(counter(later, increment(0, "alice")).latest).toMatchObject([
      { first: 1 },
      { first: 2 },
    ]);
  });

  test("a reserved value is its device's until the range runs out", () => {
    const range = counter(reserve(1, 4));
    const of = (device: string, value: number, epoch: number) =>
      isReserved(range, { device, value }, epoch);
    expect([of("bob", 1, 49), of("bob", 4, 49), of("bob", 4, 50)]).toEqual([true, true, false]);
    expect([of("bob", 0, 1), of("bob", 5, 1), of("alice", 1, 1)]).toEqual([false, false, false]);
    expect(isReserved(counter(increment(0, "bob")), { device: "bob", value: 1 }, 1e9)).toBe(true);
  });
});
