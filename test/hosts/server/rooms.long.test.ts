/** The server's side of rooms, in memory and on both databases. */
import * as v from "valibot";
import { describe, expect, test, vi } from "vitest";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { checkReceipt, withVersions } from "../../../runtime/index.ts";
import { Said, gather, hear, protocolOf, say, scriptOf, sleep } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { awaits, expectFailure, stalled } from "./shop.ts";
import { Cluster, STORES, usePostgres } from "./cluster.ts";
import type { AnyProtocol, Options, StoreName } from "./cluster.ts";

usePostgres();

const EVERYWHERE = [["memory", test] as const, ...STORES];
const DEAL = { text: "10 for tea" };

/** The buyer bids, the seller names the goods, and the shop announces the deal. */
function market(ask: () => unknown = () => ({ text: "tea" })): AnyProtocol {
  const deal = ({ Bid, Ask }: Record<string, { text: string }>) => ({
    text: `${Bid?.text} for ${Ask?.text}`,
  });
  return protocolOf({
    buyer: scriptOf("buyer", say("Bid", "10"), awaits("Deal", "shop")),
    seller: scriptOf("seller", say("Ask", ask), awaits("Deal", "shop")),
    shop: scriptOf("shop", awaits("Bid", "buyer"), awaits("Ask", "seller"), say("Deal", deal)),
  });
}

function poll(): AnyProtocol {
  const count = ({ Vote }: { Vote: unknown[] }) => ({ text: `${Vote.length} votes` });
  const protocol = protocolOf({
    voter: scriptOf("voter", say("Vote", "yes"), awaits("Tally", "shop")),
    shop: scriptOf("shop", gather("Vote", "voter", "all"), say("Tally", count)),
  });
  return { ...protocol, roles: { voter: "many", shop: "one" } };
}

async function hall(name: StoreName, protocol = market(), options: Options = {}) {
  const cluster = await Cluster.of(name, protocol, options);
  // With a store, each connection reaches another process than the one before.
  if (name !== "memory") await cluster.start();
  const enter = async (role: string | string[], more: object = {}, version = protocol) => {
    const run = cluster.connect({ role, room: "a", credential: String(role), ...more }, version);
    await cluster.pass();
    return run;
  };
  return { cluster, enter, service: cluster.first.service };
}

