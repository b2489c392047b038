/** What a session stores for an iteration, late in a loop and early in it. The tests count bytes. */
import { describe, expect } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { polling } from "../../../contracts/office/generated/polling.protocol.ts";
import { tracking } from "../../../contracts/office/generated/tracking.protocol.ts";
import { sized } from "../../../seed.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { watched } from "../shop.ts";
import { officeOf } from "./office.ts";

usePostgres();

type Office = Awaited<ReturnType<typeof officeOf>>;

function machineOf({ cluster }: Office) {
  return (cluster.processes[0] ?? cluster.first).machine;
}

function bytesOf(parts: readonly (Uint8Array | undefined)[]): number {
  return parts.reduce((sum, part) => sum + (part?.length ?? 0), 0);
}

/** The size of these parts of the log of the session that was written last. */
async function logBytes(
  office: Office,
  ...parts: readonly ("events" | "secrets")[]
): Promise<number> {
  const { tables, writes } = machineOf(office);
  const { entries = [] } = (await tables?.read(writes.at(-1)?.id ?? "", 0)) ?? {};
  return bytesOf(entries.flatMap((entry) => parts.map((part) => entry[part])));
}

describe.each(ANY_STORE)("a stream on %s", (store, test) => {
  test("adds as much to its log for an answer after a restart in any segment, and keeps a bounded log", async () => {
    let turn = 0;
    const Note = (): number => (turn += 1);
    const office = await officeOf(store, tracking, {
      actions: { carrier: { Scan: ask }, shop: { Note } },
    });
    await office.service.start({ id: "s" });
    const answerUpTo = async (end: number): Promise<void> => {
      const turns = Array.from({ length: end - turn }, (_, at) => turn + at);
      const sent = turns.map((key) => office.service.answer("s", "Scan", 1, { key, turn: key }));
      const all = watched(Promise.all(sent));
      while (!all.error && (!all.isOver || turn < end)) await office.cluster.pass();
    };
    const measured: { added: number; stored: number }[] = [];
    for (let segment = 0; segment < sized(5, 20); segment += 1) {
      await answerUpTo(64 * segment + 20);
      await office.restart();
      await answerUpTo(turn + 1);
      const added = machineOf(office).writes.flatMap(({ events, secrets }) => [events, secrets]);
      measured.push({ added: bytesOf(added), stored: await logBytes(office, "events", "secrets") });
    }
    const [first, , third] = measured;
    for (const { added, stored } of measured) {
      expect(added).toBeLessThan(1.5 * (first?.added ?? 0));
      expect(stored).toBeLessThan(1.5 * (third?.stored ?? 0));
    }
    expect(office.cluster.errors).toEqual([]);
  });
});

describe.each(ANY_STORE)("a loop with a wait on %s", (store, test) => {
  test("does not keep every earlier version of its role's record, and keeps its times", async () => {
    const [HOUR, LAST] = [3600, 99];
    const hours: number[] = [];
    const decide = ({ turn }: { turn: number }): string => {
      hours[turn] ??= Math.round(office.cluster.time.epoch() / HOUR);
      return turn < LAST ? "Pending" : "Arrived";
    };
    const office = await officeOf(store, polling, {
      actions: { carrier: { "Pending | Arrived": decide } },
    });
    await office.service.start({ id: "s" });
    await office.cluster.pass((LAST + 0.5) * HOUR);
    // All versions together have 400 kB.
    expect(await logBytes(office, "secrets")).toBeLessThan(200_000);
    await office.restart();
    await office.cluster.pass(HOUR);
    expect(hours).toEqual(Array.from({ length: LAST + 1 }, (_, turn) => turn + 1));
    expect([office.cluster.outcomes, office.cluster.errors]).toEqual([["completed"], []]);
    expect(await logBytes(office, "secrets")).toBe(0);
  });
});
