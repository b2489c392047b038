/** An event that came too late for its session counts for nothing, and still says what its author wrote before it. */
import fc from "fast-check";
import { expect, test } from "vitest";

import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { openFolder } from "../../../runtime/ledger/store/open.ts";
import { SimulatedDisk } from "../../../runtime/simulator/world/disk.ts";
import { seedOfRun } from "../../seed.ts";
import { ROSTER, removalOf, snapshotVotes, stepEvent } from "../account/fixtures.ts";
import { sessionOf, story } from "./compaction-fixtures.ts";

const seed = seedOfRun();
const [over, open] = [sessionOf(1).id, sessionOf(2).id];

/** Dave writes, then in a session that is over, then again. */
const before = stepEvent("dave", { session: open, step: "Before" });
const late = stepEvent("dave", { session: over, step: "Late", previous: before.hash });
const last = stepEvent("dave", { session: open, step: "Last", nonce: 1, previous: late.hash });

const whole = new MemoryLedger(ROSTER);
for (const { bytes } of [...story(1)]) whole.append(bytes);
const closing = snapshotVotes(whole);
const all = [...story(1), before, late, last, ...closing, ...removalOf("dave", last)];

/** Which of Dave's events count. */
function counted(ledger: MemoryLedger): readonly string[] {
  const events = [before, late, last].filter(({ hash }) => ledger.get(hash) !== undefined);
  return events.map(({ step }) => step);
}

test("what a removed device wrote before it counts, in whatever order all that came", () => {
  fc.assert(
    fc.property(fc.shuffledSubarray(all, { minLength: all.length }), fc.nat(), (events, at) => {
      const ledger = new MemoryLedger(ROSTER);
      for (const [index, { bytes }] of events.entries()) {
        ledger.append(bytes);
        if (index >= at % events.length) ledger.compact();
      }
      expect(counted(ledger)).toEqual(["Before", "Last"]);
      expect(ledger.events({ session: over }).map(({ author }) => author)).not.toContain("dave");
    }),
    { seed, numRuns: 200 },
  );
});

test("it is there after restarts, and for replicas that were made later", () => {
  const files = new SimulatedDisk();
  const opened = () => openFolder(files, "/account", { roster: ROSTER, device: "alice" });
  const first = opened();
  const append = (events: readonly SignedEvent[]): void => {
    for (const { bytes } of events) first.ledger.append(bytes);
  };
  append([...story(1), ...closing]);
  first.compact();
  append([before, late, last, ...removalOf("dave", last)]);
  first.close();
  for (let times = 0; times < 3; times += 1) {
    const { ledger, close } = opened();
    expect(counted(ledger)).toEqual(["Before", "Last"]);
    const other = new MemoryLedger(ROSTER);
    for (const hash of ledger.shared().below("")) {
      other.append(ledger.find(hash)?.bytes ?? new Uint8Array());
    }
    const had = ledger.closed(over);
    expect(had && other.learnClosed(had)).toBe(true);
    expect(counted(other)).toEqual(["Before", "Last"]);
    close();
  }
});
