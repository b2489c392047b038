/** `service.history`, and `run.history()` on `connect`. */
import { inspect } from "node:util";
import { describe, expect } from "vitest";
import { accepted, uncounted } from "../../../../dsl/index.ts";
import type { HistoryEntry } from "../../../../dsl/index.ts";
import type { Secret } from "../../../../dsl/model/secret.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { chat } from "../../../contracts/rental/generated/chat.protocol.ts";
import { rental } from "../../../contracts/rental/generated/rental.protocol.ts";
import { retrial } from "../../../contracts/rental/generated/retrial.protocol.ts";
import { tender } from "../../../contracts/rental/generated/tender.protocol.ts";
import { DAY_OF_STAY, guest, host, lines, model } from "../../../contracts/rental/roles.ts";
import { temporaryFolder } from "../../relay/harness.ts";
import { ANY_STORE, STORES, usePostgres } from "../cluster.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { databaseCalls } from "../machine.ts";
import { ALL_STORES, officeOf, refused } from "./office.ts";

usePostgres();

async function begin(store: StoreName, protocol: AnyProtocol, actions: unknown, users: {} = {}) {
  const office = await officeOf(store, protocol, { actions });
  await office.service.start({ id: "s", users });
  const entries = async (filter = {}) => {
    await office.cluster.pass();
    return office.service.history("s", filter);
  };
  const answer = async (step: string, value: unknown, user?: string) => {
    await office.cluster.pass();
    await office.service.answer("s", step, value, user === undefined ? {} : { user });
  };
  const read = async (filter = {}) => lines(await entries(filter));
  return Object.assign(office, { entries, answer, read });
}

function booking(store: StoreName, desk = {}) {
  const actions = {
    guest: { ...guest, Pay: ask },
    host,
    desk: { Stay: { Ruling: ask }, ...desk },
  };
  return begin(store, rental, actions, { guest: "ann", host: "hal" });
}

describe.each(ALL_STORES)("the history of a session on %s", (store, test) => {
  test("has each user's messages, with calls, across restarts and after the end", async () => {
    const office = await booking(store);
    await office.cluster.pass(10);
    await office.answer("Pay", 90, "ann");
    await office.restart();
    const steps = async (filter: {}) => (await office.entries(filter)).map(({ step }) => step);
    expect(await steps({ user: "ann" })).toEqual(["Ask", "Code", "Pay", "Stay.Dispute"]);
    expect(await steps({ user: "hal" })).toEqual(["Ask", "Note", "Code", "Pay"]);
    expect(await steps({ role: "desk" })).toEqual(["Ask", "Note", "Pay", "Stay.Dispute"]);
    expect(await steps({ user: "ann", role: "desk" })).toEqual([]);
    expect(await steps({ user: "eve" })).toEqual([]);
    await office.answer("Stay.Ruling", 40);
    await office.service.result("s");
    await office.restart({}, rental, 10);
    const all = await office.entries();
    expect(all).toMatchObject([
      { role: "guest", step: "Ask", turn: 0, value: DAY_OF_STAY, user: "ann" },
      { role: "host", step: "Note", value: "a regular", user: "hal" },
      { role: "host", step: "Code" },
      { role: "guest", step: "Pay", value: 90 },
      { role: "guest", step: "Stay.Dispute", value: "noisy", user: "ann" },
      { role: "desk", step: "Stay.Ruling", value: 40 },
    ]);
    expect(all.map(({ status }) => status)).toEqual(all.map(() => "counted"));
    expect(all[5]).not.toHaveProperty("user");
    expect(Number(all[3]?.at) - Number(all[0]?.at)).toBe(10_000);
  });

  test("has a sealed secret in its box, until the end erases its key", async () => {
    const office = await booking(store);
    await office.restart();
    const code = async (user: string) =>
      (await office.entries({ user })).find(({ step }) => step === "Code");
    for (const entry of [await code("ann"), await code("hal")]) {
      expect((entry?.value as Secret<string> | undefined)?.reveal()).toBe("4711");
      expect(inspect(entry, { depth: 9 }) + JSON.stringify(entry)).not.toContain("4711");
    }
    await office.service.cancel("s");
    await office.cluster.pass(60);
    expect(await code("ann")).toMatchObject({ value: undefined, status: "counted" });
  });

  for (const [verdict, status] of [
    [accepted, "counted"],
    [uncounted, "uncounted"],
  ] as const)
    test(`has a payment as sent while it is checked, and then as ${status}`, async () => {
      let decide = (): void => undefined;
      const check = new Promise((resolve) => (decide = () => resolve(verdict)));
      const office = await booking(store, { Pay: { accept: () => check } });
      await office.cluster.pass();
      await Promise.all([
        office.service.answer("s", "Pay", 1, { user: "ann" }),
        office.cluster.pass(5),
      ]);
      expect(await office.read({ user: "ann" })).toContain("Pay 1 sent");
      decide();
      await office.cluster.pass();
      await office.restart();
      expect(await office.read({ user: "ann" })).toContain(`Pay 1 ${status}`);
      expect(await office.read({ user: "hal" })).toContain(`Pay 1 ${status}`);
      const atDesk = (await office.read({ role: "desk" })).filter((line) => line.startsWith("Pay"));
      expect(atDesk).toEqual(verdict.accepted ? ["Pay 1 counted"] : []);
    });
});

