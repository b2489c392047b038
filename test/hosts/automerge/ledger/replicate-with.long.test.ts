/** A ledger in an application's document. */
import * as Automerge from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import { describe, expect, test, vi } from "vitest";

import { replicateWith } from "../../../../hosts/automerge/index.ts";
import { sha256Hex } from "../../../../runtime/crypto/hash.ts";
import type { SignedEvent } from "../../../../runtime/event/envelope.ts";
import {
  chooseEventsToExpire,
  expiryVote,
  expiryListFor,
} from "../../../../runtime/ledger/archive/expirable.ts";
import { EXPIRY_LIST } from "../../../../runtime/ledger/archive/expiry.ts";
import type { Ledger } from "../../../../runtime/ledger/ledger.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { documentOf, readDocument } from "../../../../runtime/ledger/sync/document.ts";
import { virtualClock } from "../../../../runtime/time/virtual-clock.ts";
import * as account from "../../../runtime/account/fixtures.ts";
import { sessionOf, story } from "../../../runtime/ledger/compaction-fixtures.ts";
import { ROSTER, emptyLedger, eventOf, failure } from "../../../runtime/ledger/fixtures.ts";
import { reasonsOf } from "../../../runtime/ledger/fixtures.ts";
import { Workload, bob, policy, summary } from "../../../runtime/ledger/store/workload.ts";
import { type Handle, type Root, changesIn, copyOf, empty, filled } from "./fixtures.ts";
import { newHandle, put, rootOf, settled, sync } from "./fixtures.ts";

const [one, two, three] = [eventOf(), eventOf({ nonce: 1 }), eventOf({ author: "bob" })];

const inGroup = (events: readonly SignedEvent[] = []) =>
  filled(events, new MemoryLedger(account.ROSTER));

function replica(handle: Handle = newHandle(), ledger = emptyLedger()) {
  const time = virtualClock();
  return { handle, ledger, time, replicator: replicateWith(ledger, handle, { time }) };
}

