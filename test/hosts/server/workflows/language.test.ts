/** Every construct of a contract can be left to `ask` on a server, which restarts before each answer. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import { council } from "../../../contracts/council/generated/council.protocol.ts";
import { hiring } from "../../../contracts/office/generated/hiring.protocol.ts";
import { memo } from "../../../contracts/office/generated/memo.protocol.ts";
import { paper } from "../../../contracts/office/generated/paper.protocol.ts";
import { standup } from "../../../contracts/office/generated/standup.protocol.ts";
import { tender } from "../../../contracts/office/generated/tender.protocol.ts";
import { tracking } from "../../../contracts/office/generated/tracking.protocol.ts";
import { form } from "../../../contracts/people/generated/form.protocol.ts";
import { trip } from "../../../contracts/people/generated/trip.protocol.ts";
import { shop } from "../../../contracts/shop/actions.ts";
import { sale } from "../../../contracts/shop/generated/sale.protocol.ts";
import { usePostgres } from "../cluster.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { watched } from "../shop.ts";
import { ALL_STORES, officeOf, refused } from "./office.ts";

usePostgres();

const CHOICE = "Counter | Leave | Order";
const asks = (...steps: string[]) => Object.fromEntries(steps.map((step) => [step, ask]));

async function begin(store: StoreName, protocol: AnyProtocol, actions: unknown, start = {}) {
  const office = await officeOf(store, protocol, { actions });
  await office.service.start({ id: "s", ...start });
  /** Returns the prompt that it has answered. */
  const reply = async (step: string, value: unknown, who = {}) => {
    await office.cluster.pass();
    await office.restart();
    const prompt = (await office.service.prompts(who)).find((each) => each.step === step);
    await office.service.answer("s", step, value, { ...who, promptId: prompt?.promptId });
    return prompt;
  };
  return Object.assign(office, { reply });
}

describe.each(ALL_STORES)("prompts on %s", (store, test) => {
  const selling = {
    shop,
    customer: asks(CHOICE, "Counter", "Order"),
    bank: { Pay: asks("Charge", "Paid") },
  };

  test("go through a loop, a choice and a call, and a stale form answers nothing", async () => {
    const office = await begin(store, sale, selling, { params: { item: "tea" } });
    await refused(office.service.answer("s", CHOICE, "Steal"), "InvalidInput");
    const stale = await office.reply(CHOICE, "Counter");
    await office.service.answer("s", "Counter", { cents: 400 });
    for (const options of [
      {},
      { promptId: stale?.promptId },
      { promptId: stale?.promptId, key: "k" },
    ])
      await refused(office.service.answer("s", CHOICE, "Leave", options), "InvalidState");
    const second = await office.reply(CHOICE, "Order");
    expect(second?.context).toMatchObject({
      turn: 1,
      Quote: { cents: 410 },
      last: { Counter: { cents: 400 } },
    });
    await office.reply("Order", { address: "Elm Street" });
    await office.reply("Pay.Charge", { id: 7 });
    expect((await office.reply("Pay.Paid", { receipt: "r" }))?.context).toMatchObject({
      Charge: { id: 7 },
    });
    expect([await office.service.result("s"), office.cluster.errors]).toEqual([410, []]);
  });

  test("end with an abort step's reason", async () => {
    const office = await begin(store, sale, selling, { params: { item: "tea" } });
    await office.reply(CHOICE, "Leave");
    await refused(office.service.result("s"), "Aborted", {
      reason: "AbortStep",
      detail: "too expensive",
    });
  });

  test("stay open side by side in parallel blocks, through a sleep", async () => {
    const office = await begin(store, trip, { guest: asks("Hello", "Seat", "Meal", "Drink") });
    await office.reply("Hello", "hi");
    const [seat] = await office.service.prompts();
    await office.cluster.pass(70);
    await office.reply("Meal", "soup");
    expect(await office.service.prompts()).toMatchObject([seat, { step: "Drink" }]);
    await Promise.all([
      office.service.answer("s", "Drink", "tea"),
      office.service.answer("s", "Seat", 7),
    ]);
    expect(await office.service.result("s")).toBeUndefined();
  });

  test("take sealed steps, and schemas that wait and transform", async () => {
    const office = await begin(store, form, {
      visitor: asks("Draft", "Name", "Secret"),
      desk: asks("Thanks"),
    });
    await office.reply("Draft", { note: "private" });
    await refused(office.reply("Name", { name: "root", tags: [], euros: 2 }), "InvalidInput");
    await office.reply("Name", { name: "ann", tags: [], euros: 2 });
    await office.reply("Secret", "hunter2");
    const prompt = await office.reply("Thanks", "bye");
    expect(prompt?.context).toMatchObject({ Name: { euros: 200 }, Secret: "hunter2" });
    expect(prompt?.context).not.toHaveProperty("Draft");
    expect(await office.service.result("s")).toBe("bye");
  });

  test("follow a stream across its segments", async () => {
    const noted: number[] = [];
    const Note = ({ Scan }: { Scan: number }) => noted.push(Scan);
    const office = await begin(store, tracking, { carrier: asks("Scan"), shop: { Note } });
    const scans = Array.from({ length: 150 }, (_, at) => at);
    for (let first = 0; first < scans.length; first += 30) {
      await office.restart();
      const sent = scans
        .slice(first, first + 30)
        .map((turn) => office.service.answer("s", "Scan", turn, { key: turn, turn }));
      const all = watched(Promise.all(sent));
      while (!all.error && (!all.isOver || noted.length < first + 30)) await office.cluster.pass();
    }
    expect([await office.steps(), noted, office.cluster.errors]).toEqual([["Scan"], scans, []]);
  });
});

