/**
 * What one more event costs `replicateWith` as its document grows, beside plain `DocHandle`s that write and read the same
 * entries. The two take turns in one process. Each event is a change of its own, which is the worst case.
 */
import { setImmediate as turn } from "node:timers/promises";
import * as Automerge from "@automerge/automerge";
import { Repo } from "@automerge/automerge-repo";
import type { DocHandle } from "@automerge/automerge-repo";
import { replicateWith } from "../../hosts/automerge/index.ts";
import { MemoryLedger } from "../../runtime/index.ts";
import type { Work } from "./ledger-sides.ts";
import { makeWork, roster, verifyAhead } from "./ledger-work.ts";
import { median, row } from "./timing.ts";

type Events = Work["events"];
type Handle = DocHandle<Record<string, Uint8Array>>;

const SIZES = [1000, 10_000];
/** Each is a session of 100 events. */
const ROUNDS = 3;

export async function benchReplicateWith(print: (line: string) => void): Promise<void> {
  // Warms the process up.
  await compare(100, () => undefined);
  for (const size of SIZES) await compare(size, print);
}

async function compare(size: number, print: (line: string) => void): Promise<void> {
  const work = makeWork(size + 100 * ROUNDS);
  const saved = documentOf(work.slice(0, -ROUNDS).flatMap(({ events }) => events));
  const open = (): Handle => new Repo({}).import(saved);
  const [plainWriter, plainReader, writer, reader] = [open(), open(), open(), open()];
  const [source, target] = [new MemoryLedger(roster), new MemoryLedger(roster)];
  const replicators = [replicateWith(source, writer), replicateWith(target, reader)];
  const rounds = [];
  for (const session of work.slice(-ROUNDS)) {
    verifyAhead(session);
    const plain = await carry(session.events, plainWriter, plainReader, ({ hash, bytes }) =>
      plainWriter.change((root) => void (root[hash] = bytes)),
    );
    const ours = await carry(session.events, writer, reader, ({ bytes }) => source.append(bytes));
    rounds.push({ plain, ours });
  }
  for (const replicator of replicators) replicator.close();
  if (target.size !== work.length * 100) throw new Error("the reader lacks events");
  print(`CPU per event after ${size} events, without verifying its signature`);
  for (const role of ["writer", "reader"] as const) {
    const baseline = median(rounds.map(({ plain }) => plain[role]));
    print(row(`  ${role}: automerge-repo`, baseline, baseline));
    print(row(`  ${role}: replicateWith`, median(rounds.map(({ ours }) => ours[role])), baseline));
  }
}

/** Writes to the backend, because `change` would take minutes for as many changes. */
function documentOf(events: Events): Uint8Array {
  const backend = Automerge.getBackend(Automerge.init());
  for (const { hash, bytes } of events) {
    backend.put("_root", hash, bytes);
    backend.commit();
  }
  return backend.save();
}

/** Milliseconds of CPU time per event at each end. */
async function carry(
  events: Events,
  from: Handle,
  to: Handle,
  write: (event: Events[number]) => unknown,
) {
  let [writer, reader] = [0, 0];
  for (const event of events) {
    const heads = Automerge.getHeads(from.doc());
    writer += await cpuMs(() => write(event));
    const changes = Automerge.saveSince(from.doc(), heads);
    reader += await cpuMs(() => to.update((doc) => Automerge.loadIncremental(doc, changes)));
  }
  return { writer: writer / events.length, reader: reader / events.length };
}

/** Includes the work that `run` leaves to microtasks. */
async function cpuMs(run: () => unknown): Promise<number> {
  const start = process.cpuUsage();
  run();
  await turn();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1000;
}
