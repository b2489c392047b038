/** When a session is over, and what then becomes of the side effects of roles that had ended early. */
import { describe, expect, it } from "vitest";
import { rejected } from "../../../dsl/model/action.ts";
import { ask } from "../../../runtime/index.ts";
import { fleet } from "../../../runtime/simulator/testing.ts";
import { claim } from "./generated/claim.protocol.ts";
import { fair } from "./generated/fair.protocol.ts";
import { market } from "./generated/market.protocol.ts";
import { order } from "./generated/order.protocol.ts";
import { swap } from "./generated/swap.protocol.ts";
import { tender } from "./generated/tender.protocol.ts";
import { ticket } from "./generated/ticket.protocol.ts";
import { bankAccount, endOf, promptOf, soldOut } from "./helpers.ts";

const customer = { Pay: () => "4242" };
const together = { customer: "ann", bank: "app", shop: "app" } as const;
const separate = { customer: "ann", bank: "app", shop: "bob" } as const;

describe.each([{}, { parties: true }, { server: "app" }])("with %j", (rule) => {
  it.each([true, false])(
    "saves nothing if another role of the host fails (undo: %s)",
    async (hasUndo) => {
      const { log, charge, save } = bankAccount();
      const actions = {
        customer,
        bank: { Paid: hasUndo ? charge : charge.run },
        shop: { Ship: soldOut },
      };
      const { runs } = await fleet("ann", "app").start(order, {
        ...rule,
        participants: together,
        actions,
        save,
      });
      expect([await endOf(runs.ann), await endOf(runs.app)]).toEqual([
        "ActionFailed",
        "ActionFailed",
      ]);
      expect([log, runs.app.orphans]).toMatchObject(
        hasUndo ? [["charge", "refund"], []] : [["charge"], [{ answer: "ch_1" }]],
      );
    },
  );

  it.each([
    [true, true],
    [true, false],
    [false, true],
    [false, false],
  ])(
    "reports a charge only if a later step fails elsewhere (fails: %s, restart: %s)",
    async (fails, restarts) => {
      const devices = fleet("ann", "app", "bob");
      const actions = { customer, bank: { Paid: () => "ch_1" }, shop: { Ship: ask } };
      const { runs } = await devices.start(order, { ...rule, participants: separate, actions });
      // Among peers, a role without an undo does not wait for later steps.
      expect(runs.app.latest()?.kind).toBe("server" in rule ? "waiting" : "returned");
      await devices.skip("5h");
      if (restarts) await devices.stop("app");
      if (fails) runs.bob.cancel();
      else await (await promptOf(runs.bob)).answer("parcel");
      if (restarts) await devices.restart("app");
      await devices.restart("app");
      await devices.skip("40d");
      expect(runs.app.orphans).toMatchObject(
        fails ? [{ step: "Paid", answer: "ch_1", resumes: false }] : [],
      );
    },
  );

  it("decides a rejected last message by the same rule in play and start", async () => {
    const { log, charge } = bankAccount();
    const picky = { ...customer, Ship: { accept: () => rejected("Broken", "it is broken") } };
    const options = {
      ...rule,
      participants: together,
      actions: { customer: picky, bank: { Paid: charge }, shop: { Ship: () => "parcel" } },
    };
    const expected = "server" in rule ? ["charge"] : ["charge", "refund"];
    await expect(fleet("ann", "app").play(order, options)).rejects.toMatchObject({
      reason: "Rejected",
    });
    expect(log.splice(0)).toEqual(expected);
    await fleet("ann", "app").start(order, options);
    expect(log).toEqual(expected);
  });
});

it("undoes the steps of both sides if the server's save throws", async () => {
  const { log, charge } = bankAccount();
  const actions = {
    customer: { Pay: charge },
    bank: { Paid: charge },
    shop: { Ship: () => "parcel" },
  };
  const { runs } = await fleet("ann", "app").start(order, {
    server: "app",
    participants: together,
    actions,
    save: soldOut,
  });
  expect([await endOf(runs.ann), log]).toEqual([
    "SaveFailed",
    ["charge", "charge", "refund", "refund"],
  ]);
});

describe.each([true, false])(
  "a server whose role ends before the delivery (fails: %s)",
  (fails) => {
    const Ship = fails ? soldOut : () => "parcel";
    const participants = { host: "app", buyer: "ann", seller: "bob" };
    const expected = ["charge", fails ? "refund" : "save"];

    it("waits for it", async () => {
      const { log, charge, save } = bankAccount();
      const actions = { buyer: { Pay: charge }, seller: { Ship } };
      await fleet("ann", "bob", "app").start(market, {
        server: "app",
        participants,
        actions,
        save,
      });
      expect(log).toEqual(expected);
    });

    it("waits for it inside a call", async () => {
      const { log, charge, save } = bankAccount();
      const actions = { buyer: { Trade: { Pay: charge } }, seller: { Trade: { Ship } } };
      await fleet("ann", "bob", "app").start(fair, { server: "app", participants, actions, save });
      expect(log).toEqual(expected);
    });

    it("waits for its quorum, although one member has failed", async () => {
      const { log, charge, save } = bankAccount();
      const actions = {
        buyer: { Pay: charge },
        seller: { Ship: ({ self }: { self: string }) => (self === "bob" ? soldOut() : Ship()) },
      };
      await fleet("ann", "bob", "cy", "app").start(tender, {
        server: "app",
        participants: { ...participants, seller: ["bob", "cy"] },
        actions,
        save,
      });
      expect(log).toEqual(expected);
    });
  },
);