describe.each(EVERYWHERE)("a room in %s", (name, it) => {
  it("gives its clients one session, and the server each one's user", async () => {
    const save = vi.fn<(...given: unknown[]) => void>();
    const { cluster, enter } = await hall(name, market(), { save });
    const [buyer, seller] = [await enter("buyer"), await enter("seller")];
    await cluster.pass(3);
    const [one, other] = [await buyer.run.roster(), await seller.run.roster()];
    expect([buyer.value, seller.value, other.session]).toEqual([DEAL, DEAL, one.session]);
    const users = { [one.self]: { id: "buyer" }, [other.self]: { id: "seller" } };
    expect(save.mock.calls).toEqual([[DEAL, expect.objectContaining({ room: "a", users })]]);
    expect(checkReceipt(JSON.stringify(await buyer.run.receipt()))).toMatchObject({
      outcome: { status: "completed" },
      faults: [],
    });
    expect([cluster.errors, cluster.outcomes]).toEqual([[], ["completed"]]);
  });

  it.each(["the same folder", "another folder", "no folder"])(
    "keeps the params of a user who looks at it by name, with %s",
    async (how) => {
      const { cluster, enter } = await hall(name);
      const first = { folder: temporaryFolder(), params: { item: "tea" } };
      const look = {
        folder: { "the same folder": first.folder, "another folder": temporaryFolder() }[how],
      };
      for (const options of [first, look, look]) {
        const { run } = await enter("buyer", options);
        await run.close();
        await cluster.pass(1);
        expect(run.isStored).toBe(name !== "memory");
      }
      const seller = await enter("seller");
      const buyer = await enter("buyer", how === "another folder" ? look : first);
      await cluster.pass(8);
      expect([buyer.value ?? buyer.error, seller.value]).toEqual([DEAL, DEAL]);
      expect(await seller.run.roster()).toMatchObject({ params: first.params });
    },
  );

  it.each([
    ["the same params", { params: { item: "tea" } }],
    ["no params", {}],
  ])("lends a seat to its user's client with %s and no folder", async (_, look) => {
    const { cluster, enter } = await hall(name);
    const first = { folder: temporaryFolder(), params: { item: "tea" } };
    for (const options of [first, look]) {
      await (await enter("buyer", options)).run.close();
      await cluster.pass(1);
    }
    const borrower = await enter("buyer", look);
    const buyer = await enter("buyer", first);
    await cluster.pass(3);
    expectFailure(borrower, { code: "NotAdmitted" });
    const seller = await enter("seller");
    await cluster.pass(8);
    expect([buyer.value ?? buyer.error, seller.value]).toEqual([DEAL, DEAL]);
    expect(await seller.run.roster()).toMatchObject({ params: first.params });
  });

  it("tells a client that another of its user has its seat, and nobody else", async () => {
    const { cluster, enter } = await hall(name);
    const laptop = { folder: temporaryFolder(), params: { item: "tea" } };
    for (const options of [laptop, { folder: temporaryFolder() }]) {
      await (await enter("buyer", options)).run.close();
      await cluster.pass(1);
    }
    const stranger = await enter("buyer", { ...laptop, credential: "bob" });
    await cluster.pass(3);
    expectFailure(stranger, { what: expect.stringContaining("'buyer' is taken") });
    const buyer = await enter("buyer", laptop);
    await cluster.pass(3);
    expectFailure(buyer, { code: "NotAdmitted", what: expect.stringMatching(/took its seat/) });
  });

  it("does not count against a user who has left it, or has finished", async () => {
    const scripts = {
      ...market(stalled().run).scripts,
      buyer: scriptOf("buyer", say("Bid", "10")),
    };
    const { cluster, enter } = await hall(name, protocolOf(scripts), {
      limits: { sessionsPerUser: 1 },
    });
    await (await enter("buyer", { room: "left" })).run.close();
    await cluster.pass(1);
    await enter("buyer");
    await enter("seller");
    await cluster.pass(3);
    expect((await enter("buyer", { room: "b" })).error).toBeUndefined();
    for (const role of ["buyer", "seller"])
      expectFailure(await enter(role, { room: "c" }), { reason: "LimitExceeded" });
  });

  it("ends when a client cancels a seat whose room has begun while it was away", async () => {
    const { cluster, enter } = await hall(name);
    const folder = temporaryFolder();
    const first = await enter("seller", { folder });
    await cluster.pass(2);
    await first.run.close();
    const buyer = await enter("buyer");
    await enter("seller", { folder, signal: AbortSignal.abort() });
    await cluster.pass(3);
    expect(buyer.error).toMatchObject({ reason: "Cancelled" });
  });

  it("refuses a role that is taken, before and after it begins, and is free after its end", async () => {
    const ask = stalled();
    const { cluster, enter } = await hall(name, market(ask.run));
    const buyer = await enter("buyer");
    const refused = [
      await enter("buyer"),
      await enter("buyer", { credential: "eve" }),
      await enter("shop"),
    ];
    await enter("seller");
    refused.push(await enter("seller", { credential: "eve" }));
    for (const run of refused)
      expectFailure(run, { code: "NotAdmitted", what: expect.stringContaining("taken") });
    ask.resolve({ text: "tea" });
    await cluster.pass(3);
    const both = await enter(["buyer", "seller"]);
    expect([buyer.value, both.value]).toEqual([DEAL, DEAL]);
  });

  it("seats one of two clients that ask for a role at the same moment", async () => {
    const { cluster, service } = await hall(name);
    const rivals = ["ann", "bob"].map((credential) =>
      cluster.connect({ role: "buyer", room: "a", credential }),
    );
    await cluster.pass();
    expect(rivals.flatMap(({ error }) => error?.code ?? [])).toEqual(["NotAdmitted"]);
    expect(await service.list()).toMatchObject([{ room: "a", waiting: [{ roles: ["seller"] }] }]);
  });

  it("asks mayPlay about each role", async () => {
    const mayPlay = vi.fn<NonNullable<Options["mayPlay"]>>(({ role }) => role !== "seller");
    const { enter } = await hall(name, market(), { mayPlay });
    expectFailure(await enter(["buyer", "seller"]), { code: "NotAdmitted" });
    expect(mayPlay.mock.calls).toMatchObject([
      [{ role: "buyer", room: "a" }],
      [{ role: "seller" }],
    ]);
  });

  it("takes the first params that are passed, and refuses others", async () => {
    const { enter } = await hall(name);
    const leaving = await enter("buyer", { params: { item: "ale" } });
    expectFailure(await enter("seller", { params: { item: "tea" } }), { code: "InvalidInput" });
    leaving.run.cancel();
    await enter("buyer", { room: "elsewhere" });
    const seller = await enter("seller");
    await enter("buyer", { params: { item: "tea" } });
    expect((await seller.run.roster()).params).toEqual({ item: "tea" });
  });

  it("refuses all its clients if none passes the params", async () => {
    const { enter } = await hall(name, { ...market(), params: v.object({ item: v.string() }) });
    const runs = [await enter("buyer"), await enter("seller")];
    for (const run of runs)
      expectFailure(run, { code: "InvalidInput", todo: expect.stringContaining("params") });
  });

  it("gives a user its seat back after a reload, and waits for it", async () => {
    const { cluster, enter } = await hall(name, market(), { limits: { sessionsPerUser: 1 } });
    await enter("buyer", { folder: temporaryFolder() }).then(({ run }) => run.close());
    expectFailure(await enter("buyer", { credential: "eve" }), { code: "NotAdmitted" });
    const [buyer, seller] = [await enter("buyer"), await enter("seller")];
    await cluster.pass(3);
    expect([buyer.value, seller.value]).toEqual([DEAL, DEAL]);
  });

  it("ends at roomTimeout, and names the missing roles", async () => {
    const { cluster, enter, service } = await hall(name, market(), { roomTimeout: "5m" });
    const buyer = await enter("buyer");
    await cluster.pass(295);
    expect(buyer.isOver).toBe(false);
    await cluster.pass(10);
    expectFailure(buyer, { reason: "Timeout", what: expect.stringContaining("lacked seller") });
    expect([await service.list(), cluster.errors, cluster.outcomes]).toEqual([[], [], []]);
  });

  it("can be cancelled while it fills, and while it runs", async () => {
    const { cluster, enter, service } = await hall(name, market(stalled().run));
    const runs = [await enter("buyer"), await enter("seller"), await enter("buyer", { room: "b" })];
    for (const { id } of await service.list()) expect(await service.cancel(id)).toBe(true);
    await cluster.pass(5);
    for (const run of runs) expectFailure(run, { reason: "Cancelled" });
    expect([await service.list(), cluster.outcomes]).toEqual([[], ["aborted"]]);
  });

  it("tells the others when a client cancels", async () => {
    const { cluster, enter, service } = await hall(name, market(stalled().run));
    const [buyer, seller] = [await enter("buyer"), await enter("seller")];
    seller.run.cancel("sold");
    await cluster.pass(3);
    expectFailure(buyer, { reason: "Cancelled", detail: "sold" });
    expect([await service.list(), cluster.outcomes]).toEqual([[], ["aborted"]]);
  });
});

