/** `serve({ store })`: one suite for both databases. */
import { cpSync } from "node:fs";
import { createServer } from "node:http";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { serve } from "../../../hosts/server/index.ts";
import { ServedSessions } from "../../../hosts/server/registry/served-sessions.ts";
import { passedAction } from "../../../dsl/model/contract.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { checkReceipt, withVersions } from "../../../runtime/index.ts";
import { Said, compute, edited, protocolOf, say, scriptOf, sleep } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import {
  LINGER,
  ORDER,
  PAID,
  awaits,
  charges,
  expectFailure,
  shopProtocol,
  stalled,
  watched,
} from "./shop.ts";
import { Cluster, STORES, usePostgres } from "./cluster.ts";
import type { Options, StoreName } from "./cluster.ts";

usePostgres();

const TEA = { text: "tea" };
const LEASE = 10;

type Charge = (context: { idempotencyKey: string }) => unknown;

/** The shop reserves, the customer thinks, and the shop charges. */
function sale() {
  const think = stalled();
  const reserve = vi.fn<Charge>(() => ({ text: "reserved" }));
  const charge = vi.fn<Charge>(() => PAID);
  const protocol = shopProtocol(
    [charges("Quote", reserve), ORDER, charges("Paid", charge)],
    [awaits("Quote", "shop"), say("Order", think.run), awaits("Paid", "shop")],
  );
  return { protocol, think, reserve, charge, save: vi.fn<(...given: unknown[]) => unknown>() };
}

/** A customer that has its quote. */
async function quoted(name: StoreName, options: Options = {}) {
  const parts = sale();
  const cluster = await Cluster.of(name, parts.protocol, { save: parts.save, ...options });
  const folder = temporaryFolder();
  const order = cluster.connect({ folder });
  await cluster.pass();
  expect(parts.think.calls).toBe(1);
  const calls = () =>
    [parts.reserve, parts.charge, parts.save].map(({ mock }) => mock.calls.length);
  return { ...parts, cluster, order, folder, calls };
}

const keysOf = ({ mock }: { mock: { calls: Parameters<Charge>[] } }) =>
  new Set(mock.calls.map(([{ idempotencyKey }]) => idempotencyKey));

