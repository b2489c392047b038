import fc from "fast-check";
import { describe, expect, it, vi } from "vitest";
import { stateOf } from "../../../../cli/sessions/entry.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { hasTurn, withTurn, withoutTurn } from "../../../../hosts/server/state/turn-set.ts";
import type { TurnSet } from "../../../../hosts/server/state/turn-set.ts";
import * as manifests from "../../../../hosts/server/store/stored-manifest.ts";
import { haggle } from "../../../contracts/haggle/generated/haggle.protocol.ts";
import { checkout } from "../../../contracts/payments/generated/checkout.protocol.ts";
import { deposit } from "../../../contracts/payments/generated/deposit.protocol.ts";
import { offer } from "../../../contracts/payments/generated/offer.protocol.ts";
import { pool } from "../../../contracts/payments/generated/pool.protocol.ts";
import { rent } from "../../../contracts/payments/generated/rent.protocol.ts";
import { resale } from "../../../contracts/payments/generated/resale.protocol.ts";
import { stages } from "../../../contracts/payments/generated/stages.protocol.ts";
import { waiver } from "../../../contracts/payments/generated/waiver.protocol.ts";
import { chooseSeed } from "../../../seed.ts";
import { testWith } from "../../../tools.ts";
import { usePostgres } from "../cluster.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { DAY, officeOf, refused } from "./office.ts";

usePostgres();

const PAST_DUE = 3700;

const DUE = { params: { due: new Date(3_600_000) } };
const WRONG = { promptId: "unknown" };

function choosing(Paid: object): object {
  return { provider: { "Paid | Decline": ask, Paid } };
}

function down(): never {
  throw new Error("the bank is down");
}

/** A started session. Its step `Paid` is `once` only by its `undo`, which is made for each session. */
async function shop(
  store: StoreName,
  protocol: AnyProtocol = checkout,
  actionsOf = (Paid: object): object => ({ provider: { Paid } }),
  start = {},
) {
  const undo = vi.fn<(payment: string, call: object) => void>();
  const office = await officeOf(store, protocol, {
    actions: () => actionsOf({ run: ask, undo }),
    inputs: { refund: undo },
  });
  const { cluster } = office;
  await office.service.start({ id: "s", ...start });
  await cluster.pass();
  /** Resolves with the reason or code of a refusal. No time passes. */
  const pay = async (key: string, options = {}, step = "Paid"): Promise<unknown> => {
    const end = await office.service
      .answer("s", step, key, { key, ...options })
      .catch(({ code, reason = code }: Record<string, unknown>) => reason);
    await cluster.pass();
    return end ?? "stored";
  };
  const cancel = async (): Promise<void> => {
    expect(await office.service.cancel("s")).toBe(true);
    await cluster.pass();
  };
  const settled = () => ({
    undone: undo.mock.calls.map(([payment]) => payment),
    reported: cluster.orphans.map(({ idempotencyKey }) => idempotencyKey),
  });
  return { office, cluster, undo, pay, cancel, settled };
}

