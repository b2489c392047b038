/** 10,000 accidents to stored files, to documents on their way, and to events. */

import { describe, expect, test } from "vitest";

import type { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { readFrame } from "../../../runtime/ledger/sync/sync-frames.ts";
import { replicate } from "../../../runtime/ledger/sync/replicator.ts";
import { type Channel, inProcessChannel } from "../../../runtime/ledger/sync/channel.ts";
import { seedOfRun } from "../../seed.ts";
import { emptyLedger, reasonsOf } from "./fixtures.ts";
import { mailbox } from "./sync/mesh.ts";
import { type Draw, corruptFiles, corrupted, draws } from "./store/corruption.ts";
import { hashesOf, heldBy, openAlice, someEvents } from "./store/fixtures.ts";
import { SimulatedDisk } from "../../../runtime/simulator/world/disk.ts";

const seed = seedOfRun();
const COUNTS = { files: 500, frames: 4_000, events: 5_500 };
const EVENTS = someEvents(6);
const HASHES = hashesOf(EVENTS);
/** A ledger lists so many refusals; a victim is replaced before it forgets the first. */
const CASES_A_VICTIM = 50;

/** Runs a case for each number; a failure says which number, and what was done. */
function fuzz(kind: keyof typeof COUNTS, run: (draw: Draw, at: number, say: Say) => void): void {
  for (let at = 0; at < COUNTS[kind]; at += 1) {
    let story = "";
    try {
      run(draws(seed + at * 5 + Object.keys(COUNTS).indexOf(kind)), at, (what) => (story = what));
    } catch (error) {
      const what = error instanceof Error ? error.message : String(error);
      throw new Error(`${kind}, case ${at} (${story}): ${what}`, { cause: error });
    }
  }
}

type Say = (story: string) => void;

function full(): MemoryLedger {
  const ledger = emptyLedger();
  for (const { bytes } of EVENTS) ledger.append(bytes);
  return ledger;
}

const ALICE = full();

function pick<T>(items: readonly T[], draw: Draw): T {
  const item = items[draw.below(items.length)];
  if (item === undefined) throw new Error("nothing to pick");
  return item;
}

/** Replicates over a perfect channel, until both fall silent. */
function heal(left: MemoryLedger, right: MemoryLedger): void {
  const { deliver, settle } = mailbox();
  const [a, b] = inProcessChannel({ deliver });
  const ends = [replicate(left, a, "bob"), replicate(right, b, "alice")];
  settle();
  for (const end of ends) end.reconcile();
  settle();
  for (const end of ends) end.close();
}

describe("accidents", () => {
  test("are 10,000", () => {
    expect(Object.values(COUNTS).reduce((sum, count) => sum + count, 0)).toBe(10_000);
  });

  test("to stored files lose no event, and are reported once", () => {
    const files = new SimulatedDisk();
    const open = openAlice(files);
    for (const { bytes } of EVENTS) open.ledger.append(bytes);
    open.close();
    const whole = files.snapshot();
    fuzz("files", (draw, at, say) => {
      const damaged = new Map(whole);
      say(corruptFiles(damaged, draw));
      files.restore(damaged);
      const back = openAlice(files);
      expect(heldBy(back.ledger)).toEqual(HASHES);
      expect(back.report.problems.length).toBeGreaterThan(0);
      expect(back.report.lost).toBe(0);
      if (at % 4 !== 0) return;
      back.close();
      const again = openAlice(files);
      expect(again.report.problems.filter(({ fault }) => fault !== "Stray")).toEqual([]);
      expect([again.report.events, again.report.recovered]).toEqual([EVENTS.length, 0]);
    });
  });

  test("to frames lose no event, and heal", () => {
    let [bob, frames] = [emptyLedger(), 0];
    const { deliver, settle } = mailbox();
    /** Passes on frames, one in three of them damaged. */
    const noisy = (channel: Channel, draw: Draw): Channel => ({
      ...channel,
      send: (bytes) => {
        frames += 1;
        const bad = draw.below(3) === 0;
        const sent = bad ? corrupted(bytes, draw) : bytes;
        const before = reasonsOf(bob).length;
        channel.send(sent);
        settle();
        const unreadable = !readFrame(sent).ok;
        if (unreadable) expect(reasonsOf(bob).length).toBeGreaterThan(before);
      },
    });
    fuzz("frames", (draw, at) => {
      if (at % CASES_A_VICTIM === 0) {
        heal(ALICE, bob);
        expect(heldBy(bob)).toEqual(HASHES);
        bob = emptyLedger();
      }
      const held = heldBy(bob);
      const [a, b] = inProcessChannel({ deliver });
      // Bob first, so that he hears what Alice begins with.
      const ends = [replicate(bob, b, "alice"), replicate(ALICE, noisy(a, draw), "bob")];
      settle();
      for (const end of ends) end.close();
      expect(held.filter((hash) => !heldBy(bob).includes(hash))).toEqual([]);
    });
    expect(frames).toBeGreaterThan(COUNTS.frames);
    expect(heldBy(ALICE)).toEqual(HASHES);
  });

  test("to events are refused and listed", () => {
    let bob = full();
    fuzz("events", (draw, at, say) => {
      if (at % CASES_A_VICTIM === 0) bob = full();
      const before = reasonsOf(bob).length;
      const bytes = corrupted(pick(EVENTS, draw).bytes, draw);
      say(Buffer.from(bytes).toString("hex"));
      expect(bob.append(bytes).status).toBe("quarantined");
      expect(reasonsOf(bob).length).toBe(before + 1);
      expect(bob.size).toBe(EVENTS.length);
    });
  });
});
