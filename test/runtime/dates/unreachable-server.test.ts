/** A client's answer after a date does not count, although its server is away or stalled at that date. */
import { describe, expect, it, vi } from "vitest";
import { ask } from "../../../index.ts";
import type { Prompt } from "../../../dsl/application/prompt.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { invoice } from "../../contracts/dates/generated/invoice.protocol.ts";
import { survey } from "../../contracts/dates/generated/survey.protocol.ts";
import { trial } from "../../contracts/dates/generated/trial.protocol.ts";
import { open } from "../races/world.ts";

const params = { closes: new Date(1_000_000) };
const failsOnce = () =>
  vi.fn<() => Promise<number>>().mockRejectedValueOnce(new Error("down")).mockResolvedValue(1);

describe.each([
  ["stop", "restart", "shop"],
  ["offline", "online", "buyer"],
] as const)("between %s and %s of the %s", (leave, comeBack, device) => {
  it.each([
    ["Rate", survey, 0],
    ["Pay", invoice, "Timeout"],
  ])("the prompt for %s closes at its date", async (step, protocol, end) => {
    const actions = { shop: {}, bank: { Book: () => 1 }, buyer: { [step]: ask } };
    const world = await open("server", protocol, actions, {}, params);
    await world.devices[leave](device);
    await world.skipTo(999);
    expect(world.asked()).toEqual([step]);
    await world.skipTo(1001);
    expect(world.asked()).toEqual([]);
    await world.devices[comeBack](device);
    await world.skipTo(1500);
    expect(world.ends["buyer"]).toBe(end);
  });
});

it.each([
  [900, 7],
  [1500, 0],
])("in a stall, an interrupt at %i gives %i", async (epoch, result) => {
  const devices = fleet("shop", "buyer");
  const { runs } = await devices.start(trial, {
    participants: { shop: "shop", buyer: "buyer" },
    params,
    actions: { shop: { Book: failsOnce() }, buyer: { Cancel: ask } },
    server: "shop",
    onFailure: "stall",
  });
  await devices.skip(epoch);
  const prompts: readonly Prompt[] = runs.buyer["~progress"].open;
  expect(prompts).toHaveLength(1);
  await Promise.all([prompts[0]?.answer(7), devices.skip(1000)]);
  await runs.shop.retry();
  expect(await runs.shop.result).toBe(result);
});
