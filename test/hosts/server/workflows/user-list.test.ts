/** `service.list({ user })`. `test/fuzz/history/user-list.long.test.ts` has the property for random contracts. */
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { accepted, rejected } from "../../../../dsl/index.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { paper } from "../../../contracts/office/generated/paper.protocol.ts";
import { audited } from "../../../contracts/payments/generated/audited.protocol.ts";
import { DAY, FINE, expenseActions, expenses, officeOf } from "./office.ts";

const users = { manager: "mia", finance: "fay", provider: "pat" };
const claim = { id: "s", params: { cents: 30 }, users };

async function entryOf(office: Awaited<ReturnType<typeof expenses>>, user: string) {
  await office.cluster.pass(5);
  const [entry] = await office.service.list({ id: "s", user });
  return entry;
}

test("shows the user's own wait instead of a step between others, also after its timeout", async () => {
  const office = await expenses("SQLite");
  await office.service.start(claim);
  await office.service.answer("s", "Approve", FINE, { user: "mia" });
  const [open, informed] = [await entryOf(office, "mia"), await entryOf(office, "fay")];
  expect(open?.waiting).toMatchObject([{ step: "Done", roles: ["finance"] }]);
  expect(open?.users).toEqual({ manager: "mia", finance: "fay" });
  expect(informed).toMatchObject({ users, waiting: [{ step: "Settled", roles: ["provider"] }] });
  await office.restart({}, expense, 60 * DAY);
  const ended = await entryOf(office, "mia");
  expect(ended?.error).toMatchObject({ code: "Timeout", reason: "Timeout" });
  expect(inspect(ended, { depth: 9 })).not.toMatch(/Settled|provider/);
  expect((await entryOf(office, "fay"))?.error?.what).toContain(
    "provider had not answered 'Settled'",
  );
});

test("has the reason for a rejection only for the roles of that message", async () => {
  const actions = expenseActions();
  const Settled = { accept: () => rejected("Blacklisted") };
  const office = await expenses("SQLite", {
    actions: { ...actions, finance: { ...actions.finance, Settled } },
  });
  await office.service.start(claim);
  await office.service.answer("s", "Approve", FINE, { user: "mia" });
  await office.service.answer("s", "Settled", "tx1", { user: "pat" });
  const texts = [];
  for (const user of Object.values(users))
    texts.push(inspect(await entryOf(office, user), { depth: 9 }));
  expect(texts.map((text) => text.includes("Blacklisted"))).toEqual([false, true, true]);
});

test("has the reason for a cancellation, and nothing that an undo threw", async () => {
  const Payout = { run: () => 30, undo: () => Promise.reject(new Error("IBAN 1")) };
  const office = await expenses("SQLite", { actions: expenseActions(Payout) });
  await office.service.start(claim);
  await office.service.answer("s", "Approve", FINE, { user: "mia" });
  await office.cluster.pass();
  await office.service.cancel("s", "a duplicate");
  await office.cluster.pass(60);
  const entry = await entryOf(office, "fay");
  expect(entry).toMatchObject({
    blocked: {},
    error: { reason: "Cancelled", detail: "a duplicate" },
  });
  expect(inspect(entry, { depth: 9 })).not.toContain("IBAN");
  expect(inspect(await office.service.list(), { depth: 9 })).toContain("IBAN");
});

test("hides the members of the user's family that send it nothing", async () => {
  const actions = { editor: { Verdict: ask }, reviewer: { Note: ask } };
  const office = await officeOf("SQLite", paper, { actions });
  await office.service.start({ id: "s", users: { editor: "ed", reviewer: ["ann", "ben"] } });
  const entry = await entryOf(office, "ann");
  expect(entry?.users).toEqual({ editor: "ed", reviewer: ["ann"] });
  expect(entry?.waiting).toMatchObject([{ step: "Note" }]);
  expect((await entryOf(office, "ed"))?.waiting).toHaveLength(2);
});

test("hides a client that sends the user nothing, and the wait for it", async () => {
  const office = await expenses("SQLite", { role: ["finance", "manager"] });
  await office.service.start({ ...claim, users: { manager: "mia", provider: { id: "pat" } } });
  const actions = { provider: { Settled: () => new Promise<never>(() => undefined) } };
  office.cluster.connect({ role: "provider", credential: "pat", room: "s", actions } as never);
  await office.cluster.pass(1);
  await office.service.answer("s", "Approve", FINE, { user: "mia" });
  expect(await entryOf(office, "mia")).toMatchObject({ clients: [], waiting: [{ step: "Done" }] });
  expect(await entryOf(office, "pat")).toMatchObject({
    clients: [{ user: { id: "pat" } }],
    waiting: [{ step: "Settled", roles: ["provider"] }],
  });
});

function down(): never {
  throw new Error("down");
}

test.each([
  ["is retried", { run: byMember(down), retry: { attempts: 20 } }, {}, 0],
  ["is rejected", byMember(() => "bad"), { Note: { accept: refuseBad } }, 0],
  ["is missing", ask, {}, 9 * DAY],
])("hides from a member that another's message %s", async (_, Note, checks, wait) => {
  const actions = { editor: { Verdict: ask, ...checks }, reviewer: { Note } };
  const office = await officeOf("SQLite", paper, { actions });
  await office.service.start({ id: "s", users: { editor: "ed", reviewer: ["ann", "ben"] } });
  await office.cluster.pass(wait);
  const [own, all] = [await entryOf(office, "ann"), await entryOf(office, "ed")];
  const telling = /server-02|Sanctioned|attempt/;
  expect(inspect(all, { depth: 9 })).toMatch(telling);
  expect(inspect(own, { depth: 9 })).not.toMatch(telling);
});

function byMember(second: () => string) {
  return ({ self }: { self: string }) => (self === "server-02" ? second() : "good");
}

function refuseBad(note: string) {
  return note === "bad" ? rejected("Sanctioned") : accepted;
}

test.each(["stall", "abort"] as const)(
  "hides a hidden call's step that has the label of the user's own, with onFailure %s",
  async (onFailure) => {
    const actions = { buyer: { Review: ask }, risk: { Check: { Review: down } } };
    const office = await officeOf("SQLite", audited, { actions, onFailure });
    await office.service.start({ id: "s", users: { buyer: "ann", risk: "rita" } });
    const entry = await entryOf(office, "ann");
    expect(entry?.blocked ?? entry?.error).toBeDefined();
    expect(
      inspect([entry?.stalled, entry?.blocked, entry?.running, entry?.error], { depth: 9 }),
    ).not.toMatch(/Review/);
  },
);