describe.each(["memory", "SQLite"] as const)("a payment on %s", (store) => {
  it.each([
    ["Paid", checkout, (Paid: object) => ({ provider: { Paid } })],
    ["Sale.Paid", resale, (Paid: object) => ({ provider: { Sale: { Paid } } })],
  ])("is undone once for each key after %s has lost its race", async (step, protocol, actions) => {
    const { office, cluster, undo, pay, cancel, settled } = await shop(store, protocol, actions);
    await cluster.pass(PAST_DUE);
    for (const key of ["a", "a", "b"]) {
      await office.restart();
      expect(await pay(key, {}, step)).toBe("stored");
      expect(undo).toHaveBeenLastCalledWith(
        key,
        expect.objectContaining({ idempotencyKey: key, step: "Paid" }),
      );
    }
    await cancel();
    expect(settled()).toEqual({ undone: ["a", "b"], reported: [] });
  });

  it("is checked, undone and refused after the end", async () => {
    const { office, pay, cancel, settled } = await shop(store);
    await cancel();
    await refused(office.service.answer("s", "Paid", 5, { key: "a" }), "InvalidInput");
    expect(await pay("a", { user: "eve" })).toBe("NotAdmitted");
    expect(await pay("a", { key: undefined })).toBe("InvalidState");
    for (const key of ["a", "a", "b", "c", "d"]) expect(await pay(key)).toBe("TooLate");
    expect(settled()).toEqual({ undone: ["a", "b", "c", "d"], reported: [] });
    expect(await office.service.list()).toEqual([]);
  });

  it("is only reported if its step has another", async () => {
    const { cluster, pay, cancel, settled } = await shop(store);
    for (const key of ["a", "b"]) await pay(key);
    expect(cluster.orphans).toMatchObject([{ answer: "b", once: true }]);
    await cancel();
    expect([await pay("a"), await pay("c")]).toEqual(["stored", "TooLate"]);
    expect(settled()).toEqual({ undone: ["a"], reported: ["b", "c"] });
  });

  it("is not stored after the end unless its step is once", async () => {
    const { cluster, pay, cancel } = await shop(store, checkout, () => ({
      provider: { Paid: ask },
    }));
    await cluster.pass(PAST_DUE);
    await pay("a");
    await cancel();
    expect(await pay("b")).toBe("TooLate");
    expect(cluster.orphans).toMatchObject([{ answer: "a", once: false }]);
  });

  it("that came early is reported when another branch is taken, before its role hears of that", async () => {
    const actions = { shop: { "Bill | Gift": ask }, provider: { Paid: ask } };
    const { cluster, pay } = await shop(store, waiver, () => actions);
    await pay("a");
    expect(cluster.orphans).toEqual([]);
    await pay("Gift", {}, "Bill | Gift");
    expect(cluster.orphans).toMatchObject([{ answer: "a", once: true }]);
  });

  it("is judged by its turn or its prompt in a stream", async () => {
    const { office, cluster, pay, settled } = await shop(store, rent, (Paid) => ({
      shop: { "Bill | Waive": ({ turn }: { turn: number }) => (turn === 2 ? "Waive" : "Bill") },
      provider: { Paid },
    }));
    const [paid] = await office.service.prompts();
    expect(await pay("kept", { promptId: "unknown" })).toBe("InvalidState");
    for (const [key, turn] of [
      ["kept", 0],
      ["waived", 2],
      ["early", 3],
    ] as const)
      await pay(key, { turn });
    await cluster.pass(DAY + 60);
    const [missed] = await office.service.prompts();
    expect(settled().undone).toEqual([]);
    await cluster.pass(DAY + PAST_DUE);
    expect(settled().undone).toEqual(["waived"]);
    await cluster.pass(DAY);
    await office.restart();
    const late = {
      a: { turn: 0 },
      b: { turn: 1 },
      c: { promptId: paid?.promptId },
      d: { promptId: missed?.promptId },
    };
    for (const [key, options] of Object.entries(late))
      expect(await pay(key, options)).toBe("TooLate");
    await pay("for the next turn");
    expect(settled()).toEqual({ undone: ["waived", "b", "d"], reported: ["a", "c"] });
  });

  it("is undone for a member who has left, or missed the quorum", async () => {
    const users = { payer: ["ann", "ben", "cy"] };
    const { office, cluster, pay, settled } = await shop(
      store,
      pool,
      (Paid) => ({ payer: { Paid } }),
      { users },
    );
    await pay("a", { user: "ann" });
    await office.service.leave("s", { user: "ann" });
    expect(await pay("b", { user: "ann" })).toBe("TooLate");
    expect(settled().undone).toEqual(["a", "b"]);
    await cluster.pass(PAST_DUE);
    await pay("kept", { user: "ben" });
    await pay("c", { user: "cy" });
    expect(settled()).toEqual({ undone: ["a", "b", "c"], reported: [] });
  });

  it("is undone at once if its branch's date has passed, and the choice stays open", async () => {
    const { office, cluster, pay, settled } = await shop(store, offer, choosing, DUE);
    const [{ promptId } = {}] = await office.service.prompts();
    await cluster.pass(PAST_DUE);
    await refused(office.service.answer("s", "Paid", 5, { key: "a", promptId }), "InvalidInput");
    expect(await pay("a", { key: undefined, promptId })).toBe("InvalidInput");
    for (const key of ["a", "a"]) expect(await pay(key, { promptId })).toBe("TooLate");
    expect(settled()).toEqual({ undone: ["a"], reported: [] });
    expect(await office.service.prompts()).toMatchObject([{ promptId, branches: ["Decline"] }]);
  });

  it("is undone at once if its branch would exceed atMost", async () => {
    const { office, cluster, undo } = await shop(
      store,
      haggle,
      (Counter) => ({
        host: { "Accept | Counter": ask, Counter },
        desk: { Offer: () => 1, Done: () => "" },
      }),
      { params: { rounds: 1 } },
    );
    const [{ promptId } = {}] = await office.service.prompts();
    const answer = office.service.answer("s", "Counter", { cents: 9 }, { key: "a", promptId });
    await refused(answer, "InvalidState", { reason: "TooLate" });
    await cluster.pass();
    expect(undo.mock.calls).toMatchObject([[{ cents: 9 }, { idempotencyKey: "a" }]]);
  });

  it("with a wrong promptId never counts, and is settled when its step is over", async () => {
    const { office, cluster, pay, settled } = await shop(store);
    for (const key of ["a", "a"]) expect(await pay(key, WRONG)).toBe("InvalidState");
    await office.restart();
    expect([await office.steps(), await office.service.history("s")]).toEqual([["Paid"], []]);
    expect(settled()).toEqual({ undone: [], reported: [] });
    await cluster.pass(PAST_DUE);
    expect([await pay("a"), settled()]).toEqual(["TooLate", { undone: ["a"], reported: [] }]);
  });

  it.each([{ turn: "0" }, { turn: NaN }, { promptId: "" }])(
    "with the malformed option %o is recorded too",
    async (options) => {
      const { cluster, pay, settled } = await shop(store);
      expect(await pay("a", options)).toBe("InvalidInput");
      await cluster.pass(PAST_DUE);
      expect(settled()).toEqual({ undone: ["a"], reported: [] });
    },
  );

  it("with a wrong promptId is settled after one iteration of a stream", async () => {
    const actions = (Paid: object) => ({ shop: { "Bill | Waive": ask }, provider: { Paid } });
    const { cluster, pay, settled } = await shop(store, rent, actions);
    expect(await pay("a", WRONG)).toBe("InvalidState");
    await pay("Bill", { key: undefined }, "Bill | Waive");
    expect(settled().undone).toEqual([]);
    await cluster.pass(PAST_DUE);
    expect(settled()).toEqual({ undone: ["a"], reported: [] });
  });

  it("with the promptId of a choice that is over is reported, if another pays", async () => {
    const { office, pay, settled } = await shop(store, offer, choosing, DUE);
    const [{ promptId } = {}] = await office.service.prompts();
    await pay("Paid", { key: "a" }, "Paid | Decline");
    expect([await pay("a", { promptId }), await pay("b")]).toEqual(["InvalidState", "stored"]);
    expect(settled()).toEqual({ undone: [], reported: ["a"] });
  });

  it("counts if its sender corrects the step", async () => {
    const actions = (Paid: object) => ({ provider: { Deposit: Paid, Balance: Paid } });
    const { office, cluster, pay, settled } = await shop(store, stages, actions);
    const [{ promptId } = {}] = await office.service.prompts();
    expect(await pay("a", { promptId }, "Balance")).toBe("InvalidState");
    expect(await pay("a", { promptId }, "Deposit")).toBe("stored");
    await cluster.pass(2 * DAY);
    expect([settled(), cluster.errors]).toEqual([{ undone: [], reported: [] }, []]);
  });

  it("shows a failing undo to the operator, who can retry it or give up", async () => {
    const { office, cluster, undo, pay, cancel, settled } = await shop(store);
    await cancel();
    undo.mockImplementationOnce(down);
    await pay("a");
    const [entry] = await office.service.list();
    expect(entry?.blocked?.cause).toMatch(/^undo has failed .*'Paid': the bank is down/);
    expect(cluster.errors.at(-1)).toMatchObject({
      reason: "Orphaned",
      what: expect.stringContaining('session "s" (key "a")'),
      cause: { message: "the bank is down" },
    });
    expect(await office.service.retry("s")).toBe(true);
    await cluster.pass();
    undo.mockImplementation(down);
    await pay("b");
    await cancel();
    expect(settled()).toEqual({ undone: ["a", "a", "b"], reported: ["b"] });
    expect(await office.service.list()).toEqual([]);
  });
});