describe("a ledger and a document", () => {
  test("exchange what each has, and leave the application's keys alone", async () => {
    const blob = Uint8Array.of(1, 2, 3);
    const own = { title: "Notes", files: { [sha256Hex(blob)]: blob }, ["ab".repeat(32)]: 1 };
    const { handle, ledger } = replica(newHandle({ ...own, ...rootOf([one]) }), filled([two]));
    expect(ledger.size).toBe(2);
    ledger.append(three.bytes);
    await settled();
    expect(handle.doc()).toEqual({ ...own, ...rootOf([one, two, three]) });
    expect(ledger.quarantined()).toEqual([]);
  });

  test("fall silent when two peers have written the same events apart", async () => {
    const left = replica(newHandle(), filled([one, two]));
    const right = replica(newHandle(), filled([two, three]));
    const changes = changesIn(left.handle) + changesIn(right.handle);
    for (let round = 0; round < 3; round += 1) await sync(left.handle, right.handle);
    expect([left.ledger.size, right.ledger.size]).toEqual([3, 3]);
    expect([changesIn(left.handle), left.time.next()]).toEqual([changes, undefined]);
  });

  test("serve two ledgers on one handle, and one ledger on two handles", async () => {
    const first = replica();
    const second = replica(first.handle);
    const bridge = replica(newHandle(), second.ledger);
    first.ledger.append(one.bytes);
    put(bridge.handle, [two]);
    await settled();
    for (const { handle, ledger } of [first, bridge]) {
      expect([handle.doc(), ledger.size]).toEqual([rootOf([one, two]), 2]);
      expect(changesIn(handle)).toBe(3);
    }
  });

  test("load from the changes of documentOf, and after saving and merging", () => {
    const merged = copyOf(replica(newHandle(), filled([one])).handle);
    merged.merge(new Repo({}).import<Root>(documentOf([two, three])));
    expect(replica(copyOf(merged)).ledger.size).toBe(3);
  });

  test("stop at close, which writes what was appended just before", async () => {
    const { handle, ledger, replicator } = replica();
    ledger.append(one.bytes);
    replicator.close();
    ledger.append(two.bytes);
    put(handle, [three]);
    await settled();
    expect([handle.doc(), ledger.get(three.hash)]).toEqual([rootOf([one, three]), undefined]);
    expect(handle.listenerCount("change")).toBe(newHandle().listenerCount("change"));
  });

  test("work with an application's own implementation of Ledger", async () => {
    const [read, appended] = [account.stepEvent("bob"), account.stepEvent("carol")];
    const inner = inGroup(story(1));
    const own: Ledger = new Proxy(inner, {
      getPrototypeOf: () => null,
      get: (target, name): unknown => {
        const value: unknown = Reflect.get(target, name);
        return typeof value === "function" ? value.bind(target) : value;
      },
    });
    const handle = newHandle(rootOf([read]));
    replicateWith(own, handle, { time: virtualClock() });
    own.append(appended.bytes);
    await settled();
    const all = [...story(1), read, appended];
    expect([handle.doc(), inner.size]).toEqual([rootOf(all), all.length]);
  });

  test("spend nothing on old entries when a new one comes", async () => {
    const old = Array.from({ length: 50 }, (_, nonce) => eventOf({ author: "carol", nonce }));
    const { handle, ledger } = replica(newHandle(rootOf(old)));
    await settled();
    const spies = [vi.spyOn(ledger, "lacks"), vi.spyOn(ledger, "find")];
    put(handle, [one]);
    ledger.append(two.bytes);
    await settled();
    const asked = spies.flatMap(({ mock }) => mock.calls.flat());
    expect(asked).toEqual(expect.arrayContaining([one.hash, two.hash]));
    expect(old.filter(({ hash }) => asked.includes(hash))).toEqual([]);
  });

  test("decode no change whose entries the document shows", async () => {
    const session = "ab".repeat(32);
    const [old, read] = [eventOf({ session }), eventOf({ session, nonce: 1 })];
    const handle = newHandle(rootOf([old]));
    const decode = vi.spyOn(Automerge.getBackend(handle.doc()), "getDecodedChangeByHash");
    const { ledger } = replica(handle);
    put(handle, [read]);
    ledger.append(eventOf({ session, author: "bob" }).bytes);
    await settled();
    expect([ledger.size, decode.mock.calls]).toEqual([3, []]);
  });

  test("find a deleted entry in a change with a message, several parents and other actors' objects", () => {
    const handle = newHandle({ list: [1] });
    handle.merge(newHandle({ title: "Notes" }));
    const edit = (root: Root): void => {
      if (Array.isArray(root.list)) root.list.push(2);
      Object.assign(root, { title: "More notes" }, rootOf([one, two]));
    };
    handle.change(edit, { message: "a long message ".repeat(20), time: -(2 ** 40) });
    empty(handle);
    expect(replica(copyOf(handle)).ledger.size).toBe(2);
  });
});