describe.each(STORES)("a session on %s", (name, it) => {
  it("outlasts a deploy, with the same key and user, and without a repeated effect", async () => {
    const { cluster, order, think, calls, save } = await quoted(name);
    const { publicKey } = cluster.first.service;
    await cluster.first.close();
    const { service } = await cluster.start({ reauthenticate: false, authenticate: () => false });
    think.resolve(TEA);
    await cluster.pass(2);
    expect([order.value, calls(), service.publicKey]).toEqual([PAID, [1, 1, 1], publicKey]);
    expect(save.mock.calls).toMatchObject([[PAID, { user: { id: "ann" } }]]);
    expect([cluster.errors, cluster.orphans, cluster.outcomes]).toEqual([[], [], ["completed"]]);
  });

  it("continues on another process after one dropped connection", async () => {
    const { cluster, order, think, calls } = await quoted(name);
    await cluster.start();
    cluster.network.drop();
    think.resolve(TEA);
    await cluster.pass(1);
    expect([order.value, calls(), cluster.errors]).toEqual([PAID, [1, 1, 1], []]);
  });

  it("finishes whichever write its process is killed at", { timeout: 120_000 }, async () => {
    const { protocol, think, reserve, charge, save } = sale();
    think.resolve(TEA);
    const cluster = await Cluster.of(name, protocol, { save });
    cluster.connect();
    await cluster.pass();
    const writes = cluster.first.machine.writes.length;
    expect(writes).toBeLessThanOrEqual(9);
    for (let at = 0; at < 2 * writes; at += 1) {
      vi.clearAllMocks();
      await cluster.processes[0]?.close();
      const { machine, leave } = await cluster.start();
      machine.killAt = { write: 1 + Math.floor(at / 2), isStored: at % 2 === 1 };
      const order = cluster.connect();
      await cluster.pass();
      expect(machine.isDead).toBe(true);
      leave();
      await cluster.start();
      await cluster.pass(LEASE + 5);
      expect(order.value).toEqual(PAID);
      const receipt = checkReceipt(JSON.stringify(await order.run.receipt()));
      expect([receipt.faults, keysOf(reserve).size, keysOf(charge).size]).toEqual([[], 1, 1]);
      // Only the effect that the kill followed repeats.
      expect(
        reserve.mock.calls.length + charge.mock.calls.length + save.mock.calls.length,
      ).toBeLessThanOrEqual(4);
    }
    expect([cluster.errors, cluster.orphans]).toEqual([[], []]);
    expect(await cluster.processes[0]?.service.list()).toEqual([]);
  });

  it("leaves memory while it waits alone, and keeps its first deadline", async () => {
    const actions = vi.fn<() => object>(() => ({}));
    const { cluster, order, folder, calls } = await quoted(name, { actions });
    await order.run.close();
    await cluster.pass(300);
    await cluster.first.close();
    await cluster.start();
    const again = cluster.connect({ folder });
    await cluster.pass(10);
    await again.run.close();
    await cluster.pass(280);
    expect([cluster.errors, actions.mock.calls.length]).toEqual([[], 1]);
    await cluster.pass(15);
    expect(cluster.errors).toMatchObject([{ code: "Timeout", where: { step: "Order" } }]);
    expect(cluster.orphans).toMatchObject([
      { step: "Quote", status: "answered", resumes: false, user: { id: "ann" } },
    ]);
    expect([cluster.outcomes, calls(), actions.mock.calls.length]).toEqual([
      ["aborted"],
      [1, 0, 0],
      2,
    ]);
    const late = cluster.connect({ folder });
    await cluster.pass();
    expectFailure(late, { reason: "Timeout" });
  });

  it("times out after a restart that came too late, but reads a waiting client first", async () => {
    const { cluster, order, think } = await quoted(name);
    await cluster.first.close();
    await cluster.pass(590);
    think.resolve(TEA);
    await cluster.pass(5);
    const { service } = await cluster.start();
    await cluster.pass(10);
    expect([order.value, await service.list()]).toEqual([PAID, []]);
  });

  it("ends a sleep on time without a process in between", async () => {
    const protocol = shopProtocol([ORDER, sleep("Cool", 100), say("Paid", "paid")]);
    const [save, folder] = [vi.fn<() => void>(), temporaryFolder()];
    const cluster = await Cluster.of(name, protocol, { save });
    const order = cluster.connect({ folder });
    await cluster.pass();
    await order.run.close();
    await cluster.pass(99);
    expect(save).not.toHaveBeenCalled();
    await cluster.pass(4);
    expect(save).toHaveBeenCalledOnce();
    await cluster.pass(4000);
    const back = cluster.connect({ folder });
    await cluster.pass();
    expect([back.value, cluster.outcomes.length]).toEqual([PAID, 1]);
  });

  it("opens a sealed step in a process that did not make its key", async () => {
    const think = stalled();
    const order: ScriptNode = {
      instruction: "WriteToLedger",
      label: "Order",
      event: Said,
      payload: think.run,
      sealedTo: "shop",
    };
    const echo = say("Paid", ({ Order }: { Order: object }) => Order);
    const protocol = shopProtocol(
      [{ ...ORDER, sealed: true } as ScriptNode, echo],
      [order, awaits("Paid", "shop")],
    );
    const cluster = await Cluster.of(name, protocol);
    const run = cluster.connect();
    await expect.poll(() => cluster.pass().then(() => think.calls)).toBe(1);
    await cluster.first.close();
    await cluster.start();
    think.resolve(TEA);
    await expect.poll(() => cluster.pass(1).then(() => run.value)).toEqual(TEA);
  });
});

