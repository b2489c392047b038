/** A device's store defers the sync of its peers' session events. */
import { expect, test } from "vitest";
import { noteType } from "../../../../runtime/ledger/notes.ts";
import { openFolder } from "../../../../runtime/ledger/store/open.ts";
import type { OpenFolder } from "../../../../runtime/ledger/store/open.ts";
import { text } from "../../../../runtime/schema.ts";
import { SimulatedDisk } from "../../../../runtime/simulator/world/disk.ts";
import { virtualClock } from "../../../../runtime/index.ts";
import { FOLDER, drawing } from "./fixtures.ts";
import { Workload, alice, bob, policy, random, roster } from "./workload.ts";

const SHORT = new Workload().run(1);
const KEYS = { current: undefined, all: [], random };

function open(disk: SimulatedDisk, defersSync = true): OpenFolder {
  const maintenance = {
    keys: () => KEYS,
    beforeWriting: () => undefined,
    policy: () => policy,
    onError: () => undefined,
    defersSync,
  };
  return openFolder(disk, FOLDER, { roster, device: "alice" }, maintenance);
}

/** Alice's store with an open session. By default, a power cut loses all that is not synced. */
function begin(disk = new SimulatedDisk(), defersSync = true, history = SHORT) {
  const source = new Workload(history);
  const session = source.sessions.at(-1) ?? "";
  const store = open(disk, defersSync);
  store.ledger.receive(source.events, []);
  const receive = (): string => {
    const event = source.write(bob, { session, iteration: source.events.length });
    store.ledger.receive([event.bytes], []);
    return event.hash;
  };
  const write = (): string => {
    const event = source.write(alice, { session, iteration: source.events.length });
    store.ledger.append(event.bytes);
    return event.hash;
  };
  /** Cuts the power, and returns those of the events that are still there. */
  const surviving = (...hashes: readonly string[]): readonly string[] => {
    disk.reboot();
    const { ledger, report } = open(disk);
    expect(report).toMatchObject({ lost: 0, recovered: 0 });
    expect(report.problems.filter(({ fault }) => fault !== "Torn")).toEqual([]);
    return hashes.filter((hash) => ledger.get(hash) !== undefined);
  };
  return { disk, source, store, receive, write, surviving };
}

/** Unlike a planned error, this one is followed by no other fault. */
function failNextSync(disk: SimulatedDisk): void {
  const sync = disk.sync.bind(disk);
  disk.sync = (path) => {
    disk.sync = sync;
    disk.plan = { at: disk.calls, kind: "error" };
    try {
      sync(path);
    } finally {
      disk.plan = undefined;
    }
  };
}

type Begun = ReturnType<typeof begin>;

test("a peer's session event is not synced on arrival", () => {
  const { receive, surviving } = begin();
  expect(surviving(receive())).toEqual([]);
});

test("it is synced on arrival unless the store is asked to defer", () => {
  const { store, receive, surviving } = begin(new SimulatedDisk(), false);
  expect(store.ledger.syncDeferred).toBeUndefined();
  expect(surviving(receive())).toHaveLength(1);
});

test.each<[string, (begun: Begun) => unknown]>([
  ["sync", ({ store }) => store.ledger.syncDeferred?.()],
  ["an own event", ({ write }) => write()],
  [
    "a peer's account event",
    ({ source, store }) => {
      const from = source.events.length;
      source.vote("BumpSessionEpoch", { to: 1 });
      store.ledger.receive(source.events.slice(from + 1), []);
    },
  ],
  [
    "a peer's note",
    ({ source, store }) => {
      const author = { ledger: source.ledger, device: bob, time: virtualClock() };
      store.ledger.receive([noteType("test", "Noted", text()).write(author, "").bytes], []);
    },
  ],
  ["flush", ({ store }) => store.flush()],
  ["close", ({ store }) => store.close()],
])("%s makes the deferred events durable", (_, act) => {
  const begun = begin();
  const hashes = [begun.receive(), begun.receive()];
  act(begun);
  expect(begun.surviving(...hashes)).toEqual(hashes);
});

