import { describe, expect, it } from "vitest";
import { inProcessChannel } from "../../../../runtime/ledger/sync/channel.ts";
import { hear, protocolOf, say, scriptOf, sleep } from "../../../runtime/scripts.ts";
import type { World } from "../world/world.ts";
import { Shop } from "./shop.ts";

/** Connects a device directly to the shop. Returns how to delay its messages for so many seconds. */
async function connect(world: World, name: string): Promise<(seconds: number) => void> {
  const [near, far] = inProcessChannel({ deliver: queueMicrotask });
  let open = Promise.resolve();
  const send = (bytes: Uint8Array): void => void open.then(() => near.send(bytes));
  world.home(name).network.add({ ...near, send }, "direct");
  world.home("shop").network.add(far, "direct");
  await world.until(() => world.home("shop").network.wayTo(name) === "direct");
  return (seconds) => void (open = world.sleep(seconds));
}

const outages: Record<string, (world: World) => void> = {
  refused: ({ relay }) => void relay.down.add("relay.invalid"),
  silent: ({ relay }) => void relay.stalled.add("relay.invalid"),
  dead: ({ relay, devices }) => devices.forEach((device) => relay.killSockets(device)),
};

describe.each(Object.entries(outages))("with a %s relay, a direct peer", (_, begin) => {
  it.each([0, 1, 4, 20, 100])("serves an order %i s into the outage", async (seconds) => {
    const shop = await Shop.create("account");
    const { world } = shop;
    await connect(world, "customer");
    shop.serve();
    await world.pass(5);
    begin(world);
    await world.pass(seconds);
    const start = world.clock.now;
    expect(await world.run(shop.order().result)).toEqual({ text: "paid" });
    // This clock rounds half a second up.
    expect(world.clock.now - start).toBeLessThanOrEqual(1);
  });

  it("reads a cancellation that is still on the direct line before it charges", async () => {
    const shop = await Shop.create("account", [sleep("Pack", 1)]);
    const { world } = shop;
    const delay = await connect(world, "customer");
    shop.serve();
    const run = shop.order({ pace: 20 });
    await world.pass(19);
    begin(world);
    delay(4);
    run.cancel();
    await world.pass(60);
    expect(shop.charges).toEqual([]);
    expect(world.home("shop").receipt(run.session.id).outcome.status).toBe("aborted");
  });
});

it.each([
  ["waits for the relay if a third device has written in the session", true, 5],
  ["does not wait for the relay if a third device never joined", false, 0],
])("a direct peer %s", async (_, hasJoined, seconds) => {
  const { world } = await Shop.create("account");
  await world.add("shop", "bank");
  await connect(world, "customer");
  let actedAt = NaN;
  const done = say("Done", async () => ((actedAt = world.clock.now), { text: "paid" }));
  const protocol = protocolOf({
    customer: scriptOf("customer", say("Order", "tea"), sleep("Wait", 2), hear("Done", "shop")),
    shop: scriptOf("shop", hear("Order", "customer"), sleep("Pack", 1), done),
    bank: scriptOf("bank", say("Rate", "1"), sleep("Wait", 2)),
  });
  for (const name of hasJoined ? ["shop", "bank"] : ["shop"])
    world.home(name).handle(protocol, () => ({}));
  await world.settle();
  const participants = { customer: "customer", shop: "shop", bank: "bank" };
  const due = world.clock.now + 20;
  world.home("customer").start(protocol, { participants, pace: 20 });
  await world.pass(10);
  world.relay.down.add("relay.invalid");
  await world.pass(20);
  expect(actedAt - due).toBe(seconds);
});