describe.each(STORES)("a lease on %s", (name, it) => {
  it("is renewed during a long action, so that no other process repeats it", async () => {
    const { cluster, order, think, charge, calls } = await quoted(name);
    const slow = stalled();
    charge.mockImplementation(slow.run);
    await cluster.start();
    think.resolve(TEA);
    await cluster.pass();
    cluster.network.drop();
    await cluster.pass(10 * LEASE);
    slow.resolve(PAID);
    await cluster.pass();
    expect([order.value, calls(), cluster.errors]).toEqual([PAID, [1, 1, 1], []]);
  });

  it("does no work while it waits for a connected client", async () => {
    const { cluster } = await quoted(name);
    const epoch = vi.spyOn(cluster.first.machine.time, "epoch");
    await cluster.pass();
    expect(epoch.mock.calls.length).toBe(0);
  });

  it("lets a new client try again when the store outlasts its handshake", async () => {
    const { protocol, think } = sale();
    const cluster = await Cluster.of(name, protocol);
    const answer = stalled<undefined>();
    const find = vi.spyOn(ServedSessions.prototype, "find").mockImplementationOnce(answer.run);
    onTestFinished(() => find.mockRestore());
    const order = cluster.connect();
    think.resolve(TEA);
    await cluster.pass(12);
    expect([order.value, cluster.network.dials, cluster.errors]).toEqual([PAID, 2, []]);
  });

  it("keeps a paused process from writing the answer of its action", async () => {
    const { cluster, order, think, charge, calls } = await quoted(name);
    const slow = stalled();
    charge.mockImplementationOnce(slow.run);
    think.resolve(TEA);
    await cluster.pass();
    cluster.first.leave();
    cluster.first.machine.pause();
    const { service } = await cluster.start();
    await cluster.pass(30);
    slow.resolve({ text: "stale" });
    cluster.first.machine.resume();
    await cluster.pass(5);
    expect([order.value, calls(), keysOf(charge).size]).toEqual([PAID, [1, 2, 1], 1]);
    const receipt = await service.receipt((await order.run.roster()).session);
    expect(checkReceipt(JSON.stringify(receipt))).toMatchObject({
      outcome: { status: "completed" },
      faults: [],
    });
    expect(cluster.errors).toMatchObject([{ reason: "LockLost" }]);
    expect(cluster.orphans.filter(({ resumes }) => !resumes)).toEqual([]);
  });

  it("keeps a paused process from timing out or charging a session that finished elsewhere", async () => {
    const { cluster, order, think, calls } = await quoted(name);
    cluster.first.leave();
    cluster.first.machine.pause();
    await cluster.start();
    think.resolve(TEA);
    await cluster.pass(700);
    cluster.first.machine.resume();
    await cluster.pass(30);
    expect([order.value, calls()]).toEqual([PAID, [1, 1, 1]]);
    expect([cluster.errors, cluster.orphans, cluster.outcomes]).toEqual([[], [], ["completed"]]);
  });
});

describe.each(STORES)("a failing database on %s", (name, it) => {
  it("delays the charge until the order is stored, and is reported once", async () => {
    const { cluster, order, think, calls } = await quoted(name);
    cluster.first.machine.database = "down";
    think.resolve(TEA);
    const late = cluster.connect();
    await cluster.pass(40);
    expect([order.isOver, calls()]).toEqual([false, [1, 0, 0]]);
    expectFailure(late, { what: expect.stringContaining("store") });
    cluster.first.machine.database = "up";
    await cluster.pass(2);
    expect([order.value, calls()]).toEqual([PAID, [1, 1, 1]]);
    expect(cluster.errors).toMatchObject([{ code: "Storage" }]);
  });

  it("admits no client, however often it greets, before its session is stored", async () => {
    const authenticate = () => ((cluster.first.machine.database = "down"), true);
    const cluster = await Cluster.of(name, sale().protocol, {
      authenticate,
      reauthenticate: false,
    });
    const roster = watched(cluster.connect().run.roster());
    await cluster.pass();
    cluster.network.drop();
    await cluster.pass(5);
    expect(roster.isOver).toBe(false);
    cluster.first.machine.database = "up";
    await cluster.pass(2);
    expect([roster.isOver, cluster.first.service.sessions]).toEqual([true, 1]);
  });

  it("loses no answer of a charge, and stores nothing twice after a lost reply", async () => {
    const { cluster, order, think, charge, calls } = await quoted(name);
    charge.mockImplementation(() => ((cluster.first.machine.database = "mute"), PAID));
    think.resolve(TEA);
    await cluster.pass(2);
    expect([order.value, calls(), cluster.outcomes]).toEqual([PAID, [1, 1, 1], ["completed"]]);
  });
});

