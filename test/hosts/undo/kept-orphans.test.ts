/** An orphan that no `onOrphan` has taken stays in a server's store or a client's folder. */
import fs from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { entryOf } from "../../../cli/sessions/entry.ts";
import { statusOf } from "../../../cli/sessions/words.ts";
import { ProtocolError, ask } from "../../../hosts/server/index.ts";
import { readStore } from "../../../hosts/server/store/store-reader.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { expense } from "../../contracts/office/generated/expense.protocol.ts";
import { checkout } from "../../contracts/payments/generated/checkout.protocol.ts";
import { testWith } from "../../tools.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster, STORES, usePostgres } from "../server/cluster.ts";
import type { StoreName } from "../server/cluster.ts";
import {
  DAY,
  FINE,
  expenseActions,
  expenses,
  mia,
  refused,
  taxi,
} from "../server/workflows/office.ts";

usePostgres();

/** A cancelled session whose `Payout` has run, on a server without `onOrphan`. */
async function paidOut(store: StoreName) {
  const keys: string[] = [];
  const Payout = ({ idempotencyKey }: { idempotencyKey: string }) => (
    keys.push(idempotencyKey),
    30
  );
  const office = await expenses(store, {
    actions: expenseActions(Payout),
    onOrphan: undefined as never,
  });
  const { cluster } = office;
  await office.service.start(taxi);
  await office.service.answer("taxi", "Approve", FINE, { user: mia });
  await office.service.cancel("taxi");
  await cluster.pass(5);
  const kept = { role: "finance", step: "Payout", idempotencyKey: keys[0], status: "answered" };
  const onOrphan = vi.fn<(orphan: Orphan, client: unknown) => void>();
  const reports = () =>
    cluster.errors.filter((error) => error instanceof ProtocolError && error.reason === "Orphaned");
  return { office, cluster, kept, onOrphan, reports };
}

async function manifestIn(store: string | undefined) {
  return readStore(store ?? "", { given: [], usesStoredKey: true }, async ([service]) => {
    const [id = ""] = (await service?.find("taxi")) ?? [];
    const stored = await service?.read(id);
    if (stored === undefined) throw new Error("the session is gone");
    return stored.manifest;
  });
}

describe.each(STORES)("a server without onOrphan, on %s", (store, test) => {
  test("keeps an orphan past retention, lists it, and passes it once to the next handler", async () => {
    const { office, cluster, kept, onOrphan, reports } = await paidOut(store);
    expect(reports()).toMatchObject([{ orphan: { ...kept, answer: 30 } }]);
    await office.restart({}, expense, 60 * DAY);
    await cluster.pass(10);
    expect(await office.service.list()).toMatchObject([{ id: "taxi", orphans: [kept] }]);
    expect(await office.service.list({ ended: true })).toMatchObject([{ orphans: [kept] }]);
    const [own] = await office.service.list({ user: mia, ended: true });
    expect([own?.id, own?.orphans, office.service.sessions]).toEqual(["taxi", undefined, 0]);
    await refused(office.service.forget("taxi"), "InvalidState", {
      todo: expect.stringContaining("Pass onOrphan"),
    });
    for (const _ of [1, 2]) {
      await office.restart({ onOrphan });
      await cluster.pass(10);
    }
    expect(onOrphan.mock.calls).toMatchObject([
      [
        {
          ...kept,
          answer: 30,
          once: true,
          resumes: false,
          user: mia,
          session: { protocol: "expense" },
        },
        { id: "taxi", params: taxi.params },
      ],
    ]);
    expect([await office.service.list({ id: "taxi" }), reports().length]).toEqual([[], 1]);
  });
});

