/** Stored prompts and answers through crashes, outages and deployments. */
import { once } from "node:events";
import { describe, expect, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { circular } from "../../../contracts/office/generated/circular.protocol.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { hiring } from "../../../contracts/office/generated/hiring.protocol.ts";
import { order, shop } from "../../../contracts/versions/served.ts";
import { order as v1 } from "../../../contracts/versions/v1/generated/order.protocol.ts";
import { order as v2 } from "../../../contracts/versions/v2/generated/order.protocol.ts";
import { STORES, usePostgres } from "../cluster.ts";
import { watched } from "../shop.ts";
import { DAY, FINE, expenseActions, expenses, mia, officeOf, refused, taxi } from "./office.ts";

usePostgres();

describe.each(STORES)("a session on %s", (store, test) => {
  test("takes one encrypted write for each wake-up and action, and leaves memory", async () => {
    let wakes = 0;
    const actions = () => ((wakes += 1), expenseActions());
    const { service, cluster } = await expenses(store, {
      actions,
      onReceipt: undefined,
      limits: { cachedSessions: 0 },
    });
    const { writes } = cluster.first.machine;
    const costs = [];
    for (const call of [
      () => service.start(taxi),
      () => Promise.all([service.start(taxi), service.prompts(), service.list({})]),
      () => service.answer("taxi", "Approve", FINE, { user: mia }),
      () => service.answer("taxi", "Settled", "tx1"),
    ]) {
      await call();
      await cluster.pass(30);
      costs.push(`${wakes} ${writes.length}`);
    }
    expect(costs).toEqual(["1 1", "1 1", "2 3", "3 5"]);
    const stored = JSON.stringify(writes, (_, value: unknown) =>
      value instanceof Uint8Array ? Buffer.from(value).toString() : value,
    );
    expect(stored).not.toMatch(/taxi|fine|cents|Approve/);
  });

  test.each(
    [1, 2, 3, 4, 5, 6, 7].flatMap((write) =>
      [true, false].map((isStored) => ({ write, isStored })),
    ),
  )("survives a crash at %o", async (killAt) => {
    const [keys, told] = [new Set<string>(), new Set<string>()];
    const { cluster } = await expenses(store, {
      actions: expenseActions(
        ({ idempotencyKey }: { idempotencyKey: string }) => keys.add(idempotencyKey).size,
      ),
      onPrompt: ({ promptId }) => told.add(promptId),
    });
    const [first, second] = [cluster.first, await cluster.start()];
    first.machine.killAt = killAt;
    for (const call of [
      ({ service }: typeof first) => service.start(taxi),
      ({ service }: typeof first) =>
        service.answer("taxi", "Approve", FINE, { user: mia, key: "a" }),
      ({ service }: typeof first) => service.answer("taxi", "Settled", "tx1", { key: "b" }),
    ]) {
      const sent = watched(call(first));
      await cluster.pass();
      if (!sent.isOver) await call(second);
      // Two services on one SQLite folder do not look for each other's sessions.
      if (store === "SQLite") await cluster.start();
      await cluster.pass(20);
    }
    expect([first.machine.isDead, await second.service.result("taxi")]).toEqual([true, "fine tx1"]);
    expect([keys.size, told.size, cluster.orphans, cluster.errors]).toEqual([1, 2, [], []]);
  });

  test("counts an answer that was stored in time, although its role runs after the deadline", async () => {
    const office = await expenses(store);
    await office.service.start(taxi);
    await office.restart({ actions: () => Promise.reject(new Error("a bad deployment")) });
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    expect(await office.service.list()).toMatchObject([{ blocked: { attempts: 1 } }]);
    await office.restart({}, expense, 8 * DAY);
    await office.cluster.pass(5);
    expect(await office.steps()).toEqual(["Settled"]);
  });
});

describe.each(STORES)("a wake-up on %s", (store, test) => {
  test("runs the function that has replaced an ask, and stalls until the answer is reported", async () => {
    const onOrphan = vi.fn<() => unknown>().mockRejectedValueOnce(new Error("down"));
    const office = await expenses(store, { onOrphan });
    await office.service.start(taxi);
    const manager = { Approve: () => FINE };
    await office.restart({
      actions: { ...expenseActions(), manager, provider: { Settled: () => "tx1" } },
    });
    await office.service.answer("taxi", "Approve", { note: "unused" }, { user: mia });
    await office.cluster.pass();
    expect(await office.service.list()).toMatchObject([{ id: "taxi", blocked: { attempts: 1 } }]);
    expect(await office.service.retry("taxi")).toBe(true);
    await office.cluster.pass(15);
    expect([await office.service.list(), onOrphan.mock.calls.length]).toEqual([[], 2]);
    expect(await office.service.result("taxi")).toBe("fine tx1");
  });

  test("lets onPrompt await the service's close", async () => {
    let isClosed = false;
    const onPrompt = async () => {
      await service.close();
      isClosed = true;
    };
    const { service, cluster } = await expenses(store, { onPrompt });
    await service.start(taxi);
    await cluster.pass(1);
    expect(isClosed).toBe(true);
  });

  for (const end of ["a cancellation", "a timeout"])
    test(`closes between two attempts at an undo after ${end}, and the next process undoes`, async () => {
      const undo = vi.fn<() => Promise<void>>().mockRejectedValue(new Error("down"));
      const office = await expenses(store, { actions: expenseActions({ run: () => 30, undo }) });
      const { service, cluster } = office;
      await service.start(taxi);
      await cluster.pass();
      await service.answer("taxi", "Approve", FINE, { user: mia });
      await cluster.pass();
      if (end === "a cancellation") void service.cancel("taxi");
      else await office.restart({}, expense, 7 * DAY);
      await cluster.pass(end === "a timeout" ? 60 : 0, () => undo.mock.calls.length > 0);
      const closing = watched(office.service.close());
      await cluster.pass();
      await expect.poll(() => closing.isOver).toBe(true);
      expect(undo).toHaveBeenCalledOnce();
      undo.mockResolvedValue();
      await office.restart();
      await cluster.pass(120);
      expect([undo.mock.calls.length, cluster.orphans, cluster.outcomes]).toEqual([
        2,
        [],
        ["aborted"],
      ]);
      expect(await office.service.list()).toEqual([]);
    });

  test("does not repeat a side effect that came too late for its step", async () => {
    const calls: string[] = [];
    const run = ({ signal }: { signal: AbortSignal }) => (
      calls.push("run"),
      once(signal, "abort").then(() => "late")
    );
    const lead = { Veto: { run, undo: () => calls.push("undo") }, Offer: ask };
    const actions = { lead, reviewer: { Book: () => "", Score: () => 5 } };
    const { service, cluster } = await officeOf(store, hiring, { actions, lease: "2h" });
    await service.start({ id: "s", users: { reviewer: ["ann", "ben"] } });
    await cluster.pass();
    cluster.time.advanceTo(3601);
    await cluster.pass(5);
    await service.answer("s", "Offer", "hired");
    expect([await service.result("s"), calls]).toEqual(["hired", ["run", "undo"]]);
  });
});

describe.each(STORES)("a call on %s", (store, test) => {
  test("succeeds if its write only seemed to fail", async () => {
    const { service, cluster, steps } = await expenses(store);
    for (const call of [
      () => service.start(taxi),
      () => service.answer("taxi", "Approve", FINE, { user: mia }),
    ]) {
      cluster.first.machine.database = "mute";
      const sent = watched(call());
      await cluster.pass(15);
      expect(sent).toEqual({ isOver: true });
    }
    expect(await steps()).toEqual(["Settled"]);
  });

  test("says that it may count, if the database fails before its write", async () => {
    let onWake = (): unknown => undefined;
    const { service, cluster } = await expenses(store, {
      actions: () => (onWake(), expenseActions()),
      limits: { cachedSessions: 0 },
    });
    const { machine } = cluster.first;
    await service.start(taxi);
    await service.answer("taxi", "Settled", "tx1", { key: "k" });
    const result = service.result("taxi");
    onWake = () => (machine.database = "down");
    const sent = watched(service.answer("taxi", "Approve", FINE, { user: mia }));
    await cluster.pass(25);
    expect(sent.error).toMatchObject({ code: "Storage", reason: "OutcomeUnknown" });
    machine.database = "up";
    await cluster.pass(2);
    expect(await result).toBe("fine tx1");
  });

  test("runs many roles without a warning of leaked listeners", async () => {
    const warnings: string[] = [];
    const note = ({ name }: Error) => void warnings.push(name);
    process.on("warning", note);
    const { service } = await officeOf(store, circular, { actions: { a: { Notice: ask } } });
    await service.start({ id: "s" });
    await service.answer("s", "Notice", "closed on Monday");
    await service.result("s").finally(() => process.off("warning", note));
    expect(warnings).not.toContain("MaxListenersExceededWarning");
  });

  test("reaches a session of an earlier version, in a process that has it", async () => {
    const customer = { Coupon: ask, Address: ask };
    const office = await officeOf(store, v1, {
      actions: { customer, shop: { Quote: () => 450, Ship: ask } },
    });
    const old = { id: "old", params: { item: "a long name" } };
    await office.service.start(old);
    await office.restart({ actions: { customer: { Address: ask }, shop } }, v2);
    await refused(office.service.answer("old", "Coupon", "none"), "Outdated");
    await office.restart({ actions: { customer, shop } }, order, 1);
    const { service } = office;
    await service.start(old);
    await service.start({ id: "new", params: { item: "tea" } });
    await refused(service.answer("new", "Coupon", "none"), "InvalidState");
    const params = { ...old.params, copies: 1 };
    expect(await service.prompts({ id: "old" })).toMatchObject([
      { step: "Coupon", context: { params } },
    ]);
    await service.answer("old", "Coupon", "none");
    for (const id of ["old", "new"]) await service.answer(id, "Address", "Elm Street");
    await office.cluster.pass();
    expect(await service.list({ ended: true })).toMatchObject([
      { result: "1 tea for 450 in paper from depot" },
      { params, result: "1 a long name for 450 in nothing from main store" },
    ]);
  });
});
