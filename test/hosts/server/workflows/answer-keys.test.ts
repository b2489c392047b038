/** An answer's `key` counts once in a session, and a person's answer counts only for the prompt that they saw. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import type { ProtocolError } from "../../../../dsl/errors/errors.ts";
import { ask } from "../../../../hosts/server/index.ts";
import * as manifests from "../../../../hosts/server/store/stored-manifest.ts";
import { offer } from "../../../contracts/payments/generated/offer.protocol.ts";
import { pool } from "../../../contracts/payments/generated/pool.protocol.ts";
import { stages } from "../../../contracts/payments/generated/stages.protocol.ts";
import { year } from "../../../contracts/payments/generated/year.protocol.ts";
import { haggle } from "../../../contracts/haggle/generated/haggle.protocol.ts";
import { claims } from "../../../contracts/reviews/generated/claims.protocol.ts";
import { rounds } from "../../../contracts/reviews/generated/rounds.protocol.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { officeOf } from "./office.ts";

const HOUR = 3600;

async function begin(store: StoreName, protocol: AnyProtocol, actions: object, start = {}) {
  const office = await officeOf(store, protocol, { actions });
  await office.service.start({ id: "s", ...start });
  await office.cluster.pass();
  return Object.assign(office, {
    /** Resolves with the reason or code of a refusal. */
    async send(step: string, value: unknown, options: object) {
      const end = await office.service
        .answer("s", step, value, options)
        .catch(({ code, reason = code }: ProtocolError) => reason);
      await office.cluster.pass();
      return end ?? "stored";
    },
    promptId: async () => (await office.service.prompts())[0]?.promptId,
  });
}

async function shop(store: StoreName) {
  const undo = vi.fn<(value: string) => void>();
  const paid = { run: ask, undo };
  const office = await begin(store, stages, { provider: { Deposit: paid, Balance: paid } });
  return Object.assign(office, {
    pay: (step: string, key: string, value = "card") => office.send(step, value, { key }),
    settled: () => ({
      undone: undo.mock.calls.map(([value]) => value),
      reported: office.cluster.orphans.map(({ step }) => step),
    }),
  });
}

describe.each(["memory", "SQLite"] as const)("a key at a second step, on %s,", (store) => {
  it("is refused with any value, and counts once it is the step's own", async () => {
    const office = await shop(store);
    await office.pay("Deposit", "k");
    await office.restart();
    for (const value of ["card", "cash"])
      expect(await office.pay("Balance", "k", value)).toBe("KeyReused");
    expect([await office.pay("Deposit", "k"), await office.steps()]).toEqual([
      "stored",
      ["Balance"],
    ]);
    expect(await office.pay("Balance", "Balance:k")).toBe("stored");
    expect([office.settled(), office.cluster.errors]).toEqual([{ undone: [], reported: [] }, []]);
  });

  it("undoes nothing after that step, or after the session's end", async () => {
    const office = await shop(store);
    await office.pay("Deposit", "k");
    for (const seconds of [2 * HOUR, 24 * HOUR]) {
      await office.cluster.pass(seconds);
      expect(await office.pay("Balance", "k", "rest")).toBe("KeyReused");
    }
    expect(await office.service.list()).toEqual([]);
    expect(office.settled()).toEqual({ undone: [], reported: [] });
  });

  it("is refused if the first answer is early, or is sent at the same moment", async () => {
    const office = await shop(store);
    await office.pay("Balance", "early");
    expect(await office.pay("Deposit", "early")).toBe("KeyReused");
    const both = await Promise.all([office.pay("Deposit", "k"), office.pay("Balance", "k")]);
    expect(both.toSorted()).toEqual(["KeyReused", "stored"]);
  });

  it.each([
    ["card", []],
    ["first try", ["Balance"]],
  ])("corrects a misdirected answer, %s, which is never undone", async (value, reported) => {
    const office = await shop(store);
    await office.send("Balance", value, { key: "k", promptId: await office.promptId() });
    expect(await office.pay("Deposit", "k")).toBe("stored");
    await office.cluster.pass(2 * HOUR);
    expect(office.settled()).toEqual({ undone: [], reported });
  });
});