it("reports a late payment after three attempts at its undo, without a store", async () => {
  const { cluster, undo, pay, cancel, settled } = await shop("memory");
  await cancel();
  undo.mockImplementation(down);
  await pay("a");
  await cluster.pass(60);
  expect(settled()).toEqual({ undone: ["a", "a", "a"], reported: ["a"] });
});

it("keeps a late payment past its session's retention while the actions cannot be made", async () => {
  const { office, cluster, pay, cancel, settled } = await shop("SQLite");
  await cancel();
  await office.restart({ actions: down, retention: "10m" });
  expect(await pay("a")).toBe("TooLate");
  await cluster.pass(PAST_DUE);
  await office.restart();
  await cluster.pass(700);
  expect(settled()).toEqual({ undone: ["a"], reported: [] });
});

it("counts a session as blocked in `aura sessions` while a late payment's undo fails", async () => {
  const { undo, pay, cancel } = await shop("SQLite");
  await cancel();
  undo.mockImplementation(down);
  const encoding = vi.spyOn(manifests, "encodeManifest");
  await pay("a");
  const states = encoding.mock.calls.map(([manifest]) => stateOf(manifest));
  encoding.mockRestore();
  expect(states.at(-1)).toBe("blocked");
});

it("reports a further payment at once while another undo stalls the session", async () => {
  const { cluster, undo, pay, cancel, settled } = await shop("SQLite");
  await pay("a");
  undo.mockImplementation(down);
  await cancel();
  await cluster.pass(30);
  await pay("b");
  expect(settled().reported).toEqual(["b"]);
});