describe.each(STORES)("closing a service on %s", (name, it) => {
  it("waits for a running charge, whose answer the next process uses", async () => {
    const { cluster, order, think, charge, calls } = await quoted(name);
    const slow = stalled();
    charge.mockImplementation(slow.run);
    think.resolve(TEA);
    await cluster.pass();
    await cluster.start();
    cluster.time.at(cluster.time.epoch() + 3, () => slow.resolve(PAID));
    await cluster.first.close();
    await cluster.pass(3);
    expect([order.value, calls(), cluster.orphans, cluster.errors]).toEqual([
      PAID,
      [1, 1, 1],
      [],
      [],
    ]);
  });

  it("reports a charge that outlasts closeTimeout as resuming, and it repeats with its key", async () => {
    const { cluster, order, think, charge } = await quoted(name);
    charge.mockImplementationOnce(stalled().run);
    think.resolve(TEA);
    await cluster.pass();
    await cluster.first.close();
    await cluster.start();
    await cluster.pass(LEASE + 3);
    expect([order.value, keysOf(charge).size]).toEqual([PAID, 1]);
    expect(cluster.orphans).toMatchObject([{ step: "Paid", status: "unknown", resumes: true }]);
  });
});

describe.each(STORES)("an end without a result on %s", (name, it) => {
  it("comes from cancel in any process, and reports the effects once", async () => {
    const { cluster, order, folder } = await quoted(name);
    const { session, self } = await order.run.roster();
    await order.run.close();
    await cluster.pass(30);
    const { service } = await cluster.start();
    const waiting = [
      { step: "Order", roles: ["customer"], from: [self], deadline: new Date(600_000) },
    ];
    const clients = [{ id: self, roles: ["customer"], user: { id: "ann" } }];
    expect(await service.list()).toMatchObject([{ session, clients, waiting }]);
    expect([await service.cancel(session, "sold out"), await service.list()]).toEqual([true, []]);
    expect([await service.cancel(session), await service.cancel("x")]).toEqual([false, false]);
    await cluster.pass(700);
    expect([cluster.orphans, cluster.outcomes]).toMatchObject([[{ step: "Quote" }], ["aborted"]]);
    const back = cluster.connect({ folder });
    await cluster.pass();
    expectFailure(back, { reason: "Cancelled", message: expect.stringContaining("sold out") });
  });

  it("comes from a client that cancels after a restart", async () => {
    const { cluster, order } = await quoted(name);
    await cluster.first.close();
    await cluster.start();
    order.run.cancel("no");
    await cluster.pass(5);
    expect([cluster.orphans, cluster.outcomes]).toMatchObject([[{ step: "Quote" }], ["aborted"]]);
  });

  it("comes from save that throws after a restart", async () => {
    const { cluster, order, think } = await quoted(name);
    await cluster.first.close();
    await cluster.start({ save: () => Promise.reject(new Error("secret")) });
    think.resolve(TEA);
    await cluster.pass(30);
    expect(expectFailure(order, { reason: "SaveFailed" })?.message).not.toContain("secret");
    expect(cluster.orphans).toMatchObject(
      ["Quote", "Paid"].map((step) => ({ step, resumes: false })),
    );
    expect([cluster.errors, cluster.outcomes]).toMatchObject([
      [{ message: "secret" }],
      ["aborted"],
    ]);
  });

  it.each(["onOrphan", "onReceipt"])("does no work while %s runs", async (option) => {
    const callback = stalled();
    const { cluster, order } = await quoted(name, { [option]: callback.run });
    const { session } = await order.run.roster();
    await cluster.first.service.cancel(session);
    await cluster.pass(30);
    const epoch = vi.spyOn(cluster.first.machine.time, "epoch");
    await cluster.pass();
    expect([callback.calls, epoch.mock.calls.length]).toEqual([1, 0]);
  });

  it("reports an orphan again until its handler succeeds", async () => {
    const onOrphan = vi.fn<() => void>().mockRejectedValueOnce(new Error("refund failed"));
    const { cluster, order } = await quoted(name, { onOrphan });
    order.run.cancel();
    await cluster.pass(5);
    await cluster.first.close();
    await cluster.start();
    await cluster.pass(600);
    expect([onOrphan.mock.calls.length, cluster.outcomes]).toEqual([2, ["aborted"]]);
  });
});

