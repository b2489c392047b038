import { describe, expect, it } from "vitest";
import { toHex } from "../../../../runtime/crypto/hash.ts";
import { eventHash } from "../../../../runtime/event/envelope.ts";
import { EXPIRY_LIST } from "../../../../runtime/ledger/archive/expiry.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { snapshotOf } from "../../../../runtime/ledger/snapshot.ts";
import { makeReceipt } from "../../../../runtime/receipt/make.ts";
import { Chance } from "../../../../runtime/simulator/world/chance.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import type { LedgerKeys } from "../../../../runtime/ledger/store/codec.ts";
import { readLedger } from "../../../../runtime/node.ts";
import { openFolder } from "../../../../runtime/ledger/store/open.ts";
import { inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import { replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { sized } from "../../../seed.ts";
import { Workload, alice, bob, policy, random, roster, summary } from "./workload.ts";
import {
  canExpire,
  chooseEventsToExpire,
  expiryVote,
  expiryListFor,
} from "../../../../runtime/ledger/archive/expirable.ts";

const all = [random(32), random(32)];
const keysOf = (current?: Uint8Array): LedgerKeys => ({ current, all, random });

class Folder {
  readonly disk: SimulatedDisk;
  readonly errors: unknown[] = [];

  constructor(from?: Folder, seed = 0) {
    const chance = new Chance(seed, "disk");
    this.disk = new SimulatedDisk(() => chance.draw());
    if (from !== undefined) this.disk.restore(from.disk.snapshot());
  }

  open(key?: Uint8Array) {
    const upkeep = {
      keys: () => keysOf(key),
      beforeWriting: () => undefined,
      policy: () => policy,
      onError: (error: unknown) => this.errors.push(error),
    };
    return openFolder(this.disk, "l", { roster, device: "alice" }, upkeep);
  }

  take(events: readonly Uint8Array[]): this {
    const { ledger, close } = this.open();
    ledger.receive(events, []);
    close();
    return this;
  }

  contains(text: string): boolean {
    return [...this.disk.snapshot().values()].some((bytes) => Buffer.from(bytes).includes(text));
  }
}

/** Takes the workload's events, and equals its ledger at once, after a crash and after a restart. */
function follow(folder: Folder, workload: Workload): MemoryLedger {
  const expected = summary(workload.ledger);
  const { ledger, close } = folder.open();
  ledger.receive(workload.events, []);
  expect(summary(ledger)).toEqual(expected);
  expect(summary(new Folder(folder).open().ledger)).toEqual(expected);
  close();
  const again = folder.open();
  expect(summary(again.ledger)).toEqual(expected);
  expect([again.report.lost, again.report.problems, folder.errors]).toEqual([0, [], []]);
  return again.ledger;
}

async function sync(one: MemoryLedger, other: MemoryLedger): Promise<void> {
  const [near, far] = inProcessChannel();
  const ends = [replicate(one, near, "bob"), replicate(other, far, "alice")];
  await expect
    .poll(() => toHex(one.shared().digest()) === toHex(other.shared().digest()), {
      timeout: 20_000,
    })
    .toBe(true);
  for (const end of ends) end.close();
}

const base = new Workload().run(75);
const [first = ""] = base.sessions;
const young = new Folder().take(base.events.slice(0, 200));
const aged = new Folder(young).take(base.events);

describe("a ledger with an archive", () => {
  it("opens without reading it, and answers as one that has everything in memory", () => {
    const folder = new Folder(aged);
    const read: string[] = [];
    const readFile = folder.disk.read.bind(folder.disk);
    folder.disk.read = (path) => (read.push(path), readFile(path));
    const { ledger } = folder.open();
    expect(read.filter((path) => path.includes("archive"))).toEqual([]);
    expect(ledger.recentSessions().length).toBeLessThan(10);
    expect(
      ledger.recentEvents({ session: roster.account, type: "GrantOperationLock" }),
    ).toHaveLength(20);
    expect(summary(ledger)).toEqual(summary(base.ledger));
    expect(makeReceipt(ledger, first)).toEqual(makeReceipt(base.ledger, first));
    for (const filter of [
      {},
      { step: "Counter.aa", iteration: 2 },
      { type: "CachePresenceTicket" },
    ]) {
      const [own, expected] = [ledger, base.ledger].map((each) =>
        each.events({ session: roster.account, ...filter }).map(({ hash }) => hash),
      );
      expect(own).toEqual(expected);
    }
    expect(summary(readLedger("l", aged.disk).ledger)).toEqual(summary(base.ledger));
  });

  it.each<[string, (workload: Workload) => unknown]>([
    ["a late event", (workload) => workload.write(bob, { session: first })],
    [
      "a second grant of an old token",
      (workload) =>
        workload.vote("GrantOperationLock", {
          operation: "backup",
          token: 2,
          holder: "bob",
          session: first,
          from: 2,
          lease: 9000,
        }),
    ],
    [
      "a fork",
      (workload) => {
        workload.write(alice, { session: "ab", previous: eventHash(base.events[0] ?? random(1)) });
        workload.run(16);
      },
    ],
    ["a removal", (workload) => workload.removeBob(74)],
    ["a removal that retracts archived events", (workload) => workload.removeBob(12)],
  ])("follows %s", (_, change) => {
    const workload = new Workload(base);
    change(workload);
    expect(follow(new Folder(aged), workload).size).toBe(workload.ledger.size);
  });

  it("does not depend on the order of arrival", () => {
    for (let seed = 0; seed < sized(1, 40); seed += 1) {
      const [folder, workload, chance] = [
        new Folder(),
        new Workload(base),
        new Chance(seed, "order"),
      ];
      if (seed % 2 === 1) workload.removeBob(seed + 30);
      const events = workload.events
        .map((bytes, at) => ({
          bytes,
          at: at + chance.draw() ** 12 * (seed % 4 === 3 ? -9000 : 600),
        }))
        .sort((a, b) => a.at - b.at);
      while (events.length > 0) folder.take(events.splice(0, 140).map(({ bytes }) => bytes));
      expect(summary(folder.open().ledger)).toEqual(summary(workload.ledger));
    }
  });

  it("keeps a manual compaction", async () => {
    const [workload, folder] = [new Workload(base), new Folder(aged)];
    workload.write(bob, { session: first, step: "More" });
    workload.vote("CommitSnapshot", snapshotOf(workload.ledger, 100));
    const { ledger, close } = folder.open();
    ledger.receive(workload.events, []);
    expect(ledger.compact()).toEqual(workload.ledger.compact());
    await Promise.resolve();
    close();
    expect(folder.contains("confidential 1.")).toBe(false);
    expect(follow(folder, workload).ends("bob")).toHaveLength(1);
  });

  it.each(["power", "error"] as const)(
    "loses nothing to a failure (%s) while it archives and encrypts",
    (kind) => {
      const events = base.events.slice(0, 260);
      const expected = summary(new Folder(young).take(events).open().ledger);
      for (let at = 0, isDone = false; !isDone; at += sized(7, 1)) {
        const folder = new Folder(young, at);
        const { ledger, rekey } = folder.open();
        ledger.receive(events, []);
        folder.disk.plan = { at: folder.disk.calls + at, kind };
        try {
          rekey(keysOf(all[0]));
          isDone = true;
        } catch (error) {
          if (!String(error).includes("nothing is lost")) throw error;
        }
        folder.disk.reboot();
        const again = folder.open(all[0]);
        expect(summary(again.ledger)).toEqual(expected);
        expect([again.report.lost, folder.errors, folder.contains("confidential")]).toEqual([
          0,
          [],
          false,
        ]);
      }
    },
  );

  it("refuses to open without its key, and can change or drop it", () => {
    const folder = new Folder(young);
    for (const key of all) folder.open(key).close();
    expect(() => openFolder(folder.disk, "l", { roster, device: "alice" })).toThrow("is encrypted");
    expect(() => readLedger("l", folder.disk, { ...keysOf(), all: all.slice(0, 1) })).toThrow(
      "key store lacks",
    );
    expect(readLedger("l", folder.disk, { ...keysOf(), all: all.slice(1) }).ledger.size).toBe(200);
    folder.open().close();
    expect(openFolder(folder.disk, "l", { roster, device: "alice" }).ledger.size).toBe(200);
  });

  it.each([
    ["checkpoint", 0],
    ["archive-1", 1],
  ])("repairs damage in %s", async (file, lost) => {
    const [folder, files] = [new Folder(), aged.disk.snapshot()];
    files.get(`l/${file}`)?.fill(7, 100, 110);
    folder.disk.restore(files);
    const opened = folder.open();
    summary(opened.ledger);
    await Promise.resolve();
    opened.close();
    const { ledger, report } = folder.open();
    expect([folder.errors.length, report.lost, report.problems.length]).toEqual([lost, lost, lost]);
    await sync(ledger, base.ledger);
    expect(summary(ledger)).toEqual(summary(base.ledger));
  });
});

describe("expiry", () => {
  const propose = (
    workload: Workload,
    events = chooseEventsToExpire(workload.ledger.history, 40, policy),
  ) =>
    workload.write(bob, {
      session: toHex(random(32)),
      type: EXPIRY_LIST,
      iteration: 40,
      payload: expiryListFor(events),
    });

  it("gets no vote for recent events, half a lock or unknown events", () => {
    const workload = new Workload(base);
    const { history } = workload.ledger;
    const old = chooseEventsToExpire(history, 40, policy);
    const verdicts = [
      old,
      chooseEventsToExpire(history, 41, policy),
      old.filter(({ type }) => type !== "GrantOperationLock"),
      old.map((event) => ({ ...event, previous: first })),
    ].map((events) => canExpire(history, propose(workload, events), 40, policy));
    expect(verdicts).toEqual([true, false, false, false]);
  });

  it("holds on stale and new replicas, even after a removal that disowns its votes", async () => {
    const [workload, folder] = [new Workload(base), new Folder(aged)];
    workload.vote("CommitSnapshot", expiryVote(propose(workload)));
    workload.removeBob(70);
    const ledger = follow(folder, workload);
    expect([39, 40].map((round) => folder.contains(`confidential ${round}.`))).toEqual([
      false,
      true,
    ]);
    expect(() => makeReceipt(ledger, first)).toThrow("retention");
    expect(ledger.append(workload.write(alice, { session: first }).bytes)).toMatchObject({
      reason: "Closed",
    });
    expect(ledger.state.counter("aa").value).toBe(70);
    for (const other of [new MemoryLedger(ledger.state.roster), new Folder(young).open().ledger]) {
      await sync(ledger, other);
      expect(summary(other)).toEqual(summary(ledger));
    }
  });
});
