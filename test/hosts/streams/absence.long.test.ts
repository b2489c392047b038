/** A served stream whose clients fall behind or disappear. */
import { describe, expect, test } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import { streamTerms } from "../../../hosts/server/state/stream-terms.ts";
import { changedBody } from "../../../dsl/projection/script.ts";
import { UNTIL_CANCELLED } from "../../../dsl/model/stream.ts";
import { ticks } from "../../fixtures/protocols/feed/generated/ticks.protocol.ts";
import { total } from "../../fixtures/protocols/feed/generated/total.protocol.ts";
import { withSegmentsOf } from "../../fixtures/protocols/feed/short.ts";
import { loop, protocolOf, scriptOf, sleep } from "../../runtime/scripts.ts";
import { sized } from "../../seed.ts";
import { watched, inMemoryByDefault } from "../server/shop.ts";
import { ANY_STORE, Cluster, STORES, usePostgres } from "../server/cluster.ts";
import type { AnyProtocol, Options, StoreName } from "../server/cluster.ts";
import { Machine } from "../server/machine.ts";
import { temporaryFolder } from "../relay/harness.ts";

usePostgres();

const NEVER = new Date(8.64e15);
const { clock } = ticks.scripts;
const steps = changedBody(clock.steps, (body) =>
  body.flatMap((node) => (node.label === "Tick" ? [sleep("Pause", 5), node] : [node])),
);
/** A tick every five seconds, and a deadline of 30. */
const ticking = withSegmentsOf(4, {
  ...ticks,
  scripts: { ...ticks.scripts, clock: { ...clock, steps } },
}) as AnyProtocol;

async function open(store: StoreName, protocol: AnyProtocol, options: Options, chargeSeconds = 1) {
  const seen = { starts: 0, ticks: 0 };
  const charge = (value: number) =>
    new Promise((resolve) =>
      cluster.time.at(cluster.time.epoch() + chargeSeconds, () => resolve(value)),
    );
  const cluster = await Cluster.of(store, protocol, {
    inputs: () => ((seen.starts += 1), { charge }),
    observe: (notice) => (seen.ticks += Number(notice.kind === "wrote" && notice.step === "Tick")),
    ...options,
  });
  const join = async (role: string | string[], more: object = {}) => {
    const page = new Machine(cluster.time);
    const run = connect(protocol, {
      url: cluster.network.url,
      role,
      time: page.time,
      ...inMemoryByDefault(more),
    });
    const client = Object.assign(watched(run.result), { run, page });
    await cluster.pass();
    const stream = cluster.processes.at(-1)?.machine.streams.at(-1);
    /** As when its computer goes to sleep. */
    const vanish = () => (page.pause(), stream?.destroy());
    return Object.assign(client, { vanish });
  };
  const waiting = async () =>
    (await cluster.processes[0]?.service.list())?.map((session) => session.waiting);
  return { cluster, seen, join, waiting };
}

describe.each(STORES)("%s", (store, it) => {
  it("lists the client that it waits for, leaves memory, and ends without it", async () => {
    const { cluster, seen, join, waiting } = await open(store, ticking, { role: "clock" });
    const client = await join("listener");
    await cluster.pass(400);
    client.vanish();
    await cluster.pass(70);
    const wait = { step: "Next", roles: ["listener"], from: [expect.any(String)], deadline: NEVER };
    expect(await waiting()).toEqual([[wait]]);
    const [{ writes }, { starts }] = [cluster.first.machine, seen];
    const before = writes.length;
    await cluster.pass(70);
    expect([writes.length, seen.starts]).toEqual([before, starts]);
    await cluster.pass(20);
    expect([await waiting(), cluster.outcomes]).toEqual([[], ["aborted"]]);
  }, 120_000);

  it("ends although its process died with the connection", async () => {
    const { cluster, join, waiting } = await open(store, ticking, { role: "clock" });
    const client = await join("listener");
    await cluster.pass(30);
    client.page.pause();
    cluster.first.kill();
    await cluster.first.machine.closeTables();
    await cluster.start();
    await cluster.pass(140);
    expect(await waiting()).toHaveLength(1);
    await cluster.pass(200);
    expect(await waiting()).toEqual([]);
  }, 120_000);

  it("keeps a client with a folder until the retention has passed", async () => {
    const options = { role: "clock", retention: "2h" } as const;
    const { cluster, seen, join, waiting } = await open(store, ticking, options);
    const folder = temporaryFolder();
    await (await join("listener", { folder })).run.close();
    await cluster.pass(7000);
    const before = seen.ticks;
    const client = await join("listener", { folder });
    await cluster.pass(100);
    expect([client.isOver, seen.ticks >= before + 18]).toEqual([false, true]);
    await client.run.close();
    await cluster.pass(7100);
    expect(await waiting()).toHaveLength(1);
    await cluster.pass(200);
    expect(await waiting()).toEqual([]);
  }, 120_000);

  it("lets a client be away for as long as a step may take", async () => {
    const protocol = withSegmentsOf(4, total) as AnyProtocol;
    const { cluster, join } = await open(store, protocol, { role: "sink" });
    const client = await join(["source", "auditor"], { inputs: { count: 30 } });
    await cluster.pass(10);
    client.vanish();
    await cluster.pass(590);
    expect(client.isOver).toBe(false);
    client.page.resume();
    for (let seconds = 0; !client.isOver && seconds < 60; seconds += 1) await cluster.pass(1);
    expect([client.error, client.value]).toEqual([undefined, { value: 435 }]);
  }, 120_000);
});

