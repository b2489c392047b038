/** `service.forget`. */
import { describe, expect, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import type { WorkflowService } from "../../../../hosts/server/index.ts";
import { openReadOnly } from "../../../../hosts/server/store/read-only-database.ts";
import { serverKey } from "../../../../hosts/server/store/server-keys.ts";
import { SessionRow, startedId } from "../../../../hosts/server/store/session-row.ts";
import { deferred } from "../../../runtime/endings/shop.ts";
import { found } from "../../../runtime/stage.ts";
import { temporaryFolder } from "../../relay/harness.ts";
import { STORES, usePostgres } from "../cluster.ts";
import type { Cluster } from "../cluster.ts";
import { watched } from "../shop.ts";
import { ALL_STORES, FINE, expenseActions, expenses, mia, refused, taxi } from "./office.ts";

usePostgres();

const role = ["finance", "provider"];
const manager = {
  role: "manager",
  credential: "mia",
  room: "taxi",
  actions: { manager: { Approve: () => FINE } },
};

async function approved(service: WorkflowService): Promise<void> {
  await service.start(taxi);
  await service.answer("taxi", "Approve", FINE, { user: mia });
}

/** Resolves with the call's value, or the code of its error. */
async function forget(
  cluster: Cluster,
  { service } = found(cluster.processes[0]),
): Promise<unknown> {
  const call = watched(service.forget("taxi"));
  await cluster.pass(10, () => call.isOver);
  return call.value ?? call.error?.code;
}

describe.each(ALL_STORES)("forget on %s", (store, test) => {
  test("follows the result at once, can be repeated, and frees the id", async () => {
    const keys = new Set<string>();
    const { service, cluster } = await expenses(store, {
      actions: expenseActions(
        ({ idempotencyKey }: { idempotencyKey: string }) => keys.add(idempotencyKey).size,
      ),
    });
    for (const transfer of ["first", "second"]) {
      await approved(service);
      await refused(service.forget("taxi"), "InvalidState");
      const answering = service.answer("taxi", "Settled", transfer, { key: "k" });
      expect(await service.result("taxi")).toBe(`fine ${transfer}`);
      expect(await Promise.all([service.forget("taxi"), service.forget("taxi")])).toContain(true);
      await answering;
      expect(await service.forget("taxi")).toBe(false);
      await refused(service.result("taxi"), "InvalidInput", { reason: "UnknownSession" });
      expect([await service.list({ ended: true }), await service.receipt("taxi")]).toEqual([
        [],
        undefined,
      ]);
    }
    expect([keys.size, cluster.outcomes.length, service.sessions, cluster.errors]).toEqual([
      2,
      2,
      0,
      [],
    ]);
  });

  for (const slow of ["run", "undo", "onOrphan", "onReceipt"])
    test(`is refused while ${slow} has not returned`, async () => {
      const gate = deferred<number>();
      const at = (name: string) => () => (name === slow ? gate.promise : 30);
      const { service, cluster } = await expenses(store, {
        actions: expenseActions({
          run: at("run"),
          ...(slow !== "onOrphan" && { undo: at("undo") }),
        }),
        onOrphan: at("onOrphan"),
        onReceipt: at("onReceipt"),
      });
      await approved(service);
      await cluster.pass();
      await service.cancel("taxi");
      const other = store === "memory" ? cluster.first : await cluster.start();
      await cluster.pass(30);
      expect([await forget(cluster), await forget(cluster, other)]).toEqual([
        "InvalidState",
        "InvalidState",
      ]);
      gate.resolve(30);
      expect(await forget(cluster, other)).toBe(true);
    });

  test("either refunds a payment that arrives meanwhile, or does not acknowledge it", async () => {
    const undo = vi.fn<() => void>();
    const { service, cluster } = await expenses(store, {
      actions: { ...expenseActions(), provider: { Settled: { run: ask, undo } } },
    });
    const other = store === "memory" ? cluster.first : await cluster.start();
    for (let turns = 0; turns < 6; turns += 1) {
      await service.start(taxi);
      await service.cancel("taxi");
      await cluster.pass();
      undo.mockClear();
      const payment = watched(service.answer("taxi", "Settled", "tx", { key: "k" }));
      for (let turn = 0; turn < turns; turn += 1) await new Promise(setImmediate);
      expect(await forget(cluster, other)).toBe(true);
      await cluster.pass();
      expect(`${payment.error?.reason} ${undo.mock.calls.length}`).toMatch(
        /TooLate 1|UnknownSession 0/,
      );
    }
  });

  test("lets a connected client have its result", async () => {
    const { service, cluster, steps } = await expenses(store, { role });
    await service.start(taxi);
    const run = cluster.connect(manager);
    await expect.poll(steps).toEqual(["Settled"]);
    const other = store === "memory" ? service : (await cluster.start()).service;
    const call = watched(other.result("taxi").then(() => other.forget("taxi")));
    const answering = other.answer("taxi", "Settled", "tx");
    await cluster.pass(8);
    await answering;
    expect([run.value, call.value, cluster.errors]).toEqual(["fine tx", true, []]);
  });
});

describe.each(STORES)("forget with a store on %s", (store, test) => {
  test("is refused until a failing undo has succeeded", async () => {
    const undo = vi.fn<() => Promise<void>>().mockRejectedValue(new Error("the bank is down"));
    const { service, cluster } = await expenses(store, {
      actions: expenseActions({ run: () => 30, undo }),
    });
    await approved(service);
    await cluster.pass();
    await service.cancel("taxi");
    await cluster.pass(20);
    expect(await forget(cluster)).toBe("InvalidState");
    undo.mockResolvedValue();
    await cluster.pass(120);
    expect(await forget(cluster)).toBe(true);
  });

  test("advises retry for a failed action", async () => {
    const { service, cluster } = await expenses(store, {
      onFailure: "stall",
      actions: expenseActions(() => Promise.reject(new Error("the bank is down"))),
    });
    await approved(service);
    await cluster.pass(60, () => cluster.errors.length > 0);
    await expect(service.forget("taxi")).rejects.toThrow(/is stalled.*service\.retry/);
  });

  test("says until when it waits for an absent client", async () => {
    const { service, cluster } = await expenses(store, { role });
    const { room: _, ...page } = manager;
    const { run } = cluster.connect({ ...page, params: taxi.params, folder: temporaryFolder() });
    await expect.poll(() => service.prompts({})).toMatchObject([{ step: "Settled" }]);
    await run.close();
    const { id } = found((await service.list())[0]);
    const result = watched(service.answer(id, "Settled", "tx").then(() => service.result(id)));
    await cluster.pass(10, () => result.isOver);
    const call = watched(service.forget(id));
    await cluster.pass(10, () => call.isOver);
    expect(call.error?.what).toMatch(/waits for a client .*, until \d{4}-.*Z$/);
  });

  test("leaves no row, and tells a client that returns", async () => {
    const { service, cluster, steps } = await expenses(store, { role });
    const page = { ...manager, folder: temporaryFolder() };
    await service.start(taxi);
    const { run } = cluster.connect(page);
    await expect.poll(steps).toEqual(["Settled"]);
    await run.close();
    await service.cancel("taxi");
    expect(await forget(cluster)).toBe(true);
    const back = cluster.connect(page);
    await expect.poll(() => cluster.pass(1).then(() => back.error?.reason)).toBe("OutcomeUnknown");
    await cluster.first.close();
    const database = await openReadOnly(found(cluster.store));
    for (const table of ["aura_sessions", "aura_session_log", "aura_session_seats"])
      expect(await database.query(`SELECT id FROM ${table}`)).toEqual([]);
    await database.close();
  });

  test("removes the copy of a process that has missed the end", async () => {
    const { service, cluster, steps } = await expenses(store, { role });
    await service.start(taxi);
    const run = cluster.connect(manager);
    await expect.poll(steps).toEqual(["Settled"]);
    const other = await cluster.start();
    cluster.first.machine.pause();
    await other.service.cancel("taxi");
    await cluster.pass(15, () => cluster.outcomes.length > 0);
    expect(await forget(cluster, other)).toBe(true);
    await other.service.start({ ...taxi, params: { cents: 7 } });
    cluster.first.machine.resume();
    await cluster.pass(5);
    expect([run.error?.code, await service.receipt("taxi")]).toEqual(["Aborted", undefined]);
    expect(await service.list({ user: mia })).toMatchObject([{ params: { cents: 7 } }]);
  });

  test("keeps a paused process from taking a new session of the same id for the old one", async () => {
    const secretKey = new Uint8Array(32);
    const { service, cluster } = await expenses(store, { secretKey });
    const tables = found(cluster.first.machine.tables);
    const stale = new SessionRow(tables, startedId("taxi"), serverKey(secretKey));
    await service.start(taxi);
    const { version, manifest } = stale.revisionOf(found(await tables.read(stale.id, 0)));
    await service.cancel("taxi");
    await service.forget("taxi");
    await service.start(taxi);
    expect(await tables.read(stale.id, 0)).toMatchObject({ version });
    const revision = { version: version + 1, manifest, events: [], secrets: [] };
    const options = { due: 0, expires: undefined, erasesSecrets: false, before: manifest };
    expect([
      await stale.write(revision, options),
      await stale.delete(),
      await stale.read(version),
    ]).toEqual([false, false, "lost"]);
    await approved(service);
    expect(await stale.read(version)).toBe("lost");
  });
});
