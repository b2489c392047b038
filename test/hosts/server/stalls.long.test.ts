/** A stored session that the server cannot run waits for it, and loses nothing. */
import { readdirSync } from "node:fs";
import { describe, expect, test, vi } from "vitest";
import { passedAction } from "../../../dsl/model/contract.ts";
import { withVersions } from "../../../runtime/index.ts";
import { edited, protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster, STORES, usePostgres } from "./cluster.ts";
import type { AnyProtocol, Options, StoreName } from "./cluster.ts";
import {
  ORDER,
  PAID,
  awaits,
  charges,
  expectFailure,
  plainShop,
  shopProtocol,
  stalled,
} from "./shop.ts";

usePostgres();

const TEA = { text: "tea" };
const HELD = { text: "held" };
const DOWN = new Error("the customer table is down");
const fail = () => Promise.reject(DOWN);

/** The shop holds the item, and the customer thinks. */
async function held(name: StoreName, more: { room?: string } = {}, options: Options = {}) {
  const think = stalled();
  const hold = { run: vi.fn<() => unknown>(() => HELD), undo: vi.fn<() => unknown>() };
  const charge = { run: vi.fn<() => unknown>(() => PAID), undo: vi.fn<() => unknown>() };
  const protocol = shopProtocol(
    [charges("Quote", passedAction), ORDER, charges("Paid", passedAction)],
    [awaits("Quote", "shop"), say("Order", think.run), awaits("Paid", "shop")],
  );
  const actions = vi.fn<(client: { user: unknown }) => unknown>(() => ({
    shop: { Quote: hold, Paid: charge },
  }));
  const cluster = await Cluster.of(name, protocol, { actions, ...options });
  const folder = temporaryFolder();
  const order = cluster.connect({ folder, ...more });
  await cluster.pass();
  const { session } = await order.run.roster();
  const service = () => cluster.processes[0]?.service ?? expect.unreachable();
  const deploy = async (changed: Options = {}, version?: AnyProtocol) => {
    await cluster.processes[0]?.close();
    await cluster.start(changed, version);
  };
  /** Lets time pass under a supervisor, and returns how often that restarted the process. */
  const supervise = async (seconds: number) => {
    const end = cluster.time.epoch() + seconds;
    for (let restarts = 0; ; restarts += 1) {
      await cluster.pass(end - cluster.time.epoch(), () => cluster.processes.length === 0);
      if (cluster.processes.length > 0) return restarts;
      await cluster.start();
    }
  };
  const crash = () => (cluster.processes[0]?.kill(), stalled().run());
  return {
    cluster,
    protocol,
    order,
    session,
    folder,
    think,
    hold,
    charge,
    actions,
    service,
    deploy,
    supervise,
    crash,
  };
}

const BROKEN: [string, Options, string][] = [
  ["actions that throw", { actions: fail }, DOWN.message],
  ["inputs that throw", { inputs: fail }, DOWN.message],
  ["actions that hang", { actions: () => stalled().run() }, "did not return"],
  [
    "a missing action",
    { actions: () => ({ shop: { Quote: () => HELD } }) },
    "no action for 'Paid'",
  ],
];

