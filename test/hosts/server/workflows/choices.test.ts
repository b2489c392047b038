/** One answer for a choice and its branch's first message, and the branches that a choice's prompt offers. */
import { describe, expect, onTestFinished, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import * as routes from "../../../../hosts/server/roles/branch-routes.ts";
import { bill } from "../../../contracts/haggle/generated/bill.protocol.ts";
import { haggle } from "../../../contracts/haggle/generated/haggle.protocol.ts";
import { lease } from "../../../contracts/haggle/generated/lease.protocol.ts";
import { triage } from "../../../contracts/haggle/generated/triage.protocol.ts";
import { ANY_STORE, STORES, usePostgres } from "../cluster.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { watched } from "../shop.ts";
import { ALL_STORES, DAY, officeOf, refused } from "./office.ts";

usePostgres();

const CHOICE = "Accept | Counter";
const PRICE = { cents: 90 };
const host = { [CHOICE]: ask, Counter: ask };
const desk = { Offer: ({ turn }: { turn: number }) => 100 - turn, Done: () => "done" };

/** The messages that a context holds, as text. */
function known(context: object): string {
  const steps = Object.entries(context).filter(([label]) => /^[A-Z]/.test(label));
  return JSON.stringify(Object.fromEntries(steps.filter(([, value]) => value !== undefined)));
}

async function begin(store: StoreName, protocol: AnyProtocol, actions: unknown, start = {}) {
  const office = await officeOf(store, protocol, { actions });
  await office.service.start({ id: "s", ...start });
  const prompt = async (step = "") => {
    await office.cluster.pass();
    const found = (await office.service.prompts()).find((each) => each.step.startsWith(step));
    if (found === undefined) throw new Error(`no prompt ${step} is open`);
    return found;
  };
  /** The labels of the messages so far. */
  const sent = async () => {
    await office.cluster.pass();
    const events = (await office.service.receipt("s"))?.events ?? [];
    return events.map(({ step }) => step).filter((step) => /^[A-Z]/.test(step));
  };
  return Object.assign(office, { prompt, sent });
}

async function billing(store: StoreName) {
  const undone: unknown[] = [];
  const Pay = { run: ask, undo: (value: unknown) => void undone.push(value) };
  const actions = {
    guest: { "Pay | Waive": ask, Pay, Waive: ask },
    desk: { Void: ask, Done: known },
  };
  return Object.assign(await begin(store, bill, actions), { undone });
}

describe.each(ALL_STORES)("the answer to a branch on %s", (store, test) => {
  test("takes the choice and the message, or neither", async () => {
    const office = await begin(store, haggle, { host, desk }, { users: { host: "ann" } });
    const before = await office.prompt();
    const options = { user: "ann", promptId: before.promptId };
    const issues = [{ path: ["cents"] }];
    await refused(office.service.answer("s", "Counter", { cents: -5 }, options), "InvalidInput", {
      issues,
    });
    await refused(
      office.service.answer("s", "Counter", PRICE, { ...options, user: "bob" }),
      "NotAdmitted",
    );
    expect(await office.service.prompts()).toEqual([before]);
    await office.restart();
    await office.service.answer("s", "Counter", PRICE, options);
    expect(await office.service.prompts()).toMatchObject([{ step: CHOICE, context: { turn: 1 } }]);
    expect(await office.sent()).toEqual(["Offer", "Counter", "Offer"]);
  });

  test("never answers a later iteration than it was meant for", async () => {
    const office = await begin(store, haggle, { host, desk }, { params: { rounds: 3 } });
    const { promptId } = await office.prompt();
    await office.service.answer("s", "Counter", PRICE);
    for (const options of [{}, { promptId }, { turn: 0 }])
      for (const step of ["Counter", "Accept"])
        await refused(office.service.answer("s", step, PRICE, options), "InvalidState");
    await office.service.answer("s", "Counter", PRICE, { turn: 1 });
    expect(await office.prompt()).toMatchObject({ context: { turn: 2 } });
  });

  test.each([{}, { Accept: ask }, { Accept: () => undefined }])(
    "needs no value for an empty message, with the actions %o",
    async (own) => {
      const office = await begin(store, haggle, { host: { ...host, ...own }, desk });
      await refused(office.service.answer("s", "Accept", false), "InvalidInput");
      await office.service.answer("s", "Accept", undefined);
      expect([await office.service.result("s"), office.cluster.orphans]).toEqual(["done", []]);
    },
  );

  test("refuses a value that a function would replace", async () => {
    const office = await begin(store, haggle, { host: { ...host, Counter: () => PRICE }, desk });
    await refused(office.service.answer("s", "Counter", { cents: 1 }), "InvalidInput");
    expect(await office.sent()).toEqual(["Offer"]);
    await office.service.answer("s", "Counter", undefined);
    expect(await office.sent()).toEqual(["Offer", "Counter", "Offer"]);
  });

  test("has the label of the call around it", async () => {
    const office = await begin(store, lease, { host: { Terms: host }, desk: { Terms: desk } });
    await refused(office.service.answer("s", "Counter", PRICE), "InvalidInput");
    await office.service.answer("s", "Terms.Counter", PRICE);
    expect(await office.prompt()).toMatchObject({ step: `Terms.${CHOICE}`, branches: ["Accept"] });
    await office.service.answer("s", "Terms.Accept", undefined, { turn: 1 });
    expect(await office.service.result("s")).toBe("done");
  });

  const agent = { "Fix | Query | abort": ask, "Fix | Swap": ask, Fix: ask, Query: ask };
  const triaging = { agent, desk: { "More | Enough": () => "Enough", Done: () => "done" } };

  test.each([
    ["Fix", PRICE, ["Fix", "Done"]],
    ["Swap", undefined, ["Swap", "Done"]],
    ["Query", "why?", ["Query", "Enough", "Done"]],
  ] as const)("reaches %s inside a choice or a loop", async (step, value, messages) => {
    const office = await begin(store, triage, triaging);
    const { promptId, branches } = await office.prompt();
    expect(branches).toEqual(["Fix", "Query", "abort"]);
    await office.service.answer("s", step, value, { promptId });
    expect([await office.sent(), office.cluster.orphans]).toEqual([messages, []]);
  });

  test("can abort, but cannot send another role's message", async () => {
    const office = await begin(store, triage, { agent, desk: { "More | Enough": ask, Done: ask } });
    for (const step of ["Done", "Enough"])
      await refused(office.service.answer("s", step, "done"), "InvalidState");
    await office.service.answer("s", "abort", undefined);
    await refused(office.service.result("s"), "Aborted", { detail: "not covered" });
  });

  test("may still follow the choice's own answer, without waiting for it", async () => {
    const { service, undone } = await billing(store);
    await Promise.all([
      service.answer("s", "Pay | Waive", "Pay"),
      service.answer("s", "Pay", PRICE),
    ]);
    expect([await service.result("s"), undone]).toEqual([known({ Due: {}, Pay: PRICE }), []]);
  });

  test("with a key alone is early, and leaves the choice to its role", async () => {
    const office = await billing(store);
    await office.service.answer("s", "Pay", PRICE, { key: "early" });
    expect(await office.steps()).toContain("Pay | Waive");
    await office.service.answer("s", "Waive", "a friend");
    await office.cluster.pass();
    expect([await office.sent(), office.undone]).toEqual([["Due", "Waive", "Done"], [PRICE]]);
  });

  test.each(["promptId", "choice"])(
    "with a key alone is refused if it cannot be early, and counts by its %s",
    async (way) => {
      const { service, prompt } = await begin(store, haggle, { host, desk });
      const { promptId } = await prompt();
      await refused(service.answer("s", "Accept", undefined, { key: "k" }), "InvalidState", {
        message: expect.stringMatching(/a key decides a choice only with.*Pass the promptId/s),
      });
      await (way === "promptId"
        ? service.answer("s", "Accept", undefined, { key: "k", promptId })
        : service.answer("s", CHOICE, "Accept", { key: "k" }));
      expect(await service.result("s")).toBe("done");
    },
  );

  test("comes before an early answer to the same message, which is then reported", async () => {
    const office = await billing(store);
    await office.service.answer("s", "Pay", { cents: 1 }, { key: "early" });
    await office.service.answer("s", "Pay", PRICE);
    await office.cluster.pass();
    expect(await office.service.result("s")).toBe(known({ Due: {}, Pay: PRICE }));
    expect(office.cluster.orphans).toMatchObject([{ step: "Pay", idempotencyKey: "early" }]);
  });

  test("with a key and the choice's promptId counts once", async () => {
    const office = await begin(store, haggle, { host, desk }, { params: { rounds: 3 } });
    const options = { key: "k", promptId: (await office.prompt()).promptId };
    await Promise.all([1, 2].map(() => office.service.answer("s", "Counter", PRICE, options)));
    await office.restart();
    await office.service.answer("s", "Counter", PRICE, options);
    expect([await office.sent(), office.cluster.orphans]).toEqual([
      ["Offer", "Counter", "Offer"],
      [],
    ]);
  });

  test.each(["Waive", "Void"])("with a key is undone once if %s has come first", async (rival) => {
    const office = await billing(store);
    const options = { key: "k", promptId: (await office.prompt("Pay")).promptId };
    await office.service.answer("s", rival, "no");
    for (const _ of ["first", "repeat"])
      await refused(office.service.answer("s", "Pay", PRICE, options), "InvalidState", {
        reason: "TooLate",
      });
    await office.cluster.pass();
    expect([office.undone, office.cluster.orphans]).toEqual([[PRICE], []]);
  });
});

describe.each(ALL_STORES)("a loop's last iteration on %s", (store, test) => {
  test("refuses the branch that would exceed atMost, and keeps its prompt", async () => {
    const office = await begin(store, haggle, { host, desk });
    expect((await office.prompt()).branches).toEqual(["Accept", "Counter"]);
    await office.service.answer("s", "Counter", PRICE);
    await office.restart();
    const last = await office.prompt();
    expect(last.branches).toEqual(["Accept"]);
    for (const [step, value] of [
      [CHOICE, "Counter"],
      ["Counter", PRICE],
    ] as const)
      await expect(office.service.answer("s", step, value, { turn: 1 })).rejects.toThrow(
        /'Counter' is not open: it would exceed its loop's atMost.*branches: Accept/s,
      );
    expect(await office.service.prompts()).toEqual([last]);
  });

  test("reports an early answer that names that branch, and asks", async () => {
    const office = await begin(store, haggle, { host, desk });
    await office.service.answer("s", CHOICE, "Counter", { key: "k", turn: 1 });
    await office.service.answer("s", "Counter", PRICE);
    expect(await office.prompt()).toMatchObject({ branches: ["Accept"], context: { turn: 1 } });
    expect(office.cluster.orphans).toMatchObject([{ step: CHOICE, idempotencyKey: "k" }]);
  });
});

describe.each(STORES)("the answer to a branch on %s", (store, test) => {
  test("counts for only one of two processes", async () => {
    const office = await billing(store);
    const { promptId } = await office.prompt("Pay");
    const other = await office.cluster.start();
    const calls = [
      watched(office.service.answer("s", "Pay", PRICE, { promptId })),
      watched(other.service.answer("s", "Waive", "a friend", { promptId })),
    ];
    await office.cluster.pass(10);
    const winner = calls[0]?.error === undefined ? "Pay" : "Waive";
    expect(calls.flatMap(({ error }) => error ?? [])).toMatchObject([{ code: "InvalidState" }]);
    expect(await office.sent()).toEqual(["Due", winner, "Done"]);
    expect([office.undone, office.cluster.orphans]).toEqual([[], []]);
  });
});

describe.each(ANY_STORE)("a stored choice on %s", (store, test) => {
  test.each([1, 2].flatMap((write) => [true, false].map((isStored) => ({ write, isStored }))))(
    "is never taken without its message, after a crash at %o",
    async ({ write, isStored }) => {
      const office = await billing(store);
      const { machine } = office.cluster.first;
      machine.killAt = { write: machine.writes.length + write, isStored };
      watched(office.service.answer("s", "Pay", PRICE));
      await office.cluster.pass(5);
      const { service } = await office.cluster.start();
      await office.cluster.pass(60);
      const open = (await service.prompts()).map(({ step }) => step).toSorted();
      expect(machine.isDead).toBe(true);
      expect(open).toEqual(write === 1 && !isStored ? ["Pay | Waive", "Void"] : []);
      expect([office.undone, office.cluster.orphans]).toEqual([[], []]);
    },
  );

  test.each([
    [["Pay", "Void"], ["Due", "Pay", "Done"], [], ["Void"]],
    [["Void", "Pay"], ["Due", "Void", "Done"], [PRICE], []],
  ] as const)(
    "keeps the order of %j through a long stall",
    async (order, messages, undone, orphans) => {
      const office = await billing(store);
      const { promptId } = await office.prompt("Pay");
      await office.restart({ actions: () => Promise.reject(new Error("bad deployment")) });
      for (const step of order)
        await (step === "Pay"
          ? office.service.answer("s", step, PRICE, { key: "k", promptId })
          : office.service.answer("s", step, "no"));
      await office.restart({}, bill, 5 * DAY);
      await office.service.retry("s");
      expect([await office.sent(), office.undone]).toEqual([messages, undone]);
      expect(office.cluster.orphans.map(({ step }) => step)).toEqual(orphans);
    },
  );

  test("from a release without routes offers every branch, until an answer wakes its role", async () => {
    const earlier = vi.spyOn(routes, "routesOf").mockReturnValue(undefined);
    onTestFinished(() => earlier.mockRestore());
    const office = await begin(store, haggle, { host, desk }, { params: { rounds: 1 } });
    await office.restart();
    earlier.mockRestore();
    const { promptId, branches } = await office.prompt();
    expect(branches).toEqual(["Accept", "Counter"]);
    await refused(office.service.answer("s", CHOICE, "Counter"), "InvalidInput");
    expect(await office.prompt()).toMatchObject({ promptId, branches: ["Accept"] });
    await office.service.answer("s", "Accept", undefined, { promptId });
    expect(await office.service.result("s")).toBe("done");
  });
});
