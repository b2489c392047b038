/** A prompt that is reached late opens with a deadline in the future, or not at all. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../index.ts";
import { quotation } from "../../contracts/dates/generated/quotation.protocol.ts";
import { restock } from "../../contracts/dates/generated/restock.protocol.ts";
import { review } from "../../contracts/dates/generated/review.protocol.ts";
import { open } from "../races/world.ts";
import type { Rule } from "../races/world.ts";

const HOUR = 3600;

/** Starts a session whose date is hour 4, and records the deadline, in hours, of each prompt. */
async function start(rule: Rule, protocol: unknown, actions: Record<string, object>, ids = {}) {
  const world = await open(rule, protocol, actions, ids, { closes: new Date(4 * HOUR * 1000) });
  const shown: number[] = [];
  for (const run of Object.values(world.runs))
    void (async () => {
      for await (const { deadline = Infinity } of run.prompts()) shown.push(deadline / HOUR / 1000);
    })().catch(() => undefined);
  const stopUntil = async (hour: number, ...devices: string[]) => {
    for (const device of devices) await world.devices.stop(device);
    await world.skipTo(hour * HOUR);
    await world.devices.restart(devices[0] ?? "");
    await world.devices.skip(1);
  };
  return { ...world, shown, stopUntil };
}

const offering = { shop: { Offer: ask }, buyer: {} };

describe("after an outage of the server over a date", () => {
  const Quote = () => new Promise(() => undefined);

  it.each([
    ["its prompt after a sleep", restock, offering],
    ["a client's prompt", restock, { buyer: {}, shop: { Offer: ask } }],
    [
      "its prompt after an omitted step",
      quotation,
      { shop: { Order: ask }, buyer: { Quote }, bank: {} },
    ],
  ])("%s is open until its deadline", async (_, protocol, actions) => {
    const world = await start("server", protocol, actions);
    await world.stopUntil(16, Object.keys(actions)[0] ?? "");
    expect(world.shown).toEqual([17]);
    await world.skipTo(17 * HOUR - 1);
    expect(world.asked()).toHaveLength(1);
    await world.skipTo(17 * HOUR + 1);
    expect(world.asked()).toEqual([]);
  });

  it("a second restart does not move the deadline", async () => {
    const world = await start("server", restock, offering);
    await world.stopUntil(16, "shop");
    await world.stopUntil(16.5, "shop");
    expect(world.shown).toEqual([17, 17]);
    await world.answer("Offer", 7);
    expect(world.ends).toEqual({ shop: 7, buyer: 7 });
  });
});

it.each([
  ["a client", "server", {}],
  ["the server", "server", { buyer: "shop" }],
  ["a peer", "peers", {}],
] as const)("a prompt does not open again if %s has timed out", async (_, rule, ids) => {
  const world = await start(rule, restock, offering, ids);
  await world.skipTo(4.5 * HOUR);
  await world.stopUntil(16, "shop");
  expect([world.shown, world.ends["shop"]]).toEqual([[5], "Timeout"]);
});

it("a prompt for a peer that is still offline gets its time from each late opening", async () => {
  const world = await start("peers", restock, offering);
  await world.stopUntil(16, "shop", "buyer");
  await world.stopUntil(20, "shop");
  expect(world.shown).toEqual([17, 21]);
  await world.devices.restart("buyer");
  await world.answer("Offer", 7);
  expect(world.ends).toEqual({ shop: 7, buyer: 7 });
});

it("a local step's prompt has no deadline after the date of its optional message", async () => {
  const actions = { shop: {}, buyer: { Draft: ask } };
  const world = await open("peers", review, actions, {}, { closes: new Date(0) });
  expect(world.prompts().map(({ deadline }) => deadline)).toEqual([undefined]);
});