describe.each(ALL_STORES)("a family on %s", (store, test) => {
  const users = { reviewer: ["ann", "ben", "cy"] };

  test("gives each member its own prompts and values", async () => {
    const member = { ...asks("Mind", "Vote", "Minutes"), Remark: () => "none" };
    const office = await begin(
      store,
      council,
      { chair: asks("Brief"), member },
      { users: { member: ["ann", "ben"] } },
    );
    for (const user of ["ann", "ben"]) await office.reply("Brief", `for ${user}`);
    await refused(office.service.answer("s", "Mind", true, { user: "cy" }), "NotAdmitted");
    for (const user of ["ben", "ann"]) {
      await office.reply("Mind", user === "ann", { user });
      const prompt = await office.reply("Vote", { yes: user === "ann" }, { user });
      expect(prompt?.context).toMatchObject({ Brief: `for ${user}`, Mind: user === "ann" });
    }
    await office.reply("Minutes", "yes", { user: "ann" });
    expect([await office.service.result("s"), office.cluster.errors]).toEqual(["yes: 1", []]);
    expect(checkReceipt(JSON.stringify(await office.service.receipt("s"))).outcome.status).toBe(
      "completed",
    );
  });

  test.each(["completes", "is cancelled"])("goes on at its quorum, and %s", async (end) => {
    const undone: string[] = [];
    const office = await begin(
      store,
      hiring,
      (session: { users: Record<string, string> }) => ({
        lead: asks("Veto", "Offer"),
        reviewer: {
          Book: {
            run: ({ self }: { self: string }) => session.users[self],
            undo: (user: string) => undone.push(user),
          },
          Score: ask,
        },
      }),
      { users },
    );
    for (const user of ["cy", "ann"]) await office.reply("Score", 5, { user });
    expect(await office.steps()).toEqual(["Veto"]);
    await refused(office.service.answer("s", "Score", 1, { user: "ben" }), "InvalidState");
    await office.restart({}, hiring, 3700);
    await office.cluster.pass(5);
    expect(await office.steps()).toEqual(["Offer"]);
    await (end === "completes" ? office.reply("Offer", "hired") : office.service.cancel("s"));
    await office.cluster.pass();
    const [{ result, users: listed }] = await office.service.list({ user: "ben", ended: true });
    expect([listed, result, undone.toSorted()]).toEqual(
      end === "completes" ? [users, "hired", []] : [users, undefined, users.reviewer],
    );
  });

  test("ends without a member who has not answered the local step before its message", async () => {
    const actions = { lead: asks("Veto", "Offer"), reviewer: { Book: ask, Score: () => 5 } };
    const office = await begin(store, hiring, actions, { users });
    for (const user of ["cy", "ann"]) await office.reply("Book", "read", { user });
    await office.reply("Veto", "none");
    await office.reply("Offer", "hired");
    expect([await office.steps(), await office.service.result("s")]).toEqual([[], "hired"]);
  });

  test("gives the result while a member still has a last local step", async () => {
    const actions = { lead: asks("Memo"), member: asks("Read") };
    const office = await begin(store, memo, actions, { users: { member: ["ann"] } });
    await office.reply("Memo", "hello");
    expect([await office.steps(), await office.service.result("s")]).toEqual([["Read"], "hello"]);
    await office.reply("Read", true, { user: "ann" });
    await office.cluster.pass();
    expect(await office.service.list({ ended: true })).toMatchObject([{ result: "hello" }]);
  });

  test("needs no single role beside it, but needs its users", async () => {
    const office = await begin(
      store,
      standup,
      { member: asks("News") },
      { users: { member: ["ann", "ben"] } },
    );
    for (const user of ["ben", "ann"]) await office.reply("News", user, { user });
    expect(await office.service.result("s")).toMatchObject([
      { payload: "ann" },
      { payload: "ben" },
    ]);
    for (const member of [
      undefined,
      [],
      "ann",
      ["ann", { id: "ann" }],
      Array.from({ length: 64 }, (_, at) => at),
    ])
      await refused(
        office.service.start({ id: "t", users: member === undefined ? {} : { member } }),
        "InvalidInput",
      );
  });
});