describe("a hostile peer", () => {
  const forged = eventOf({ nonce: 7 }, "mallory");
  const lists = [[{ toString: 1, valueOf: 1 }], [...one.bytes]];
  const values = [two.bytes, "text", 7, null, { a: 1 }, new Uint8Array(2_000_000), ...lists];

  test("adds nothing with forged, misfiled, mistyped or huge entries", async () => {
    const { handle, ledger } = replica();
    put(handle, [forged]);
    for (const value of values) {
      handle.change((root) => void (root[one.hash] = value));
      await settled();
    }
    expect([ledger.size, reasonsOf(ledger)]).toEqual([0, ["BadSignature"]]);
    ledger.append(one.bytes);
    await settled();
    expect(handle.doc()[one.hash]).toEqual(one.bytes);
  });

  test("cannot hide an event by deleting it, overwriting it or winning a conflict", async () => {
    const [honest, hostile, reader] = [
      newHandle(rootOf([one, two, three])),
      newHandle(),
      replica(),
    ];
    for (let count = 0; count < 9; count += 1)
      hostile.change((root) => void (root[three.hash] = count));
    hostile.merge(honest);
    hostile.change((root) => {
      delete root[one.hash];
      root[two.hash] = forged.bytes;
    });
    expect(hostile.doc()).toEqual({ [two.hash]: forged.bytes, [three.hash]: 8 });
    expect(replica(copyOf(hostile)).ledger.size).toBe(3);
    await sync(reader.handle, hostile);
    expect([reader.ledger.size, reader.handle.doc()]).toEqual([3, rootOf([one, two, three])]);
  });

  test("stops no reader with a change that Automerge applies and cannot decode", async () => {
    const { handle, ledger } = replica();
    handle.change((root) => void (root[one.hash] = 2n ** 63n));
    put(handle, [two]);
    await settled();
    expect(ledger.size).toBe(1);
    expect(readDocument(Automerge.save(handle.doc()))).toEqual({ events: [two.bytes], damaged: 0 });
  });

  test("causes one repair in an epoch, however often it deletes", async () => {
    const { handle, ledger, time } = replica(newHandle(), filled([one, two]));
    const before = changesIn(handle);
    for (let count = 0; count < 20; count += 1) {
      handle.change((root) => {
        root[one.hash] = count;
        delete root[two.hash];
      });
      await settled();
    }
    expect(changesIn(handle)).toBe(before + 20 + 1);
    time.advance(1);
    await settled();
    expect([handle.doc(), ledger.size, time.next()]).toEqual([rootOf([one, two]), 2, undefined]);
  });

  test("gets at most 256 KiB written again in an epoch, and all in the end", async () => {
    const payload = "x".repeat(60_000);
    const events = Array.from({ length: 10 }, (_, nonce) => eventOf({ nonce, payload }));
    const { handle, time } = replica(newHandle(), filled(events));
    empty(handle);
    for (const count of [4, 8, 10]) {
      await settled();
      expect(Object.keys(handle.doc())).toHaveLength(count);
      time.advance(1);
    }
  });

  test("cannot crowd out an event that came before its author's membership", async () => {
    const early = account.stepEvent("frank");
    const payload = "x".repeat(60_000);
    const flood = Array.from({ length: 290 }, (_, nonce) =>
      eventOf({ account: account.ROSTER.account, author: "mallory", nonce, payload }),
    );
    const { handle, ledger } = replica(newHandle(rootOf([early])), inGroup());
    put(handle, flood);
    await settled();
    expect(ledger.lacks(early.hash)).toBe(true);
    put(handle, account.withFrank.votes);
    await settled();
    expect(ledger.get(early.hash)).toBeDefined();
  });
});

describe("a ledger", () => {
  test("that cannot store writes nothing to the document, and catches up when it can", async () => {
    const store = vi.fn<() => void>(() => {
      throw new Error("ENOSPC");
    });
    const { handle, ledger, time } = replica(newHandle(), new MemoryLedger(ROSTER, store));
    expect(failure(() => ledger.append(one.bytes)).code).toBe("Storage");
    for (const event of [two, three]) {
      put(handle, [event]);
      await settled();
    }
    expect([handle.doc(), ledger.size]).toEqual([rootOf([two, three]), 0]);
    expect(reasonsOf(ledger)).toContain("NotStored");
    store.mockImplementation(() => undefined);
    time.advance(1);
    await settled();
    expect([ledger.size, time.next()]).toEqual([2, undefined]);
  });

  const closed = [...story(1), ...account.snapshotVotes(inGroup(story(1)))];

  test("neither takes back nor writes again the events that it has dropped", async () => {
    const { handle, ledger, time } = replica(newHandle(), inGroup(closed));
    ledger.compact();
    const kept = closed.filter(({ hash }) => ledger.get(hash) !== undefined);
    expect(kept.length).toBeLessThan(closed.length);
    empty(handle);
    await settled();
    replica(handle, ledger);
    const shown = closed.filter(({ hash }) => hash in handle.doc());
    expect([shown, ledger.size, time.next()]).toEqual([kept, kept.length, undefined]);
  });

  test("agrees on expired events with a new peer, and does not write them again", async () => {
    const workload = new Workload().run(8);
    const { handle, ledger, time } = replica(newHandle(), workload.ledger);
    const old = chooseEventsToExpire(ledger.history, 5, policy);
    const manifest = { session: "ab".repeat(32), type: EXPIRY_LIST, payload: expiryListFor(old) };
    workload.vote("CommitSnapshot", expiryVote(workload.write(bob, { ...manifest, iteration: 5 })));
    empty(handle);
    const peer = replica(newHandle(), new MemoryLedger(ledger.state.roster));
    for (let round = 0; round < 3; round += 1) await sync(handle, peer.handle);
    expect(old.filter(({ hash }) => ledger.hasExpired(hash))).not.toEqual([]);
    expect(old.filter(({ hash }) => hash in handle.doc())).toEqual([]);
    expect(summary(peer.ledger)).toEqual(summary(ledger));
    expect([time.next(), peer.time.next()]).toEqual([undefined, undefined]);
  });

  test("tells a peer with late events what a closed session had", async () => {
    const session = sessionOf(1).id;
    const first = account.stepEvent("bob", { session, step: "Late", nonce: 9 });
    const late = [
      first,
      account.stepEvent("carol", { session, step: "Late", nonce: 9, parents: [first.hash] }),
      account.stepEvent("carol", { session, step: "Late", nonce: 0 }),
    ];
    const stuck = replica(newHandle(), inGroup([...late, ...closed]));
    expect(stuck.ledger.compact()).toEqual([]);
    await sync(stuck.handle, replica(newHandle(), inGroup(closed)).handle);
    expect(stuck.ledger.compact()).toEqual([session]);
  });
});

