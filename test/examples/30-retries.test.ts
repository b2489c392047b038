/** A client that asks again, after pauses of 3, 6 and 12 epochs. */
import { expect, it } from "vitest";
import { client } from "../../examples/30-retries/generated/retries.client.ts";
import { server } from "../../examples/30-retries/generated/retries.server.ts";
import { perform } from "./theatre.ts";

const play = (busy: number, tries = 4) => ({
  scripts: { client, server },
  params: { path: "/", tries, pause: 3 },
  inputs: { server: { serve: (body: string, turn: number) => ({ busy: turn < busy, body }) } },
});

it.each([
  [0, 0],
  [1, 3],
  [3, 21],
])("is busy %i times, which takes %i epochs", async (busy, epochs) => {
  const { outcome, stage } = await perform(play(busy));
  expect(outcome("alice").result).toEqual({ body: "/" });
  expect(stage.clock.epoch()).toBe(epochs);
});

it("does not begin with no tries at all", async () => {
  const { error } = await perform(play(0, 0));
  expect(error("alice").what).toBe("atMost is 0 (from the parameter 'tries')");
});