describe.each(STORES)("an undo on %s", (name, it) => {
  /** The bank has charged, and waits for a receipt that never comes. */
  async function charged() {
    const [undo, run] = [vi.fn<(answer: unknown) => void>(), vi.fn<() => object>(() => PAID)];
    const charge = { ...charges("Paid", passedAction), once: undefined } as ScriptNode;
    const protocol = shopProtocol(
      [ORDER, charge, awaits("Thanks", "customer")],
      [say("Order", "tea"), awaits("Paid", "shop"), say("Thanks", stalled().run)],
    );
    const cluster = await Cluster.of(name, protocol, {
      actions: { shop: { Paid: { run, undo } } },
    });
    const order = cluster.connect();
    await cluster.pass();
    expect(run).toHaveBeenCalledOnce();
    return { cluster, order, undo };
  }

  it.each(["the client", "the service"])(
    "runs in the next process when %s cancels",
    async (who) => {
      const { cluster, order, undo } = await charged();
      await cluster.first.close();
      const { service } = await cluster.start();
      if (who === "the client") order.run.cancel();
      else await service.cancel((await order.run.roster()).session);
      await cluster.pass(5);
      expect([undo.mock.calls.map(([answer]) => answer), cluster.orphans]).toEqual([[PAID], []]);
    },
  );

  it("waits until the abort is stored", async () => {
    const { cluster, order, undo } = await charged();
    cluster.first.machine.database = "down";
    order.run.cancel();
    await cluster.pass(5);
    expect(undo).not.toHaveBeenCalled();
    cluster.first.machine.database = "up";
    await cluster.pass(2);
    expect(undo).toHaveBeenCalledOnce();
  });
});

describe.each([["memory", test] as const, ...STORES])("a save that has begun in %s", (name, it) => {
  async function saving() {
    const [undo, save] = [vi.fn<() => void>(), stalled()];
    const protocol = shopProtocol([ORDER, charges("Paid", passedAction)]);
    const actions = { shop: { Paid: { run: () => PAID, undo } } };
    const cluster = await Cluster.of(name, protocol, { actions, save: save.run, closeTimeout: 2 });
    const order = cluster.connect();
    await cluster.pass();
    expect(save.calls).toBe(1);
    return { cluster, order, undo, save, session: (await order.run.roster()).session };
  }

  it("cannot be cancelled, so both sides get the result", async () => {
    const { cluster, order, undo, save, session } = await saving();
    expect(await cluster.first.service.cancel(session)).toBe(false);
    await cluster.pass(30);
    save.resolve(undefined);
    await cluster.pass();
    expect([order.value, undo.mock.calls, cluster.orphans]).toEqual([PAID, [], []]);
  });

  it("keeps no other role of the server from its messages", async () => {
    const think = stalled();
    const protocol = protocolOf({
      shop: scriptOf("shop", say("Paid", "paid")),
      bank: scriptOf("bank", ORDER),
      customer: scriptOf("customer", say("Order", think.run), awaits("Paid", "shop")),
    });
    const cluster = await Cluster.of(name, protocol, { role: ["shop", "bank"], save: () => 0 });
    const order = cluster.connect();
    await cluster.pass(3);
    think.resolve(TEA);
    await cluster.pass(3);
    expect([order.value, cluster.errors]).toEqual([PAID, []]);
  });

  it("has nothing undone when it outlasts its client", async () => {
    const { cluster, order, undo } = await saving();
    order.run.cancel();
    await cluster.pass(30);
    expect([undo.mock.calls, cluster.orphans.length]).toEqual([[], name === "memory" ? 1 : 0]);
  });
});