it("undoes a payment for an ended session whose version has been dropped", async () => {
  const { office, pay, cancel, settled } = await shop("SQLite");
  await cancel();
  await office.restart({}, { ...checkout, digest: waiver.digest });
  expect([await pay("a"), settled().undone]).toEqual(["TooLate", ["a"]]);
});

describe("a payment that reaches a process without its session's version", () => {
  async function outdated() {
    const session = await shop("SQLite");
    await session.office.restart({}, { ...checkout, digest: waiver.digest });
    for (const [key, value] of Object.entries({ a: "a", b: 5 }))
      await refused(session.office.service.answer("s", "Paid", value, { key }), "Outdated");
    await session.office.restart({}, checkout);
    return session;
  }

  it("counts if it is sent again to one that has it", async () => {
    const { office, pay, settled } = await outdated();
    expect(await pay("a")).toBe("stored");
    expect(await office.service.history("s")).toMatchObject([{ step: "Paid", value: "a" }]);
    expect(settled()).toEqual({ undone: [], reported: ["b"] });
  });

  it("is otherwise undone, or reported if no schema has accepted it", async () => {
    const { cluster, settled } = await outdated();
    await cluster.pass(PAST_DUE);
    expect(settled()).toEqual({ undone: ["a"], reported: ["b"] });
  });
});

it("reports a payment for a step that a deployment has given a function", async () => {
  const { office, cluster, pay, cancel } = await shop("SQLite");
  await cancel();
  await office.restart({ actions: { provider: { Paid: () => "paid" } } });
  expect(await pay("a")).toBe("TooLate");
  expect(cluster.orphans).toMatchObject([{ answer: "a" }]);
});

