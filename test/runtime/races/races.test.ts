import { describe, expect, it } from "vitest";
import { ask, rejected } from "../../../index.ts";
import { agent } from "../../contracts/races/generated/agent.protocol.ts";
import { approval } from "../../contracts/races/generated/approval.protocol.ts";
import { deposit } from "../../contracts/races/generated/deposit.protocol.ts";
import { invoice } from "../../contracts/races/generated/invoice.protocol.ts";
import { parcel } from "../../contracts/races/generated/parcel.protocol.ts";
import { pickup } from "../../contracts/races/generated/pickup.protocol.ts";
import { quiz } from "../../contracts/races/generated/quiz.protocol.ts";
import { ride } from "../../contracts/races/generated/ride.protocol.ts";
import { search } from "../../contracts/races/generated/search.protocol.ts";
import { supply } from "../../contracts/races/generated/supply.protocol.ts";
import { ticker } from "../../contracts/races/generated/ticker.protocol.ts";
import { effects, open } from "./world.ts";

type Values = Record<Capitalize<string>, string | undefined> & {
  turn: number;
  signal: AbortSignal;
};

describe.each(["peers", "server"] as const)("under the rule of the %s", (rule) => {
  async function pickUp(dispatch: object = {}) {
    const { log, effect } = effects();
    const world = await open(rule, pickup, {
      dispatch: { Reserve: effect("car"), Fuel: effect("fuel"), Arrived: ask, ...dispatch },
      rider: { Fee: effect("fee"), Cancel: ask },
    });
    return { ...world, log, undone: () => log.filter((line) => line.startsWith("undo")) };
  }
  const done = { dispatch: "done", rider: "done" };

  it.each([
    ["Arrived", ["undo fee"]],
    ["Cancel", ["undo fuel", "undo car"]],
  ])(
    "%s wins at once, the other prompt closes, and the other steps are undone",
    async (step, undone) => {
      const world = await pickUp();
      expect(world.asked()).toEqual(["Arrived", "Cancel"]);
      await world.answer(step, "now");
      expect([world.asked(), world.undone(), world.ends]).toEqual([[], undone, done]);
      expect([world.orphans(), world.errors()]).toEqual([[], []]);
    },
  );

  it("reports a loser's step that has no undo", async () => {
    const world = await pickUp({ Reserve: () => "car" });
    await world.answer("Cancel", "now");
    expect([world.orphans(), world.undone()]).toEqual([["Reserve answered"], ["undo fuel"]]);
  });

  it("fires a running action's signal, and undoes its late answer", async () => {
    const late: unknown[] = [];
    const run = ({ signal }: Values) =>
      new Promise((resolve) => signal.addEventListener("abort", () => resolve("late")));
    const world = await pickUp({
      Fuel: { run, undo: (answer: unknown) => late.push(answer, [...world.undone()]) },
    });
    await world.answer("Cancel", "now");
    expect([late, world.undone(), world.ends]).toEqual([["late", []], ["undo car"], done]);
  });

  it("does not judge a late event", async () => {
    const judged: unknown[] = [];
    const accept = (text: unknown) => (judged.push(text), rejected("Late", "too late"));
    const world = await pickUp({ Cancel: { accept } });
    await world.devices.offline("rider");
    await world.answer("Cancel", "late");
    await world.answer("Arrived", "here");
    await world.devices.online("rider");
    await world.devices.skip(20);
    expect([judged, world.undone(), world.ends]).toEqual([[], ["undo fee"], done]);
  });

  it("completes without a role that is away, which undoes its block when it returns", async () => {
    const world = await pickUp();
    await world.devices.stop("rider");
    await world.answer("Arrived", "here");
    await world.devices.skip(20);
    expect(world.ends).toEqual({ dispatch: "done" });
    await world.devices.skip("2h");
    await world.devices.restart("rider");
    await world.devices.skip(20);
    expect([world.log.toSorted(), world.ends]).toEqual([["car", "fee", "fuel", "undo fee"], done]);
  });

  it.each(["Load", "Full"])(
    "completes with %s, although a role has left after its message in the race",
    async (step) => {
      const { log, effect } = effects();
      const world = await open(rule, parcel, {
        depot: { Book: effect("van"), Load: ask, Full: ask },
        sender: { Pack: () => "box", Ready: () => "now" },
      });
      await world.devices.stop("sender");
      await world.answer(step, "now");
      await world.devices.skip(20);
      expect([world.ends, log]).toEqual([{ depot: "done" }, ["van"]]);
    },
  );

  it("stops a block that times out, while the other goes on", async () => {
    const world = await pickUp();
    await world.devices.skip("11m");
    expect([world.asked(), world.undone(), world.ends]).toEqual([
      ["Cancel"],
      ["undo fuel", "undo car"],
      {},
    ]);
    await world.devices.restart("dispatch");
    expect(world.asked()).toEqual(["Cancel"]);
    await world.answer("Cancel", "now");
    expect([world.undone(), world.ends]).toEqual([["undo fuel", "undo car"], done]);
  });

  it("undoes a block's earlier steps although its running action never answers", async () => {
    const run = ({ signal }: Values) => new Promise(() => signal);
    const world = await pickUp({ Fuel: { run, undo: () => undefined } });
    await world.devices.skip(10 * 60 + 20);
    expect(world.undone()).toEqual([]);
    await world.devices.skip(20);
    expect([world.undone(), world.ends]).toEqual([["undo car"], {}]);
  });

  it("times out when all blocks have", async () => {
    const world = await pickUp();
    await world.devices.skip(30 * 60 + 5);
    expect(world.ends).toEqual({ dispatch: "Timeout", rider: "Timeout" });
    expect(world.undone()).toEqual(["undo fuel", "undo car", "undo fee"]);
  });

  it("times out if the arbiter stays silent", async () => {
    const world = await open(rule, pickup, {
      rider: { Fee: () => "", Cancel: ask },
      dispatch: { Reserve: () => "", Fuel: () => "", Arrived: ask },
    });
    await world.devices.stop("dispatch");
    await world.devices.skip("32m");
    await expect(world.runs["rider"]?.result).rejects.toMatchObject({
      code: "Timeout",
      missing: ["dispatch"],
    });
  });

  it("ends on a cancellation, and undoes all blocks", async () => {
    const world = await pickUp();
    world.runs["rider"]?.cancel();
    await world.devices.skip(20);
    expect(world.ends).toEqual({ dispatch: "Cancelled", rider: "Cancelled" });
    expect(world.undone().toSorted()).toEqual(["undo car", "undo fee", "undo fuel"]);
  });

  it.each([
    ["Arrived", 9],
    ["Cancel", 2],
  ])("lets %s end a ride with a family", async (step, fare) => {
    const world = await open(
      rule,
      ride,
      {
        dispatch: {
          Assign: () => ({ driver: "bo" }),
          Bill: ({ Arrived, Cancel }: Values) =>
            (Arrived === undefined ? 0 : 9) + (Cancel === undefined ? 0 : 2),
        },
        rider: { Request: () => ({ from: "home" }), Cancel: ask },
        driver: { Accept: () => ({ eta: 3 }), Arrived: ask },
      },
      { driver: ["al", "bo"] },
    );
    await world.answer(step);
    expect(world.ends).toEqual({ dispatch: fare, rider: fare, al: fare, bo: fare });
  });

  async function approve() {
    const reminders: unknown[] = [];
    const world = await open(rule, approval, {
      system: {
        Remind: () => void reminders.push(1),
        Outcome: ({ Answer, Ruling }: Values) => Answer ?? Ruling,
      },
      employee: { Request: () => ({ cents: 5 }) },
      manager: { Answer: ask },
      director: { Ruling: ask },
    });
    return { ...world, reminders };
  }

  it.each(["Answer", "Ruling"])(
    "keeps one prompt open through a reminder and an escalation, until %s",
    async (step) => {
      const world = await approve();
      const [prompt] = world.prompts();
      await world.devices.skip("4d");
      expect([world.asked(), world.reminders, prompt?.signal.aborted]).toEqual([
        ["Answer", "Ruling"],
        [1],
        false,
      ]);
      await world.answer(step, true);
      expect([world.asked(), Object.values(world.ends)]).toEqual([[], [true, true, true, true]]);
    },
  );

  it("still escalates after an outage has delayed the arbiter", async () => {
    const world = await approve();
    await world.devices.stop("system");
    await world.devices.skip("25h");
    await world.devices.restart("system");
    await world.devices.skip("49h");
    expect(world.asked()).toEqual(["Answer", "Ruling"]);
  });

  it("starts no action after an outage, if a block has ended meanwhile", async () => {
    const world = await approve();
    await world.devices.stop("system");
    await world.answer("Answer", true);
    await world.devices.skip("2d");
    await world.devices.restart("system");
    await world.devices.skip(5);
    expect([world.reminders, world.ends["employee"]]).toEqual([[], true]);
  });

  async function play(rounds: number) {
    const { log, effect } = effects();
    const world = await open(rule, quiz, {
      host: { "More | Final": ({ turn }: Values) => (turn + 1 < rounds ? "More" : "Final") },
      left: { Think: effect("think", ({ turn }: Values) => `${turn}`), Left: ask },
      right: { Right: ask },
    });
    return { ...world, log };
  }

  it("keeps the runs of a race apart, through late events and restarts", async () => {
    const { devices, ...world } = await play(4);
    await devices.offline("left");
    await world.answer("Left", "late");
    await world.answer("Right", "r");
    await devices.online("left");
    await devices.skip(5);
    await devices.restart("left");
    await world.answer("Left", "l");
    await devices.skip("3m");
    expect(world.asked()).toEqual(["Left"]);
    await devices.restart("host");
    await devices.skip(125);
    for (const device of ["left", "right"]) await devices.restart(device);
    await world.answer("Left", "m");
    expect(Object.values(world.ends)).toEqual(Array(3).fill("[r][l!][][m!]"));
    expect(world.log.toSorted()).toEqual([...Array(4).fill("think"), "undo 0", "undo 2"]);
  });

  it.each([
    [["Right", "Left"], "[x]"],
    [["Left", "Right"], "[x!]"],
  ])("names the earlier of %s, if both ended while the arbiter was down", async (steps, score) => {
    const world = await play(1);
    await world.devices.stop("host");
    for (const step of steps) await world.answer(step, "x");
    await world.devices.skip("5m");
    await world.devices.restart("host");
    await world.devices.skip(20);
    expect(Object.values(world.ends)).toEqual([score, score, score]);
  });

  it.each([
    ["23h", "booked"],
    ["25h", "expired"],
  ] as const)("after an outage, takes a payment at %s for %s", async (time, status) => {
    let book: (value: string) => void = () => undefined;
    const Book = ({ signal }: Values) => new Promise((resolve) => ((book = resolve), signal));
    const world = await open(rule, deposit, {
      shop: { Book, Status: (known: Values) => known["Book"] ?? "expired" },
      buyer: { Pay: ask },
    });
    await world.devices.stop("shop");
    await world.devices.skip(time);
    await world.answer("Pay", 5);
    await world.devices.skip("5h");
    await world.devices.restart("shop");
    await world.devices.skip(5);
    book("booked");
    await world.devices.skip(5);
    expect(world.ends).toEqual({ shop: status, buyer: status });
  });

  it.each([
    [true, "done"],
    [false, "ActionFailed"],
  ])("if an action throws and its block has lost (%s), ends with %s", async (hasLost, end) => {
    let fail: (error: Error) => void = () => undefined;
    const Cancel = ({ signal }: Values) => new Promise((_, reject) => ((fail = reject), signal));
    const world = await open(rule, pickup, {
      dispatch: { Reserve: () => "", Fuel: () => "", Arrived: ask },
      rider: { Fee: () => "", Cancel },
    });
    await world.devices.offline("rider");
    if (hasLost) await world.answer("Arrived", "here");
    fail(new Error("the car is here"));
    await world.devices.skip(1);
    await world.devices.online("rider");
    await world.devices.skip(20);
    expect(world.ends).toEqual({ dispatch: end, rider: end });
  });

  it("aborts in a block, unless another has ended first", async () => {
    const unpaid = await open(rule, invoice, { shop: {}, buyer: { Pay: ask } });
    await unpaid.devices.skip("25h");
    expect(unpaid.ends).toEqual({ shop: "AbortStep", buyer: "AbortStep" });
    const paid = await open(rule, invoice, { shop: {}, buyer: { Pay: ask } });
    await paid.devices.stop("shop");
    await paid.answer("Pay", 5);
    await paid.devices.skip("25h");
    await paid.devices.restart("shop");
    await paid.devices.skip(5);
    expect(paid.ends).toEqual({ shop: 5, buyer: 5 });
  });

  it.each([
    ["0s", ["Book.Offer", "Found"], "Found", []],
    ["0s", ["Book.Offer", "Quit"], "Quit", ["undo room"]],
    ["0s", ["Hostel", "Found"], "Found", ["undo room"]],
    ["0s", ["Quit"], "Quit", ["undo room"]],
    ["6m", ["Hostel", "Found"], "Found", ["undo room"]],
    ["30m", ["Quit"], "Quit", ["undo room"]],
  ] as const)("stops calls and inner races: after %s, %j", async (pause, steps, result, undone) => {
    const { log, effect } = effects();
    const world = await open(rule, search, {
      agency: { Found: ask },
      user: { Quit: ask, Summary: ({ Found = "", Quit = "" }) => Found + Quit },
      hotel: { Book: { Hold: effect("room"), Offer: ask }, Hostel: ask },
    });
    await world.devices.skip(pause === "0s" ? 0 : pause);
    for (const step of steps) await world.answer(step, step);
    expect([world.asked(), log, world.errors()]).toEqual([[], ["room", ...undone], []]);
    expect(Object.values(world.ends)).toEqual([result, result, result]);
  });

  it.each([
    [true, ["undo stock"]],
    [false, ["undo stock", "undo flour"]],
  ])(
    "makes only the winner final at a later commit point (reached: %s)",
    async (commits, undone) => {
      const { log, effect } = effects();
      const world = await open(rule, supply, {
        broker: { Stock: effect("stock"), Ship: ask },
        mill: { Fresh: { ...effect("flour"), run: ask } },
        buyer: { Offer: ask, Deal: ask },
      });
      await world.answer("Fresh", "flour");
      if (commits) await world.answer("Deal", "yes");
      world.runs["broker"]?.cancel();
      await world.devices.skip(20);
      expect([log, world.orphans(), world.ends["mill"]]).toEqual([
        ["stock", ...undone],
        [],
        "Cancelled",
      ]);
    },
  );

  it("times out once only an endless stream is left", async () => {
    const world = await open(rule, ticker, { feed: { Price: () => 1 }, viewer: { Close: ask } });
    await world.devices.skip(125);
    expect(world.ends).toEqual({ feed: "Timeout", viewer: "Timeout" });
  });

  it("ends a stream", async () => {
    const world = await open(rule, ticker, { feed: { Price: () => 1 }, viewer: { Close: ask } });
    await world.devices.skip("1m");
    expect(world.runs["viewer"]?.["~progress"].values).toEqual({ Price: 1 });
    await world.answer("Close", "bye");
    expect(world.ends).toEqual({ feed: "bye", viewer: "bye" });
    expect(world.runs["viewer"]?.["~progress"].values).toEqual({ Close: "bye" });
  });

  it("interrupts a loop in each iteration of a stream, across its segments", async () => {
    const seen = new Set<string>();
    const choice = "Token | Call | Done";
    const world = await open(rule, agent, {
      model: {
        [choice]: ask,
        Token: ({ Prompt, turn }: Values) => `${Prompt}.${turn}`,
        Call: () => "",
      },
      user: {
        Prompt: ask,
        Stop: ask,
        Result: () => "",
        Token: { accept: (token: string) => (seen.add(token), { accepted: true }) },
      },
    });
    const expected = [];
    for (let chat = 0; chat < 11; chat += 1) {
      await world.answer("Prompt", `${chat}`);
      for (let token = 0; token <= chat % 2; token += 1) {
        await world.answer(choice, "Token");
        expected.push(`${chat}.${token}`);
      }
      if (chat % 3 === 1) await world.devices.restart(chat % 2 === 0 ? "model" : "user");
      await (chat % 4 === 1 ? world.answer(choice, "Done") : world.answer("Stop"));
      expect(world.asked()).toEqual(["Prompt"]);
    }
    expect([[...seen], world.ends]).toEqual([expected, {}]);
  });
});
