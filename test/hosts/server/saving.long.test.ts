/** What is undone around a server's `save`, when the session goes on beside it or after it. */
import { describe, expect, test, vi } from "vitest";
import { passedAction } from "../../../dsl/model/contract.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import * as holds from "../../../runtime/session/undo/hold.ts";
import { compute, gather, hear, protocolOf, say, scriptOf } from "../../runtime/scripts.ts";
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
} from "./shop.ts";
import { Cluster, STORES, usePostgres } from "./cluster.ts";
import type { Options, StoreName } from "./cluster.ts";

usePostgres();

const EVERYWHERE = [["memory", test] as const, ...STORES];
const TEA = { text: "tea" };
const undoable = () => ({ run: vi.fn<() => unknown>(() => PAID), undo: vi.fn<() => unknown>() });

/** A store as release 2e2f6e88 can leave it: the shop has ended and saved. The server's other role, a bank, holds money and waits for the order. */
async function banked(name: StoreName) {
  const [think, hold, save] = [stalled(), undoable(), vi.fn<() => void>()];
  const settle = vi.fn<() => unknown>(() => PAID);
  const protocol = protocolOf({
    shop: scriptOf("shop", say("Quote", "paid")),
    bank: scriptOf("bank", compute("Hold", passedAction), ORDER, charges("Paid", settle)),
    customer: scriptOf(
      "customer",
      awaits("Quote", "shop"),
      say("Order", think.run),
      awaits("Paid", "bank"),
    ),
  });
  const actions = { bank: { Hold: hold } };
  const cluster = await Cluster.of(name, protocol, { role: ["shop", "bank"], actions, save });
  const folder = temporaryFolder();
  const early = vi.spyOn(holds, "holdOf").mockReturnValue(undefined);
  const order = cluster.connect({ folder });
  await cluster.pass(3).finally(() => early.mockRestore());
  expect([save.mock.calls.length, hold.run.mock.calls.length]).toEqual([1, 1]);
  return { cluster, order, folder, think, hold, save, settle };
}

describe.each(STORES)("a role that outlasts save on %s", (name, it) => {
  async function restarted() {
    const parts = await banked(name);
    await parts.cluster.first.close();
    const { service } = await parts.cluster.start();
    await parts.cluster.pass(5);
    return { ...parts, service };
  }

  it("completes after a restart without another save", async () => {
    const { cluster, order, think, save } = await restarted();
    think.resolve(TEA);
    await cluster.pass(5);
    expect([order.value, save.mock.calls.length, cluster.errors]).toEqual([PAID, 1, []]);
  });

  it.each(["the client cancels", "the service cancels", "it fails"])(
    "is undone after a restart when %s",
    async (end) => {
      const { cluster, order, think, hold, settle, service } = await restarted();
      settle.mockRejectedValue(new Error("declined"));
      if (end === "it fails") think.resolve(TEA);
      else if (end === "the client cancels") order.run.cancel();
      else await service.cancel((await order.run.roster()).session);
      await cluster.pass(5);
      expect([hold.undo.mock.calls.length, await service.list()]).toEqual([1, []]);
    },
  );

  it("keeps a message that it had acted on, across a late restart", async () => {
    const { cluster, order, folder, think, settle } = await banked(name);
    settle.mockImplementationOnce(() => (cluster.first.kill(), stalled().run()));
    think.resolve(TEA);
    await cluster.pass();
    await order.run.close();
    await cluster.pass(700);
    await cluster.start();
    await cluster.pass(5);
    const back = cluster.connect({ folder });
    await cluster.pass(5);
    expect([back.value, settle.mock.calls.length, cluster.errors]).toEqual([PAID, 2, []]);
  });
});