describe.each(EVERYWHERE)("a family in %s", (name, it) => {
  it("is complete at its size, with one seat for each user", async () => {
    const { cluster, enter } = await hall(name, poll(), {
      families: (room) => ({ voter: room.length + 2 }),
    });
    const voters = [
      await enter("voter", { credential: "ann" }),
      await enter("voter", { credential: "bob" }),
    ];
    expectFailure(await enter("voter", { credential: "ann" }), { code: "NotAdmitted" });
    voters.push(await enter("voter", { credential: "cy" }));
    await cluster.pass(3);
    expect(voters.map(({ value }) => value)).toEqual(voters.map(() => ({ text: "3 votes" })));
  });

  it("begins at roomTimeout if it has its minimum", async () => {
    const families = { voter: { min: 2, max: 5 } };
    const { cluster, enter } = await hall(name, poll(), { families, roomTimeout: "30s" });
    const [ann] = [await enter("voter", { credential: "ann" }), await enter("voter")];
    await cluster.pass(29);
    expect(ann.isOver).toBe(false);
    await cluster.pass(5);
    expect(ann.value).toEqual({ text: "2 votes" });
  });

  it("cannot be played by one client without a room", async () => {
    const { enter } = await hall(name, poll(), { families: { voter: 3 } });
    expectFailure(await enter("voter", { room: undefined }), { todo: "Pass room" });
  });

  it("needs a size", async () => {
    const { cluster, enter } = await hall(name, poll());
    expectFailure(await enter("voter"), {
      code: "InvalidInput",
      todo: expect.stringContaining("families"),
    });
    expect(cluster.errors).toMatchObject([{ todo: expect.stringContaining("{ voter: 3 }") }]);
    for (const voter of [0, 1.5, 64, { min: 3, max: 2 }])
      await expect(cluster.start({ families: { voter } })).rejects.toMatchObject({
        code: "InvalidInput",
      });
  });
});