describe.each(STORES)("a role that cannot resume on %s", (name, it) => {
  it.each(BROKEN)(
    "with %s is shown, and completes after the next deployment",
    async (_, options, cause) => {
      const { cluster, order, session, think, hold, service, deploy } = await held(name);
      await deploy(options);
      think.resolve(TEA);
      await cluster.pass(200);
      const [entry] = await service().list();
      expect(entry).toMatchObject({
        session,
        blocked: { cause: expect.stringContaining(cause), attempts: cluster.errors.length },
      });
      expect(cluster.errors[0]).toMatchObject({
        reason: "Blocked",
        what: expect.stringContaining(session),
        todo: expect.stringContaining(`service.retry("${entry?.id}")`),
      });
      expect(cluster.errors.length).toBeLessThan(9);
      await deploy();
      await cluster.pass(8);
      expect([order.value, hold.run.mock.calls.length, hold.undo.mock.calls]).toEqual([
        PAID,
        1,
        [],
      ]);
      expect([cluster.orphans, cluster.outcomes, await service().list()]).toEqual([
        [],
        ["completed"],
        [],
      ]);
    },
  );

  it.each(["the deadline", "the client", "the service"])(
    "undoes its step later when %s ends it",
    async (who) => {
      const { cluster, order, session, hold, service, deploy } = await held(
        name,
        {},
        { retention: "1s" },
      );
      await deploy({ actions: fail });
      if (who === "the client") order.run.cancel();
      else await order.run.close();
      if (who === "the service") await service().cancel(session);
      await cluster.pass(700);
      expect(await service().list()).toMatchObject([{ session, blocked: {} }]);
      await deploy();
      await cluster.pass(610, () => cluster.outcomes.length > 0);
      expect([hold.undo.mock.calls.length, cluster.orphans, cluster.outcomes]).toEqual([
        1,
        [],
        ["aborted"],
      ]);
      expect(await service().list()).toEqual([]);
    },
  );

  it("keeps an undo that has failed before, beyond the retention", async () => {
    const { cluster, order, session, hold, service, deploy } = await held(
      name,
      {},
      { retention: "100s" },
    );
    hold.undo.mockImplementation(fail);
    order.run.cancel();
    await cluster.pass(20);
    await deploy({ actions: fail });
    await cluster.pass(200);
    await deploy({ actions: fail });
    await cluster.pass(5);
    hold.undo.mockReset();
    await deploy();
    expect(await service().retry(session)).toBe(true);
    await cluster.pass();
    expect([hold.undo.mock.calls.length, cluster.orphans, await service().list()]).toEqual([
      1,
      [],
      [],
    ]);
  });

  it.each(["connected", "gone"])("is tried at once by retry, with its client %s", async (state) => {
    const { cluster, order, session, think, charge, actions, service, deploy } = await held(name);
    expect([await service().retry(session), await service().retry("x")]).toEqual([false, false]);
    await deploy();
    actions.mockImplementation(fail);
    think.resolve(TEA);
    await cluster.pass(300);
    if (state === "gone") await order.run.close();
    await cluster.pass(10);
    actions.mockReset();
    expect(await service().retry(session)).toBe(true);
    await cluster.pass();
    expect(charge.run).toHaveBeenCalledOnce();
  });

  it.each([true, false])(
    "is ended by cancel, with its undo if the cause has gone: %s",
    async (isMended) => {
      const { cluster, order, session, think, hold, charge, actions, service, deploy } =
        await held(name);
      await deploy();
      actions.mockImplementation(fail);
      think.resolve(TEA);
      await cluster.pass(100);
      if (isMended) actions.mockReset();
      expect(await service().cancel(session)).toBe(true);
      await cluster.pass(5);
      expect(expectFailure(order, { reason: "Cancelled" })?.message).not.toContain("table");
      expect([hold.undo.mock.calls.length, cluster.orphans.length]).toEqual(
        isMended ? [1, 0] : [0, 1],
      );
      expect([charge.run.mock.calls, cluster.outcomes, await service().list()]).toEqual([
        [],
        ["aborted"],
        [],
      ]);
    },
  );

  it("keeps the request of a client that has left its room before the beginning", async () => {
    const protocol = protocolOf({
      shop: scriptOf("shop", awaits("Order", "manager"), say("Paid", "paid")),
      manager: scriptOf("manager", say("Order", "tea"), awaits("Paid", "shop")),
      customer: scriptOf("customer", awaits("Paid", "shop")),
    });
    const inputs = vi.fn<() => unknown>().mockImplementationOnce(fail);
    const cluster = await Cluster.of(name, protocol, { inputs });
    const request = cluster.connect({ room: "a", folder: temporaryFolder() });
    await cluster.pass();
    await request.run.close();
    await cluster.pass(10);
    const manager = cluster.connect({ room: "a", role: "manager", credential: "mia" });
    await cluster.pass(10);
    expect([manager.value, cluster.errors]).toMatchObject([
      PAID,
      [{ reason: "Blocked", cause: DOWN }],
    ]);
  });
});

