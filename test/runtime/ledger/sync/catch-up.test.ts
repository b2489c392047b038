import { setImmediate as tick } from "node:timers/promises";
import { expect, it } from "vitest";
import { type Channel, inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import { readFrame } from "../../../../runtime/ledger/sync/sync-frames.ts";
import { replicate } from "../../../../runtime/ledger/sync/replicator.ts";
import { virtualClock } from "../../../../runtime/time/virtual-clock.ts";
import { emptyLedger, eventOf } from "../fixtures.ts";

const history = Array.from(
  { length: 400 },
  (_, nonce) => eventOf({ nonce, iteration: nonce }).bytes,
);

/** Returns how many events each device has sent once carol has compared twice. */
async function join(silent?: string): Promise<Readonly<Record<string, number>>> {
  const sent: Record<string, number> = {};
  const counted = (id: string, channel: Channel): Channel => ({
    ...channel,
    send: (bytes) => {
      const reading = readFrame(bytes);
      if (reading.ok && reading.frame.kind === "events") {
        if (id === silent) return;
        sent[id] = (sent[id] ?? 0) + reading.frame.events.length;
      }
      channel.send(bytes);
    },
  });
  const carol = emptyLedger();
  const replicators = ["alice", "bob"].map((id) => {
    const [ledger, [near, far]] = [emptyLedger(), inProcessChannel()];
    ledger.receive(history, []);
    replicate(ledger, counted(id, far), "carol");
    return replicate(carol, counted("carol", near), id, {
      every: { time: virtualClock(), epochs: 10 },
    });
  });
  for (let at = 0; at < 200; at += 1) {
    if (at === 100) for (const each of replicators) each.reconcile();
    await tick();
  }
  expect(carol.size).toBe(history.length);
  return sent;
}

it("gives a new device each event once, and it uploads none", async () => {
  expect(await join()).toEqual({ alice: 400 });
});

it("asks another peer when the first withholds the events", async () => {
  expect(await join("alice")).toEqual({ bob: 400 });
});
