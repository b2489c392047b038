import { inspect } from "node:util";
import { describe, expect, it } from "vitest";
import { Home } from "../../../../hosts/device/index.ts";
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { changedByHand } from "../../../../runtime/index.ts";
import { deal } from "../../../contracts/dealing/generated/deal.protocol.ts";
import { enter, lose, withKit } from "../kits/scene.ts";
import { World } from "../world/world.ts";
import { sampled } from "../../../seed.ts";
import { KINDS, Shop } from "./shop.ts";

/** Starts an order while the customer's disk fails from the given write on, and then lets both sides resume. */
async function failingOrder(shop: Shop, first: number, count: number, restart: "close" | "crash") {
  const { world } = shop;
  const [customer, before] = [world.device("customer"), shop.charges.length];
  let writes = 0;
  customer.failsWrite = () => (writes += 1) > first && writes <= first + count;
  const run = shop.order({ pace: 2 });
  const error = await world.run(run.result.then(() => undefined).catch((each: unknown) => each));
  customer.failsWrite = () => false;
  if (restart === "crash") world.crash("customer");
  else await world.close("customer");
  const resumed: string[] = [];
  (await world.open("customer")).handle(shop.protocol, ({ session }) => {
    resumed.push(session.id);
    return {};
  });
  await world.settle();
  const isResumed = resumed.includes(run.session.id);
  return { error, isResumed, charges: shop.charges.length - before, isReached: writes > first };
}

describe.each(KINDS)("a start (%s)", (kind) => {
  it.each(
    sampled(2, [
      [1, "close"],
      [Infinity, "close"],
      [Infinity, "crash"],
    ] as const),
  )(
    "that rejects after %d failed writes never runs, or says that it may (%s)",
    async (count, restart) => {
      const shop = await Shop.create(kind);
      shop.serve();
      await shop.world.run(shop.order().result);
      const outcomes = new Set<string>();
      for (let first = 0, isReached = true; isReached; first += 1) {
        const end = await failingOrder(shop, first, count, restart);
        ({ isReached } = end);
        if (end.error === undefined) continue;
        const { code, reason, message } = end.error as ProtocolError;
        expect(code, message).toBe("Storage");
        if (reason === undefined)
          expect(end, message).toMatchObject({ charges: 0, isResumed: false });
        else expect(reason).toBe("MayHaveStarted");
        if (!/may (have started|still complete)/.test(message))
          expect(end.isResumed, message).toBe(false);
        outcomes.add(String(reason));
      }
      expect(outcomes).toEqual(new Set(["undefined", "MayHaveStarted"]));
    },
  );

  it("on a disk with no space for a new file reaches no peer", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    await world.home("customer").card();
    const offers: unknown[] = [];
    for (const name of ["customer", "shop"])
      world.home(name).handle(shop.protocol, (invitation) => (offers.push(invitation), {}), {
        with: ["contact"],
      });
    world.device("customer").failsWrite = (operation) => operation === "create";
    await expect(world.run(shop.order().result)).rejects.toMatchObject({
      code: "Storage",
      reason: undefined,
      what: expect.stringContaining("nothing was done"),
    });
    await world.settle();
    expect(offers).toEqual([]);
  });

  it("whose cancellation cannot be stored says so, and is aborted when the disk has space", async () => {
    const shop = await Shop.create(kind);
    const { world } = shop;
    shop.holdOrders();
    for (const name of ["customer", "shop"]) shop.serve(name);
    const run = shop.order();
    await world.settle();
    world.device("customer").failsWrite = () => true;
    run.cancel("no tea");
    await expect(world.run(run.result)).rejects.toMatchObject({ reason: "MayHaveStarted" });
    await world.pass(5);
    world.device("customer").failsWrite = () => false;
    await world.settle();
    expect(world.home("shop").receipt(run.session.id).outcome).toMatchObject({
      status: "aborted",
      reason: expect.stringContaining("no tea"),
    });
  });
});