describe.each(EVERYWHERE)("a cancellation during save in %s", (name, it) => {
  it("holds up no other client of a room", async () => {
    const [save, vote] = [stalled(), stalled()];
    const quoted = awaits("Quote", "shop");
    const scripts = {
      shop: scriptOf("shop", say("Quote", "paid")),
      chair: scriptOf("chair", quoted, gather("Vote", "voter", 1), say("Paid", "paid")),
      voter: scriptOf("voter", quoted, say("Vote", vote.run), awaits("Paid", "chair")),
    };
    const roles = { shop: "one", chair: "one", voter: "many" } as const;
    const options = { families: { voter: 2 }, save: save.run };
    const cluster = await Cluster.of(name, { ...protocolOf(scripts), roles }, options);
    const [chair, leaver, voter] = ["chair", "voter", "voter"].map((role, at) =>
      cluster.connect({ role, room: "a", credential: `user ${at}` }),
    );
    await cluster.pass(3);
    expect(save.calls).toBe(1);
    leaver?.run.cancel();
    await cluster.pass(1);
    vote.resolve(TEA);
    await cluster.pass(30);
    save.resolve(undefined);
    await cluster.pass(15);
    expect([chair?.value, voter?.value]).toEqual([PAID, PAID]);
  });

  it("times out no other role of the server", async () => {
    const [save, vote] = [stalled(), stalled()];
    const quoted = awaits("Quote", "shop");
    const scripts = {
      shop: scriptOf("shop", say("Quote", "paid")),
      bank: scriptOf("bank", gather("Vote", "voter", 1), say("Paid", "paid")),
      voter: scriptOf("voter", quoted, say("Vote", vote.run), awaits("Paid", "bank")),
    };
    const roles = { shop: "one", bank: "one", voter: "many" } as const;
    const options = { role: ["shop", "bank"], families: { voter: 2 }, save: save.run };
    const cluster = await Cluster.of(name, { ...protocolOf(scripts), roles }, options);
    const [leaver, voter] = ["ann", "bob"].map((credential) =>
      cluster.connect({ role: "voter", room: "a", credential }),
    );
    await cluster.pass(3);
    leaver?.run.cancel();
    await cluster.pass(1);
    vote.resolve(TEA);
    await cluster.pass(30);
    save.resolve(undefined);
    await cluster.pass(15);
    expect([save.calls, voter?.value]).toEqual([1, PAID]);
  });

  it("has nothing undone on the client, whose order is then saved", async () => {
    const [save, pay, orphans] = [stalled(), undoable(), Array<unknown>()];
    const protocol = shopProtocol([ORDER], [charges("Order", passedAction)]);
    const cluster = await Cluster.of(name, protocol, { save: save.run });
    const order = cluster.connect({
      actions: { customer: { Order: pay } },
      onOrphan: (orphan: unknown) => void orphans.push(orphan),
    });
    await cluster.pass(3);
    order.run.cancel();
    await cluster.pass(12);
    expect([save.calls, pay.undo.mock.calls, orphans]).toMatchObject([1, [], [{ answer: PAID }]]);
  });

  it("tells the client that its step is kept, once a slow save has returned", async () => {
    const [save, pay, reports] = [stalled(), undoable(), Array<unknown>()];
    const protocol = shopProtocol([ORDER], [charges("Order", passedAction)]);
    const cluster = await Cluster.of(name, protocol, { save: save.run });
    const report = (each: unknown) => void reports.push(each);
    const order = cluster.connect({
      actions: { customer: { Order: pay } },
      onOrphan: report,
      onError: report,
    });
    await cluster.pass(3);
    order.run.cancel();
    await cluster.pass(5);
    save.resolve(undefined);
    await cluster.pass(12);
    expect([pay.undo.mock.calls, reports]).toMatchObject([[], [{ reason: "CompletedElsewhere" }]]);
  });

  it("has each action undone once if save then throws", async () => {
    const [save, charge] = [stalled(), undoable()];
    const protocol = shopProtocol(
      [ORDER, charges("Paid", passedAction)],
      [say("Order", "tea"), awaits("Paid", "shop"), LINGER],
    );
    const actions = { shop: { Paid: charge } };
    const cluster = await Cluster.of(name, protocol, { actions, save: save.run });
    const order = cluster.connect();
    await cluster.pass(3);
    order.run.cancel();
    await cluster.pass();
    save.reject(new Error("the disk is full"));
    await cluster.pass(30);
    expect([charge.undo.mock.calls.length, cluster.orphans]).toEqual([1, []]);
  });
});

