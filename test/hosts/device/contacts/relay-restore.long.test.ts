/** Sessions with contacts, when a relay's database goes back to an older copy. */
import { describe, expect, it } from "vitest";
import { contact, createAccount } from "../../../../hosts/device/index.ts";
import { checkout } from "../../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import type { SessionRun } from "../../../../runtime/index.ts";
import { hear, protocolOf, say, scriptOf } from "../../../runtime/scripts.ts";
import { DAY, World } from "../world/world.ts";

/** Ann and a shop, which is closed. Whoever is open resumes its sessions. */
async function market(annHost: string, shopHost: string) {
  const [world, results, offers] = [new World(), new Set<string>(), new Array<string>()];
  const joining = (name: string) => ({
    inputs: { address: "Elm Street", cents: 450 },
    save: () => void results.add(name),
  });
  const open = async (name: string) => {
    const home = await world.open(name);
    home.handle(checkout, () => (offers.push(name), joining(name)), { with: ["contact"] });
    return home;
  };
  const visit = async (name: string) => {
    await open(name);
    await world.pass(60);
    await world.close(name);
  };
  for (const [name, host] of Object.entries({ ann: annHost, shop: shopHost }))
    await world.run(createAccount(world.device(name).options(), name, `ws://${host}/token`));
  const shop = contact(await (await open("shop")).card());
  await world.close("shop");
  await open("ann");
  const order = async (item = "tea") => {
    const participants = { customer: "ann", shop };
    const terms = { participants, params: { item }, pace: DAY, ...joining("ann") };
    const run = world.home("ann").start(checkout, terms);
    await world.pass(60);
    return run;
  };
  const finishes = async () => {
    expect(await world.within(() => results.size === 2, 5)).toBe(true);
    await world.pass(60);
    expect(world.errors).toEqual([]);
  };
  return { world, offers, open, visit, order, finishes };
}

describe.each([
  ["one relay", "relay.invalid", "relay.invalid"],
  ["two relays", "ann.invalid", "shop.invalid"],
])("with %s, a lost", (_, annHost, shopHost) => {
  it.each(["running", "offline", "closed"])(
    "invitation comes again from a sender that was %s",
    async (sender) => {
      const { world, open, order, finishes } = await market(annHost, shopHost);
      const restore = world.relay.backup(shopHost);
      await order();
      if (sender === "offline") world.offline("ann");
      if (sender === "closed") await world.close("ann");
      restore();
      await world.pass(60);
      await open("shop");
      if (sender === "closed") await open("ann");
      world.online("ann");
      await finishes();
    },
  );

  it("answer comes again, when the receiver has read and deleted the invitation", async () => {
    const { world, open, order, finishes } = await market(annHost, shopHost);
    await order();
    world.offline("ann");
    await open("shop");
    await world.pass(60);
    world.relay.wipe(annHost);
    world.online("ann");
    await finishes();
  });

  it("last event comes again from a party that has archived the session", async () => {
    const { world, open, visit, order } = await market(annHost, shopHost);
    const { session } = await order();
    await world.close("ann");
    await visit("shop");
    await visit("ann");
    // The shop finishes alone, so Ann's completion is the last event.
    await open("shop");
    await world.pass(DAY);
    await world.close("shop");
    await open("ann");
    await world.pass(60);
    world.relay.wipe(shopHost);
    const shop = await open("shop");
    const isCompleted = () => shop.receipt(session.id).outcome.status === "completed";
    expect(await world.within(isCompleted, 5)).toBe(true);
    expect(world.errors).toEqual([]);
  });

  it.each(["declined", "aborted"])(
    "request comes again, so that a party learns that the other has %s",
    async (how) => {
      const { world, open, order } = await market(annHost, shopHost);
      const restores = [annHost, shopHost].map((host) => world.relay.backup(host));
      let failure: unknown;
      (await order()).result.catch((error: unknown) => (failure = error));
      const runs: SessionRun<unknown>[] = [];
      world.offline("ann");
      (await world.open("shop")).handle(
        checkout,
        () =>
          how === "declined"
            ? { decline: "no" }
            : { inputs: {}, onRun: (run) => void runs.push(run) },
        { with: ["contact"] },
      );
      await world.pass(60);
      for (const run of runs) run.cancel();
      await world.pass(60);
      await world.close("shop");
      world.online("ann");
      for (const restore of restores) await Promise.resolve(restore()).then(() => world.pass(60));
      await open("shop");
      expect(await world.within(() => failure !== undefined, 5)).toBe(true);
      expect(failure).toMatchObject({ code: "Aborted" });
    },
  );

  it("cancellation comes again, so that the restored order is not carried out", async () => {
    const { world, offers, visit, order } = await market(annHost, shopHost);
    const run = await order();
    const restore = world.relay.backup(shopHost);
    run.cancel();
    await world.pass(DAY);
    restore();
    await world.pass(5);
    await visit("shop");
    expect(offers).not.toContain("shop");
  });
});

