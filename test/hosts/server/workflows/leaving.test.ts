/** A member on the server leaves its session, and so vetoes a wait. */
import { describe, expect } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import { hiring } from "../../../contracts/office/generated/hiring.protocol.ts";
import { notice } from "../../../contracts/office/generated/notice.protocol.ts";
import { standup } from "../../../contracts/office/generated/standup.protocol.ts";
import { withOnce } from "../../../runtime/scripts.ts";
import { STORES, usePostgres } from "../cluster.ts";
import type { StoreName } from "../cluster.ts";
import { watched } from "../shop.ts";
import { ALL_STORES, DAY, officeOf, refused } from "./office.ts";

usePostgres();

const members = ["ann", "ben", "cy"];
const VETOED = { reason: "Vetoed" };

/** Two of three members can veto for a day. Ann has. */
async function cooling(store: StoreName) {
  const calls: string[] = [];
  const Plan = { run: () => "plan", undo: () => calls.push("undo") };
  const Done = () => (calls.push("done"), "done");
  const office = await officeOf(store, notice, { actions: { lead: { Plan, Done } } });
  await office.service.start({ id: "s", users: { lead: "lee", member: members } });
  await office.restart({}, notice, 3600);
  await office.service.leave("s", { user: "ann", reason: "too soon" });
  await office.cluster.pass();
  return Object.assign(office, { calls });
}

describe.each(ALL_STORES)("members on %s", (store, test) => {
  test("veto a wait", async () => {
    const office = await cooling(store);
    await office.restart({}, notice, 3600);
    await office.service.leave("s", { user: "ben" });
    await refused(office.service.result("s"), "Aborted", VETOED);
    await office.cluster.pass();
    const { outcome } = checkReceipt(JSON.stringify(await office.service.receipt("s")));
    expect([outcome.status, office.calls]).toEqual(["aborted", ["undo"]]);
    await office.service.leave("s", { user: "ben" });
  });

  test("count once each, and nobody else counts", async () => {
    const office = await cooling(store);
    await office.service.leave("s", { user: "ann" });
    for (const user of ["lee", "eve", undefined])
      await refused(office.service.leave("s", { user }), "NotAdmitted");
    await refused(office.service.leave("t", { user: "ben" }), "InvalidInput");
    await office.restart({}, notice, DAY);
    await office.cluster.pass(5);
    expect([await office.service.result("s"), office.cluster.errors]).toEqual(["done", []]);
    await refused(office.service.leave("s", { user: "ben" }), "InvalidState");
    expect(await office.service.list()).toEqual([]);
  });

  test("do not veto a wait that is over, although its role has sent nothing since", async () => {
    const office = await officeOf(store, notice, {
      actions: { lead: { Plan: () => "", Done: ask } },
    });
    await office.service.start({ id: "s", users: { member: members } });
    await office.restart({}, notice, DAY);
    await office.cluster.pass(5);
    for (const user of members) await office.service.leave("s", { user });
    await office.restart();
    await office.service.answer("s", "Done", "done");
    expect(await office.service.result("s")).toBe("done");
  });

  test.each([
    { leaver: "cy", end: "completes", expected: ["server-03"] },
    { leaver: "ann", end: "completes", expected: [] },
    { leaver: "ann", end: "is cancelled", expected: ["server-01", "server-02", "server-03"] },
  ])(
    "undo $expected if $leaver leaves a session that $end hours later",
    async ({ leaver, end, expected }) => {
      const undone: string[] = [];
      const Book = {
        run: ({ self }: { self: string }) => self,
        undo: (id: string) => undone.push(id),
      };
      const actions = {
        lead: { Veto: () => "", Offer: () => "hired" },
        reviewer: { Book, Score: ask },
      };
      const office = await officeOf(store, hiring, { actions });
      const { cluster } = office;
      await office.service.start({ id: "s", users: { reviewer: members } });
      await office.service.answer("s", "Score", 5, { user: "ann" });
      await office.service.leave("s", { user: leaver });
      expect(await office.service.prompts({ user: leaver })).toEqual([]);
      await refused(
        office.service.answer("s", "Score", 1, { user: leaver, key: 1 }),
        "InvalidState",
      );
      await cluster.pass();
      const writes = cluster.first.machine.writes.length;
      await cluster.pass(60);
      expect([cluster.first.machine.writes.length, undone]).toEqual([writes, []]);
      await office.restart({}, hiring, DAY / 2);
      if (end === "completes") await office.service.answer("s", "Score", 5, { user: "ben" });
      else await office.service.cancel("s");
      await cluster.pass();
      expect([undone.toSorted(), cluster.orphans]).toEqual([expected, []]);
      expect([await office.service.list(), cluster.outcomes.length]).toEqual([[], 1]);
    },
  );

  test.each([
    { end: "completes", orphans: [] },
    { end: "is cancelled", orphans: ["Score"] },
  ])("report $orphans if a voter leaves a session that $end", async ({ end, orphans }) => {
    const protocol = withOnce(hiring, "Score");
    const lead = { Veto: () => "", Offer: () => "hired" };
    const actions = { lead, reviewer: { Book: () => "", Score: ask } };
    const office = await officeOf(store, protocol, { actions });
    const { cluster } = office;
    await office.service.start({ id: "s", users: { reviewer: members } });
    await office.service.answer("s", "Score", 5, { user: "ann" });
    await office.service.leave("s", { user: "ann" });
    await cluster.pass(60);
    await office.restart({}, protocol, DAY / 2);
    expect(cluster.orphans).toEqual([]);
    if (end === "completes") await office.service.answer("s", "Score", 5, { user: "ben" });
    else await office.service.cancel("s");
    await cluster.pass();
    expect(cluster.orphans.map(({ step }) => step)).toEqual(orphans);
    expect([await office.service.list(), cluster.outcomes.length]).toEqual([[], 1]);
  });

  test("cannot leave or veto without a single role on the server", async () => {
    const start = { id: "s", users: { member: members } };
    const office = await officeOf(store, standup, { actions: { member: { News: ask } } });
    await office.service.start(start);
    await refused(office.service.leave("s", { user: "ben" }), "InvalidState");
    const { service } = await office.cluster.start({ role: "member", actions: {} }, notice);
    await expect(service.start(start)).rejects.toThrow("may veto");
  });
});

