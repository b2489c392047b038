/** A bounded loop with checkpoints on `serve` with a store, and with a client. */
import { describe, expect, it } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { ask } from "../../../hosts/server/index.ts";
import { checkReceipt } from "../../../runtime/index.ts";
import { tab } from "../../contracts/checkpoints/generated/tab.protocol.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "../server/cluster.ts";
import type { Options } from "../server/cluster.ts";
import { watched } from "../server/shop.ts";
import { Bar, VARIANTS, guest, sumOf, upTo } from "./tab.ts";

const id = "tab";

/** Starts a stored session that leaves memory whenever it rests. A person gives the orders. */
async function open(protocol: typeof tab, bar: Bar) {
  const cluster = await Cluster.of("SQLite", protocol, {
    role: ["bar", "guest"],
    actions: { bar: bar.actions(), guest: { ...guest, Order: ask } },
    limits: { cachedSessions: 0 },
  });
  let process = cluster.first;
  await process.service.start({ id, params: { limit: 1000 } });
  await cluster.pass(1);
  const answer = async (value: number, options: object) => {
    await process.service.answer(id, "Order", value, options);
    await cluster.pass(1);
  };
  const restart = async () => {
    await process.close();
    process = await cluster.start();
  };
  return { cluster, answer, restart, service: () => process.service };
}

describe.each(VARIANTS)("%s", (_, variant) => {
  it("asks once in each iteration, also across restarts at a segment's border", async () => {
    const bar = new Bar(13);
    const { cluster, answer, restart, service } = await open(variant(tab), bar);
    const promptIds = new Set<string>();
    for (const turn of upTo(13)) {
      if ([3, 4, 8, 12].includes(turn)) await restart();
      const prompts = await service().prompts({ id });
      expect(prompts).toMatchObject([{ step: "Order", context: { turn } }]);
      promptIds.add(prompts[0]?.promptId ?? "");
      await answer(turn, { promptId: prompts[0]?.promptId });
    }
    expect(await service().result(id)).toBe(sumOf(13));
    expect([promptIds.size, bar.charged, bar.refunds]).toEqual([13, upTo(13), []]);
    expect([cluster.errors, cluster.orphans]).toEqual([[], []]);
  });

  it("keeps an early answer for its iteration in a later segment, and ignores a repeat of an old one", async () => {
    const bar = new Bar(18);
    const { cluster, answer, restart, service } = await open(variant(tab), bar);
    const order = (turn: number) => answer(turn, { turn, key: `order ${turn}` });
    for (const turn of [9, 4]) await order(turn);
    await restart();
    for (const turn of upTo(17).filter((each) => each !== 4 && each !== 9)) await order(turn);
    await order(5);
    await answer(5, { key: "order 5" });
    expect(await service().prompts({ id })).toMatchObject([{ context: { turn: 17 } }]);
    await order(17);
    expect(await service().result(id)).toBe(sumOf(18));
    expect([cluster.errors, cluster.orphans]).toEqual([[], []]);
  });

  it("undoes every iteration when it is cancelled after a restart", async () => {
    const bar = new Bar(Infinity);
    const { cluster, answer, restart, service } = await open(variant(tab), bar);
    for (const turn of upTo(14)) await answer(turn, { turn, key: turn });
    await restart();
    await service().cancel(id);
    await cluster.pass(20);
    expect([bar.charged, bar.refunds]).toEqual([upTo(14), bar.charges.toReversed()]);
  });

  it("waits for a client that is away for longer than a stream would, and resumes from its folder", async () => {
    const bar = new Bar(14);
    const options = { role: "bar", actions: { bar: bar.actions() }, retention: "60s" } as Options;
    const cluster = await Cluster.of("SQLite", variant(tab), options);
    const folder = temporaryFolder();
    const visit = (until: number) => {
      const Order = ({ turn }: { turn: number }) =>
        turn < until ? turn : new Promise<never>(() => undefined);
      const run = connect(variant(tab), {
        url: cluster.network.url,
        time: cluster.time,
        role: "guest",
        params: { limit: 100 },
        actions: { guest: { ...guest, Order } },
        folder,
      });
      return Object.assign(watched(run.result), { run });
    };
    for (const until of [4, 7, 12]) {
      const { run } = visit(until);
      await cluster.pass(60, () => bar.charges.length >= until);
      await run.close();
      cluster.time.advanceTo(cluster.time.epoch() + 1000);
      await cluster.pass(1);
    }
    const client = visit(Infinity);
    await cluster.pass(60, () => client.isOver);
    expect([client.error, client.value]).toEqual([undefined, sumOf(14)]);
    expect([bar.charged, bar.refunds, cluster.errors]).toEqual([upTo(14), [], []]);
  });
});

it("gives a receipt that verifies and says where it stops, and a history with the first and last segments", async () => {
  const receipts: unknown[] = [];
  const cluster = await Cluster.of("SQLite", tab, {
    role: ["bar", "guest"],
    actions: { bar: new Bar(21).actions(), guest },
    onReceipt: (receipt: unknown) => void receipts.push(receipt),
  });
  const { service } = cluster.first;
  await service.start({ id, params: { limit: 100 } });
  await cluster.pass(5, () => receipts.length > 0);
  const { outcome, events } = checkReceipt(JSON.stringify(receipts[0]));
  expect(outcome.status).toBe("completed");
  expect(events.map(({ says }) => says).join()).toContain("continues in the loop's next segment");
  const history = await service.history(id);
  const orders = history.filter(({ step }) => step === "Order").map(({ value }) => value);
  expect([orders.slice(0, 4), orders.at(-1), history.at(-1)?.step]).toEqual([upTo(4), 20, "Tip"]);
});