it.each<[string, (home: Home) => Promise<unknown>]>([
  ["makeKey", (home) => home.makeKey("dkd", { members: ["laptop", "phone"], threshold: 2 })],
  ["moveRelay", (home) => home.moveRelay("ws://moved.invalid")],
  ["adopt", (home) => home.adopt(changedByHand(home.account.agent.ledger, { remove: ["phone"] }))],
  ["setPassphrase", (home) => home.setPassphrase(null)],
])("%s says that it may have started if the ledger cannot be written", async (_, call) => {
  const world = new World();
  const laptop = await world.account(["laptop", "phone"]);
  await world.settle();
  world.device("laptop").failsWrite = (operation) => operation === "append";
  await expect(world.run(call(laptop), 600)).rejects.toMatchObject({
    code: "Storage",
    reason: "MayHaveStarted",
  });
});

describe("a start with a sealed step", () => {
  const dealer = { Mask: () => "mask", Done: () => undefined };
  const holder = { Part: () => "part" };
  const deals = (home: Home, holders: readonly string[], more = {}) =>
    home.start(deal, {
      participants: { dealer: home.id, holder: holders },
      actions: { dealer, holder },
      ...more,
    });
  const answer = (home: Home) => home.handle(deal, () => ({ actions: { holder } }));
  const callsOn = async (home: Home) =>
    (await home.status()).pending.filter(({ kind }) => kind === "call");

  /** The phone has joined, and has never been opened. */
  async function joined() {
    const world = new World();
    const laptop = await world.account(["laptop"]);
    await world.run(world.join("phone", (await world.run(laptop.invite())).code));
    return { world, laptop };
  }

  it("waits, visibly, for the key of a device that has just joined", async () => {
    const { world, laptop } = await joined();
    const run = deals(laptop, ["laptop", "phone"]);
    await world.pass(30);
    expect(await callsOn(laptop)).toEqual([
      { kind: "call", subject: "deal", waitingFor: ["phone"] },
    ]);
    expect(run["~progress"].waits).toMatchObject([{ from: ["phone"] }]);
    const { session } = run;
    expect(inspect(run)).toContain("deal");
    answer(await world.open("phone"));
    await world.run(run.result);
    expect(laptop.receipt(session.id).protocol).toBe("deal");
    expect([await callsOn(laptop), world.errors]).toEqual([[], []]);
  });

  it("opens no session for a caller that has read its id too early, and so may start again", async () => {
    const { world, laptop } = await joined();
    const run = deals(laptop, ["laptop", "phone"]);
    expect(() => run.session.id).toThrow("was not started");
    answer(await world.open("phone"));
    await world.pass(30);
    await expect(run.result).rejects.toMatchObject({ reason: "Cancelled" });
    const sessions = laptop.account.agent.ledger.state.sessions();
    expect(sessions.map(({ protocol }) => protocol)).not.toContain("deal");
  });

  it("works on a new device as soon as it is open, after its peer has used some keys", async () => {
    const world = new World();
    const laptop = await world.account(["laptop", "tablet"]);
    answer(laptop);
    answer(world.home("tablet"));
    for (const _ of [1, 2]) await world.run(deals(laptop, ["laptop", "tablet"]).result);
    await world.run(world.join("phone", (await world.run(laptop.invite())).code));
    const opening = Home.open(world.device("phone").options());
    await world.run(opening.then((phone) => deals(phone, ["phone", "laptop"]).result));
    expect(world.errors).toEqual([]);
  });

  it("works on a restored device as soon as it has caught up", async () => {
    const world = new World();
    const laptop = await world.account(["laptop", "phone"]);
    answer(laptop);
    const backup = world.backup("phone");
    await world.run(deals(world.home("phone"), ["phone", "laptop"]).result);
    await world.settle();
    world.restore("phone", backup);
    await world.pass(60);
    const opening = Home.open(world.device("phone").options());
    await world.run(opening.then((phone) => deals(phone, ["phone", "laptop"]).result));
  });

  it("works as soon as a recovered device is a voter", async () => {
    const { world, words } = await withKit(["laptop", "phone"]);
    answer(world.home("phone"));
    await lose(world, "laptop");
    await enter(world, "new", words, { lost: ["laptop"] });
    const home = await world.run(Home.open(world.device("new").options()).then(asVoter));
    await world.run(home.result);

    function asVoter(opened: Home) {
      return new Promise<{ result: Promise<unknown> }>((resolve) => {
        const stop = opened.subscribe(() => {
          if (opened.snapshot().standing !== "voter") return;
          stop();
          resolve(deals(opened, ["new", "phone"]));
        });
        opened.snapshot();
      });
    }
  });

  it.for([
    ["its steps' time", {}, { code: "Timeout", reason: "StaleKey", missing: ["phone"] }],
    ["expires", { expires: "5s" }, { code: "Timeout", reason: "StaleKey", missing: ["phone"] }],
    ["a cancellation", {}, { code: "Aborted", reason: "Cancelled" }],
    ["close", {}, { code: "Aborted", reason: "Cancelled" }],
  ] as const)("ends after %s, with nothing written", async ([end, options, error]) => {
    const { world, laptop } = await joined();
    const { ledger } = laptop.account.agent;
    const run = deals(laptop, ["laptop", "phone"], options);
    await world.pass(1);
    if (end === "a cancellation") run.cancel();
    if (end === "close") await world.close("laptop");
    const ended = world.run(run.result, end === "its steps' time" ? 600 : 10);
    await expect(ended).rejects.toMatchObject(error);
    expect(ledger.state.sessions().map(({ protocol }) => protocol)).not.toContain("deal");
    expect(await callsOn(laptop)).toEqual([]);
  });
});

