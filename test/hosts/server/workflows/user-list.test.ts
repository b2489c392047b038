/** `service.list({ user })`. `test/fuzz/history/user-list.long.test.ts` has the property for random contracts. */
import { inspect } from "node:util";
import { expect, test } from "vitest";
import { rejected } from "../../../../dsl/index.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { paper } from "../../../contracts/office/generated/paper.protocol.ts";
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
    stalled: {},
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