describe.each(ALL_STORES)("an answer that is too late on %s", (store, test) => {
  const reviewer = ["ann", "ben", "cy", "dee"];

  test("for another role's quorum is refused or reported", async () => {
    const actions = { editor: asks("Verdict"), reviewer: asks("Note") };
    const { service, cluster, steps } = await begin(store, paper, actions, { users: { reviewer } });
    await refused(service.start({ id: "t", users: { reviewer: ["ann"] } }), "InvalidInput");
    const ends = await Promise.allSettled(
      reviewer.slice(1).map((user) => service.answer("s", "Note", user, { user })),
    );
    await expect.poll(steps).toEqual(["Verdict"]);
    await refused(service.answer("s", "Note", "late", { user: "ann" }), "InvalidState");
    expect(await service.prompts()).toMatchObject([{ context: { Note: [{}, {}] } }]);
    expect(ends.filter(({ status }) => status === "fulfilled")).toHaveLength(
      2 + cluster.orphans.length,
    );
  });

  test("for its turn does not answer the next", async () => {
    const noted: number[] = [];
    const Note = ({ Scan }: { Scan: number }) => noted.push(Scan);
    const { service, steps } = await begin(store, tracking, {
      carrier: asks("Scan"),
      shop: { Note },
    });
    await service.answer("s", "Scan", 11, { key: 1, turn: 1 });
    await service.answer("s", "Scan", 10, { key: 2, turn: 0 });
    await refused(service.answer("s", "Scan", 99, { key: 3, turn: 0 }), "InvalidState");
    expect([await steps(), noted]).toEqual([["Scan"], [10, 11]]);
  });
});

it("needs the promptId of a keyed answer while several prompts of its step are open", async () => {
  const users = { seller: ["ann", "ben"] };
  const { service } = await begin(
    "memory",
    tender,
    { buyer: { Quote: asks("Request") } },
    { users },
  );
  const [first, second] = await service.prompts();
  await expect(service.answer("s", "Quote.Request", "tea", { key: "k" })).rejects.toThrow(
    "promptId",
  );
  await service.answer("s", "Quote.Request", "tea", { key: "k", promptId: second?.promptId });
  expect(await service.prompts()).toMatchObject([{ promptId: first?.promptId }]);
});