describe("a disk that refuses a peer's events", () => {
  const pendingOn = async (world: World, name: string) => (await world.home(name).status()).pending;

  /** Fills the disk while `cause` makes a peer write, and then frees it. */
  async function outage(world: World, name: string, cause: () => Promise<unknown>) {
    const device = world.device(name);
    await world.settle();
    device.failsWrite = () => true;
    await cause();
    await world.pass(45);
    expect(device.errors.splice(0)).toMatchObject([{ code: "Storage" }]);
    const pending = await pendingOn(world, name);
    expect(pending[0]).toMatchObject({ kind: "storage", error: expect.stringContaining("ENOSPC") });
    expect(pending.flatMap(({ waitingFor }) => waitingFor)).toEqual([]);
    device.failsWrite = () => false;
    await world.pass(30);
    expect(await pendingOn(world, name)).toEqual([]);
    expect(device.errors).toEqual([]);
  }

  it.for(["a connection", "the mailbox", "the recovery set"])(
    "says so once, until they have arrived through %s",
    async (path) => {
      const world = new World();
      const phone = await world.account(["phone"], ["bob"]);
      await outage(world, "bob", async () => {
        if (path !== "a connection") world.offline("bob");
        await world.pass(60);
        await world.run(phone.makeKey("dkd", { members: ["phone"], threshold: 1 }));
        if (path === "a connection") return;
        await world.pass(60);
        await world.close("phone");
        if (path === "the recovery set") world.relay.expire();
        world.online("bob");
      });
      expect(world.home("bob").constitution.keys).toMatchObject([{ keyset: "dkd" }]);
    },
  );

  it.for(KINDS)("says so once, and then the session goes on (%s)", async (kind) => {
    const shop = await Shop.create(kind);
    shop.serve();
    let result: Promise<unknown> = Promise.resolve();
    await outage(shop.world, "shop", async () => void ({ result } = shop.order({ pace: 100 })));
    await shop.world.run(result);
    expect(shop.charges).toHaveLength(1);
  });

  it("names no peer for a call whose answers it refuses", async () => {
    const world = new World();
    const laptop = await world.account(["laptop", "phone"]);
    await world.settle();
    world.offline("phone");
    await world.pass(60);
    const made = laptop.makeKey("dkd", { members: ["laptop", "phone"], threshold: 2, pace: 100 });
    await world.pass(5);
    expect(await pendingOn(world, "laptop")).toMatchObject([{ waitingFor: ["phone"] }]);
    await outage(world, "laptop", async () => world.online("phone"));
    await world.run(made);
  });
});