describe.each(EVERYWHERE)("a server without a role in %s", (name, it) => {
  function whisper(payload: () => unknown) {
    const sealed: ScriptNode = {
      instruction: "WriteToLedger",
      label: "Word",
      event: Said,
      payload,
      sealedTo: "bob",
    };
    const opened = { ...awaits("Word", "ann"), sealed: true } as ScriptNode;
    return protocolOf({ ann: scriptOf("ann", sealed), bob: scriptOf("bob", opened) });
  }

  it("forwards a sealed step that it cannot read, and lists whom the room waits for", async () => {
    const think = stalled();
    const receipts: string[] = [];
    const onReceipt = (receipt: object) => receipts.push(JSON.stringify(receipt));
    const { cluster, enter, service } = await hall(name, whisper(think.run), {
      role: [],
      onReceipt,
    });
    const [, bob] = [await enter("ann"), await enter("bob")];
    await expect.poll(() => cluster.pass().then(() => think.calls)).toBe(1);
    await cluster.pass(5);
    expect(await service.list()).toMatchObject([{ waiting: [{ step: "Word", roles: ["ann"] }] }]);
    think.resolve({ text: "swordfish" });
    await expect.poll(() => cluster.pass(1).then(() => receipts.length)).toBe(1);
    expect([bob.value, await service.list(), cluster.errors]).toEqual([
      { text: "swordfish" },
      [],
      [],
    ]);
    expect(receipts[0]).not.toMatch(
      new RegExp(`swordfish|${Buffer.from("swordfish").toString("hex")}`),
    );
  });

  it("frees a room that all clients have abandoned, and refuses a client without a room", async () => {
    const { cluster, enter, service } = await hall(name, market(stalled().run), { role: [] });
    expectFailure(await enter("buyer", { room: undefined }), { todo: "Pass room" });
    const runs = [];
    for (const role of ["buyer", "seller", "shop"])
      runs.push(await enter(role, { folder: temporaryFolder() }));
    await cluster.pass(5);
    for (const { run } of runs) await run.close();
    await cluster.pass(100);
    expect(await service.list()).toHaveLength(1);
    await cluster.pass(1400);
    expect(await service.list()).toEqual([]);
  });
});

describe.each(EVERYWHERE)("a room across a deploy in %s", (name, it) => {
  const digest = "11".repeat(32);
  const nextOf = (protocol: AnyProtocol): AnyProtocol => ({
    ...protocol,
    digest,
    scripts: Object.fromEntries(
      Object.entries(protocol.scripts).map(([role, script]) => [role, { ...script, digest }]),
    ),
  });

  it("admits a newer client that has the room's version too", async () => {
    const both = withVersions(nextOf(market()), market());
    const { cluster, enter } = await hall(name, both);
    const buyer = await enter("buyer", {}, market());
    const seller = await enter("seller", { folder: temporaryFolder() }, both);
    await cluster.pass(3);
    expect([buyer.value, seller.value]).toEqual([DEAL, DEAL]);
  });

  it("keeps the seat of a newer client that stops at any message", async () => {
    const both = withVersions(nextOf(market()), market());
    const { cluster, enter } = await hall(name, both);
    const { network } = cluster;
    for (let steps = 0; steps < 10; steps += 1) {
      const [room, folder] = [`room ${steps}`, temporaryFolder()];
      const buyer = await enter("buyer", { room }, market());
      network.hold("client");
      const { run } = await enter("seller", { room, folder }, both);
      for (let step = 0; step < steps; step += 1) {
        network.deliverOne("client");
        await cluster.pass();
      }
      await run.close();
      network.drop();
      network.release("client");
      const seller = await enter("seller", { room, folder }, both);
      await cluster.pass(15);
      expect(buyer.value, `after ${steps} messages`).toEqual(DEAL);
      seller.run.cancel();
    }
  });

  it("ends for all when a client returns without its version", async () => {
    const [first, folder] = [market(stalled().run), temporaryFolder()];
    const { cluster, enter, service } = await hall(name, first);
    const buyer = await enter("buyer");
    await enter("seller", { folder }).then(({ run }) => run.close());
    const seller = await enter("seller", { folder }, nextOf(first));
    await cluster.pass(5);
    expectFailure(seller, { code: "Outdated" });
    expectFailure(buyer, { code: "Aborted", message: expect.stringContaining("this version") });
    expect(await service.list()).toEqual([]);
  });
});

