import { setImmediate as nextTurn } from "node:timers/promises";
import { describe, expect, test } from "vitest";

import { sha256, toHex } from "../../../../runtime/crypto/hash.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { MemoryLedger } from "../../../../runtime/ledger/memory.ts";
import { inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import {
  MAX_FRAME_BYTES,
  packHashes,
  readFrame,
} from "../../../../runtime/ledger/sync/sync-frames.ts";
import { replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { virtualClock } from "../../../../runtime/time/virtual-clock.ts";
import {
  SESSION,
  bodyOf,
  emptyLedger,
  eventOf,
  failure,
  historyOf,
  reasonsOf,
} from "../fixtures.ts";
import { ROSTER as GROUP, withFrank, stepEvent } from "../../account/fixtures.ts";
import { NAMES, mailbox, mesh, tapped } from "./mesh.ts";

/** Each author writes on its own replica. */
function write(ledgers: readonly MemoryLedger[], choices: readonly number[]): void {
  for (const event of historyOf(choices)) {
    ledgers[NAMES.indexOf(event.author) % ledgers.length]?.append(event.bytes);
  }
}

function views(ledgers: readonly MemoryLedger[]): readonly string[] {
  return ledgers.map((ledger) => toHex(ledger.shared().digest()));
}

function expectEqualAndFull(ledgers: readonly MemoryLedger[], events: number): void {
  expect(new Set(views(ledgers)).size).toBe(1);
  for (const ledger of ledgers) {
    expect(ledger.size).toBe(events);
    expect(ledger.quarantined()).toEqual([]);
  }
}

/** Deterministic loss, so that a failure can be repeated. */
function losing(share: number): () => boolean {
  let draws = 0;
  return () => {
    draws += 1;
    return (sha256(Uint8Array.of(draws & 255, draws >> 8))[0] ?? 0) >= share * 256;
  };
}

const CHOICES = Array.from({ length: 12 }, (_, at) => at * 997 + 5);

describe("replication", () => {
  test.each([2, 3, 5])("%i replicas converge", (count) => {
    const { ledgers, settle } = mesh(count);
    write(ledgers, CHOICES);
    settle();
    expectEqualAndFull(ledgers, CHOICES.length);
  });

  test("replicas that differ when they connect converge, without anybody writing", () => {
    const { deliver, settle } = mailbox();
    const ledgers = [emptyLedger(), emptyLedger()];
    write(ledgers, CHOICES);
    const [alice, bob] = ledgers;
    if (!alice || !bob) throw new Error("no ledgers");
    const [a, b] = inProcessChannel({ deliver });
    replicate(alice, a, "bob");
    replicate(bob, b, "alice");
    settle();
    expectEqualAndFull(ledgers, CHOICES.length);
  });

  test("a full mesh sends each event to each peer once and compares nothing", () => {
    const { ledgers, kinds, settle } = mesh(5);
    write(ledgers, CHOICES.slice(0, 1));
    settle();
    kinds.splice(0);
    const events = [1, 2, 3].map((nonce) => eventOf({ nonce }));
    for (const { bytes } of events) ledgers[0]?.append(bytes);
    settle();
    expect(kinds).toEqual(Array.from({ length: events.length * 4 }, () => "events"));
    expectEqualAndFull(ledgers, 4);
  });

  test("a line passes events on", () => {
    const { ledgers, kinds, settle } = mesh(5, { linked: (left, right) => right - left === 1 });
    write(ledgers, CHOICES);
    settle();
    expectEqualAndFull(ledgers, CHOICES.length);
    expect(kinds.filter((kind) => kind === "events").length).toBeLessThanOrEqual(
      4 * CHOICES.length,
    );
  });

  test("a ring in which everything is passed on falls silent", () => {
    const linked = (left: number, right: number): boolean =>
      right - left === 1 || right - left === 4;
    const { ledgers, kinds, settle, reconcile } = mesh(5, { linked });
    write(ledgers, CHOICES);
    settle();
    expectEqualAndFull(ledgers, CHOICES.length);
    kinds.splice(0);
    reconcile();
    expect(new Set(kinds)).toEqual(new Set(["compare"]));
  });

  test("replicas that get no gossip at all converge when they reconcile", () => {
    let isOn = false;
    const { ledgers, settle, reconcile } = mesh(3, { passes: () => isOn });
    write(ledgers, CHOICES);
    settle();
    isOn = true;
    expect(new Set(views(ledgers)).size).toBe(3);
    reconcile();
    expectEqualAndFull(ledgers, CHOICES.length);
  });

  test("a channel that loses a third of everything converges within a few reconciliations", () => {
    const { ledgers, settle, reconcile } = mesh(3, { passes: losing(0.33) });
    write(ledgers, CHOICES);
    settle();
    let rounds = 0;
    for (; new Set(views(ledgers)).size > 1 && rounds < 20; rounds += 1) reconcile();
    expectEqualAndFull(ledgers, CHOICES.length);
    expect(rounds).toBeLessThan(20);
  });

  test("whichever message is lost or doubled, the next comparison repairs it, and then all is quiet", () => {
    const events = Array.from({ length: 140 }, (_, nonce) => eventOf({ nonce }));
    for (const copies of [0, 2]) {
      for (let spoilt = 1, isLast = false; !isLast; spoilt += 1) {
        let [count, isOn] = [0, false];
        const { ledgers, kinds, reconcile } = mesh(2, {
          copies: () => (isOn && (count += 1) === spoilt ? copies : Number(isOn)),
        });
        for (const [at, { bytes }] of events.entries()) ledgers[at % 2]?.append(bytes);
        isOn = true;
        reconcile();
        isLast = count < spoilt;
        reconcile();
        expectEqualAndFull(ledgers, events.length);
        kinds.splice(0);
        reconcile();
        expect(kinds).toEqual(["compare", "compare"]);
      }
    }
  });

  test("to find one event in 10,000 takes kilobytes", () => {
    let isOn = false;
    const { ledgers, bytes, reconcile } = mesh(2, { passes: () => isOn });
    const [alice, bob] = ledgers;
    const events = Array.from({ length: 10_000 }, (_, at) => eventOf({ nonce: at }));
    for (const event of events) alice?.append(event.bytes);
    for (const event of events.slice(1)) bob?.append(event.bytes);
    isOn = true;
    reconcile();
    expectEqualAndFull(ledgers, 10_000);
    expect(bytes()).toBeLessThan(12_000);
    console.info(`one event of 10,000 was found with ${bytes()} bytes`);
  });

  test("what a comparison brings reaches those behind without another one", () => {
    const { deliver, settle } = mailbox();
    const [alice, bob, carol] = [emptyLedger(), emptyLedger(), emptyLedger()];
    const link = (left: MemoryLedger, to: string, right: MemoryLedger, from: string): void => {
      const [a, b] = inProcessChannel({ deliver });
      replicate(left, a, to);
      replicate(right, b, from);
      settle();
    };
    alice.append(eventOf().bytes);
    link(bob, "carol", carol, "bob");
    link(alice, "bob", bob, "alice");
    expectEqualAndFull([alice, bob, carol], 1);
  });

  test("replicas that differ in 3,000 sessions each handle one frame of at most 128 events in a turn", async () => {
    const [alice, bob] = [emptyLedger(), emptyLedger()];
    const events = Array.from({ length: 3000 }, (_, at) =>
      eventOf({
        session: at.toString(16).padStart(64, "0"),
        author: at % 2 === 0 ? "alice" : "bob",
      }),
    );
    for (const { author, bytes } of events) (author === "alice" ? alice : bob).append(bytes);
    const [a, b] = inProcessChannel();
    let frames = 0;
    for (const end of [a, b]) end.onMessage(() => (frames += 1));
    replicate(alice, a, "bob");
    replicate(bob, b, "alice");
    // Timers run between two turns of the event loop, so the work of one turn is what delays them.
    while (alice.size + bob.size < 6000) {
      const before = { frames, events: alice.size + bob.size };
      await nextTurn();
      expect(frames - before.frames).toBeOneOf([1, 2]);
      expect(alice.size + bob.size - before.events).toBeLessThanOrEqual(2 * 128);
    }
    expectEqualAndFull([alice, bob], 3000);
  });

  test("an event that came before its author was known arrives, whatever flood came between", () => {
    const [alice, bob] = [new MemoryLedger(GROUP), new MemoryLedger(GROUP)];
    const early = stepEvent("frank");
    for (const { bytes } of [...withFrank.votes, early]) alice.append(bytes);
    for (const { bytes } of [early]) bob.append(bytes);
    const body = { ...bodyOf({ account: GROUP.account }), signature: new Uint8Array(64) };
    for (let at = 0; at < 5000; at += 1) bob.append(encode({ ...body, author: `stranger-${at}` }));
    const { deliver, settle } = mailbox();
    const [a, b] = inProcessChannel({ deliver });
    const ends = [replicate(alice, a, "bob"), replicate(bob, b, "alice")];
    settle();
    for (const end of ends) end.reconcile();
    settle();
    expect(bob.get(early.hash)).toEqual(early);
  });

  test("reconciles by itself every so many epochs, until closed", () => {
    const { deliver, settle } = mailbox();
    const time = virtualClock();
    const [alice, bob] = [emptyLedger(), emptyLedger()];
    const [a, b] = inProcessChannel({ deliver });
    const quiet = tapped(a, [], () => Number(time.epoch() > 9));
    const replicator = replicate(alice, quiet, "bob", { every: { time, epochs: 10 } });
    replicate(bob, b, "alice");
    alice.append(eventOf().bytes);
    const counts = [9, 1].map((epochs) => {
      time.advance(epochs);
      settle();
      return bob.events({ session: SESSION }).length;
    });
    expect(counts).toEqual([0, 1]);
    replicator.close();
    expect(time.next()).toBeUndefined();
    alice.append(eventOf({ nonce: 1 }).bytes);
    settle();
    expect(bob.events({ session: SESSION })).toHaveLength(1);
  });

  test("delivers over the default scheduler too", async () => {
    const [alice, bob] = [emptyLedger(), emptyLedger()];
    const [a, b] = inProcessChannel();
    replicate(alice, a, "bob");
    replicate(bob, b, "alice");
    const arrived = new Promise((resolve) => bob.subscribe(resolve));
    const event = eventOf();
    alice.append(event.bytes);
    expect(bob.get(event.hash)).toBeUndefined();
    await expect(arrived).resolves.toEqual(event);
  });

  test("a name that is no device id and an empty interval are refused", () => {
    const alice = emptyLedger();
    const [channel] = inProcessChannel();
    const every = { time: virtualClock(), epochs: 0 };
    expect(failure(() => replicate(alice, channel, "Bob!")).code).toBe("InvalidInput");
    expect(failure(() => replicate(alice, channel, "bob", { every })).code).toBe("InvalidInput");
  });
});

describe("hostile peers", () => {
  /** Bob, and an end of a channel to him that Mallory holds. */
  function victim() {
    const { deliver, settle } = mailbox();
    const bob = emptyLedger();
    const [theirs, own] = inProcessChannel({ deliver });
    const received: string[] = [];
    theirs.onMessage((bytes) => {
      const reading = readFrame(bytes);
      received.push(reading.ok ? reading.frame.kind : "unreadable");
    });
    replicate(bob, own, "alice");
    settle();
    received.splice(0);
    const say = (frame: unknown): void => {
      theirs.send(frame instanceof Uint8Array ? frame : encode(frame));
      settle();
    };
    return { bob, say, received };
  }

  const digest = new Uint8Array(32);
  test.each([
    ["a null", null],
    ["nothing", new Uint8Array()],
    ["noise", Uint8Array.of(0x9f, 1, 2, 3)],
    ["a number", 7],
    ["an unknown kind", { kind: "exploit" }],
    ["a kind that is __proto__", { kind: "__proto__" }],
    ["a frame without its fields", { kind: "want" }],
    ["a session that is no id", { kind: "unclosed", sessions: ["../etc"] }],
    ["unexpected field", { kind: "want", hashes: digest, extra: 1 }],
    ["too long a list", { kind: "closed", session: SESSION, hashes: new Uint8Array(32 * 10_001) }],
    ["half a hash", { kind: "want", hashes: new Uint8Array(31) }],
    ["a prefix that is none", { kind: "compare", parts: [{ prefix: "A", digest }] }],
    [
      "too many parts",
      { kind: "compare", parts: Array.from({ length: 65 }, () => ({ prefix: "", digest })) },
    ],
    ["too many names", events(Array.from({ length: 129 }, () => "a"))],
    ["a name that is none", events(["A B"])],
    ["a frame too long", new Uint8Array(MAX_FRAME_BYTES + 1)],
  ])("%s is listed and dropped", (_, frame) => {
    const { bob, say, received } = victim();
    say(frame);
    expect(reasonsOf(bob)).toEqual(["BadFrame"]);
    expect([bob.sessions(), received]).toEqual([[], []]);
  });

  function events(sentTo: readonly string[]): unknown {
    return { kind: "events", events: [], sentTo };
  }

  test("garbage among events is listed, and the rest counts", () => {
    const { bob, say } = victim();
    const event = eventOf();
    say({ kind: "events", events: [Uint8Array.of(0xf6), event.bytes], sentTo: [] });
    expect(reasonsOf(bob)).toEqual(["Malformed"]);
    expect(bob.get(event.hash)).toEqual(event);
  });

  test("an event that is asked for many times in one frame is sent once", () => {
    const { bob, say, received } = victim();
    const { bytes, hash } = eventOf({ payload: "x".repeat(60_000) });
    bob.append(bytes);
    say({ kind: "want", hashes: packHashes(Array.from({ length: 500 }, () => hash)) });
    // Once when it was written, and once more.
    expect(received).toEqual(["events", "events"]);
  });

  test("to ask for what is not there, or to speak of what does not exist, costs little", () => {
    const { say, received } = victim();
    const nothing = sha256(new Uint8Array());
    say({ kind: "want", hashes: nothing });
    say({ kind: "unclosed", sessions: [SESSION] });
    expect(received).toEqual([]);
    // He asks for it once, until the sets are compared again.
    for (let times = 0; times < 3; times += 1) {
      say({ kind: "have", parts: [{ prefix: "", hashes: nothing }], isAnswer: true });
    }
    expect(received).toEqual(["want"]);
  });
});