describe.each(STORES)("a session that has ended on %s", (name, it) => {
  async function owing(onOrphan?: Options["onOrphan"]) {
    const sale = await held(name, {}, { retention: "100s", ...(onOrphan && { onOrphan }) });
    sale.hold.undo.mockImplementation(fail);
    sale.order.run.cancel();
    await sale.cluster.pass(20);
    return sale;
  }

  it("is stalled while its undo fails, beyond the retention, and is tried by retry", async () => {
    const { cluster, session, hold, service } = await owing();
    const cause = `an undo has failed: ${DOWN.message}`;
    expect(await service().list()).toMatchObject([{ session, blocked: { cause, attempts: 1 } }]);
    await cluster.pass(4000);
    expect((await service().list())[0]?.blocked?.attempts).toBeGreaterThan(5);
    hold.undo.mockReset();
    expect(await service().retry(session)).toBe(true);
    await cluster.pass();
    expect(hold.undo).toHaveBeenCalledOnce();
    expect([cluster.orphans, cluster.outcomes]).toEqual([[], ["aborted"]]);
    expect([await service().list(), await service().retry(session)]).toEqual([[], false]);
    await cluster.pass(3700);
    expect(await service().receipt(session)).toBeUndefined();
  });

  it("is listed from the first failure of a slow undo, and pauses after the third", async () => {
    const { cluster, order, hold, service } = await held(name);
    const { time } = cluster;
    hold.undo.mockImplementation(
      () => new Promise((_, reject) => time.at(time.epoch() + 30, () => reject(DOWN))),
    );
    order.run.cancel();
    await cluster.pass(40);
    expect(await service().list()).toMatchObject([{ blocked: { attempts: 0 } }]);
    await cluster.pass(100);
    expect(await service().list()).toMatchObject([{ blocked: { attempts: 1 } }]);
    expect(hold.undo).toHaveBeenCalledTimes(3);
    hold.undo.mockReset();
    await cluster.pass(100);
    expect([hold.undo.mock.calls.length, await service().list()]).toEqual([1, []]);
  });

  it("keeps its undo through a deployment that lacks its version", async () => {
    const { cluster, protocol, hold, deploy } = await owing();
    await deploy({}, edited(protocol));
    expect(cluster.errors.at(-1)).toMatchObject({ code: "Outdated" });
    await cluster.pass(4000);
    hold.undo.mockReset();
    await deploy();
    await cluster.pass(10);
    expect(hold.undo).toHaveBeenCalledOnce();
  });

  it("gives the step to onOrphan when it is cancelled, and is stalled while that fails", async () => {
    const onOrphan = vi.fn<() => Promise<void>>(fail);
    const { cluster, session, service } = await owing(onOrphan);
    expect(await service().cancel(session)).toBe(true);
    await cluster.pass(20);
    const cause = `onOrphan has failed: ${DOWN.message}`;
    expect(await service().list()).toMatchObject([{ blocked: { cause } }]);
    onOrphan.mockReset().mockResolvedValue();
    await service().retry(session);
    await cluster.pass();
    expect(onOrphan.mock.calls).toMatchObject([[{ step: "Quote", answer: HELD }, {}]]);
    expect(await service().list()).toEqual([]);
  });
});