test("a checkpoint never refers to an event that a power cut takes back", () => {
  // Long enough for the checkpoint to begin with an archive segment.
  const history = new Workload().run(9);
  for (let at = 0, isCut = true; isCut; at += 1) {
    const { disk, store, receive, surviving } = begin(new SimulatedDisk(), true, history);
    const hash = receive();
    const before = new Set(disk.list(FOLDER));
    disk.plan = { at: disk.calls + at, kind: "power" };
    try {
      store.rekey(KEYS);
    } catch {
      expect(disk.hasPower).toBe(false);
    }
    isCut = !disk.hasPower;
    const hasNewFile = [...disk.snapshot().keys()].some(
      (path) => !before.has(path.slice(FOLDER.length + 1)) && !path.includes("events-"),
    );
    if (hasNewFile) expect(surviving(hash)).toEqual([hash]);
  }
});

test("opening syncs the events that a killed process has left", () => {
  const { disk, receive, surviving } = begin();
  const hash = receive();
  // The killed process holds the lock no longer, but the disk has kept its power.
  disk.lock = () => () => undefined;
  expect(open(disk).ledger.get(hash)).toBeDefined();
  expect(surviving(hash)).toEqual([hash]);
});

test("a full disk refuses a new event, and keeps the deferred ones", () => {
  const { disk, store, source, receive, surviving } = begin();
  const hash = receive();
  disk.isFull = true;
  expect(receive).toThrow(/could not be stored/);
  expect(store.ledger.size).toBe(source.ledger.size - 1);
  store.ledger.syncDeferred?.();
  expect(surviving(hash)).toEqual([hash]);
});

test("a failed sync is not trusted again: the events are written to a new file", () => {
  const { disk, store, receive, surviving } = begin();
  const hash = receive();
  failNextSync(disk);
  store.ledger.syncDeferred?.();
  expect(surviving(hash)).toEqual([hash]);
});

/** A sync has failed, and the disk was too full for a new log. */
function afterFailedSync() {
  const begun = begin();
  const { disk, store } = begun;
  const hash = begun.receive();
  failNextSync(disk);
  disk.isFull = true;
  expect(store.ledger.syncDeferred).toThrow(expect.objectContaining({ code: "Storage" }));
  disk.isFull = false;
  return { ...begun, hash };
}

test("a later sync writes the events of a failed one again", () => {
  const { store, hash, surviving } = afterFailedSync();
  store.ledger.syncDeferred?.();
  expect(surviving(hash)).toEqual([hash]);
});

test("so does the next opening, although it can still read them from the old file", () => {
  const { disk, hash } = afterFailedSync();
  disk.lock = () => () => undefined;
  open(disk);
  disk.reboot();
  const { ledger, report } = open(disk);
  expect([ledger.get(hash)?.hash, report.lost]).toEqual([hash, 0]);
});

test.each(["power", "error"] as const)(
  "a loss at any operation keeps all that was synced: %s",
  (kind) => {
    for (let at = 0; at < 30; at += 1)
      for (let run = 0; run < 2; run += 1) {
        const { disk, store, receive, write, surviving } = begin(
          new SimulatedDisk(drawing(at * 3 + run)),
        );
        const admitted: string[] = [];
        let durable = 0;
        const steps = {
          r: () => admitted.push(receive()),
          w: () => (durable = admitted.push(write())),
          s: () => (store.ledger.syncDeferred?.(), (durable = admitted.length)),
          f: () => (store.flush(), (durable = admitted.length)),
        };
        disk.plan = { at: disk.calls + at, kind };
        for (const step of [
          "r",
          "r",
          "w",
          "r",
          "s",
          "r",
          "r",
          "s",
          "s",
          "r",
          "f",
          "r",
          "w",
        ] as const)
          try {
            steps[step]();
          } catch (error) {
            expect(error).toMatchObject({ code: "Storage" });
          }
        const kept = admitted.slice(0, durable);
        expect(surviving(...kept), `operation ${at}, run ${run}`).toEqual(kept);
      }
  },
);
