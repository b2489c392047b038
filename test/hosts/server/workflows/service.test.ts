/** `start`, `prompts`, `answer`, `result` and `list` mean the same on every store. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { serve } from "../../../../hosts/server/index.ts";
import { DatabaseStore } from "../../../../hosts/server/store/database-store.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { STORES, usePostgres } from "../cluster.ts";
import { watched } from "../shop.ts";
import {
  ALL_STORES,
  DAY,
  FINE,
  expenseActions,
  expenses,
  max,
  mia,
  refused,
  taxi,
} from "./office.ts";

usePostgres();

describe.each(ALL_STORES)("a started session on %s", (store, test) => {
  test("shows each role its own values, and ends with a result and a receipt", async () => {
    const saved: unknown[] = [];
    const office = await expenses(store, { save: (...given) => saved.push(given) });
    await office.service.start(taxi);
    expect(await office.service.prompts({ user: "mia" })).toMatchObject([
      { id: "taxi", role: "manager", step: "Approve", user: mia, deadline: 7 * DAY * 1000 },
    ]);
    expect((await office.service.list())[0]?.waiting).toMatchObject([
      { step: "Approve", roles: ["manager"] },
    ]);
    await office.restart({}, expense, 2 * DAY);
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    await office.cluster.pass();
    const [prompt] = await office.service.prompts({ role: "provider" });
    const context = prompt?.context as { session: string };
    expect(Object.keys(context).toSorted().join()).toBe(
      "Payout,idempotencyKey,params,participants,self,session",
    );
    await office.restart();
    const result = office.service.result("taxi");
    await office.service.answer(context.session, "Settled", "tx1");
    expect(await result).toBe("fine tx1");
    await office.restart();
    expect(await office.service.result("taxi")).toBe("fine tx1");
    expect(saved).toMatchObject([["fine tx1", { id: "taxi", user: mia, users: { manager: mia } }]]);
    const receipt = checkReceipt(JSON.stringify(await office.service.receipt("taxi")));
    expect(receipt.outcome.status).toBe("completed");
    expect([office.service.sessions, office.cluster.errors, office.cluster.outcomes]).toEqual([
      0,
      [],
      ["completed"],
    ]);
  });

  test("is the same until its retention has passed", async () => {
    const { service, cluster } = await expenses(store, { retention: "1m" });
    await Promise.all(
      [taxi, taxi, { ...taxi, users: { manager: "mia" } }].map((each) => service.start(each)),
    );
    await service.start({ ...taxi, params: { currency: "EUR", cents: 30 } });
    await refused(service.start({ ...taxi, params: { cents: 31 } }), "InvalidInput");
    await refused(service.start({ ...taxi, users: { manager: max } }), "InvalidInput");
    const [first, ...others] = await service.list();
    await refused(service.start({ ...taxi, id: first?.session ?? "x" }), "InvalidInput");
    expect([await service.cancel("taxi", "withdrawn"), others]).toEqual([true, []]);
    await service.start(taxi);
    await refused(service.result("taxi"), "Aborted", { reason: "Cancelled", detail: "withdrawn" });
    expect(await service.prompts()).toEqual([]);
    await cluster.pass();
    cluster.time.advanceTo(7200);
    await cluster.pass(5);
    await refused(service.result("taxi"), "InvalidInput", { reason: "UnknownSession" });
    await service.start(taxi);
    expect((await service.list()).map(({ session }) => session === first?.session)).toEqual([
      false,
    ]);
  });

  test("times out, and its history hides what an action threw", async () => {
    const Payout = () =>
      Promise.reject(new ProtocolError({ code: "Storage", what: "IBAN 1", todo: "IBAN 2" }));
    const office = await expenses(store, { actions: expenseActions(Payout) });
    await office.service.start(taxi);
    await office.service.start({ ...taxi, id: "hotel" });
    await office.service.answer("hotel", "Approve", FINE, { user: mia });
    await office.restart({}, expense, 8 * DAY);
    expect(await office.steps()).toEqual([]);
    await refused(office.service.answer("taxi", "Approve", FINE, { user: mia }), "InvalidState");
    await office.cluster.pass(5);
    const errors = (await office.service.list({ user: mia, ended: true })).map(
      ({ error }) => error,
    );
    expect(errors).toMatchObject([
      { reason: "ActionFailed", message: expect.not.stringMatching(/IBAN|Payout/) },
      {
        code: "Timeout",
        where: { step: "Approve" },
        what: "the deadline passed while manager had not answered 'Approve'",
      },
    ]);
    expect(await office.service.list({ id: "hotel" })).toMatchObject([
      { error: { where: { step: "Payout" }, message: expect.not.stringContaining("IBAN") } },
    ]);
  });
});

describe.each(ALL_STORES)("an answer on %s", (store, test) => {
  test("needs the role's user, a valid value and an open prompt", async () => {
    const { service, steps } = await expenses(store);
    await service.start(taxi);
    for (const options of [
      {},
      { user: undefined },
      { user: max },
      { user: true },
      { user: max, key: "k" },
    ])
      await refused(service.answer("taxi", "Approve", FINE, options), "NotAdmitted");
    for (const user of [mia, undefined])
      await refused(service.answer("taxi", "Settled", "forged", { user, key: "k" }), "NotAdmitted");
    const issues = [{ path: ["note"], message: "say why" }];
    await refused(service.answer("taxi", "Approve", { note: "" }, { user: mia }), "InvalidInput", {
      issues,
    });
    for (const length of [65_400, 70_000, 2_000_000])
      await refused(
        service.answer("taxi", "Approve", { note: "x".repeat(length) }, { user: mia }),
        "InvalidInput",
      );
    await refused(service.answer("taxi", "Settled", 7, { key: "k" }), "InvalidInput");
    await refused(service.answer("taxi", "Settled", "tx1"), "InvalidState");
    await refused(service.answer("taxi", "Payout", 1, { key: "k" }), "InvalidState");
    await refused(service.answer("taxi", "constructor", 1), "InvalidInput");
    await refused(service.answer("bus", "Settled", "tx1"), "InvalidInput", {
      reason: "UnknownSession",
    });
    expect(await steps()).toEqual(["Approve"]);
  });

  test("counts once among rivals", async () => {
    const { service, cluster } = await expenses(store);
    const other = store === "memory" ? service : (await cluster.start()).service;
    await service.start(taxi);
    const ends = await Promise.allSettled(
      [service, other, service, other].map((each, at) =>
        each.answer("taxi", "Approve", { note: `${at}` }, { user: mia }),
      ),
    );
    const taken = ends.flatMap(({ status }, at) => (status === "fulfilled" ? at : []));
    await other.answer("taxi", "Settled", "tx1", { key: "k" });
    expect([await service.result("taxi"), cluster.orphans]).toEqual([`${taken.join()} tx1`, []]);
  });

  test("with a key waits for its prompt, and is reported if none comes", async () => {
    const told: string[] = [];
    const office = await expenses(store, { onPrompt: ({ step }) => told.push(step) });
    await office.service.start(taxi);
    for (const key of ["a", "a", "b"])
      await office.service.answer("taxi", "Settled", `tx ${key}`, { key });
    await office.restart();
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    expect(await office.service.result("taxi")).toBe("fine tx a");
    await office.cluster.pass();
    await office.service.answer("taxi", "Settled", "tx a", { key: "a" });
    await refused(office.service.answer("taxi", "Settled", "tx c", { key: "c" }), "InvalidState");
    expect(office.cluster.orphans).toMatchObject([
      { step: "Settled", answer: "tx b", idempotencyKey: "b" },
    ]);
    expect(told).toEqual(["Approve"]);
  });
});

describe.each(ALL_STORES)("on %s", (store, test) => {
  test("inboxes and histories come in pages, while their entries change", async () => {
    const { service, cluster } = await expenses(store);
    const ids = async (page: Promise<readonly { id: string }[]>) =>
      (await page).map(({ id }) => id).join("");
    for (const id of "abcdefg")
      await service.start({ ...taxi, id, users: { manager: "be".includes(id) ? max : mia } });
    const [, last] = await service.prompts({ user: mia, limit: 2 });
    for (const id of "cab") await service.cancel(id);
    await cluster.pass();
    expect(await ids(service.prompts({ user: mia, limit: 2, after: last?.promptId }))).toBe("df");
    expect(await ids(service.prompts({ role: "manager" }))).toBe("defg");
    expect(await ids(service.prompts({ role: "provider", user: mia, limit: 1 }))).toBe("");
    expect(await ids(service.prompts({ id: "e", user: mia }))).toBe("");
    expect(await ids(service.list({ user: mia, after: "c", limit: 2 }))).toBe("df");
    expect(await ids(service.list({ ended: true }))).toBe("cba");
    expect(await ids(service.list({ ended: true, user: mia, after: "c" }))).toBe("a");
    expect(await ids(service.list({ id: "b", user: mia }))).toBe("");
    expect(await service.list({ id: "b", user: max })).toMatchObject([
      { params: { cents: 30, currency: "EUR" }, users: { manager: max }, endedAt: new Date(0) },
    ]);
  });

  test("onPrompt is repeated until it returns, and delays no answer", async () => {
    const told: string[] = [];
    const onPrompt = ({ step }: { step: string }) => {
      if (told.push(step) < 3) throw new Error("no mail");
      return step === "Settled" ? new Promise(() => undefined) : undefined;
    };
    const office = await expenses(store, { onPrompt });
    await office.service.start(taxi);
    await office.restart();
    await office.cluster.pass(60);
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    await office.cluster.pass(70);
    await office.service.answer("taxi", "Settled", "tx1");
    expect(await office.service.result("taxi")).toBe("fine tx1");
    expect(told).toEqual(["Approve", "Approve", "Approve", "Settled", "Settled"]);
  });

  test("the wait for a result ends with its signal, and with the service", async () => {
    const { service, cluster } = await expenses(store);
    await service.start(taxi);
    await expect(service.result("taxi", { signal: AbortSignal.abort("left") })).rejects.toBe(
      "left",
    );
    const result = watched(service.result("taxi"));
    await cluster.pass();
    await cluster.first.close();
    expect(result.error?.reason).toBe(store === "memory" ? "ServerClosing" : "Closed");
    await refused(service.start({ ...taxi, id: "late" }), "InvalidState", { reason: "Closed" });
  });
});

describe.each(STORES)("a shutdown on %s", (store, test) => {
  test("reports no store failure if it cuts off the read of a result", async () => {
    const errors: unknown[] = [];
    const { service, cluster } = await expenses(store, { onError: (error) => errors.push(error) });
    await service.start(taxi);
    let resume = (): void => undefined;
    const resumed = new Promise<void>((resolve) => (resume = resolve));
    const slowRead = vi
      .spyOn(DatabaseStore.prototype, "manifest")
      .mockImplementationOnce(async function (this: DatabaseStore, id) {
        const tables = await this.open();
        await resumed;
        await tables.read(id, 0);
        throw new Error("the store is still open");
      });
    onTestFinished(() => slowRead.mockRestore());
    const result = refused(service.result("taxi"), "InvalidState", { reason: "Closed" });
    await service.answer("taxi", "Approve", FINE, { user: mia });
    await cluster.first.close();
    resume();
    await result;
    expect(errors).toEqual([]);
  });
});

it("refuses arguments that would widen a query, or start a session that nobody can answer", async () => {
  const { service } = await expenses("memory", { limits: { sessions: 1 } });
  for (const filter of [
    { user: undefined },
    { user: {} },
    { id: undefined },
    { users: mia },
    { limit: 0 },
    { after: "x" },
    "mia",
  ]) {
    await refused(service.prompts(filter), "InvalidInput");
    await refused(service.list(filter), "InvalidInput");
  }
  await refused(service.prompts({ role: "boss" }), "InvalidInput");
  for (const users of [
    { boss: mia },
    { manager: undefined },
    { manager: [mia] },
    { manager: { name: "Mia" } },
  ])
    await refused(service.start({ ...taxi, users }), "InvalidInput");
  for (const id of ["", 7, "x".repeat(257), "\uD800"])
    await refused(service.start({ ...taxi, id }), "InvalidInput");
  await refused(service.start({ ...taxi, params: {} }), "InvalidInput", {
    issues: [{ path: ["cents"] }],
  });
  for (const length of [65_400, 70_000])
    await refused(
      service.start({ ...taxi, params: { cents: 1, currency: "x".repeat(length) } }),
      "InvalidInput",
    );
  await service.start(taxi);
  await refused(service.start({ ...taxi, id: "bus" }), "Aborted", { reason: "ServerFull" });
  for (let key = 0; key < 100; key += 1)
    await service.answer("taxi", "Settled", "tx", { key: `${key}` });
  await refused(service.answer("taxi", "Settled", "tx", { key: "more" }), "InvalidState", {
    reason: "LimitExceeded",
  });
});

it("needs an HTTP server only if a role is left to clients", async () => {
  const actions = expenseActions();
  expect(() => serve(expense, { role: ["finance", "provider"], actions })).toThrow(
    "nobody can play manager",
  );
  const service = serve(expense, {
    role: ["manager", "finance", "provider"],
    actions,
    store: false,
    onOrphan: () => undefined,
  });
  onTestFinished(() => service.close());
  await service.start(taxi);
  expect(await service.prompts()).toHaveLength(1);
});

it("bounds the size of early answers, also of the fields that their schema drops", async () => {
  const { service } = await expenses("memory");
  await service.start(taxi);
  const body = { ...FINE, padding: "x".repeat(1_000_000) };
  const send = (key: number) =>
    service.answer("taxi", "Approve", body, { user: mia, key, turn: 1 });
  for (let key = 0; key < 5; key += 1) await send(key);
  await refused(send(5), "InvalidState", { reason: "LimitExceeded" });
});
