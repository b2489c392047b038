/** A journal's compaction, with a crash at each of its writes. */
import { expect, it } from "vitest";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { drive } from "../../../runtime/task.ts";

const text = "x".repeat(900);

/** Runs four rounds that each replace the one before. Returns the last round that was durable. */
async function rounds(pages: Map<string, Uint8Array>, allowed: number) {
  let writes = allowed;
  const write = (change: () => unknown) => {
    if ((writes -= 1) < 0) throw new Error("crash");
    change();
  };
  const journal = new Journal(
    {
      load: (name) => pages.get(name),
      save: (name, page) => write(() => pages.set(name, page)),
      erase: (name) => write(() => pages.delete(name)),
    },
    "role",
    true,
  );
  let durable = -1;
  try {
    await drive(journal.recover());
    journal.record("inputs", text);
    for (let round = 0; round < 4; round += 1) {
      for (let at = 0; at < 40; at += 1) journal.record(`step ${round} ${at}`, text);
      journal.record("round", String(round));
      await drive(journal.flush());
      durable = round;
      await drive(
        journal.compact((key) => !key.startsWith("step") || key.startsWith(`step ${round} 1`)),
      );
    }
  } catch (error) {
    if (String(error) !== "Error: crash") throw error;
  }
  return { durable, hasCrashed: writes < 0 };
}

function open(pages: Map<string, Uint8Array>) {
  const store = {
    load: (name: string) => pages.get(name),
    save: () => undefined,
    erase: (name: string) => void pages.delete(name),
  };
  return new Journal(store, "role");
}

it("loses no needed entry, and leaves no page that erasing misses", async () => {
  for (let writes = 0, hasCrashed = true; hasCrashed; writes += 1) {
    const pages = new Map<string, Uint8Array>();
    const run = await rounds(pages, writes);
    ({ hasCrashed } = run);
    const journal = open(pages);
    await drive(journal.recover());
    const needed = run.durable < 0 ? [] : ["inputs", `step ${run.durable} 19`];
    expect(needed.map((key) => journal.recovered(key))).toEqual(needed.map(() => text));
    expect(Number(journal.recovered("round") ?? -1)).toBe(run.durable);
    const resumed = new Map(pages);
    await rounds(resumed, Infinity);
    expect(resumed.size).toBeLessThan(6);
    for (const each of [pages, resumed]) await drive(open(each).erase());
    expect([...pages.keys(), ...resumed.keys()]).toEqual([]);
  }
});

it("writes nothing after a restart, unless it can drop enough", async () => {
  const pages = new Map<string, Uint8Array>();
  let written = 0;
  const store = {
    load: (name: string) => pages.get(name),
    save: (name: string, page: Uint8Array) =>
      void ((written += page.length), pages.set(name, page)),
    erase: (name: string) => void pages.delete(name),
  };
  const first = new Journal(store, "role", true);
  for (let at = 0; at < 60; at += 1) first.record(`${at}`, text);
  await drive(first.flush());
  const restartFrom = async (oldest: number): Promise<number> => {
    written = 0;
    const journal = new Journal(store, "role", true);
    await drive(journal.recover());
    await drive(journal.compact((key) => Number(key) >= oldest));
    return written;
  };
  expect([await restartFrom(0), await restartFrom(10)]).toEqual([0, 0]);
  expect(await restartFrom(30)).toBeGreaterThan(30 * text.length);
  expect(await restartFrom(30)).toBe(0);
});
