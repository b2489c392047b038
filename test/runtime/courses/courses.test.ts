/** A fee stands once the last needed step is done: no earlier, and without waiting for anyone who has left. */
import { describe, expect, it, vi } from "vitest";
import { accepted, rejected } from "../../../dsl/model/action.ts";
import { ask } from "../../../runtime/index.ts";
import { LedgerView } from "../../../runtime/session/finish/ledger-view.ts";
import { trace } from "../../../runtime/session/finish/trace.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { bankAccount, endOf, promptOf } from "../outcomes/helpers.ts";
import { cart } from "./generated/cart.protocol.ts";
import { customs } from "./generated/customs.protocol.ts";
import { gifts } from "./generated/gifts.protocol.ts";
import { parcels } from "./generated/parcels.protocol.ts";
import { pledges } from "./generated/pledges.protocol.ts";
import { rent } from "./generated/rent.protocol.ts";
import { rising } from "./generated/rising.protocol.ts";
import { split } from "./generated/split.protocol.ts";
import { whisper } from "./generated/whisper.protocol.ts";

const pair = { shop: "app", buyer: "ann" } as const;
const trio = { ...pair, seller: "bob" } as const;
const party = { shop: "app", lead: "ann", guest: ["bob", "cy", "di"] } as const;
const twice = { "More | Stop": ({ turn }: { turn: number }) => (turn < 2 ? "More" : "Stop") };
const buyer = { Pick: () => "tea", Pay: { Card: () => "4242" } };

function world() {
  const devices = fleet("app", "ann", "bob", "cy", "di");
  const { log, charge, save } = bankAccount();
  const answer = async (
    run: { prompts(): AsyncIterable<{ answer(text: string): unknown }> },
    text = "yes",
  ) => {
    await (await promptOf(run)).answer(text);
    await devices.skip("1m");
  };
  return { devices, log, charge, answer, served: { server: "app", save } as const };
}

describe.each(["save", "refund"])("a server waits, and ends with a %s", (end) => {
  it("for a message of an iteration that the decider has left", async () => {
    const { devices, log, charge, answer, served } = world();
    const actions = { shop: { Fee: charge, ...twice }, seller: { Ship: ask } };
    const { runs } = await devices.start(parcels, { ...served, participants: trio, actions });
    await answer(runs.bob);
    expect(log).toEqual(["charge"]);
    if (end === "save") await answer(runs.bob);
    else runs.bob.cancel();
    await devices.skip("1m");
    expect([log, await endOf(runs.ann)]).toEqual([
      ["charge", end],
      end === "save" ? "done" : "Cancelled",
    ]);
  });

  it.each([
    ["the quorum of the last iteration", pledges, party, { Pledge: ask }, ["bob", "cy", "bob"]],
    ["a quorum that grows with the turn", rising, party, { Pledge: ask }, ["bob"]],
    ["a message within a family", whisper, party, { Word: ask }, []],
    ["the quorum of a call", split, party, { Pay: { Card: ask } }, ["bob"]],
    ["a quorum that a family receives", gifts, { ...party, lead: ["ann"] }, { Gift: ask }, ["bob"]],
  ] as const)("for %s", async (_, protocol, participants, guest, answers) => {
    const { devices, log, charge, answer, served } = world();
    const actions = { shop: { Fee: charge }, guest };
    const { runs } = await devices.start(protocol as typeof pledges, {
      ...served,
      participants: participants as typeof party,
      actions: actions as never,
    });
    for (const id of answers) await answer(runs[id]);
    runs.di.cancel();
    await devices.skip("1m");
    expect(log).toEqual(["charge"]);
    if (end === "save") await answer(runs.cy);
    else runs.cy.cancel();
    await devices.skip("1m");
    expect(log).toEqual(["charge", end]);
  });
});

describe("a server does not wait for a client", () => {
  it("whose local step came before its message in a call", async () => {
    const { devices, log, charge, answer, served } = world();
    const actions = { shop: { Fee: charge, Done: ask }, buyer };
    const { runs } = await devices.start(cart, { ...served, participants: pair, actions });
    await devices.stop("ann");
    await answer(runs.app);
    expect(log).toEqual(["charge", "save"]);
  });

  it("whose call is in a loop that has ended", async () => {
    const { devices, log, charge, answer, served } = world();
    const actions = { shop: { Fee: charge, Done: ask }, buyer: { Pay: buyer.Pay }, seller: twice };
    const { runs } = await devices.start(rent, { ...served, participants: trio, actions });
    await devices.stop("ann");
    await devices.stop("bob");
    await answer(runs.app);
    expect(log).toEqual(["charge", "save"]);
  });

  it.each([
    ["home", ["charge", "save"]],
    ["abroad", ["charge"]],
  ])("unless everyone's choice gives it a step: %s", async (route, expected) => {
    const { devices, log, charge, answer, served } = world();
    const actions = { shop: { Fee: charge, Route: ask }, seller: { Papers: ask } };
    const { runs } = await devices.start(customs, { ...served, participants: trio, actions });
    await devices.stop("ann");
    await devices.stop("bob");
    await answer(runs.app, route);
    expect(log).toEqual(expected);
  });
});