describe("a key is refused", () => {
  it("at another member, also once the first is reassigned", async () => {
    const users = { payer: ["ann", "ben"] };
    const office = await begin(
      "SQLite",
      pool,
      { payer: { Paid: { run: ask, undo() {} } } },
      { users },
    );
    await office.cluster.pass(2 * HOUR);
    await office.send("Paid", "card", { key: "k", user: "ann" });
    await office.service.reassign("s", { from: "ann", to: "cat" });
    expect(await office.send("Paid", "cash", { key: "k", user: "ben" })).toBe("KeyReused");
    expect(office.cluster.orphans).toEqual([]);
  });

  it("in another call", async () => {
    const term = { Seat: () => "", Book: () => "", "Stay | abort": () => "Stay", Refund: () => "" };
    const asks = { Paid: ask, Attend: ask };
    const actions = { shop: { Autumn: term, Spring: term }, payer: { Autumn: asks, Spring: asks } };
    const office = await begin("SQLite", year, actions);
    await office.send("Autumn.Paid", "card", { key: "k" });
    expect(await office.send("Spring.Paid", "card", { key: "k" })).toBe("KeyReused");
  });

  it("at a branch that would decide its choice", async () => {
    const office = await begin("SQLite", haggle, {
      desk: { Offer: ask, Done: () => "" },
      host: { "Accept | Counter": ask, Counter: ask },
    });
    await office.send("Offer", 90, { key: "k" });
    const promptId = await office.promptId();
    expect(await office.send("Accept", undefined, { key: "k", promptId })).toBe("KeyReused");
    expect(await office.promptId()).toBe(promptId);
  });

  it("after checkpoints", async () => {
    const office = await begin("SQLite", claims, {
      employee: { Claim: ask },
      manager: { Review: ask },
    });
    for (const turn of [0, 1, 2, 3]) {
      await office.send("Claim", 40, { key: `claim ${turn}` });
      await office.send("Review", true, { key: `review ${turn}` });
    }
    await office.restart();
    expect(await office.send("Review", true, { key: "claim 0" })).toBe("KeyReused");
  });
});

it("lets a choice and its branch's message share a key", async () => {
  const office = await begin(
    "SQLite",
    offer,
    { provider: { "Paid | Decline": ask, Paid: ask } },
    { params: { due: new Date(8e12) } },
  );
  await office.send("Paid | Decline", "Paid", { key: "k" });
  expect(await office.send("Paid", "card", { key: "k" })).toBe("stored");
});

it("lists and delivers the report of a reused key that 0.5 stored", async () => {
  const effects = ["Deposit", "Balance"].map((step) => ({ role: "provider", step, keys: ["k"] }));
  const report = {
    reason: "KeyReused",
    at: 0,
    effects,
    notRun: [],
    unfinished: [],
    expired: [],
  } as const;
  const { encodeManifest } = manifests;
  const old = vi
    .spyOn(manifests, "encodeManifest")
    .mockImplementation((manifest) =>
      encodeManifest({ ...manifest, reports: [{ ...report, notice: { at: 0, failures: 0 } }] }),
    );
  onTestFinished(() => old.mockRestore());
  const office = await shop("SQLite");
  await office.restart();
  old.mockRestore();
  await office.pay("Deposit", "other");
  await office.cluster.pass(10);
  expect(await office.service.list({ id: "s" })).toMatchObject([
    { reports: [{ reason: "KeyReused", effects }] },
  ]);
  expect(office.cluster.errors).toMatchObject([{ reason: "KeyReused" }]);
});

describe("a person's old form in a loop", () => {
  const users = { employee: "eve", manager: "mia" };

  it.each([{ key: "form" }, {}, { turn: 0 }, { key: "form", turn: 0 }])(
    "with %j does not approve the next claim, before its prompt or at it",
    async (form) => {
      const actions = { employee: { Claim: ask }, manager: { Review: ask } };
      const office = await begin("SQLite", claims, actions, { users });
      await office.send("Claim", 40, { user: "eve" });
      await office.send("Review", false, { user: "mia" });
      expect(await office.send("Review", true, { user: "mia", ...form })).not.toBe("stored");
      await office.send("Claim", 9000, { user: "eve", turn: 1 });
      expect(await office.send("Review", true, { user: "mia", ...form })).not.toBe("stored");
      expect(await office.steps()).toEqual(["Review"]);
      const promptId = await office.promptId();
      expect(await office.send("Review", true, { user: "mia", key: "new", promptId })).toBe(
        "stored",
      );
    },
  );

  it("needs promptId once its turn has come again, in a call", async () => {
    const actions = {
      employee: { Round: { Claim: () => 40 } },
      manager: { Round: { Review: ask } },
    };
    const office = await begin("SQLite", rounds, actions, { users });
    const review = (options: object) =>
      office.service.answer("s", "Round.Review", true, { user: "mia", ...options });
    await expect(review({ key: "a" })).rejects.toThrow("promptId");
    await review({ key: "a", turn: 0 });
    await office.restart();
    for (const form of [{ turn: 0 }, { key: "b", turn: 0 }])
      await expect(review(form)).rejects.toThrow(/same turn.*promptId/);
    await review({ key: "b", promptId: await office.promptId() });
  });
});