describe.each(STORES)("a veto on %s", (store, test) => {
  test("counts if it was stored in time, although its member runs after the wait's end", async () => {
    const office = await cooling(store);
    await office.restart({ actions: () => Promise.reject(new Error("a bad deployment")) });
    await office.service.leave("s", { user: "cy" });
    await office.restart({}, notice, 2 * DAY);
    await office.cluster.pass(5);
    await refused(office.service.result("s"), "Aborted", VETOED);
    expect(office.calls).toEqual(["undo"]);
  });

  test.each([1, 2, 3])("outlasts a crash after write %i", async (write) => {
    const { cluster, calls } = await cooling(store);
    const { service, machine } = await cluster.start();
    machine.killAt = { write, isStored: true };
    watched(service.leave("s", { user: "cy" }));
    await cluster.pass();
    const next = await cluster.start();
    await cluster.pass(30);
    await refused(next.service.result("s"), "Aborted", VETOED);
    expect([machine.isDead, [...new Set(calls)]]).toEqual([true, ["undo"]]);
  });
});

describe.each(STORES)("the counted step of a member who leaves or stays, on %s", (store, test) => {
  test.each([
    { repeat: "succeeds", save: () => undefined, doubts: 0 },
    { repeat: "fails", save: () => Promise.reject(new Error("duplicate key")), doubts: 2 },
  ])("is not undone if a cut-off save is repeated and $repeat", async ({ save, doubts }) => {
    const undone: string[] = [];
    const Book = {
      run: ({ self }: { self: string }) => self,
      undo: (id: string) => undone.push(id),
    };
    const actions = {
      lead: { Veto: () => "", Offer: () => "hired" },
      reviewer: { Book, Score: ask },
    };
    const { service, cluster } = await officeOf(store, hiring, {
      actions,
      save: () => new Promise(() => undefined),
    });
    await service.start({ id: "s", users: { reviewer: ["ann", "ben"] } });
    await service.answer("s", "Score", 5, { user: "ann" });
    await service.leave("s", { user: "ann" });
    watched(service.answer("s", "Score", 5, { user: "ben" }));
    await cluster.pass(1);
    cluster.first.kill();
    const next = await cluster.start({ save });
    await cluster.pass(600);
    const isDoubt = (error: unknown) => String(error).includes("may have succeeded, so");
    expect(cluster.errors.filter(isDoubt)).toHaveLength(doubts);
    expect(await next.service.list()).toEqual([]);
    expect([undone, cluster.orphans]).toEqual([[], []]);
  });
});
