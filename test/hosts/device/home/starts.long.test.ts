import { describe, expect, it } from "vitest";
import type { Home } from "../../../../hosts/device/index.ts";
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { changedByHand } from "../../../../runtime/index.ts";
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
      world.home(name).handle(shop.protocol, (invitation) => (offers.push(invitation), {}));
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