it("counts the hour for a client's last action from the last message", async () => {
  const { log, charge } = bankAccount();
  const devices = fleet("ann", "app");
  const actions = { bank: { Paid: charge }, shop: { Ship: ask }, customer: { Print: () => "ok" } };
  const { runs } = await devices.start(ticket, { server: "app", participants: together, actions });
  await devices.skip("2h");
  await (await promptOf(runs.app)).answer("parcel");
  expect([await endOf(runs.ann), log]).toEqual(["done", ["charge"]]);
});

it.each([{}, { server: "hub" }])(
  "reports a charge if another party's last action fails: %j",
  async (rule) => {
    const devices = fleet("ann", "app", "bob", "hub");
    const actions = {
      bank: { Paid: () => "ch_1" },
      shop: { Ship: () => "parcel" },
      customer: { Print: soldOut },
    };
    const { runs } = await devices.start(ticket, { ...rule, participants: separate, actions });
    expect(runs.app.orphans).toMatchObject([{ answer: "ch_1" }]);
  },
);

/** The clerk closes the page after the claim, and the boss approves it. */
async function approvedWithoutClerk(more: object, hasUndo = true) {
  const devices = fleet("ann", "bob", "app");
  const { log, charge } = bankAccount();
  const { runs } = await devices.start(claim, {
    ...more,
    participants: { clerk: "ann", boss: "bob", bank: "app" },
    actions: {
      clerk: { Claim: () => "taxi", Proof: () => "receipt" },
      boss: { "Query | Approve": ask },
      bank: { Hold: hasUndo ? charge : charge.run, Done: () => "paid" },
    },
  });
  await devices.stop("ann");
  await (await promptOf(runs.bob)).answer("Approve");
  await devices.skip(0);
  return { devices, runs, log };
}

it("waits on a server for no offline client whose only step is in another branch", async () => {
  const { devices, runs, log } = await approvedWithoutClerk({ server: "app" });
  expect([runs.app.latest()?.kind, runs.bob.latest()?.kind]).toEqual(["returned", "returned"]);
  await devices.skip("5d");
  await devices.restart("ann");
  expect([await endOf(runs.ann), log]).toEqual(["taxi paid", ["charge"]]);
});

it("undoes nothing for a cancellation after the last step", async () => {
  const { devices, runs, log } = await approvedWithoutClerk({ server: "app" });
  runs.ann.cancel();
  await devices.restart("ann");
  await devices.restart("app");
  await devices.skip("1h");
  expect([await endOf(runs.bob), log, runs.app.orphans]).toEqual(["taxi paid", ["charge"], []]);
});

it.each([
  [{}, "waiting"],
  [{ confirmWithin: "1m" }, "returned"],
])("bounds the confirmation among peers with %j", async (more, kind) => {
  const { devices, runs } = await approvedWithoutClerk(more, false);
  await devices.skip("59s");
  expect(runs.bob.latest()?.kind).toBe("waiting");
  await devices.skip("1s");
  expect(runs.bob.latest()?.kind).toBe(kind);
});

it("tells a simulated server of an undo that a client passes, as a greeting tells a real one", async () => {
  const { log, charge } = bankAccount();
  const options = {
    server: "app",
    participants: { host: "app", buyer: "ann", seller: "bob" } as const,
    actions: { buyer: { Pay: charge }, seller: { Ship: soldOut } },
  };
  const devices = fleet("ann", "bob", "app");
  await expect(devices.play(swap, options)).rejects.toMatchObject({ reason: "ActionFailed" });
  const { runs } = await devices.start(swap, options);
  await devices.skip("1h");
  expect([log, runs.ann.errors]).toMatchObject([["charge", "refund", "charge", "refund"], []]);
});

it("reports the answer of an action that was repeated for an undo, if that keeps failing", async () => {
  const answers = [new Promise<string>(() => undefined), "ch_1"];
  const Pay = { run: () => answers.shift() ?? "", undo: soldOut };
  const actions = { customer: { Pay }, bank: { Paid: () => "ok" }, shop: { Ship: () => "parcel" } };
  const devices = fleet("ann", "app");
  const { runs } = await devices.start(order, {
    server: "app",
    participants: together,
    actions,
    actionTimeout: 0,
  });
  await devices.stop("ann");
  runs.app.cancel();
  await devices.restart("ann");
  await devices.skip("1m");
  expect(runs.ann.orphans).toMatchObject([{ status: "answered", answer: "ch_1" }]);
});