describe.each(STORES)("a process that is killed on %s", (name, it) => {
  it("in save leaves a role that completes, although the client aborts meanwhile", async () => {
    const [undo, save] = [vi.fn<() => void>(), vi.fn<() => unknown>()];
    const protocol = shopProtocol(
      [ORDER, charges("Paid", passedAction)],
      [say("Order", "tea"), awaits("Paid", "shop"), LINGER],
    );
    const actions = { shop: { Paid: { run: () => PAID, undo } } };
    const cluster = await Cluster.of(name, protocol, { actions, save });
    save.mockImplementationOnce(() => (cluster.first.kill(), stalled().run()));
    const order = cluster.connect();
    await cluster.pass();
    await cluster.start();
    order.run.cancel();
    await cluster.pass(30);
    expect([save.mock.calls.length, undo.mock.calls, cluster.orphans]).toEqual([2, [], []]);
    expect(await cluster.processes[0]?.service.list()).toEqual([]);
  });

  it.each(["save", "actions"])("in save has nothing undone if %s then throws", async (option) => {
    const undo = vi.fn<() => void>();
    const protocol = shopProtocol([ORDER, charges("Paid", passedAction)]);
    const actions = { shop: { Paid: { run: () => PAID, undo } } };
    const save = () => (cluster.first.kill(), stalled().run());
    const cluster = await Cluster.of(name, protocol, { actions, save });
    cluster.connect();
    await cluster.pass();
    const { service } = await cluster.start({
      [option]: () => Promise.reject(new Error("duplicate key")),
    });
    await cluster.pass(30);
    const stuck = await service.list();
    expect(stuck).toHaveLength(option === "actions" ? 1 : 0);
    for (const { id } of stuck) await service.cancel(id);
    await cluster.pass(5);
    expect([undo.mock.calls, cluster.orphans]).toEqual([[], []]);
    expect(cluster.errors).toMatchObject([
      ...Array.from({ length: stuck[0]?.blocked?.attempts ?? 1 }, () => ({})),
      ...stuck.map(() => ({
        reason: "OutcomeUnknown",
        what: expect.stringContaining("has ended"),
      })),
      { reason: "OutcomeUnknown", where: { step: "Paid" } },
    ]);
  });

  it.each(["save", "actions"])(
    "in save has no client's step undone if %s then throws",
    async (option) => {
      const [undo, onOrphan] = [vi.fn<() => void>(), vi.fn<() => void>()];
      const protocol = shopProtocol([ORDER], [charges("Order", passedAction)]);
      const save = () => (cluster.first.kill(), stalled().run());
      const cluster = await Cluster.of(name, protocol, { save });
      const order = cluster.connect({
        actions: { customer: { Order: { run: () => PAID, undo } } },
        onOrphan,
      });
      await cluster.pass();
      const { service } = await cluster.start({
        [option]: () => Promise.reject(new Error("duplicate key")),
      });
      await cluster.pass(30);
      for (const { id } of await service.list()) await service.cancel(id);
      await cluster.pass(60);
      expect([undo.mock.calls, onOrphan.mock.calls]).toMatchObject([[], [[{ step: "Order" }]]]);
      expectFailure(order, { reason: option === "save" ? "OutcomeUnknown" : "Cancelled" });
    },
  );

  it("in an ordinary action does not repeat the once action before it", async () => {
    const [charge, next] = [vi.fn<() => object>(() => PAID), vi.fn<() => object>(() => PAID)];
    const protocol = shopProtocol([ORDER, charges("Paid", charge), compute("Note", next)]);
    const cluster = await Cluster.of(name, protocol);
    next.mockImplementationOnce(() => (cluster.first.kill(), PAID));
    const order = cluster.connect();
    await cluster.pass();
    await cluster.start();
    await cluster.pass(LEASE + 3);
    expect([order.value, charge.mock.calls.length, next.mock.calls.length]).toEqual([PAID, 1, 2]);
  });
});

