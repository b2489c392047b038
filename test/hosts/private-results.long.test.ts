/** Private results on every host. `test/fuzz/results.long.test.ts` shows that they reach nobody else. */
import { inspect } from "node:util";
import { describe, expect, it } from "vitest";
import { ask } from "../../index.ts";
import type { Prompt } from "../../index.ts";
import type { Secret } from "../../runtime/schema.ts";
import { fleet } from "../../runtime/simulator/testing.ts";
import { ballot } from "../contracts/results/generated/ballot.protocol.ts";
import { deal } from "../contracts/results/generated/deal.protocol.ts";
import { deeds } from "../contracts/results/generated/deeds.protocol.ts";
import { handover } from "../contracts/results/generated/handover.protocol.ts";
import { password } from "../contracts/results/generated/password.protocol.ts";
import { quote } from "../contracts/results/generated/quote.protocol.ts";
import { stay } from "../contracts/results/generated/stay.protocol.ts";
import { tender } from "../contracts/results/generated/tender.protocol.ts";
import { onClients, onHomes } from "./dates/parties.ts";
import type { Booking, Parties } from "./dates/parties.ts";
import { World } from "./device/world/world.ts";
import { ANY_STORE, usePostgres } from "./server/cluster.ts";
import { officeOf } from "./server/workflows/office.ts";

const DAY = 86_400;

/** A second call of `Door` would give another value. */
function handoverActions(Rate: unknown) {
  let calls = 0;
  const Door = ({ Code }: { Code: Secret<string> }) => `${Code.reveal()} #${(calls += 1)}`;
  const Fee = (known: { Rate: number }) => known.Rate / 10;
  return { host: { Code: () => "fern", Rate }, guest: { Door }, platform: { Fee } };
}

describe.each<[string, (booking: Booking) => Promise<Parties>]>([
  ["an account", (booking) => onHomes(false, booking)],
  ["contacts", (booking) => onHomes(true, booking)],
  ["clients with folders", onClients],
])("on %s", (_, start) => {
  async function answerWhileGuestSleeps(parties: Parties, step: string, value: unknown) {
    const { screens, pass } = parties;
    const find = (): Prompt | undefined => screens.open.find((each) => each.step === step);
    await pass(60, () => find() !== undefined);
    await parties.close("guest");
    await pass(DAY);
    await Promise.all([find()?.answer(value), pass(60)]);
    await parties.reopen("guest");
    await pass(8 * DAY, () => Object.keys(screens.ends).length === 3);
    return screens.ends;
  }

  it("a role that sleeps after a call keeps the call's result, and returns its own", async () => {
    const { host, guest, platform } = handoverActions(() => 70);
    const actions = {
      host: { Keys: host, Leave: ask },
      guest: { Keys: guest },
      platform: { Keys: platform },
    };
    const parties = await start({ protocol: stay, actions });
    expect(await answerWhileGuestSleeps(parties, "Leave", 11)).toStrictEqual({
      guest: "fern #1 until 11",
      platform: 7,
      host: undefined,
    });
  });

  it("a role that is closed after its last step still gets its result", async () => {
    const parties = await start({ protocol: handover, actions: handoverActions(ask) });
    expect(await answerWhileGuestSleeps(parties, "Rate", 70)).toStrictEqual({
      guest: "fern #1",
      platform: 7,
      host: undefined,
    });
  });

  it("a role that sleeps from before its message computes its result when it returns", async () => {
    const actions = handoverActions(() => 70);
    const host = { ...actions.host, Code: ask };
    const parties = await start({ protocol: handover, actions: { ...actions, host } });
    expect(await answerWhileGuestSleeps(parties, "Code", "fern")).toStrictEqual({
      guest: "fern #1",
      platform: 7,
      host: undefined,
    });
  });
});

describe("a device with several roles", () => {
  const actions = { dealer: { Card: ({ to }: { to: string }) => `card of ${to}` } };

  it.each([
    [{ dealer: "ann", table: "ann", player: ["bo", "cy"] }, 50],
    [{ dealer: "ann", table: "bo", player: ["ann", "cy"] }, "card of ann"],
    [{ dealer: "bo", table: "ann", player: ["ann", "cy"] }, "card of ann"],
    [{ dealer: "bo", table: "ann", player: ["bo", "cy"] }, undefined],
  ])("gets and saves the result of the first that is named: %j", async (participants, result) => {
    const world = new World();
    const ann = await world.account(["ann", "bo", "cy"]);
    for (const id of ["bo", "cy"])
      world.home(id).handle(deal, () => ({ actions }), { with: ["contact"] });
    const saved: unknown[] = [];
    const run = ann.start(deal, { participants, actions, save: (each) => void saved.push(each) });
    expect([await world.run(run.result), saved]).toEqual([result, [result]]);
  });
});