describe.each(["ann.invalid", "shop.invalid"])("with the shop's inbox at %s, an abort", (host) => {
  /** The shop quotes, Ann orders a minute later, and the shop then charges. Bob, if he is there, only listens. */
  async function ordering(withBob: boolean) {
    const [world, charges] = [new World(), new Array<string>()];
    const order = async () => (await world.sleep(60), { text: "tea" });
    const charge = {
      instruction: "Compute",
      label: "Charge",
      action: () => charges.push("tea"),
    } as const;
    const protocol = protocolOf({
      ann: scriptOf(
        "ann",
        ...(withBob ? [] : [hear("Quote", "shop")]),
        say("Order", order),
        hear("Done", "shop"),
      ),
      shop: scriptOf(
        "shop",
        ...(withBob ? [] : [say("Quote", "450")]),
        hear("Order", "ann"),
        charge,
        hear("More", "ann"),
      ),
      ...(withBob ? { bob: scriptOf("bob", hear("Done", "shop")) } : {}),
    });
    const participants: Record<string, string> = { ann: "ann" };
    for (const name of ["ann", "shop", ...(withBob ? ["bob"] : [])]) {
      const url = `ws://${name === "shop" ? host : "ann.invalid"}/token`;
      await world.run(createAccount(world.device(name).options(), name, url));
      const home = await world.open(name);
      if (name !== "ann") participants[name] = contact(await home.card());
    }
    const run = world.home("ann").start(protocol, { participants, pace: DAY });
    run.result.catch(() => undefined);
    const reopenShop = async () => {
      (await world.open("shop")).handle(protocol, () => ({}), { with: ["contact"] });
      await world.pass(60);
    };
    return { world, protocol, charges, run, reopenShop };
  }

  it("comes again to a party that has joined, and the sender goes quiet once it is confirmed", async () => {
    const { world, protocol, charges, run, reopenShop } = await ordering(false);
    world.home("shop").handle(protocol, () => ({}), { with: ["contact"] });
    await world.pass(30);
    await world.close("shop");
    await world.pass(60);
    const restore = world.relay.backup(host);
    run.cancel();
    await world.pass(DAY);
    restore();
    await world.pass(5);
    await reopenShop();
    expect([charges, world.errors]).toEqual([[], []]);
    await world.close("shop");
    expect(world.relay.clients(host)).toBe(host === "ann.invalid" ? 1 : 0);
  });

  it("is confirmed although the first attempt fails", async () => {
    const { world, protocol, run, reopenShop } = await ordering(false);
    world.home("shop").handle(protocol, () => ({}), { with: ["contact"] });
    await world.pass(30);
    await world.close("shop");
    run.cancel();
    await world.pass(60);
    if (host !== "ann.invalid") world.relay.barred.set("ann.invalid", world.device("shop"));
    await reopenShop();
    world.relay.barred.clear();
    await world.pass(600);
    await world.close("shop");
    expect(world.relay.clients(host)).toBe(host === "ann.invalid" ? 1 : 0);
  });

  it("of a third party comes again to one that has not seen the invitation", async () => {
    const { world, protocol, charges, reopenShop } = await ordering(true);
    await world.close("shop");
    await world.pass(120);
    const restore = world.relay.backup(host);
    world.home("bob").handle(protocol, () => ({ decline: "no" }), { with: ["contact"] });
    await world.pass(DAY);
    restore();
    await world.pass(5);
    await reopenShop();
    expect(charges).toEqual([]);
  });
});

it("sends an answer from the archive after a restart, to a party that stays connected", async () => {
  const { world, open, order } = await market("ann.invalid", "shop.invalid");
  let failure: unknown;
  (await order()).result.catch((error: unknown) => (failure = error));
  world.offline("ann");
  (await world.open("shop")).handle(checkout, () => ({ decline: "no" }), { with: ["contact"] });
  await world.pass(60);
  await world.close("shop");
  world.relay.wipe("ann.invalid");
  world.online("ann");
  await world.pass(60);
  // Only the shop cannot reach Ann's relay. If Ann reconnected, she would ask again.
  world.relay.barred.set("ann.invalid", world.device("shop"));
  await open("shop");
  await world.pass(60);
  await world.close("shop");
  world.relay.barred.clear();
  expect(failure).toBeUndefined();
  await open("shop");
  expect(await world.within(() => failure !== undefined, 5)).toBe(true);
});

it("repeats a lost request for the last event, after its own role has finished", async () => {
  const { world, open, visit, order } = await market("ann.invalid", "shop.invalid");
  const { session } = await order();
  await world.close("ann");
  for (const name of ["shop", "ann", "shop", "ann"]) await visit(name);
  world.relay.wipe("shop.invalid");
  const shop = await open("shop");
  await world.pass(60);
  world.relay.wipe("ann.invalid");
  await world.pass(60);
  const isCompleted = () => shop.receipt(session.id).outcome.status === "completed";
  expect(isCompleted()).toBe(false);
  await open("ann");
  expect(await world.within(isCompleted, 5)).toBe(true);
});

it("repeats an invitation that was lost before the sender had first read its own inbox", async () => {
  const { world, open, order, finishes } = await market("relay.invalid", "relay.invalid");
  const restore = world.relay.backup();
  world.relay.stalled.add("relay.invalid");
  await order();
  restore();
  world.relay.stalled.clear();
  await open("shop");
  await finishes();
});

it("waits on one connection for all sessions with a contact, without sending, until it answers", async () => {
  const { world, visit, order } = await market("ann.invalid", "shop.invalid");
  for (const item of ["tea", "milk"]) await order(item);
  const sent = world.relay.inboxes.get("shop.invalid")?.length;
  await world.pass(DAY);
  expect(world.relay.inboxes.get("shop.invalid")).toHaveLength(sent ?? NaN);
  expect(world.relay.clients("shop.invalid")).toBe(1);
  await visit("shop");
  expect(world.relay.clients("shop.invalid")).toBe(0);
});

it("does not fill an inbox with repetitions", async () => {
  const { world, open, order } = await market("ann.invalid", "shop.invalid");
  await order();
  const restartAll = async () => {
    world.relay.restart("shop.invalid");
    await world.pass(60);
    await world.close("ann");
    await open("ann");
    await world.pass(60);
    return world.relay.storedBytes("shop.invalid");
  };
  const bytes = await restartAll();
  expect(await restartAll()).toBe(bytes);
});
