/** A message with `interrupts` stays open while another block of its race can end, and no longer. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../index.ts";
import { advance } from "../../contracts/dates/generated/advance.protocol.ts";
import { beacon } from "../../contracts/dates/generated/beacon.protocol.ts";
import { match } from "../../contracts/dates/generated/match.protocol.ts";
import { prepayment } from "../../contracts/dates/generated/prepayment.protocol.ts";
import { reservation } from "../../contracts/dates/generated/reservation.protocol.ts";
import { open } from "../races/world.ts";
import type { Rule } from "../races/world.ts";

const [HOUR, DAY] = [3600, 86_400];
const terms = { checkIn: new Date(90 * DAY * 1000) };
const everyone = (end: unknown) => ({ guest: end, host: end, platform: end });

const reserve = (rule: Rule) =>
  open(rule, reservation, {
    platform: { Fee: ask },
    guest: { Cancel: ask },
    host: { Accept: ask },
  });

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  it("an interrupt has no deadline, and counts until the last moment of the other block", async () => {
    const world = await reserve(rule);
    expect(world.prompts().find(({ step }) => step === "Cancel")?.deadline).toBeUndefined();
    await world.answer("Accept", terms);
    await world.skipTo(90 * DAY - 5);
    await world.answer("Cancel", "ill");
    await world.answer("Fee", 20);
    expect(world.ends).toEqual(everyone("ill 20"));
  });

  it("an interrupt closes when the other block ends", async () => {
    const world = await reserve(rule);
    await world.answer("Accept", terms);
    await world.skipTo(90 * DAY + 1);
    expect([world.asked(), world.ends]).toEqual([[], everyone("arrived")]);
  });

  it("an interrupt closes when the other block times out", async () => {
    const world = await reserve(rule);
    await world.skipTo(DAY + 10);
    expect([world.asked(), world.ends]).toEqual([[], everyone("Timeout")]);
  });

  it("a missed date fails the race with the step's name, or else with the arbiter's", async () => {
    const actions = { platform: {}, guest: { Pay: ask, Cancel: ask }, host: {} };
    const world = await open(rule, prepayment, actions, {}, { ...terms, checkOut: terms.checkIn });
    await world.skipTo(91 * DAY);
    const causes = { platform: "'Pay'", guest: "'Pay'", host: "its arbiter, platform," };
    for (const [role, cause] of Object.entries(causes))
      await expect(world.runs[role]?.result).rejects.toMatchObject({
        code: "Timeout",
        what: expect.stringContaining(cause),
      });
  });

  it.each([
    ["is paid", 5],
    ["is never paid", "Timeout"],
  ])("an interrupt closes at the date that an earlier step shares, if that %s", async (_, end) => {
    const actions = { platform: {}, guest: { Pay: ask, Cancel: ask }, host: {} };
    const world = await open(rule, prepayment, actions, {}, { ...terms, checkOut: terms.checkIn });
    await world.skipTo(90 * DAY - 5);
    if (end === 5) await world.answer("Pay", end);
    expect(world.asked()).toContain("Cancel");
    await world.skipTo(90 * DAY);
    expect(world.asked()).toEqual([]);
    await world.skipTo(91 * DAY);
    expect(world.ends).toEqual(everyone(end));
  });

  it("an interrupt cannot win once a slow step before its race has outlasted the date", async () => {
    const actions = { shop: { Book: ask }, buyer: { Cancel: ask } };
    const world = await open(rule, advance, actions, {}, { closes: new Date(DAY * 1000) });
    await world.skipTo(3 * DAY);
    expect(world.asked()).toEqual(["Book"]);
    await world.answer("Book", 1);
    expect([world.asked(), world.ends]).toEqual([[], { shop: 0, buyer: 0 }]);
  });

  it("its block keeps the race open once it has been sent", async () => {
    const world = await reserve(rule);
    await world.skipTo(DAY - 60);
    await world.answer("Cancel", "ill");
    await world.skipTo(DAY + HOUR / 2);
    await world.answer("Fee", 0);
    expect(world.ends).toEqual(everyone("ill 0"));
  });

  it("the arbiter's own choice stays open through a loop, until a player misses a move", async () => {
    const play = async () => {
      const white = { "Reply | Mate": () => "Reply", "Resign | Draw": ask };
      const world = await open(rule, match, { white, black: { Move: ask } });
      for (let move = 0; move < 5; move += 1) {
        await world.devices.skip(50);
        await world.answer("Move", "e5");
      }
      return world;
    };
    const [drawn, missed] = [await play(), await play()];
    await drawn.answer("Resign | Draw", "Draw");
    await missed.devices.skip(70);
    expect([drawn.ends["black"], missed.ends["black"], missed.asked()]).toEqual([
      "drawn",
      "Timeout",
      [],
    ]);
  });

  it("a family's message stays open beside a stream without an exit", async () => {
    const actions = { tower: { Flash: () => undefined }, ship: { Stop: ask } };
    const world = await open(rule, beacon, actions, { ship: ["x", "y"] });
    await world.skipTo(20 * DAY);
    await world.answer("Stop", 1);
    await world.devices.skip(HOUR);
    expect([world.asked(), world.ends]).toEqual([[], { tower: "done", x: "done", y: "done" }]);
  });
});

it("peers give up on a silent arbiter after the other block's date", async () => {
  const world = await reserve("peers");
  await world.answer("Accept", terms);
  await world.devices.stop("platform");
  await world.skipTo(90 * DAY + HOUR - 5);
  expect(world.asked()).toEqual(["Cancel"]);
  await world.skipTo(91 * DAY);
  expect(world.asked()).toEqual([]);
});

it.each([
  ["before", DAY - 60, ["Fee"]],
  ["after", DAY + 60, []],
])(
  "a server that is late takes an interrupt that was sent %s the other block's deadline in that order",
  async (_, at, asked) => {
    const world = await reserve("server");
    await world.devices.stop("platform");
    await world.skipTo(at);
    await world.answer("Cancel", "ill");
    await world.skipTo(DAY + 600);
    await world.devices.restart("platform");
    await world.devices.skip(5);
    expect(world.asked()).toEqual(asked);
  },
);
