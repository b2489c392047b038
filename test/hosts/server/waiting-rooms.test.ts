/** No cleanup removes a room, or a session in a client's folder, while it waits. */
import fs from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { StoredSession } from "../../../hosts/client/folder/session.ts";
import * as gathering from "../../../hosts/server/state/gathering.ts";
import { again, loop, protocolOf, say, scriptOf, select, sleep } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster, STORES, usePostgres } from "./cluster.ts";
import type { StoreName } from "./cluster.ts";
import { awaits } from "./shop.ts";
import { DAY } from "./workflows/office.ts";

usePostgres();

const STAY: ScriptNode = { instruction: "WaitEpochs", label: "Stay", epochs: 0, until: "Stay" };
const onDay = (day: number) => new Date(day * DAY * 1000);

/** After the guest's `Book`, whose text is a day's number, both roles take `steps`. Then the host sends `Bill`. */
function stay(steps: readonly ScriptNode[], until?: (context: never) => Date, within = 10) {
  const dated = (script: Script) => ({
    ...script,
    ...(until && { dates: { Stay: { until, agreed: ["Book"] } } }),
  });
  const bill = { ...awaits("Bill", "host"), within } as ScriptNode;
  return protocolOf({
    guest: dated(scriptOf("guest", say("Book", "1200"), ...steps, bill)),
    host: dated(scriptOf("host", awaits("Book", "guest"), ...steps, say("Bill", "bill"))),
  });
}

const fromBooking = ({ Book }: { Book: { text: string } }) => onDay(Number(Book.text));
const nights = select(
  { Night: [sleep("Night", DAY), again("Nights")], Out: [sleep("Out", 1)] },
  ({ turn }: { turn: number }) => (turn < 119 ? "Night" : "Out"),
);
const dated = stay([STAY], () => onDay(120));
/** With the day on which each wait is over. */
const WAITS = [
  ["a date", dated, 120],
  ["a date from a message", stay([STAY], fromBooking), 1200],
  ["several waits", stay([sleep("Stay", 60 * DAY), sleep("More", 60 * DAY)]), 120],
  ["a loop of waits", stay([loop("Nights", 120, nights)]), 120],
] as const;

async function booked(store: StoreName, protocol: typeof dated, roles = ["guest", "host"]) {
  const cluster = await Cluster.of(store, protocol, { role: [], roomTimeout: "365d" });
  const folders = { guest: temporaryFolder(), host: temporaryFolder() };
  const enter = () =>
    Object.entries(folders)
      .filter(([role]) => roles.includes(role))
      .map(([role, folder]) => cluster.connect({ role, folder, room: "r", credential: role }));
  const runs = enter();
  await cluster.pass(2);
  for (const { run } of runs) await run.close();
  await cluster.pass(2);
  let server = cluster.first;
  const isOpenOn = async (day: number) => {
    await server.close();
    cluster.time.advanceTo(Math.round(day * DAY));
    server = await cluster.start();
    await cluster.pass(20);
    return (await server.service.list()).length > 0;
  };
  /** Makes the guest's session so much older, and opens another one in its folder. */
  const isInFolderAfter = async (days: number) => {
    const folder = temporaryFolder();
    fs.cpSync(folders.guest, folder, { recursive: true });
    const own = `${folder}/${fs.readdirSync(folder)[0]}`;
    const then = fs.statSync(own).mtimeMs / 1000 - days * DAY;
    for (const name of fs.readdirSync(own)) fs.utimesSync(`${own}/${name}`, then, then);
    const { run } = cluster.connect({ role: "guest", folder, room: `after ${days}` });
    await cluster.pass(1);
    await run.close();
    return fs.existsSync(own);
  };
  return { cluster, enter, isOpenOn, isInFolderAfter };
}

describe.each(STORES)("a room without the server on %s", (store, test) => {
  test.each(WAITS)(
    "outlasts retention for %s, and ends once abandoned",
    async (_, protocol, day) => {
      const { isOpenOn } = await booked(store, protocol);
      expect([await isOpenOn(31), await isOpenOn(day - 1), await isOpenOn(day + 32)]).toEqual([
        true,
        true,
        false,
      ]);
    },
  );

  test("of an earlier release gets a later due time, and completes", async () => {
    const released = vi.spyOn(gathering, "advanceRoom").mockImplementation((manifest, ...rest) => {
      const next = gathering.advanceGathering(manifest, ...rest);
      if (next.room?.duration === undefined && next.seats.every(({ wait }) => !wait)) return next;
      // Without these, its due time is that release's: `retention` after the last event.
      const seats = next.seats.map((seat) => ({ ...seat, wait: undefined }));
      return { ...next, seats, room: next.room && { ...next.room, duration: undefined } };
    });
    const { cluster, enter, isOpenOn } = await booked(store, dated);
    await isOpenOn(1);
    released.mockRestore();
    expect(await isOpenOn(31)).toBe(true);
    expect(cluster.processes[0]?.machine.writes.at(-1)?.due).toBeGreaterThan(120 * DAY);
    await isOpenOn(121);
    const runs = enter();
    await cluster.pass(5);
    expect(runs.map(({ value }) => value)).toEqual([{ text: "bill" }, { text: "bill" }]);
  });
});

