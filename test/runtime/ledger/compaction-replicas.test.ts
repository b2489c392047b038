/** A replica that has closed a session says what it had to those that cannot find out. */
import { expect, test } from "vitest";

import { snapshotOf } from "../../../runtime/ledger/snapshot.ts";
import type { SignedEvent } from "../../../runtime/event/envelope.ts";
import { encodeFrame, readFrame } from "../../../runtime/ledger/sync/sync-frames.ts";
import { MemoryLedger } from "../../../runtime/ledger/memory.ts";
import { replicate } from "../../../runtime/ledger/sync/replicator.ts";
import { type Channel, inProcessChannel } from "../../../runtime/ledger/sync/channel.ts";
import { ROSTER, snapshotVotes, stepEvent } from "../account/fixtures.ts";
import { mailbox, tapped } from "./sync/mesh.ts";
import { sessionOf, story } from "./compaction-fixtures.ts";

const { id } = sessionOf(1);
const whole = new MemoryLedger(ROSTER);
for (const { bytes } of [...story(1)]) whole.append(bytes);
const snapshot = snapshotVotes(whole);
const first = stepEvent("bob", { session: id, step: "Late", nonce: 9 });
const parents = [first.hash];
const followed = stepEvent("carol", { session: id, step: "Late", nonce: 9, parents });
/** Dated back, and followed: which of them are too many cannot be told from the events alone. */
const lates = [first, followed, stepEvent("carol", { session: id, step: "Late", nonce: 0 })];

function filled(events: readonly SignedEvent[]): MemoryLedger {
  const ledger = new MemoryLedger(ROSTER);
  for (const { bytes } of [...events]) ledger.append(bytes);
  return ledger;
}

/** Connects them until they fall silent; returns the kinds of the frames that each sent. */
function connect(
  left: MemoryLedger,
  right: MemoryLedger,
  through: (channel: Channel) => Channel = (channel) => channel,
) {
  const { deliver, settle } = mailbox();
  const kinds = { left: new Array<string>(), right: new Array<string>() };
  const [a, b] = inProcessChannel({ deliver });
  const replicators = [
    replicate(
      left,
      tapped(through(a), kinds.left, () => 1),
      "bob",
    ),
    replicate(
      right,
      tapped(b, kinds.right, () => 1),
      "alice",
    ),
  ];
  settle();
  for (const replicator of replicators) replicator.close();
  return kinds;
}

function closedReplica(): MemoryLedger {
  const ledger = filled([...story(1), ...snapshot]);
  ledger.compact();
  return ledger;
}

test("a replica that is stuck hears which events are covered, and closes the session too", () => {
  const alice = closedReplica();
  const bob = filled([...lates, ...story(1), ...snapshot]);
  expect(bob.compact()).toEqual([]);
  expect(connect(alice, bob).left).toContain("closed");
  expect(bob.compact()).toEqual([id]);
  expect(bob.closed(id)).toEqual(alice.closed(id));
  expect(bob.unclosed()).toEqual([]);
  expect(connect(alice, bob)).toEqual({ left: ["compare"], right: ["compare"] });
});

test("what comes before the snapshot is heard again after it", () => {
  const alice = closedReplica();
  const bob = filled([...lates, ...story(1)]);
  connect(alice, bob);
  expect(bob.quarantined()).toEqual([]);
  connect(alice, bob);
  expect(bob.compact()).toEqual([id]);
});

test("who joins after a compaction has the state of the others, and says the next snapshot as they do", () => {
  const alice = closedReplica();
  const bob = filled([...story(1), ...snapshot]);
  const carol = new MemoryLedger(ROSTER);
  connect(alice, carol);
  const next = story(2);
  for (const ledger of [alice, bob, carol]) for (const { bytes } of next) ledger.append(bytes);
  const said = [alice, bob, carol].map((ledger) => snapshotOf(ledger, 200));
  expect(said[1]).toEqual(said[0]);
  expect(said[2]).toEqual(said[0]);
  // Whoever has dropped the events, still has them, or never had them: there is nothing to send.
  for (const [left, right] of [
    [alice, bob],
    [bob, carol],
    [carol, alice],
  ] as const) {
    connect(left, right);
    expect(connect(left, right)).toEqual({ left: ["compare"], right: ["compare"] });
  }
});

test("a list that the account has not signed is refused, and the sender named", () => {
  const bob = filled([...lates, ...story(1), ...snapshot]);
  connect(closedReplica(), bob, (channel) => ({
    ...channel,
    send: (bytes) => {
      const reading = readFrame(bytes);
      const isList = reading.ok && reading.frame.kind === "closed";
      const leaves =
        isList && reading.frame.kind === "closed" ? reading.frame.leaves.slice(64) : bytes;
      channel.send(isList ? encodeFrame({ kind: "closed", session: id, leaves }) : bytes);
    },
  }));
  expect(bob.compact()).toEqual([]);
  const said = new Set(bob.quarantined().map(({ reason, detail }) => `${reason}: ${detail}`));
  expect([...said]).toEqual([`BadFrame: alice: the account has closed ${id} with other events`]);
});
