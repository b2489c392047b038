/** Every wait ends with its session, also one for the user's own function, and none ends early. */
import * as v from "valibot";
import { afterEach, describe, expect, it, vi } from "vitest";
import { inSeconds } from "../../../hosts/wire/seconds.ts";
import { accepted, rejected } from "../../../dsl/model/action.ts";
import { event } from "../../../dsl/model/event.ts";
import { wallClock } from "../../../runtime/index.ts";
import { deadlineOf } from "../../../runtime/time/durations.ts";
import { compute, hear, protocolOf, say, scriptOf, sleep } from "../scripts.ts";
import { checkout, deferred, once, shopWorld, stateOf } from "./shop.ts";

const never = () => deferred<never>().promise;
const Stalled = event(
  "Stalled",
  v.pipeAsync(v.object({ text: v.string() }), v.checkAsync(never)),
  "device",
);

describe.each([
  ["accept", checkout([], never), {}],
  ["action", checkout([compute("Work", never)]), {}],
  ["once action", checkout([once("Work", never)]), {}],
  ["schema", checkout([say("Check", "text", Stalled)]), {}],
])("a stalled %s", (_, protocol, joining) => {
  async function stalled(expires?: number) {
    const world = shopWorld(protocol);
    const order = world.order(expires === undefined ? {} : { expires });
    const run = await world.join(joining);
    expect(await stateOf(run)).toBe("running");
    return { world, order, run };
  }

  it("ends at once when its device cancels", async () => {
    const { order, run } = await stalled();
    run.cancel();
    expect(await stateOf(run)).toMatchObject({ reason: "Cancelled" });
    expect(await stateOf(order)).toMatchObject({ reason: "Cancelled" });
  });

  it("ends at once when its device closes", async () => {
    const { world, run } = await stalled();
    await world.close();
    expect(await stateOf(run)).toMatchObject({ reason: "Paused" });
  });

  it("ends at the expiry", async () => {
    const { world, run } = await stalled(5);
    world.disconnect();
    await world.advance(5);
    expect(await stateOf(run)).toMatchObject({ reason: "Expired" });
  });

  it("ends within two epochs of a peer's abort", async () => {
    const { world, order, run } = await stalled();
    order.cancel();
    await world.advance(2);
    expect(await stateOf(run)).toMatchObject({ reason: "Cancelled" });
  });
});

describe("a stalled save", () => {
  it.each([
    ["cancel", "Cancelled"],
    ["close", "Paused"],
    ["expiry", "Expired"],
  ])("ends on %s", async (cause, reason) => {
    const world = shopWorld(checkout([]));
    world.order({ expires: 20 });
    const run = await world.join({ save: never });
    await world.advance(10);
    expect(await stateOf(run)).toBe("running");
    if (cause === "cancel") run.cancel();
    if (cause === "close") await world.close();
    await world.advance(cause === "expiry" ? 12 : 2);
    expect(await stateOf(run)).toMatchObject({ reason });
  });
});

it("still blames the author if a slow accept rejects just after that author's abort", async () => {
  const verdict = deferred<typeof accepted>();
  const world = shopWorld(checkout([], () => verdict.promise));
  const order = world.order();
  const run = await world.join();
  order.cancel();
  await world.advance(1);
  verdict.resolve(rejected("Forged", "no such product"));
  expect(await stateOf(run)).toMatchObject({ blamed: [{ device: "customer", reason: "Forged" }] });
});

it("waits for a slow accept of an event that arrived in time", async () => {
  const verdict = deferred<typeof accepted>();
  const world = shopWorld(
    protocolOf({
      customer: scriptOf("customer", say("Order", "tea")),
      shop: scriptOf(
        "shop",
        hear("Order", "customer", () => verdict.promise),
      ),
    }),
  );
  world.order();
  const run = await world.join();
  await world.advance(50);
  verdict.resolve(accepted);
  expect(await stateOf(run)).toEqual({ text: "tea" });
});

describe.each([1, 2500, 4000, 4999])("%i ms into an epoch of five seconds", (elapsed) => {
  afterEach(() => void vi.useRealTimers());

  function clock() {
    vi.useFakeTimers({
      now: 1_800_000_000_000 + elapsed,
      toFake: ["Date", "performance", "setTimeout", "clearTimeout"],
    });
    return wallClock({ epochMs: 5000 });
  }

  it.each([
    ["a wait step", sleep("Cool", "3s"), undefined],
    ["a step's deadline", { ...hear("Late", "customer"), within: "5s" }, { code: "Timeout" }],
  ] as const)("%s lasts its full length", async (_, step, end) => {
    const time = clock();
    const protocol = protocolOf({ customer: scriptOf("customer"), shop: scriptOf("shop", step) });
    const world = shopWorld(protocol, { time });
    const run = world.shop.start(protocol, {
      participants: { customer: "customer", shop: "shop" },
    });
    await vi.advanceTimersByTimeAsync(4990);
    expect(await stateOf(run)).toBe("running");
    await vi.advanceTimersByTimeAsync(20);
    expect(await stateOf(run)).toEqual(end && expect.objectContaining(end));
  });

  it("so does a wait between parties, who count seconds", async () => {
    const protocol = protocolOf({
      customer: scriptOf("customer"),
      shop: scriptOf("shop", sleep("Cool", "3s")),
    });
    const { shop } = shopWorld(protocol, { time: inSeconds(clock()) });
    const run = shop.start(protocol, { participants: { customer: "customer", shop: "shop" } });
    await vi.advanceTimersByTimeAsync(2990);
    expect(await stateOf(run)).toBe("running");
    await vi.advanceTimersByTimeAsync(20);
    expect(await stateOf(run)).toBeUndefined();
  });

  it("an expiry is at least its duration away", () => {
    const time = clock();
    expect(deadlineOf("expires", "5s", time) * 5000 - Date.now()).toBe(10_000 - elapsed);
  });
});