describe.each(ANY_STORE)("the history on %s", (store, test) => {
  const bidder = ["ann", "bob", "cat", "dan"];

  test("hides the bids until their quorum, and marks one that the buyer has left out", async () => {
    const Bid = { accept: (cents: number) => (cents < 10 ? uncounted : accepted) };
    const actions = { bidder: { Bid: ask }, buyer: { Bid, Tip: () => 1, Close: ask } };
    const office = await begin(store, tender, actions, { bidder });
    await office.answer("Bid", 20, "ann");
    expect(await office.read({ user: "ann" })).toEqual(["Bid 20 sent"]);
    expect(await office.read({ user: "bob" })).toEqual([]);
    await office.service.leave("s", { user: "dan" });
    await office.answer("Bid", 30, "bob");
    await office.restart();
    expect(await office.read({ user: "cat" })).toEqual([
      "Bid 20 counted",
      "Bid 30 counted",
      "Tip 1 counted",
    ]);
    expect(await office.read({ user: "dan" })).toEqual([]);
  });

  test("has an optional message that its receivers refuse only for its sender", async () => {
    const Tip = { accept: () => uncounted };
    const actions = {
      bidder: { Bid: () => 20, Tip },
      buyer: { Tip: () => 1, Close: () => "done" },
    };
    const office = await begin(store, tender, actions, { bidder: ["ann", "bob"] });
    await office.cluster.pass(10);
    await office.restart();
    expect((await office.read({ role: "buyer" })).slice(2)).toEqual([
      "Tip 1 uncounted",
      "Close done counted",
    ]);
    expect((await office.read({ user: "ann" })).slice(2)).toEqual(["Close done counted"]);
  });

  for (const [end, Ruling, expected] of [
    ["completes", () => 1, ["Stay.Dispute noisy counted", "Stay.Ruling 1 counted"]],
    ["waits", ask, ["Stay.Dispute noisy provisional"]],
    ["fails", () => Promise.reject(new Error("ill")), ["Stay.Dispute noisy discarded"]],
  ] as const)
    test(`marks the messages of an optional call that ${end}`, async () => {
      const actions = { guest: { Stay: guest.Stay }, desk: { Stay: { Ruling }, Close: ask } };
      const office = await begin(store, retrial, actions);
      expect(await office.read({ role: "desk" })).toEqual(expected);
    });

  test("tells the runs of a race apart, and has a stream's kept segments", async () => {
    const office = await begin(store, chat, { user: { Prompt: ask, Stop: ask }, model });
    const say = async (step: string, value: unknown) => {
      await office.cluster.pass();
      const { promptId } = (await office.service.prompts()).find((at) => at.step === step) ?? {};
      await office.service.answer("s", step, value, { promptId });
    };
    await say("Prompt", "long");
    expect((await office.read()).at(-1)).toBe("Token w1 provisional");
    await say("Stop", null);
    await say("Prompt", "short");
    await office.restart();
    expect(await office.read({ role: "user" })).toEqual([
      "Prompt long counted",
      "Token w0 discarded",
      "Token w1 discarded",
      "Stop null counted",
      "Prompt short counted",
      "Token w0 counted",
      "Done {} counted",
    ]);
    expect((await office.entries()).map(({ turn }) => turn)).toEqual([0, 0, 1, 0, 1, 0, 1]);
    for (let turn = 2; turn < 20; turn += 1) await say("Prompt", "short");
    const kept = await office.entries({ role: "model" });
    const turns = kept.filter(({ step }) => step === "Prompt").map(({ turn }) => turn);
    expect(turns.slice(0, 3)).toEqual([0, 1, 2]);
    expect(turns.slice(-4)).toEqual([16, 17, 18, 19]);
    expect(turns.length).toBeLessThan(20);
    expect(kept.slice(4).filter(({ status }) => status !== "counted")).toEqual([]);
  });

  test("keeps who has answered when a role is reassigned, and moves it to the next user", async () => {
    const actions = { guest: { ...guest, Pay: ask }, host, desk: { Stay: { Ruling: ask } } };
    const office = await begin(store, rental, actions, { guest: "ann" });
    await office.cluster.pass();
    await office.service.reassign("s", { from: "ann", to: "bob" });
    await office.answer("Pay", 90, "bob");
    await office.restart();
    const own = (await office.entries({ user: "bob" })).filter(({ role }) => role === "guest");
    expect(own.map(({ user }) => user)).toEqual(["ann", "bob", "bob"]);
    expect(await office.entries({ user: "ann" })).toEqual([]);
  });

  test("gives an action the messages that led to it, with who has sent them", async () => {
    const seen: string[][] = [];
    const reading = (value: unknown) => async () => {
      const entries = await office.service.history("s");
      seen.push(
        entries.map(({ step, user = "nobody", status }) => `${step} ${user as string} ${status}`),
      );
      return value;
    };
    const office = await officeOf(store, expense, {
      actions: {
        manager: { Approve: ask },
        provider: { Settled: ask },
        finance: { Payout: reading(30), Done: reading("paid") },
      },
    });
    await office.service.start({ id: "s", params: { cents: 30 }, users: { manager: "mia" } });
    await office.service.answer("s", "Approve", { note: "fine" }, { user: "mia" });
    await office.service.reassign("s", { from: "mia", to: "max" });
    await office.service.answer("s", "Settled", "done", { key: "k" });
    expect(await office.service.result("s")).toBe("paid");
    const approved = "Approve mia counted";
    expect(seen.at(0)).toEqual([approved]);
    expect(seen.at(-1)).toEqual([approved, "Payout nobody counted", "Settled nobody counted"]);
  });

  test("can be read by an action that close waits for", async () => {
    let resume: (value: unknown) => void = () => undefined;
    const Payout = async () => {
      await new Promise((resolve) => (resume = resolve));
      return (await office.service.history("s")).length;
    };
    const office = await officeOf(store, expense, {
      actions: {
        manager: { Approve: ask },
        provider: { Settled: ask },
        finance: { Payout, Done: ask },
      },
    });
    await office.service.start({ id: "s", params: { cents: 30 } });
    await office.service.answer("s", "Approve", { note: "fine" });
    const closing = office.service.close();
    resume(undefined);
    await closing;
    await office.restart();
    await office.cluster.pass();
    expect((await office.service.history("s")).at(-1)).toMatchObject({ step: "Payout", value: 1 });
  });

  test("refuses a filter that would show too much, and an unknown session", async () => {
    const { service } = await booking(store);
    for (const filter of [{ user: undefined }, { role: undefined }, { usr: "ann" }, "ann", null])
      await refused(service.history("s", filter as {}), "InvalidInput");
    await refused(service.history("s", { role: "gest" }), "InvalidInput", {
      todo: "Choose from these roles: guest, host, desk",
    });
    await refused(service.history("other"), "InvalidInput", { reason: "UnknownSession" });
  });

  test("has a client's messages for its user, and for its run after a reload", async () => {
    const office = await officeOf(store, chat, { role: "model", actions: { model } });
    const { cluster } = office;
    const options = { role: "user", folder: temporaryFolder() };
    const page = (user: {}) => {
      const { run } = cluster.connect({ ...options, actions: { user } } as typeof options, chat);
      const entries: HistoryEntry[] = [];
      const read = async () => {
        for await (const entry of run.history()) entries.push(entry);
      };
      return { run, reading: read(), shown: async () => (await cluster.pass(), lines(entries)) };
    };
    const stopped = ["Prompt long counted", "Token w0 discarded", "Token w1 discarded"];
    const open = ["Prompt long counted", "Token w0 provisional", "Token w1 provisional"];
    const expected = [...stopped, "Stop null counted", ...open];
    const first = page({ Prompt: () => "long", Stop: ask });
    await expect.poll(first.shown).toEqual(open);
    for await (const prompt of first.run.prompts()) {
      await prompt.answer(null);
      break;
    }
    await expect.poll(first.shown).toEqual(expected);
    await first.run.close();
    await first.reading;
    await expect.poll(page({ Prompt: ask, Stop: ask }).shown).toEqual(expected);
    const id = (await office.service.list())[0]?.id ?? "";
    const served = await office.service.history(id, { user: { id: "ann" } });
    expect(served.map(({ step }) => step)).toEqual(expected.map((line) => line.split(" ")[0]));
    expect(served[0]).toMatchObject({ status: "counted", user: { id: "ann" } });
  });

  test("keeps a stream's messages for a reader that is slow", async () => {
    const { cluster } = await officeOf(store, chat, { role: "model", actions: { model } });
    let turns = 0;
    const Prompt = ({ turn }: { turn: number }) => ((turns = turn) < 30 ? "short" : "long");
    const options = { role: "user", actions: { user: { Prompt, Stop: ask } } };
    const { run } = cluster.connect(options, chat);
    const reader: AsyncIterator<HistoryEntry, HistoryEntry> = run.history()[Symbol.asyncIterator]();
    const first = reader.next();
    await expect.poll(async () => (await cluster.pass(), turns), { timeout: 60_000 }).toBe(30);
    const entries = [(await first).value];
    while (entries.at(-1)?.value !== "long") entries.push((await reader.next()).value);
    const turn = ["Prompt short counted", "Token w0 counted", "Done {} counted"];
    expect(lines(entries.slice(0, -1))).toEqual(Array.from({ length: 30 }, () => turn).flat());
  });
});

describe.each(STORES)("reading a history on %s", (store, test) => {
  test("fails if the store does not take the latest messages", async () => {
    let pay: (cents: number) => void = () => undefined;
    const Pay = () => new Promise((resolve) => (pay = resolve));
    const actions = { guest: { ...guest, Pay }, host, desk: { Stay: { Ruling: ask } } };
    const office = await begin(store, rental, actions);
    const { cluster } = office;
    await cluster.pass();
    cluster.first.machine.database = "down";
    pay(90);
    await cluster.pass();
    const reading = refused(office.service.history("s"), "Storage");
    await cluster.pass(21);
    await reading;
    cluster.first.machine.database = "up";
    await cluster.pass(2);
    expect(await office.read()).toContain("Pay 90 counted");
  });

  test("runs no role, also in another process", async () => {
    const office = await booking(store);
    await office.cluster.pass(10);
    const notices: unknown[] = [];
    const other = await office.cluster.start({ observe: (notice) => void notices.push(notice) });
    const before = databaseCalls.begun;
    expect(await other.service.history("s", { role: "desk" })).toHaveLength(2);
    await office.cluster.pass();
    expect([notices, databaseCalls.begun - before]).toEqual([[], 1]);
  });
});