describe("a handle", () => {
  test("that is not ready is waited for, also after it was unloaded", async () => {
    const handle = newHandle(rootOf([one]));
    const saved = Automerge.save(handle.doc());
    const load = async (): Promise<void> => {
      await settled();
      handle.reload();
      handle.update(() => Automerge.load(saved));
      await settled();
    };
    handle.unload();
    const { ledger } = replica(handle, filled([two]));
    await load();
    expect([handle.doc(), ledger.size]).toEqual([rootOf([one, two]), 2]);
    handle.unload();
    ledger.append(three.bytes);
    await load();
    expect(handle.doc()).toEqual(rootOf([one, two, three]));
  });

  test("that is deleted ends the replication, and is refused afterwards", async () => {
    const { handle, ledger, time, replicator } = replica(newHandle(), filled([one]));
    for (let count = 0; count < 2; count += 1) {
      empty(handle);
      await settled();
    }
    handle.delete();
    ledger.append(two.bytes);
    await settled();
    expect([ledger.size, time.next()]).toEqual([2, undefined]);
    replicator.close();
    expect(failure(() => replica(handle)).message).toContain("deleted");
  });

  test("that is a view is read, and not written", () => {
    const handle = newHandle(rootOf([one]));
    const view = handle.view(handle.heads());
    expect([replica(view, filled([two])).ledger.size, view.doc()]).toEqual([2, rootOf([one])]);
  });

  test("that is still a promise is refused with advice", () => {
    const call = (): unknown =>
      Reflect.apply(replicateWith, undefined, [emptyLedger(), Promise.resolve(newHandle())]);
    expect(failure(call).message).toContain("await repo.find(url)");
  });
});

test.each<[string, (ledger: Ledger, handle: Handle) => unknown[], string]>([
  ["the result of openLedger", (ledger, handle) => [{ ledger }, handle], "`ledger` property"],
  ["swapped arguments", (ledger, handle) => [handle, ledger], "Swap the arguments"],
  ["a promise of a ledger", (ledger, handle) => [Promise.resolve(ledger), handle], "Await"],
  ["a promise of a handle", (ledger, handle) => [ledger, Promise.resolve(handle)], "await repo"],
  ["no ledger", (_, handle) => [undefined, handle], "Pass a Ledger"],
])("replicateWith refuses %s before it attaches anything", (_, argumentsOf, advice) => {
  const [ledger, handle] = [emptyLedger(), newHandle()];
  const on = vi.spyOn(handle, "on");
  expect((): unknown =>
    Reflect.apply(replicateWith, undefined, argumentsOf(ledger, handle)),
  ).toThrow(
    expect.objectContaining({ code: "InvalidInput", todo: expect.stringContaining(advice) }),
  );
  expect(on).not.toHaveBeenCalled();
});
