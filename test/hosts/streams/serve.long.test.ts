/** Streams between `serve` and `connect`. */
import fs from "node:fs";
import { describe, expect, test } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { watched, inMemoryByDefault } from "../server/shop.ts";
import { ANY_STORE, Cluster, STORES, usePostgres } from "../server/cluster.ts";
import type { StoreName } from "../server/cluster.ts";
import { temporaryFolder } from "../relay/harness.ts";

usePostgres();

const protocol = withSegmentsOf(4, total);
const sumTo = (count: number) => ({ value: (count * (count - 1)) / 2 });
const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);

/** The server is the sink. Each charge takes a second. */
async function open(store: StoreName, count: number, sessionBytes = 4 << 20) {
  const charged: number[] = [];
  const charge = (value: number) => {
    if (!charged.includes(value)) charged.push(value);
    const { time } = cluster;
    return new Promise<number>((resolve) => time.at(time.epoch() + 1, () => resolve(value)));
  };
  const inputs = { count, charge };
  const options = { role: "sink", inputs, limits: { sessionBytes } };
  const cluster = await Cluster.of(store, protocol, options);
  const join = (more: { folder?: string } = {}) => {
    const { network, time } = cluster;
    const role = ["source", "auditor"] as const;
    const run = connect(protocol, {
      url: network.url,
      role,
      time,
      inputs,
      ...inMemoryByDefault(more),
    });
    return Object.assign(watched(run.result), { run });
  };
  const until = async (condition: () => boolean) => {
    for (let seconds = 0; !condition() && seconds < 1000; seconds += 1) await cluster.pass(1);
  };
  return { cluster, charged, join, until };
}

describe.each([["memory", test], ...ANY_STORE] as const)("%s", (store, it) => {
  it("runs beyond the limit on a client's bytes, and across lost connections", async () => {
    const { cluster, charged, join, until } = await open(store, 120, 60_000);
    const client = join();
    for (const count of [30, 61, 90]) {
      await until(() => charged.length >= count || client.isOver);
      for (const stream of cluster.first.machine.streams) stream.destroy();
    }
    await until(() => client.isOver);
    await cluster.pass(15);
    expect([client.error, client.value]).toEqual([undefined, sumTo(120)]);
    expect([charged, cluster.errors, cluster.orphans]).toEqual([upTo(120), [], []]);
    expect(cluster.outcomes).toEqual(["completed"]);
  }, 120_000);

  it("resumes from a client's folder, which stays small", async () => {
    const { cluster, charged, join, until } = await open(store, 100);
    const folder = temporaryFolder();
    const size = () => fs.statSync(`${folder}/${fs.readdirSync(folder)[0]}/log`).size;
    const sizes: number[] = [];
    let client = join({ folder });
    for (const count of [22, 47, 64, 89]) {
      await until(() => charged.length >= count || client.isOver);
      await client.run.close();
      sizes.push(size());
      client = join({ folder });
    }
    await until(() => client.isOver);
    expect([client.error, client.value]).toEqual([undefined, sumTo(100)]);
    // The events alone take 1,400 bytes in each iteration.
    expect(Math.max(...sizes)).toBeLessThan(60_000);
    expect(cluster.errors).toEqual([]);
  }, 120_000);
});

describe.each(STORES)("%s", (store, it) => {
  it("continues in another process, from a log that stays short", async () => {
    const { cluster, charged, join, until } = await open(store, 100);
    const client = join();
    const sizes: number[] = [];
    let process = cluster.first;
    for (const count of [23, 48, 65, 90]) {
      await until(() => charged.length >= count || client.isOver);
      const { tables, writes } = process.machine;
      const { entries = [] } = (await tables?.read(writes[0]?.id ?? "", 0)) ?? {};
      sizes.push(entries.reduce((sum, { events }) => sum + (events?.length ?? 0), 0));
      process.kill();
      await process.machine.closeTables();
      process = await cluster.start();
    }
    await until(() => client.isOver);
    expect([client.error, client.value]).toEqual([undefined, sumTo(100)]);
    expect([charged, cluster.orphans]).toEqual([upTo(100), []]);
    expect(Math.max(...sizes)).toBeLessThan(1.5 * (sizes[0] ?? 0));
  }, 120_000);
});
