/** A stored subscription goes on while its customer's page is closed. */
import { expect, it } from "vitest";
import { subscription } from "../../../examples/19-subscription/generated/subscription.protocol.ts";
import { connect } from "../../../hosts/client/index.ts";
import { accepted } from "../../../index.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { sized } from "../../seed.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { Cluster } from "../server/cluster.ts";
import type { Options } from "../server/cluster.ts";
import { Machine } from "../server/machine.ts";
import { watched } from "../server/shop.ts";

const MONTH = 30 * 86_400;
const protocol = withSegmentsOf(sized(1, 64), subscription);
/** In the sample, more segments than an optional role may fall behind. */
const MONTHS = sized(20, 200);

async function open() {
  const seen = { charged: Array<number>(), refunded: Array<string>(), invoices: new Set<number>() };
  const Charge = {
    run: ({ turn }: { turn: number }) => String(seen.charged.push(turn)),
    undo: (charge: string) => seen.refunded.push(charge),
  };
  const options = { actions: { shop: { Charge, Invoice: () => "paid" } } } as Options;
  const cluster = await Cluster.of("SQLite", protocol, options);
  const visit = async (more: { folder?: string }) => {
    const page = new Machine(cluster.time);
    const run = connect(protocol, {
      url: cluster.network.url,
      role: "customer",
      time: page.time,
      actions: {
        customer: {
          Subscribe: () => ({ seats: 1 }),
          Invoice: { accept: (_, { turn }) => (seen.invoices.add(turn), accepted) },
        },
      },
      ...more,
    });
    const client = Object.assign(watched(run.result), { run, page });
    await cluster.pass(10);
    return client;
  };
  const skip = async (months: number) => {
    for (let month = 0; month < months; month += 1) {
      cluster.time.advanceTo(cluster.time.epoch() + MONTH);
      await cluster.pass(10);
    }
  };
  return { cluster, seen, visit, skip };
}

it("runs for years across restarts, until the customer returns, catches up and cancels", async () => {
  const { cluster, seen, visit, skip } = await open();
  const folder = temporaryFolder();
  await (await visit({ folder })).run.close();
  await skip(MONTHS / 2);
  await cluster.first.close();
  const { service } = await cluster.start();
  await skip(MONTHS / 2);
  expect(seen.charged).toEqual(Array.from({ length: MONTHS + 1 }, (_, month) => month));
  const client = await visit({ folder });
  expect([client.error, [...seen.invoices]]).toEqual([undefined, seen.charged]);
  client.run.cancel();
  await cluster.pass(20);
  await skip(2);
  expect([seen.charged.length, seen.refunded, cluster.orphans]).toEqual([MONTHS + 1, [], []]);
  expect([await service.list(), cluster.outcomes]).toEqual([[], ["aborted"]]);
}, 300_000);

it("outlives a page without a folder, until the server cancels", async () => {
  const { cluster, seen, visit, skip } = await open();
  const { service, machine } = cluster.first;
  (await visit({})).page.pause();
  machine.streams.at(-1)?.destroy();
  await skip(6);
  for (const { id } of await service.list()) void service.cancel(id, "unsubscribed");
  await cluster.pass(20);
  await skip(1);
  expect([seen.charged.length, seen.refunded, cluster.orphans, await service.list()]).toEqual([
    7,
    [],
    [],
    [],
  ]);
}, 120_000);

it("keeps a cancellation that was made offline, and delivers it at the next visit", async () => {
  const { cluster, seen, visit, skip } = await open();
  const folder = temporaryFolder();
  const offline = await visit({ folder });
  await cluster.first.close();
  offline.run.cancel();
  await cluster.pass(15);
  expect(offline.error).toMatchObject({ reason: "Disconnected" });
  const { service } = await cluster.start();
  await skip(1);
  expect((await visit({ folder })).error).toMatchObject({ reason: "Cancelled" });
  await skip(2);
  expect([seen.charged, seen.refunded, await service.list()]).toEqual([[0, 1], [], []]);
  await (await visit({ folder })).run.close();
  expect(seen.charged).toEqual([0, 1, 0]);
}, 60_000);