describe.each(STORES)("a new version on %s", (name, it) => {
  it("loses no session that it forgot to serve, which withVersions then finishes", async () => {
    const { cluster, order, protocol, folder, think, calls } = await quoted(name);
    await cluster.first.close();
    const forgetful = await cluster.start({}, edited(protocol));
    await cluster.pass(30);
    expect(cluster.errors).toMatchObject([
      { code: "Outdated", todo: expect.stringContaining("withVersions") },
    ]);
    expect(order.isOver).toBe(false);
    await order.run.close();
    const visit = cluster.connect({ folder });
    await cluster.pass(20);
    expectFailure(visit, { code: "Outdated" });
    await forgetful.close();
    await cluster.start({}, withVersions(edited(protocol), protocol));
    think.resolve(TEA);
    const back = cluster.connect({ folder });
    await cluster.pass();
    expect([back.value, calls()]).toEqual([PAID, [1, 1, 1]]);
  });

  it("can cancel such a session, and gets its orphans", async () => {
    const { cluster, protocol } = await quoted(name);
    await cluster.first.close();
    const { service } = await cluster.start({}, edited(protocol));
    const [open] = await service.list();
    expect(await service.cancel(open?.id ?? "")).toBe(true);
    await cluster.pass(5);
    expect([cluster.orphans, await service.list()]).toMatchObject([[{ step: "Quote" }], []]);
  });
});