describe.each(STORES)("a session that ends its process on %s", (name, it) => {
  it.each(["action", "actions", "save", "onReceipt", "undo"])(
    "in %s is blocked, and finishes once that is corrected",
    async (place) => {
      const callbacks = { save: vi.fn<() => unknown>(), onReceipt: vi.fn<() => unknown>() };
      const sale = await held(name, {}, { ...callbacks, lease: 2 });
      const { cluster, order, session, service } = sale;
      const culprit = {
        ...callbacks,
        action: sale.charge.run,
        actions: sale.actions,
        undo: sale.hold.undo,
      }[place];
      await sale.deploy();
      culprit?.mockImplementation(sale.crash);
      if (place === "undo") order.run.cancel();
      else sale.think.resolve(TEA);
      expect(await sale.supervise(60)).toBe(3);
      expect(cluster.errors.at(-1)).toMatchObject({
        reason: "Blocked",
        what: expect.stringContaining(session),
      });
      expect(await service().list()).toMatchObject([{ blocked: { attempts: 3 } }]);
      expect(await sale.supervise(200)).toBe(1);
      culprit?.mockReset();
      await service().retry(session);
      await cluster.pass(5);
      expect(culprit).toHaveBeenCalledOnce();
      expect([cluster.orphans, await service().list()]).toEqual([[], []]);
    },
  );

  it("can be cancelled without another call of its action", async () => {
    const { cluster, session, think, hold, charge, service, crash, supervise } = await held(name);
    charge.run.mockImplementation(crash);
    think.resolve(TEA);
    await supervise(80);
    expect((await service().list())[0]?.blocked?.cause).toContain("in Paid");
    await service().cancel(session);
    expect(await supervise(30)).toBe(0);
    expect(cluster.orphans).toMatchObject([{ step: "Paid", status: "unknown", resumes: false }]);
    expect([hold.undo.mock.calls.length, await service().list()]).toEqual([1, []]);
  });

  it("tells onError that its outcome is unknown, if it is cancelled after save", async () => {
    const save = vi.fn<() => unknown>();
    const { cluster, session, think, service, crash, supervise } = await held(name, {}, { save });
    save.mockImplementation(crash);
    think.resolve(TEA);
    await supervise(80);
    cluster.errors.length = 0;
    await service().cancel(session);
    expect(await supervise(30)).toBe(0);
    const unknown = { reason: "OutcomeUnknown" };
    expect(cluster.errors).toMatchObject([
      { ...unknown, what: expect.stringContaining("the session has ended") },
      { ...unknown, where: { role: "shop" } },
      { ...unknown, where: { role: "shop" } },
    ]);
  });

  it("does not stall one that only waits", async () => {
    const { cluster, order, think } = await held(name);
    for (let crashes = 0; crashes < 5; crashes += 1) {
      cluster.processes[0]?.kill();
      await cluster.start();
      await cluster.pass(15);
    }
    think.resolve(TEA);
    await cluster.pass();
    expect([order.value, cluster.errors]).toEqual([PAID, []]);
  });
});

describe.each(STORES)("a deployment that lacks a version on %s", (name, it) => {
  it.each([{}, { room: "a" }])(
    "keeps the session of a visitor that lacks it too: %j",
    async (more) => {
      const { cluster, protocol, order, folder, think, service, deploy } = await held(name, more);
      await order.run.close();
      await deploy({}, edited(protocol));
      const visit = cluster.connect({ folder, ...more }, edited(protocol));
      await cluster.pass(20);
      expectFailure(visit, { code: "Outdated", todo: expect.stringContaining("to resume") });
      const [entry] = await service().list();
      expect(entry?.blocked).toEqual({
        cause: expect.stringContaining(protocol.digest),
        attempts: 0,
      });
      expect(cluster.errors).toMatchObject([{ what: expect.stringContaining(String(entry?.id)) }]);
      const both = withVersions(edited(protocol), protocol);
      await deploy({}, both);
      think.resolve(TEA);
      const back = cluster.connect({ folder, ...more }, both);
      await cluster.pass(5);
      expect(back.value).toEqual(PAID);
    },
  );

  it.each(["cancels", "comes after the deadline"])(
    "lets a client go that %s, and undoes later",
    async (how) => {
      const { cluster, protocol, order, folder, hold, service, deploy } = await held(name);
      if (how !== "cancels") await order.run.close();
      await deploy({}, edited(protocol));
      if (how === "cancels") order.run.cancel();
      else await cluster.pass(610).then(() => cluster.connect({ folder }, edited(protocol)));
      await cluster.pass(20);
      expect([readdirSync(folder), await service().list()]).toMatchObject([[], [{ blocked: {} }]]);
      await deploy();
      await cluster.pass(10);
      expect([hold.undo.mock.calls.length, cluster.orphans, await service().list()]).toEqual([
        1,
        [],
        [],
      ]);
    },
  );

  it("tells onError of a client's abort, and quotes its text", async () => {
    const protocol = shopProtocol([ORDER], [say("Order", stalled().run)]);
    const cluster = await Cluster.of(name, protocol);
    const order = cluster.connect();
    await cluster.pass();
    await cluster.first.close();
    await cluster.start({}, edited(protocol));
    order.run.cancel('no "tea"');
    await cluster.pass(20);
    expect(cluster.errors).toMatchObject([
      { code: "Outdated" },
      { reason: "Cancelled", what: expect.stringContaining(JSON.stringify('no "tea"')) },
    ]);
  });

  it("tells onError once that the session was cancelled", async () => {
    const { cluster, protocol, session, service, deploy } = await held(name);
    await deploy({}, edited(protocol));
    await service().cancel(session);
    await cluster.pass(20);
    await deploy();
    await cluster.pass(20);
    expect(cluster.outcomes).toEqual(["aborted"]);
    expect(cluster.errors).toMatchObject([{ code: "Outdated" }, { reason: "Cancelled" }]);
  });
});