describe.each([["memory", it], ...ANY_STORE] as const)(
  "a server with all roles and %s",
  (store, test) => {
    if (store === "PostgreSQL") usePostgres();

    test("keeps the first role's result for service.result, and lists none", async () => {
      const office = await officeOf(store, handover, { actions: handoverActions(ask) });
      await office.service.start({ id: "s", users: { guest: "gil", host: "hal" } });
      await office.cluster.pass();
      await office.restart();
      await office.service.answer("s", "Rate", 70, { user: "hal" });
      await office.cluster.pass(60);
      await office.restart();
      expect(await office.service.result("s")).toBe("fern #1");
      for (const filter of [{}, { user: "gil" }, { user: "hal" }]) {
        const [entry] = await office.service.list({ ...filter, ended: true });
        expect(entry).toMatchObject({ id: "s" });
        expect(entry).not.toHaveProperty("result");
      }
    });

    /** Starts a ballot in which ann is the first member, and lets `voters` vote. */
    async function ballotOf(voters: readonly string[], voter: object = {}) {
      const saved: unknown[] = [];
      const office = await officeOf(store, ballot, {
        actions: { voter: { Vote: ask, Stub: ask, ...voter }, clerk: { Filed: ask } },
        save: (result: unknown) => void saved.push(result),
      });
      await office.service.start({ id: "s", users: { clerk: "cy", voter: ["ann", "bo", "di"] } });
      const answer = async (user: string, step: string, value: unknown): Promise<void> => {
        await office.cluster.pass();
        await office.service.answer("s", step, value, { user });
        await office.cluster.pass();
        await office.restart();
      };
      for (const user of voters) await answer(user, "Vote", 1);
      const outcome = async (): Promise<unknown> => {
        await office.cluster.pass(60);
        return [await office.service.result("s"), saved];
      };
      return { office, saved, answer, outcome };
    }

    test.each([
      ["before", ["bo", "ann", "cy"]],
      ["after", ["cy", "bo", "ann"]],
    ])("gives the first member's result, if it returns %s the single role", async (_, users) => {
      const { saved, answer, outcome } = await ballotOf(["ann", "bo"]);
      for (const user of users) {
        expect(saved).toEqual([]);
        await (user === "cy" ? answer(user, "Filed", 7) : answer(user, "Stub", `stub of ${user}`));
      }
      expect(await outcome()).toEqual(["stub of ann", ["stub of ann"]]);
    });

    test("gives the result of a first member that has not voted, and waits for the server's end", async () => {
      const Stub = { run: () => "stub", undo: () => undefined };
      const { answer, outcome } = await ballotOf(["bo", "di"], { Stub });
      await answer("cy", "Filed", 7);
      expect(await outcome()).toEqual(["stub", ["stub"]]);
    });

    test("gives no other member's result if the first one leaves", async () => {
      const { office, answer, outcome } = await ballotOf(["bo", "di"]);
      await answer("bo", "Stub", "stub of bo");
      await answer("cy", "Filed", 7);
      await office.service.leave("s", { user: "ann" });
      expect(await outcome()).toEqual([undefined, [undefined]]);
    });

    test("can be cancelled while it waits for the first member", async () => {
      const { office, saved, answer, outcome } = await ballotOf(["ann", "bo"]);
      await answer("cy", "Filed", 7);
      await office.service.cancel("s");
      await expect(outcome()).rejects.toMatchObject({ reason: "Cancelled" });
      expect(saved).toEqual([]);
    });
  },
);

describe("on a fleet", () => {
  it("play gives the first role's result, with its secret still boxed", async () => {
    const { result } = await fleet("app", "ann").play(password, {
      participants: { vault: "app", user: "ann" },
      actions: { vault: { Word: () => "fern" } },
    });
    expect([result?.reveal(), inspect(result)]).toEqual(["fern", "[secret]"]);
  });

  it("the result of a branch that was not taken is undefined", async () => {
    const { runs } = await fleet("ann", "bo").start(quote, {
      participants: { buyer: "ann", seller: "bo" },
      actions: { seller: { "Price | None": () => "None", Price: () => 1 } },
    });
    expect([await runs.ann.result, await runs.bo.result]).toEqual([undefined, "margin of bo"]);
  });

  it("a call with each gives a member its own, and the collector one from each session", async () => {
    const Quotes = {
      "Price | None": () => "Price" as const,
      Price: ({ self }: { self: string }) => self.length,
    };
    const { runs } = await fleet("ann", "bo", "cleo").start(tender, {
      participants: { buyer: "ann", seller: ["bo", "cleo"] },
      actions: { seller: { Quotes } },
    });
    expect(await runs.ann.result).toEqual([
      { member: "bo", result: 2 },
      { member: "cleo", result: 4 },
    ]);
    expect([await runs.bo.result, await runs.cleo.result]).toEqual([
      "margin of bo",
      "margin of cleo",
    ]);
  });

  it.each([
    ["blames for a message that contradicts a signed one", { First: 1, Second: 5 }, ["mo"]],
    ["blames nobody if the result rests on a computed value", { First: 5, Second: 1 }, []],
  ])("a check of a call's private result %s", async (_, { First, Second }, blamed) => {
    const Word = () => 5;
    const { runs } = await fleet("mo", "kay").start(deeds, {
      participants: { maker: "mo", keeper: "kay" },
      actions: {
        maker: { Plain: { Word }, Computed: { Word }, First: () => First, Second: () => Second },
      },
    });
    await expect(runs.kay.result).rejects.toMatchObject({
      blamed: blamed.map((device) => ({ device })),
    });
  });
});