it("offers a user only the steps of its own roles in place of a wrong one", async () => {
  const actions = { shop: { Bill: ask }, provider: { Paid: ask, Fee: ask } };
  const { office } = await shop("memory", deposit, () => actions, { users: { shop: "sam" } });
  await refused(office.service.answer("s", "Bil", "", { user: "sam" }), "InvalidInput", {
    todo: expect.stringMatching(/one of "Bill"$/),
  });
});

it("holds at most 100 late payments", async () => {
  const { office, undo, pay, cancel } = await shop("memory");
  await cancel();
  undo.mockImplementation(down);
  for (let key = 0; key < 100; key += 1)
    await refused(office.service.answer("s", "Paid", "", { key }), "InvalidState", {
      reason: "TooLate",
    });
  expect(await pay("a")).toBe("LimitExceeded");
});

it("calls an inline undo, and reports the payment if that reads another step", async () => {
  const actions = { shop: { Bill: ask }, provider: { Paid: ask, Fee: ask } };
  const { cluster, pay, cancel, settled } = await shop("memory", deposit, () => actions);
  await cancel();
  await pay("a");
  await pay("b", {}, "Fee");
  expect(settled()).toEqual({ undone: ["a"], reported: ["b"] });
  expect(String(cluster.errors.at(-1))).toContain("an inline undo has read Bill");
});

it.each([
  [[], PAST_DUE, { undone: ["b"], reported: [] }],
  [["a"], PAST_DUE, { undone: [], reported: ["b"] }],
  [[], 2 * DAY, { undone: ["b"], reported: [] }],
  [["a"], 2 * DAY, { undone: [], reported: [] }],
])("judges a head of version 0.3 that has taken %j, after %i s", async (keys, age, expected) => {
  const { encodeManifest } = manifests;
  const added = new Set(["taken", "once", "missed", "refused", "unused"]);
  const old = vi
    .spyOn(manifests, "encodeManifest")
    .mockImplementation((manifest) =>
      encodeManifest(
        JSON.parse(JSON.stringify(manifest), (name, value: unknown) =>
          added.has(name) ? undefined : value,
        ) as typeof manifest,
      ),
    );
  const { office, cluster, pay, settled } = await shop("SQLite");
  for (const key of keys) await pay(key);
  await cluster.pass(age);
  await office.restart();
  old.mockRestore();
  await pay("b");
  expect(settled()).toEqual(expected);
});

testWith("PostgreSQL")("undoes once a payment that reaches two processes together", async () => {
  const { cluster, cancel, settled } = await shop("PostgreSQL");
  await cluster.pass(60);
  await cancel();
  await cluster.start();
  await Promise.all(
    cluster.processes.flatMap(({ service }) =>
      ["a", "b"].map((key) =>
        refused(service.answer("s", "Paid", key, { key }), "InvalidState", { reason: "TooLate" }),
      ),
    ),
  );
  await cluster.pass(15);
  expect(settled().undone.toSorted()).toEqual(["a", "b"]);
});

it("records the answered turns exactly, and loses none when its record is full", () => {
  const changes = fc.array(fc.tuple(fc.boolean(), fc.nat(9)), { size: "medium" });
  const isExact = fc.property(changes, fc.nat(9), (all, turn) => {
    const set = all.reduce<TurnSet>(
      (own, [adds, at]) => (adds ? withTurn : withoutTurn)(own, at),
      [],
    );
    return hasTurn(set, turn) === (all.findLast(([, at]) => at === turn)?.[0] ?? false);
  });
  fc.assert(isExact, { seed: chooseSeed() });
  const even = Array.from({ length: 300 }, (_, at) => 2 * at);
  const full = even.reduce<TurnSet>((set, turn) => withTurn(set, turn), []);
  expect([full.length, even.every((turn) => hasTurn(full, turn))]).toEqual([100, true]);
});
