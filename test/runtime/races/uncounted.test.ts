/** A message that `accept` leaves uncounted makes its block lose, like one that never comes. */
import { describe, expect, it } from "vitest";
import { accepted, ask, rejected, uncounted } from "../../../index.ts";
import { auction } from "../../contracts/refusals/generated/auction.protocol.ts";
import { poll } from "../../contracts/refusals/generated/poll.protocol.ts";
import { resale } from "../../contracts/refusals/generated/resale.protocol.ts";
import { sourcing } from "../../contracts/refusals/generated/sourcing.protocol.ts";
import { trip } from "../../contracts/refusals/generated/trip.protocol.ts";
import { effects, open } from "./world.ts";

type Values = Record<string, unknown>;

const onlyYes = { accept: (text: string) => (text === "yes" ? accepted : uncounted) };

/** Names the steps that have a value. */
const known =
  (...labels: readonly string[]) =>
  (values: Values) =>
    labels.filter((label) => values[label] !== undefined).join() || "none";

const all = (end: unknown, ...devices: readonly string[]) =>
  Object.fromEntries(devices.map((device) => [device, end]));

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  const ride = (rider: object = {}) =>
    open(rule, trip, {
      dispatch: { Arrived: onlyYes, Cancel: onlyYes, Fare: known("Arrived", "Cancel") },
      rider: { Arrived: ask, Cancel: ask, ...rider },
    });

  it.each([
    ["Cancel", "Arrived"],
    ["Arrived", "Cancel"],
  ])("an uncounted %s is undone once, and %s still wins", async (refused, other) => {
    const undone: unknown[] = [];
    const world = await ride({ [refused]: { run: ask, undo: (a: unknown) => undone.push(a) } });
    await world.answer(refused, "no");
    expect([undone, world.asked(), world.ends]).toEqual([["no"], [other], {}]);
    for (const device of ["rider", "dispatch"]) await world.devices.restart(device);
    await world.devices.skip(10);
    await world.answer(other, "yes");
    await world.devices.skip(20);
    expect([undone, world.orphans(), world.errors()]).toEqual([["no"], [], []]);
    expect(world.ends).toEqual(all(other, "rider", "dispatch"));
  });

  it("fails with NoQuorum if every block is refused, and names the steps after a restart", async () => {
    const world = await ride();
    await world.answer("Cancel", "no");
    await world.devices.restart("dispatch");
    await world.devices.skip(10);
    await world.answer("Arrived", "no");
    expect(world.ends).toEqual(all("NoQuorum", "rider", "dispatch"));
    for (const run of Object.values(world.runs))
      await expect(run.result).rejects.toMatchObject({
        code: "Aborted",
        blamed: [],
        what: expect.stringMatching(/counted at 'Arrived'.*counted at 'Cancel'/),
      });
  });

  it("times out if the other block does, and names both causes", async () => {
    const world = await ride();
    await world.answer("Cancel", "no");
    await world.devices.skip("29m");
    expect(world.ends).toEqual({});
    await world.devices.skip("2m");
    expect(world.ends).toEqual(all("Timeout", "rider", "dispatch"));
    await expect(world.runs["dispatch"]?.result).rejects.toMatchObject({
      code: "Timeout",
      what: "every block of the race has lost; too few messages counted at 'Cancel'; the deadline passed at 'Arrived'; not heard from: rider",
    });
  });

  it("still ends the session if a message is rejected", async () => {
    const world = await open(rule, trip, {
      dispatch: { Cancel: { accept: () => rejected("Forged", "no ticket") }, Fare: () => "" },
      rider: { Arrived: ask, Cancel: ask },
    });
    await world.answer("Cancel", "no");
    expect(world.ends).toEqual(all("Rejected", "rider", "dispatch"));
  });

  const bidders = { bidder: ["x", "y"] };

  it("goes on after a collect of bids that are all too low", async () => {
    const world = await open(rule, auction, { house: {}, bidder: { Bid: ask } }, bidders);
    for (const bid of [15, 20]) await world.answer("Bid", bid);
    expect(world.ends).toEqual({});
    await world.devices.skip("3m");
    expect(world.ends).toEqual(all(0, "house", "x", "y"));
  });

  it.each(["left", "was rejected"])(
    "goes on after a low bid, if the other member %s",
    async (how) => {
      const house = { Bid: { accept: () => rejected("Fake", "no funds") } };
      const world = await open(rule, auction, { house, bidder: { Bid: ask } }, bidders);
      await world.answer("Bid", 15);
      if (how === "left") world.runs["y"]?.cancel();
      else await world.answer("Bid", 99);
      await world.devices.skip("5m");
      expect(world.ends["house"]).toBe(0);
    },
  );

  it("asks again in a loop after an uncounted first message of a branch", async () => {
    const world = await open(rule, poll, {
      desk: {
        Leave: onlyYes,
        "More | Final": ({ Leave }: Values) => (Leave === undefined ? "More" : "Final"),
        Final: ({ Leave, turn }: Values) => `${String(Leave)} in round ${String(turn)}`,
      },
      guest: { "Stay | Leave": () => "Leave", Stay: ask, Leave: ask },
    });
    await world.answer("Leave", "no");
    expect(world.asked()).toEqual([]);
    await world.devices.skip("1m");
    await world.answer("Leave", "yes");
    await world.devices.skip(20);
    expect(world.ends).toEqual(all("yes in round 1", "desk", "guest"));
  });

  describe("at a receiver that is not the arbiter", () => {
    const everybody = ["market", "seller", "buyer", "x", "y"];

    async function offer(accept: () => unknown) {
      const { log, effect } = effects();
      const world = await open(
        rule,
        resale,
        {
          market: { Report: known("Deal", "Lead") },
          seller: { Offer: effect("offer"), Tip: () => "no" },
          buyer: { Offer: { accept }, Deal: () => "deal" },
          scout: { Tip: onlyYes, Lead: () => "lead" },
        },
        { scout: ["x", "y"] },
      );
      return { ...world, log };
    }

    it("suspends that role's part, until another block wins", async () => {
      const world = await offer(() => uncounted);
      expect(world.ends).toEqual({});
      await world.devices.skip("6m");
      expect([world.ends, world.log]).toEqual([all("none", ...everybody), ["offer", "undo offer"]]);
    });

    it("keeps the verdict in a replay, whatever accept says by then", async () => {
      let verdict = uncounted;
      const world = await offer(() => verdict);
      verdict = accepted;
      await world.devices.restart("buyer");
      await world.devices.skip("6m");
      expect(world.ends).toEqual(all("none", ...everybody));
    });
  });

  describe("in calls in a nested race", () => {
    const everybody = ["buyer", "mill", "x", "y"];

    async function source(prices: { readonly mill: unknown; readonly shop: unknown }) {
      const undone: unknown[] = [];
      const vendor = (run: unknown) => ({ Price: { run, undo: (a: unknown) => undone.push(a) } });
      const world = await open(
        rule,
        sourcing,
        {
          buyer: {
            Direct: { Price: onlyYes },
            Retail: { Price: onlyYes },
            Verdict: known("Direct", "Retail"),
          },
          mill: { Direct: vendor(prices.mill) },
          shop: { Retail: vendor(prices.shop) },
        },
        { shop: ["x", "y"] },
      );
      return { ...world, undone };
    }

    it("lets a call win after every session of a call with each was refused", async () => {
      const world = await source({ mill: ask, shop: ask });
      await world.answer("Retail.Price", "no");
      await world.devices.restart("buyer");
      await world.devices.skip(10);
      await world.answer("Retail.Price", "no");
      await world.answer("Direct.Price", "yes");
      await world.devices.skip("2m");
      expect([world.ends, world.undone]).toEqual([all("Direct", ...everybody), ["no", "no"]]);
    });

    it("loses the outer block once the inner race has no block left", async () => {
      const world = await source({ mill: () => "no", shop: () => "no" });
      await world.devices.skip("1m");
      expect([world.ends, world.undone]).toEqual([{}, ["no", "no", "no"]]);
      await world.devices.skip("6m");
      expect([world.ends, world.undone.length]).toEqual([all("none", ...everybody), 3]);
    });
  });
});