describe.each([true, false])(
  "among peers, a fee is reported if a later step fails: %s",
  (fails) => {
    const shop = { Fee: () => "ch_1" };
    const orphans = fails ? [{ answer: "ch_1" }] : [];

    it("in an iteration that the decider has left", async () => {
      const { devices, answer } = world();
      const actions = { shop: { ...shop, ...twice }, seller: { Ship: ask } };
      const { runs } = await devices.start(parcels, {
        participants: trio,
        actions,
        confirmWithin: 3,
      });
      await answer(runs.bob);
      if (fails) runs.bob.cancel();
      else await answer(runs.bob);
      await devices.skip("1m");
      expect(runs.app.orphans).toMatchObject(orphans);
    });

    it("between two families", async () => {
      const { devices, answer } = world();
      const actions = { shop, guest: { Gift: ask } };
      const { runs } = await devices.start(gifts, {
        participants: { ...party, lead: ["ann"] },
        actions,
        confirmWithin: 3,
      });
      await answer(runs.bob);
      runs.di.cancel();
      if (fails) runs.cy.cancel();
      else await answer(runs.cy);
      await devices.skip("1m");
      expect(runs.app.orphans).toMatchObject(orphans);
    });
  },
);

it("tells a simulated server once that its last message was rejected", async () => {
  const { devices, log, charge, served } = world();
  const actions = {
    shop: { Fee: charge, Done: () => "sent" },
    buyer: { ...buyer, Done: { accept: () => rejected("Late", "too late") } },
  };
  const { runs } = await devices.start(cart, { ...served, participants: pair, actions });
  await devices.skip("1m");
  await devices.restart("app");
  expect([log, runs.app.errors]).toMatchObject([
    ["charge", "save"],
    [{ reason: "CompletedElsewhere" }],
  ]);
});

it("ends a quorum that has rejected a contribution, and tells the server that has counted it", async () => {
  const { devices, charge, answer, served } = world();
  const accept = (pledge: string) => (pledge === "none" ? rejected("Low", "too low") : accepted);
  const actions = { shop: { Fee: charge }, guest: { Pledge: ask }, lead: { Pledge: { accept } } };
  const { runs } = await devices.start(rising, { ...served, participants: party, actions });
  await answer(runs.bob, "none");
  await answer(runs.cy);
  runs.di.cancel();
  await devices.skip("1m");
  expect(runs.app.errors).toMatchObject([{ reason: "CompletedElsewhere" }]);
  expect(await endOf(runs.ann)).toBe("Cancelled");
});

it("does not read a long loop again for each of its messages", async () => {
  const { devices, log, charge, served } = world();
  const shop = {
    Fee: charge,
    "More | Stop": ({ turn }: { turn: number }) => (turn < 150 ? "More" : "Stop"),
  };
  const { runs } = await devices.start(parcels, {
    ...served,
    participants: trio,
    actions: { shop, seller: { Ship: ask } },
  });
  const ship = async (count: number) => {
    for (let sent = 0; sent < count; sent += 1) {
      await (await promptOf(runs.bob)).answer("parcel");
      await devices.skip(0);
    }
  };
  await devices.skip("1m");
  await ship(50);
  const read = vi.spyOn(LedgerView.prototype, "messages");
  await ship(99);
  const reads = read.mock.calls.length;
  read.mockRestore();
  expect([reads, log]).toEqual([0, ["charge"]]);
  await ship(1);
  expect(log).toEqual(["charge", "save"]);
});

it("does not count up to the iteration that a faulty device claims", () => {
  const { scripts } = parcels;
  const tracedWith = (iteration: number) => {
    const ledger = {
      events: ({ step = "Ship" }) => (step === "Ship" ? [{ author: "bob", step, iteration }] : []),
    };
    const env = {
      ledger,
      scripts,
      session: { participants: trio },
      past: { isComplete: () => true },
    };
    return trace(new LedgerView(env as never, undefined), scripts.buyer, "ann", "needed");
  };
  expect([tracedWith(0), tracedWith(2 ** 31)]).toMatchObject([
    { left: { maySend: false } },
    undefined,
  ]);
});
