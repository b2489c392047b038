/** A device reads its backlog before it acts, and starts no action of a session whose end it has. */
import { describe, expect, it, vi } from "vitest";
import { accepted } from "../../../dsl/model/action.ts";
import { awaitAbort, compute, giveUp, hear, protocolOf, say, scriptOf, sleep } from "../scripts.ts";
import { checkout, deferred, once, settle, shopWorld, stateOf } from "./shop.ts";

describe.each([
  ["a once action", once],
  ["any other action", compute],
])("%s", (_, step) => {
  /** The shop has joined and is waiting, while the customer orders and cancels. */
  async function cancelledMeanwhile() {
    const charge = vi.fn<() => string>(() => "charged");
    const { scripts } = checkout([step("Charge", charge)]);
    const customer = scriptOf(
      "customer",
      sleep("Think", 1),
      ...(scripts["customer"]?.steps.slice(0, -1) ?? []),
    );
    const world = shopWorld({ ...checkout([]), scripts: { ...scripts, customer } });
    const order = world.order();
    const run = await world.join();
    world.disconnect();
    await world.advance(1);
    order.cancel();
    await settle();
    return { world, run, charge };
  }

  it("does not start when the order and its cancellation arrive together", async () => {
    const { world, run, charge } = await cancelledMeanwhile();
    await world.deliver(world.waiting);
    expect(await stateOf(run)).toMatchObject({ code: "Aborted", reason: "Cancelled" });
    expect(charge).not.toHaveBeenCalled();
  });

  it("does not start between two pieces of the backlog", async () => {
    const { world, run, charge } = await cancelledMeanwhile();
    world.setUnread(true);
    await world.deliver(world.waiting.slice(0, 1));
    await world.advance(30);
    expect(await stateOf(run)).toBe("running");
    await world.deliver(world.waiting.slice(1));
    expect(await stateOf(run)).toMatchObject({ reason: "Cancelled" });
    expect(charge).not.toHaveBeenCalled();
  });

  it("starts as soon as a backlog without an end has been read", async () => {
    const { world, charge } = await cancelledMeanwhile();
    world.setUnread(true);
    await world.deliver(world.waiting.slice(0, 1));
    world.setUnread(false);
    await settle();
    expect(charge).toHaveBeenCalledOnce();
  });

  it("does not start after an abort that has overtaken earlier events", async () => {
    const [charge, checked] = [vi.fn<() => void>(), deferred<typeof accepted>()];
    const { scripts } = checkout([step("Charge", charge)], () => checked.promise);
    const customer = scriptOf(
      "customer",
      say("Order", "tea"),
      say("Note", "hot"),
      hear("Paid", "shop"),
    );
    const world = shopWorld({ ...checkout([]), scripts: { ...scripts, customer } });
    world.disconnect();
    const order = world.order();
    await settle();
    order.cancel();
    await settle();
    await world.deliver(world.waiting.slice(0, 2));
    const run = await world.join();
    await world.deliver(world.waiting.slice(3));
    checked.resolve(accepted);
    expect(await stateOf(run)).toMatchObject({ reason: "Cancelled" });
    expect(charge).not.toHaveBeenCalled();
  });

  it("does not start after the expiry, even if the timer is late", async () => {
    const charge = vi.fn<() => void>();
    let skipped = 0;
    const suspend = compute("Sleep", () => void (skipped = 100));
    const time = { epoch: () => skipped, at: () => () => undefined };
    const world = shopWorld(checkout([suspend, step("Charge", charge)]), { time });
    world.order({ expires: 50 });
    expect(await stateOf(await world.join())).toMatchObject({ reason: "Expired" });
    expect(charge).not.toHaveBeenCalled();
  });

  it("does not start after the previous action has closed the device", async () => {
    const charge = vi.fn<() => void>();
    const close = compute("Close", () => void world.close());
    const world = shopWorld(checkout([close, step("Charge", charge)]));
    world.order();
    expect(await stateOf(await world.join())).toMatchObject({ reason: "Paused" });
    expect(charge).not.toHaveBeenCalled();
  });
});

it("offers no session before the backlog has been read, and none that it ends", async () => {
  const protocol = checkout([]);
  const world = shopWorld(protocol);
  world.setUnread(true);
  const offered: string[] = [];
  void (async () => {
    for await (const { session } of world.shop.invitations(protocol)) offered.push(session.id);
  })();
  const [cancelled, wanted] = [world.order(), world.order()];
  await settle();
  cancelled.cancel();
  await settle();
  expect(offered).toEqual([]);
  world.setUnread(false);
  await settle();
  expect(offered).toEqual([wanted.session.id]);
});

it("lets no wait time out while its event may be in the backlog", async () => {
  const world = shopWorld(checkout([]));
  world.order();
  const run = await world.join();
  world.disconnect();
  world.setUnread(true);
  await world.advance(30);
  await world.deliver(world.waiting);
  expect(await stateOf(run)).toEqual({ text: "bye" });
});

it("times out once the backlog has been read without the event", async () => {
  const world = shopWorld(checkout([]));
  world.order();
  const run = await world.join();
  world.disconnect();
  world.setUnread(true);
  await world.advance(30);
  world.setUnread(false);
  expect(await stateOf(run)).toMatchObject({ code: "Timeout" });
});

it.each([
  ["runs an action", compute, 1],
  ["starts no once action", once, 0],
])("%s that comes before an abort step", async (_, step, calls) => {
  const action = vi.fn<() => void>();
  const world = shopWorld(
    protocolOf({
      customer: scriptOf("customer", sleep("Think", 1), say("No", "no"), giveUp("too dear")),
      shop: scriptOf("shop", hear("No", "customer"), step("Note", action), awaitAbort("customer")),
    }),
  );
  world.order();
  const run = await world.join();
  world.disconnect();
  await world.advance(1);
  await world.deliver(world.waiting);
  expect(await stateOf(run)).toMatchObject({ reason: "AbortStep", detail: "too dear" });
  expect(action).toHaveBeenCalledTimes(calls);
});

it("does not wait for the backlog in a session without another device", async () => {
  const protocol = protocolOf({
    shop: scriptOf(
      "shop",
      once("Count", () => 7),
    ),
  });
  const world = shopWorld(checkout([]));
  world.setUnread(true);
  expect(await stateOf(world.shop.start(protocol, { participants: { shop: "shop" } }))).toBe(7);
});