describe.each(STORES)("after an outage of %s", (name, it) => {
  it("a client completes that has lost its connection during it", async () => {
    const { cluster, order, think } = await held(name, { room: "a" });
    cluster.first.machine.database = "down";
    cluster.network.drop();
    think.resolve(TEA);
    await cluster.pass(400);
    cluster.first.machine.database = "up";
    await cluster.pass(5);
    expect(order.value).toEqual(PAID);
  });

  it.each([2, 3])("a client completes whose server died at write %i", async (write) => {
    const cluster = await Cluster.of(name, plainShop);
    cluster.first.machine.killAt = { write, isStored: false };
    const order = cluster.connect();
    await cluster.pass(100);
    await cluster.start();
    await cluster.pass(20);
    expect([cluster.first.machine.isDead, order.error, order.value]).toEqual([
      true,
      undefined,
      PAID,
    ]);
  });

  it("overdue sessions wake at limits.wakesPerSecond", async () => {
    const { cluster, order, hold } = await held(name, {}, { limits: { wakesPerSecond: 3 } });
    const others = Array.from({ length: 7 }, () => cluster.connect({ folder: temporaryFolder() }));
    await cluster.pass();
    for (const { run } of [order, ...others]) await run.close();
    await cluster.first.close();
    cluster.time.advanceTo(1000);
    const times: number[] = [];
    hold.undo.mockImplementation(() => times.push(cluster.time.epoch() - 1000));
    await cluster.start();
    await cluster.pass(10);
    expect(times).toEqual([3, 3, 3, 4, 4, 4, 5, 5]);
  });
});

describe.each([["memory", test] as const, ...STORES])("the list of sessions in %s", (name, it) => {
  it("shows a running action with its attempt, and save", async () => {
    const slow = stalled();
    const run = vi.fn<() => unknown>(slow.run).mockImplementationOnce(fail);
    const actions = { shop: { Paid: { run, retry: { attempts: 2, delay: "30s" } } } };
    const cluster = await Cluster.of(name, shopProtocol([ORDER, charges("Paid", passedAction)]), {
      actions,
      save: stalled().run,
    });
    cluster.connect();
    await cluster.pass();
    const { service } = name === "memory" ? cluster.first : await cluster.start();
    const running = async (seconds: number) =>
      cluster.pass(seconds).then(async () => (await service.list())[0]?.running);
    expect(await running(5)).toEqual([
      { step: "Paid", attempt: 2, cause: DOWN.message, retryAt: new Date(30_000) },
    ]);
    expect(await running(30)).toEqual([{ step: "Paid", attempt: 2, cause: DOWN.message }]);
    slow.resolve(PAID);
    expect(await running(5)).toEqual([{ step: "save", attempt: 1 }]);
  });
});

test.each([true, false])(
  "a step whose undo a deployment drops is not repeated; completed: %s",
  async (completes) => {
    const think = stalled();
    const run = vi.fn<() => unknown>(() => HELD);
    const protocol = shopProtocol(
      [say("Quote", passedAction), ORDER, say("Paid", "paid")],
      [awaits("Quote", "shop"), say("Order", think.run), awaits("Paid", "shop")],
    );
    const cluster = await Cluster.of("SQLite", protocol, {
      actions: { shop: { Quote: { run, undo: () => 0 } } },
    });
    const order = cluster.connect();
    await cluster.pass();
    await cluster.first.close();
    await cluster.start({ actions: { shop: { Quote: run } } });
    if (completes) think.resolve(TEA);
    else order.run.cancel();
    await cluster.pass(10);
    expect([run.mock.calls.length, cluster.orphans]).toMatchObject([
      1,
      completes ? [] : [{ answer: HELD }],
    ]);
  },
);