it("a long loop of messages is abandoned after retention", async () => {
  const round = (...steps: ScriptNode[]) =>
    loop("Chat", 1_000_000, ...steps, sleep("Rest", DAY), again("Chat"));
  const chat = protocolOf({
    guest: scriptOf("guest", round(say("Ping", "hi"))),
    host: scriptOf("host", round(awaits("Ping", "guest"))),
  });
  const { isOpenOn } = await booked("SQLite", chat);
  expect([await isOpenOn(30), await isOpenOn(34)]).toEqual([true, false]);
});

/** Runs `work` with folders that store no deadline, as in version 0.4. */
function asReleased<Result>(work: () => Promise<Result>) {
  const released = vi.spyOn(StoredSession.prototype, "keepUntil").mockReturnValue();
  return work().finally(() => released.mockRestore());
}

describe("a session in a folder", () => {
  it.each([
    ...WAITS,
    ["a long within", stay([sleep("Stay", DAY)], undefined, 119 * DAY), 120] as const,
  ])("is kept for 90 days after %s", async (_, protocol, day) => {
    const { isInFolderAfter } = await booked("SQLite", protocol);
    expect([await isInFolderAfter(day + 89), await isInFolderAfter(day + 92)]).toEqual([
      true,
      false,
    ]);
  });

  /** After `Book`, the host sends an invoice every 30 days. With `reply`, the guest answers each. */
  function subscription(atMost: number, reply?: "required" | "optional") {
    const month = (...steps: ScriptNode[]) =>
      loop("Months", atMost, ...steps, sleep("Month", 30 * DAY), again("Months"));
    const paid = (node: ScriptNode) =>
      reply
        ? [{ ...node, ...(reply === "optional" && { onTimeout: "absent" }) } as ScriptNode]
        : [];
    return protocolOf({
      guest: scriptOf(
        "guest",
        say("Book", "1"),
        month(awaits("Invoice", "host"), ...paid(say("Pay", "paid"))),
      ),
      host: scriptOf(
        "host",
        awaits("Book", "guest"),
        month(say("Invoice", "due"), ...paid(awaits("Pay", "guest"))),
      ),
    });
  }

  it.each([
    ["a whole loop in which it only receives", subscription(24), 720],
    ["a whole loop in which it need not reply", subscription(24, "optional"), 720],
    ["two iterations of a loop that needs its reply", subscription(24, "required"), 60],
    [
      "two iterations of a stream that needs its reply",
      subscription(UNTIL_CANCELLED, "required"),
      60,
    ],
    ["the end of a short protocol", stay([sleep("Stay", 60)]), 0],
  ])("is kept for 90 days after %s", async (_, protocol, day) => {
    const { isInFolderAfter } = await booked("SQLite", protocol);
    expect([await isInFolderAfter(day + 89), await isInFolderAfter(day + 92)]).toEqual([
      true,
      false,
    ]);
  });

  it("is kept without a limit in a stream that continues without it", async () => {
    const { isInFolderAfter } = await booked("SQLite", subscription(UNTIL_CANCELLED));
    expect(await isInFolderAfter(50 * 365)).toBe(true);
  });

  it.each([
    ["a short protocol", stay([sleep("Stay", DAY)]), 1],
    ["a long loop", subscription(24), 720],
  ])("is kept for two years more while its room for %s has not begun", async (_, protocol, day) => {
    const { isInFolderAfter } = await booked("SQLite", protocol, ["guest"]);
    expect([await isInFolderAfter(day + 819), await isInFolderAfter(day + 822)]).toEqual([
      true,
      false,
    ]);
  });

  it("of an earlier release is kept for two years more while its room has not begun", async () => {
    const { isInFolderAfter } = await asReleased(() => booked("SQLite", dated, ["guest"]));
    expect([await isInFolderAfter(819), await isInFolderAfter(821)]).toEqual([true, false]);
  });

  it("of an earlier release is kept for two years more", async () => {
    const { isInFolderAfter } = await asReleased(() => booked("SQLite", dated));
    expect([await isInFolderAfter(819), await isInFolderAfter(821)]).toEqual([true, false]);
  });
});