describe.each(STORES)("an optional call that failed on %s", (name, it) => {
  const call = (role: string, ...nodes: readonly ScriptNode[]): ScriptNode => ({
    instruction: "RunSubProtocol",
    label: "Extra",
    script: { ...scriptOf(role, ...nodes), protocol: "extra" },
    roles: { giver: "shop", taker: "customer" },
    params: () => ({}),
    onAbort: "absent",
  });
  const thankless = call("taker", hear("Gift", "giver"), say("Thanks", stalled().run));
  const protocol = shopProtocol(
    [call("giver", charges("Gift", passedAction), hear("Thanks", "taker")), say("Paid", "paid")],
    [thankless, awaits("Paid", "shop")],
  );
  const open = (gift: object, options: Options = {}) =>
    Cluster.of(name, protocol, { actions: { shop: { Extra: { Gift: gift } } }, ...options });

  it("is undone when save succeeds after a crash", async () => {
    const [gift, save] = [undoable(), vi.fn<() => unknown>()];
    const cluster = await open(gift, { save });
    gift.undo.mockImplementation(stalled().run);
    save.mockImplementationOnce(() => (cluster.first.kill(), stalled().run()));
    const order = cluster.connect();
    await cluster.pass(15);
    gift.undo.mockReset();
    await cluster.start();
    await cluster.pass(30);
    expect([order.value, save.mock.calls.length, cluster.errors]).toEqual([PAID, 2, []]);
    expect(gift.undo).toHaveBeenCalledOnce();
  });

  it.each(["in time", "late"])(
    "is undone once across restarts, if it answered %s",
    async (when) => {
      const [gift, late, think] = [undoable(), stalled(), stalled()];
      if (when === "late") gift.run.mockImplementation(late.run);
      const extra = call("giver", charges("Gift", passedAction), hear("Thanks", "taker"));
      const scripts = {
        shop: scriptOf("shop", extra, ...(when === "late" ? [ORDER] : [])),
        bank: scriptOf("bank", ORDER, say("Paid", "paid")),
        customer: scriptOf("customer", thankless, say("Order", think.run), awaits("Paid", "bank")),
      };
      const actions = { shop: { Extra: { Gift: gift } } };
      const cluster = await Cluster.of(name, protocolOf(scripts), {
        role: ["shop", "bank"],
        actions,
      });
      const order = cluster.connect();
      await cluster.pass(30);
      late.resolve(PAID);
      await cluster.pass(5);
      await cluster.first.close();
      await cluster.start();
      think.resolve(TEA);
      await cluster.pass(30);
      expect([order.value, gift.undo.mock.calls.length, cluster.orphans]).toEqual([PAID, 1, []]);
    },
  );

  it("is undone on a client whose action answers during save", async () => {
    const [gift, late, save] = [undoable(), stalled(), stalled()];
    gift.run.mockImplementation(late.run);
    const roles = { giver: "customer", taker: "shop" };
    const reversed = shopProtocol(
      [{ ...call("taker", hear("Gift", "giver")), roles } as ScriptNode, say("Paid", "paid")],
      [
        { ...call("giver", charges("Gift", passedAction)), roles } as ScriptNode,
        awaits("Paid", "shop"),
      ],
    );
    const cluster = await Cluster.of(name, reversed, { save: save.run });
    cluster.connect({ actions: { customer: { Extra: { Gift: gift } } } });
    await cluster.pass(30);
    late.resolve(PAID);
    await cluster.pass(1);
    expect([save.calls, gift.undo.mock.calls.length]).toEqual([1, 1]);
  });

  it("is tried again until its undo succeeds, also after the session has left memory", async () => {
    const gift = undoable();
    for (let failures = 0; failures < 7; failures += 1)
      gift.undo.mockRejectedValueOnce(new Error("refund failed"));
    const cluster = await open(gift);
    const order = cluster.connect();
    await cluster.pass(1200);
    expect(order.value).toEqual(PAID);
    expect([gift.run.mock.calls.length, gift.undo.mock.calls.length]).toEqual([1, 8]);
    expect(cluster.orphans).toEqual([]);
  });

  it("is reported again if its action answered late, and the handler threw", async () => {
    const [gift, think] = [stalled(), stalled()];
    const onOrphan = vi.fn<() => void>().mockRejectedValueOnce(new Error("refund failed"));
    const slow = shopProtocol(
      [call("giver", charges("Gift", gift.run)), ORDER, charges("Paid", () => PAID)],
      [call("taker", hear("Gift", "giver")), say("Order", think.run), awaits("Paid", "shop")],
    );
    const cluster = await Cluster.of(name, slow, { onOrphan });
    const order = cluster.connect();
    await cluster.pass(30);
    gift.resolve(PAID);
    await cluster.pass(5);
    expect(onOrphan).toHaveBeenCalledOnce();
    think.resolve(TEA);
    await cluster.pass(600);
    expect([order.value, onOrphan.mock.calls.length]).toEqual([PAID, 2]);
  });
});

describe.each(STORES)("a session that resumes on %s", (name, it) => {
  it("can be cancelled while its actions never come", async () => {
    const protocol = shopProtocol(
      [charges("Quote", () => PAID), ORDER],
      [awaits("Quote", "shop"), say("Order", stalled().run)],
    );
    const cluster = await Cluster.of(name, protocol);
    const order = cluster.connect();
    await cluster.pass();
    await cluster.first.close();
    const { service } = await cluster.start({ actions: stalled().run });
    await service.cancel((await order.run.roster()).session);
    await cluster.pass(30);
    expect([cluster.orphans, cluster.outcomes]).toMatchObject([[{ step: "Quote" }], ["aborted"]]);
  });

  it("after the retention has nothing undone on its client", async () => {
    const [save, pay, orphans] = [stalled(), undoable(), Array<unknown>()];
    const protocol = shopProtocol([ORDER], [charges("Order", passedAction)]);
    const cluster = await Cluster.of(name, protocol, { save: save.run, retention: "1m" });
    const options = {
      folder: temporaryFolder(),
      actions: { customer: { Order: pay } },
      onOrphan: (orphan: unknown) => void orphans.push(orphan),
    };
    const first = cluster.connect(options);
    await cluster.pass();
    await first.run.close();
    save.resolve(undefined);
    await cluster.pass(7200);
    const back = cluster.connect(options);
    await cluster.pass(5);
    expectFailure(back, { reason: "OutcomeUnknown" });
    expect([pay.undo.mock.calls, orphans]).toMatchObject([[], [{ answer: PAID, resumes: false }]]);
  });
});