describe.each([["memory", test], ...ANY_STORE] as const)("a room in %s", (store, it) => {
  it("ends when a required client is gone, and tells the other", async () => {
    const { cluster, join, waiting } = await open(store, ticking, { role: [] });
    const [sender, listener] = [
      await join("clock", { room: "a" }),
      await join("listener", { room: "a" }),
    ];
    await cluster.pass(400);
    listener.vanish();
    await cluster.pass(140);
    expect(await waiting()).toEqual([
      expect.arrayContaining([expect.objectContaining({ roles: ["listener"], deadline: NEVER })]),
    ]);
    await cluster.pass(20);
    expect(await waiting()).toEqual([]);
    expect(sender.error).toMatchObject({ code: "Aborted", reason: "Disconnected" });
    expect(String(sender.error)).toContain("a client of its stream was offline for too long");
  }, 120_000);

  it("ends without a server role when all clients are gone", async () => {
    const { cluster, join, waiting } = await open(store, ticking, { role: [] });
    const clients = [await join("clock", { room: "a" }), await join("listener", { room: "a" })];
    await cluster.pass(50);
    for (const client of clients) client.vanish();
    await cluster.pass(160);
    expect(await waiting()).toEqual([]);
  }, 120_000);

  it("keeps a connected client that only waits for the result", async () => {
    const protocol = withSegmentsOf(4, total) as AnyProtocol;
    // The stream takes 700 seconds, and so outlasts a step's ten minutes.
    const count = sized(70, 700);
    const { cluster, join } = await open(store, protocol, { role: "sink" }, 700 / count);
    const inRoom = { room: "a", inputs: { count } };
    const [auditor] = [await join("auditor", inRoom), await join("source", inRoom)];
    await cluster.pass(720);
    expect([auditor.error, auditor.value]).toEqual([
      undefined,
      { value: (count * (count - 1)) / 2 },
    ]);
  }, 120_000);

  it("continues for a family until its last member is gone", async () => {
    const protocol = { ...ticking, roles: { clock: "one", listener: "many" } } as const;
    const options = { role: "clock", families: { listener: 2 } };
    const { cluster, seen, join, waiting } = await open(store, protocol, options);
    const first = await join("listener", { room: "a", credential: "ann" });
    const second = await join("listener", { room: "a", credential: "bob" });
    await cluster.pass(50);
    first.vanish();
    await cluster.pass(400);
    expect([second.isOver, seen.ticks > 80]).toEqual([false, true]);
    second.vanish();
    const before = seen.ticks;
    await cluster.pass(140);
    expect(seen.ticks).toBeGreaterThan(before + 15);
    await cluster.pass(20);
    expect(await waiting()).toEqual([]);
  }, 120_000);

  it("ends when every member of a family has cancelled", async () => {
    const protocol = { ...ticking, roles: { clock: "one", listener: "many" } } as const;
    const options = { role: "clock", families: { listener: 2 } };
    const { cluster, seen, join, waiting } = await open(store, protocol, options);
    const first = await join("listener", { room: "a", credential: "ann" });
    const second = await join("listener", { room: "a", credential: "bob" });
    await cluster.pass(50);
    first.run.cancel();
    await cluster.pass(100);
    expect([second.isOver, seen.ticks > 20]).toEqual([false, true]);
    second.run.cancel();
    await cluster.pass(15);
    const before = seen.ticks;
    await cluster.pass(100);
    expect([await waiting(), seen.ticks, cluster.outcomes]).toEqual([[], before, ["aborted"]]);
  }, 120_000);

  it("names the server that cancels, and not a member that left for the same reason", async () => {
    const protocol = { ...ticking, roles: { clock: "one", listener: "many" } } as const;
    const options = { role: "clock", families: { listener: 2 } };
    const { cluster, join } = await open(store, protocol, options);
    const first = await join("listener", { room: "a", credential: "ann" });
    const second = await join("listener", { room: "a", credential: "bob" });
    await cluster.pass(50);
    first.run.cancel("closing time");
    await cluster.pass(100);
    const { service } = cluster.first;
    for (const { id } of await service.list()) void service.cancel(id, "closing time");
    await cluster.pass(15);
    expect(String(second.error)).toMatch(/(aborted by server|the server ended).*closing time/);
  }, 120_000);
});

test("takes its patience from params", () => {
  const wait = sleep("Pause", "pause");
  const protocol = protocolOf({ solo: scriptOf("solo", loop("Next", UNTIL_CANCELLED, wait)) });
  const session = { params: { pause: 900 }, participants: { solo: "ann" } };
  expect(streamTerms(protocol, session)?.patience).toBe(900);
});

test("finds the required roles and the deadlines of a called stream", () => {
  const roles = { source: "a", sink: "b", auditor: "c" };
  const call = { instruction: "RunSubProtocol", label: "Call", roles, params: () => ({}) } as const;
  const protocol = protocolOf({ a: scriptOf("a", { ...call, script: total.scripts.source }) });
  const terms = streamTerms(protocol, {
    params: {},
    participants: { a: "ann", b: "ben", c: "cy" },
  });
  expect(terms?.required).toEqual(expect.arrayContaining(["ann", "ben"]));
  expect(terms?.patience).toBeGreaterThanOrEqual(600);
  expect(terms?.patience).toBeLessThan(3600);
});