describe.each(STORES)("what is stored on %s", (name, it) => {
  it("is encrypted; secrets go at the end, and the rest after the retention", async () => {
    const { cluster, order, think } = await quoted(name, { retention: "1h" });
    const { service, machine } = cluster.first;
    const [{ id, session = "" } = expect.unreachable()] = await service.list();
    const entries = async () => (await machine.tables?.read(id, 0))?.entries ?? [];
    expect((await entries()).some(({ secrets }) => secrets !== undefined)).toBe(true);
    think.resolve(TEA);
    await cluster.pass(10);
    expect([order.value, (await entries()).filter(({ secrets }) => secrets)]).toEqual([PAID, []]);
    const bytes = machine.writes.flatMap(({ head, events, secrets }) => [head, events, secrets]);
    const text = Buffer.concat(bytes.filter((each) => each !== undefined)).toString("latin1");
    expect(text).not.toMatch(/reserved|"ann|Order|journal/);
    await cluster.first.close();
    cluster.time.advance(3500);
    const second = await cluster.start();
    await cluster.pass(5);
    expect(await second.service.receipt(session)).toEqual(await order.run.receipt());
    await second.close();
    cluster.time.advance(100);
    const third = await cluster.start();
    await cluster.pass(5);
    expect(await third.service.receipt(session)).toBeUndefined();
  });

  it("needs the secretKey that it was written with, and survives a wrong one", async () => {
    const secretKey = new Uint8Array(32).fill(7);
    const { cluster, order, think } = await quoted(name, { secretKey });
    await cluster.first.close();
    const wrong = await cluster.start({ secretKey: new Uint8Array(32).fill(8) });
    await cluster.pass(3);
    expect(cluster.errors[0]).toMatchObject({
      code: "Storage",
      todo: expect.stringContaining("secretKey"),
    });
    expect(await wrong.service.list()).toEqual([]);
    await wrong.close();
    await cluster.start();
    think.resolve(TEA);
    await cluster.pass(3);
    expect(order.value).toEqual(PAID);
  });

  it("is finished under the store's own key after a secretKey is introduced", async () => {
    const { cluster, order, think } = await quoted(name);
    await cluster.first.close();
    const { service } = await cluster.start({ secretKey: new Uint8Array(32).fill(7) });
    think.resolve(TEA);
    await cluster.pass(3);
    expect([order.value, cluster.errors]).toEqual([PAID, []]);
    expect(service.publicKey).not.toBe(cluster.first.service.publicKey);
  });

  it("belongs to one protocol and name", async () => {
    const { cluster } = await quoted(name);
    const other = protocolOf({
      shop: scriptOf(
        "shop",
        compute("A", () => 1),
      ),
      customer: scriptOf("customer"),
    });
    const services = [
      await cluster.start({ name: "b" }),
      await cluster.start({}, { ...other, name: "other" }),
    ];
    for (const { service } of services) expect(await service.list()).toEqual([]);
  });

  it("never includes a user that is no plain data", async () => {
    const authenticate = () => ({ id: 1, can: () => true });
    const cluster = await Cluster.of(name, sale().protocol, { authenticate });
    const order = cluster.connect();
    await cluster.pass();
    expectFailure(order, { code: "NotAdmitted" });
    expect(cluster.errors).toMatchObject([
      { code: "InvalidInput", what: expect.stringContaining("can") },
    ]);
  });
});

test("a store that is restored from a backup does not sign a step again", async () => {
  const { protocol, think, reserve, charge } = sale();
  const [quote, store, backup] = [stalled(), temporaryFolder(), temporaryFolder()];
  reserve.mockImplementation(quote.run);
  const cluster = await Cluster.of("memory", protocol, { store, closeTimeout: 0 });
  const order = cluster.connect();
  await cluster.pass();
  cpSync(store, backup, { recursive: true, filter: (path) => !path.endsWith(".lock") });
  quote.resolve({ text: "reserved" });
  await cluster.pass();
  await cluster.first.close();
  await cluster.start({ store: backup });
  think.resolve(TEA);
  await cluster.pass(30);
  expectFailure(order, { reason: "OutcomeUnknown", what: expect.stringContaining("backup") });
  expect([reserve.mock.calls.length, charge.mock.calls.length]).toEqual([1, 0]);
});

test.each(["", "mysql://ann:secret@host/db", "host=db password=secret", 7])(
  "the store %j is refused, and not repeated",
  (store) => {
    const options = { server: createServer(), role: "shop", authenticate: () => true, store };
    const start = () => serve(sale().protocol, options as never);
    expect(start).toThrow("the option store is invalid");
    expect(start).not.toThrow("secret");
  },
);

describe.each([["memory", STORES[0][1]] as const, ...STORES])("limits in %s", (name, it) => {
  it("keep one user's sessions from filling the server", async () => {
    const limits = { sessions: 3, sessionsPerUser: 2 };
    const cluster = await Cluster.of(name, sale().protocol, { limits });
    const anns = [1, 2, 3].map(() => cluster.connect({ credential: "ann" }));
    await cluster.pass();
    const others = ["bob", "eve"].map((credential) => cluster.connect({ credential }));
    await cluster.pass();
    const reasons = (runs: typeof anns) => runs.flatMap(({ error }) => error?.reason ?? []);
    expect([reasons(anns), reasons(others)]).toEqual([["LimitExceeded"], ["ServerFull"]]);
    const { service } = cluster.first;
    const oldest = (await service.list()).find(({ clients }) =>
      JSON.stringify(clients).includes("ann"),
    );
    await service.cancel(oldest?.id ?? "");
    const again = cluster.connect({ credential: "ann" });
    await cluster.pass();
    expect([again.isOver, service.sessions]).toEqual([false, 3]);
  });

  it.each<[unknown, unknown]>([
    ["ann", "ann"],
    [7, 7],
    [
      { id: 1, at: 1 },
      { id: 1, at: 2 },
    ],
    [
      { sub: "ann", iat: 1 },
      { sub: "ann", iat: 2 },
    ],
  ])("take %j and %j for one user", async (...users) => {
    const options = { limits: { sessionsPerUser: 1 }, authenticate: () => users.pop() };
    const cluster = await Cluster.of(name, sale().protocol, options);
    const runs = [cluster.connect(), cluster.connect()];
    await cluster.pass();
    expect(runs.flatMap(({ error }) => error?.reason ?? [])).toEqual(["LimitExceeded"]);
  });

  it("do not count anonymous clients as one user", async () => {
    const options = { limits: { sessionsPerUser: 1 }, authenticate: () => true };
    const cluster = await Cluster.of(name, sale().protocol, options);
    const runs = [cluster.connect(), cluster.connect()];
    await cluster.pass();
    expect(runs.map(({ isOver }) => isOver)).toEqual([false, false]);
  });
});