describe("a kept orphan", () => {
  it("holds no secret of its role, is never due, and shows in aura sessions", async () => {
    const { office, cluster, kept } = await paidOut("SQLite");
    await office.restart();
    const manifest = await manifestIn(cluster.store);
    expect([manifest.isErased, manifest.wake]).toEqual([true, undefined]);
    expect(statusOf(entryOf("id", manifest, "expense"), 0)).toContain(
      `keeps for onOrphan: Payout (key ${kept.idempotencyKey})`,
    );
    await cluster.pass(DAY);
    expect(await manifestIn(cluster.store)).toEqual(manifest);
  });

  it("stays while the handler throws, and rests again in a process without one", async () => {
    const { office, cluster, kept, onOrphan } = await paidOut("SQLite");
    await office.restart({ onOrphan: () => Promise.reject(new Error("bank down")) });
    await cluster.pass(10);
    expect(await office.service.list()).toMatchObject([
      { orphans: [kept], blocked: { cause: "onOrphan has failed: bank down" } },
    ]);
    await office.restart();
    await cluster.pass(600);
    const [entry] = await office.service.list();
    expect([entry?.orphans, entry?.blocked]).toEqual([[kept], undefined]);
    await office.restart({ onOrphan });
    expect(await office.service.forget("taxi")).toBe(true);
    expect(onOrphan).toHaveBeenCalledOnce();
  });

  it("reaches a process that lacks the session's version", async () => {
    const { office, cluster, kept, onOrphan } = await paidOut("SQLite");
    onOrphan.mockImplementationOnce(() => {
      throw new Error("bank down");
    });
    const scripts = Object.entries(expense.scripts).map(([role, script]) => [
      role,
      { ...script, digest: "next" },
    ]);
    await office.restart(
      { onOrphan },
      { ...expense, digest: "next", scripts: Object.fromEntries(scripts) },
    );
    await cluster.pass(120);
    expect(onOrphan.mock.calls).toMatchObject([
      [kept, {}],
      [kept, {}],
    ]);
    expect(await office.service.list()).toEqual([]);
  });

  it("leaves an open session of a missing version, which a later process continues", async () => {
    const onOrphan = vi.fn<(orphan: Orphan) => void>();
    const office = await expenses("SQLite", { onOrphan: undefined as never });
    const { cluster } = office;
    await office.service.start(taxi);
    for (const key of ["a", "b"]) {
      await office.service
        .answer("taxi", "Approve", FINE, { user: mia, key })
        .catch(() => undefined);
      await cluster.pass();
    }
    expect(await office.service.list()).toMatchObject([{ orphans: [{ idempotencyKey: "b" }] }]);
    await office.restart({ onOrphan }, { ...expense, digest: "next" });
    await cluster.pass(60);
    expect(onOrphan.mock.calls).toMatchObject([[{ idempotencyKey: "b", answer: FINE }, {}]]);
    const { lease, orphans } = await manifestIn(cluster.store);
    expect([lease, orphans]).toEqual([undefined, undefined]);
    await office.restart();
    await office.service.answer("taxi", "Settled", "tx");
    expect(await office.service.result("taxi")).toBe("fine tx");
  });

  it("may be an answer for a session that never began", async () => {
    const onOrphan = vi.fn<(orphan: Orphan, client: unknown) => void>();
    const office = await expenses("SQLite", {
      role: ["finance", "provider"],
      roomTimeout: "10s",
      onOrphan: undefined as never,
    });
    await office.service.start(taxi);
    await office.service.answer("taxi", "Settled", "tx1", { key: "k" });
    await office.cluster.pass(15);
    expect(office.cluster.errors).toMatchObject([
      { reason: "Orphaned", orphan: { answer: "tx1" } },
    ]);
    await office.restart({ onOrphan });
    await office.cluster.pass(10);
    expect(onOrphan.mock.calls).toMatchObject([
      [
        { answer: "tx1", idempotencyKey: "k" },
        { id: "taxi", params: taxi.params },
      ],
    ]);
  });

  testWith("PostgreSQL")("of a second payment reaches another running process", async () => {
    const cluster = await Cluster.of("PostgreSQL", checkout, {
      role: Object.keys(checkout.roles),
      actions: { provider: { Paid: { run: ask, undo: () => undefined } } },
      inputs: { refund: () => undefined },
    });
    await cluster.pass(5);
    const { service } = await cluster.start({ onOrphan: undefined as never });
    await service.start({ id: "s" });
    await service.answer("s", "Paid", "a", { key: "a" });
    await service.answer("s", "Paid", "b", { key: "b" }).catch(() => undefined);
    await cluster.pass();
    expect(await service.list()).toMatchObject([{ orphans: [{ idempotencyKey: "b" }] }]);
    await cluster.pass(45);
    expect(cluster.orphans).toMatchObject([{ idempotencyKey: "b", answer: "b" }]);
    expect((await service.list({ id: "s" }))[0]?.orphans).toBeUndefined();
  });
});

it.each([
  ["has no onOrphan", undefined],
  ["has an onOrphan that throws", () => Promise.reject(new Error("bank down"))],
])(
  "a client that %s keeps the orphan in its folder for its user's next run",
  async (_name, onOrphan) => {
    const cluster = await Cluster.of("SQLite", expense, {
      role: ["manager", "provider"],
      actions: { manager: { Approve: () => FINE }, provider: { Settled: ask } },
    });
    const [folder, errors, orphans] = [temporaryFolder(), Array<unknown>(), Array<Orphan>()];
    const run = async (options: object, Payout: unknown) => {
      const client = cluster.connect({
        role: "finance",
        folder,
        params: taxi.params,
        actions: { finance: expenseActions(Payout).finance },
        onError: (error: unknown) => void errors.push(error),
        ...options,
      } as never);
      await cluster.pass(2);
      client.run.cancel();
      await cluster.pass(20);
    };
    await run({ onOrphan }, () => 30);
    expect(errors).toMatchObject([{ reason: "Orphaned", orphan: { step: "Payout" } }]);
    expect(fs.readdirSync(folder)).toEqual([expect.stringMatching(/^orphan-/)]);
    const refusing = () => Promise.reject(new Error("no money"));
    const take = (orphan: Orphan) => void orphans.push(orphan);
    await run({ onOrphan: take, credential: "bob" }, refusing);
    expect(orphans).toEqual([]);
    for (const _ of [1, 2]) await run({ onOrphan: take }, refusing);
    expect(orphans).toMatchObject([
      { step: "Payout", answer: 30, resumes: false, session: { params: taxi.params } },
    ]);
    expect(fs.readdirSync(folder)).toEqual([]);
  },
);

it("a client keeps a session in its folder although the server knows no user", async () => {
  const cluster = await Cluster.of("SQLite", expense, {
    role: ["manager", "provider"],
    authenticate: () => true,
    actions: { manager: { Approve: () => FINE }, provider: { Settled: () => "tx" } },
  });
  const client = cluster.connect({
    role: "finance",
    folder: temporaryFolder(),
    params: taxi.params,
    actions: { finance: expenseActions().finance },
  } as never);
  await cluster.pass(5);
  expect(await client.run.result).toBe("fine tx");
});