describe.each(EVERYWHERE)("the list of rooms in %s", (name, it) => {
  it.each([[[]], [["shop"]]])("follows the clients' waits after the roles %j", async (role) => {
    const [topic, vote] = [stalled(), stalled()];
    const hasShop = role.length > 0;
    const protocol = protocolOf<string>({
      chair: scriptOf("chair", say("Topic", topic.run), awaits("Vote", "voter")),
      voter: scriptOf("voter", awaits("Topic", "chair"), say("Vote", vote.run)),
      ...(hasShop && { shop: scriptOf("shop", sleep("Nap", 2)) }),
    });
    const { cluster, enter, service } = await hall(name, protocol, { role });
    const steps = async () => {
      await cluster.pass(4);
      return (await service.list()).flatMap(({ waiting }) => waiting.map(({ step }) => step));
    };
    await enter("chair");
    await enter("voter");
    expect(await steps()).toEqual(["Topic"]);
    topic.resolve({ text: "tea" });
    expect(await steps()).toEqual(["Vote"]);
  });
});

describe.each(STORES)("a stored room on %s", (name, it) => {
  it("keeps the seat of a client with a folder, across its absence and a kill", async () => {
    const { cluster, enter } = await hall(name);
    const folder = temporaryFolder();
    await enter("buyer", { folder }).then(({ run }) => run.close());
    await cluster.pass(400);
    const seller = await enter("seller");
    for (const process of cluster.processes) process.kill();
    await cluster.start();
    const buyer = await enter("buyer", { folder });
    await cluster.pass(15);
    expect([buyer.value, seller.value, cluster.errors]).toEqual([DEAL, DEAL, []]);
  });

  it("is freed soon after a quorum has finished without a client that never returns", async () => {
    const scripts = {
      voter: scriptOf("voter", say("Vote", "yes"), hear("Tally", "shop")),
      shop: scriptOf("shop", gather("Vote", "voter", 1), say("Tally", "passed")),
    };
    const protocol = { ...protocolOf(scripts), roles: { voter: "many", shop: "one" } } as const;
    const { cluster, enter, service } = await hall(name, protocol, { families: { voter: 2 } });
    await enter("voter", { folder: temporaryFolder() }).then(({ run }) => run.close());
    const ann = await enter("voter", { credential: "ann" });
    await cluster.pass(300);
    expect([ann.value, await service.list(), cluster.outcomes.length]).toEqual([
      { text: "passed" },
      [],
      1,
    ]);
  });

  it("stays open through a sleep of its clients, on a server without a role", async () => {
    const protocol = protocolOf({
      ann: scriptOf("ann", say("Hi", "hi"), sleep("Nap", 400), say("Bye", "bye")),
      bob: scriptOf("bob", hear("Hi", "ann"), sleep("Nap", 400), hear("Bye", "ann")),
    });
    const { cluster, enter, service } = await hall(name, protocol, { role: [] });
    const [, bob] = [await enter("ann"), await enter("bob")];
    await cluster.pass(390);
    expect([await service.list(), cluster.outcomes]).toMatchObject([[{ waiting: [] }], []]);
    await cluster.pass(15);
    expect([bob.value, cluster.outcomes]).toEqual([{ text: "bye" }, ["completed"]]);
  });

  it("of a version that is no longer served gives up its name at roomTimeout", async () => {
    const { cluster, enter } = await hall(name, market(), { roomTimeout: "1m" });
    await enter("buyer", { folder: temporaryFolder() }).then(({ run }) => run.close());
    for (const process of cluster.processes) await process.close();
    const next = { ...market(), digest: "11".repeat(32) };
    await cluster.start({}, next);
    expectFailure(await enter("seller", {}, next), { code: "Outdated" });
    await cluster.pass(61);
    expect((await enter("seller", {}, next)).isOver).toBe(false);
  });

  it("frees the seat of a client that vanished with its process", async () => {
    const { cluster, enter } = await hall(name);
    const buyer = await enter("buyer");
    cluster.first.kill();
    cluster.network.isReachable = false;
    buyer.run.cancel();
    await cluster.pass(305);
    expect(await cluster.processes[0]?.service.list()).toEqual([]);
  });
});
