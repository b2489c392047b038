/** `service.reassign` moves a user's roles in one session. */
import { describe, expect, it } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import type { ServedPrompt, WorkflowService } from "../../../../hosts/server/index.ts";
import type { Manifest } from "../../../../hosts/server/state/manifest.ts";
import { withReassignment } from "../../../../hosts/server/state/reassignments.ts";
import { decodeManifest, encodeManifest } from "../../../../hosts/server/store/stored-manifest.ts";
import { haggle } from "../../../contracts/haggle/generated/haggle.protocol.ts";
import { lease } from "../../../contracts/haggle/generated/lease.protocol.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { paper } from "../../../contracts/office/generated/paper.protocol.ts";
import { trip } from "../../../contracts/people/generated/trip.protocol.ts";
import { ANY_STORE, STORES, usePostgres } from "../cluster.ts";
import type { StoreName } from "../cluster.ts";
import { watched } from "../shop.ts";
import {
  ALL_STORES,
  DAY,
  FINE,
  expenseActions,
  expenses,
  max,
  mia,
  officeOf,
  refused,
  taxi,
} from "./office.ts";

usePostgres();

const toMax = { from: mia, to: max };
const host = { "Accept | Counter": ask, Counter: ask };
const desk = { Offer: () => 100, Done: () => "done" };
const BROKEN = { actions: () => Promise.reject(new Error("bad deployment")) };

async function reviewing(store: StoreName) {
  const actions = { editor: { Verdict: ask }, reviewer: { Note: ask } };
  const office = await officeOf(store, paper, { actions });
  await office.service.start({ id: "p", users: { editor: "hal", reviewer: ["ann", "ben", "cy"] } });
  return office;
}

async function senders(service: WorkflowService, id: string, filter = {}) {
  const entries = await service.history(id, filter);
  return entries.flatMap(({ step, user }) =>
    typeof user === "string" ? `${step} by ${user}` : [],
  );
}

describe.each(ALL_STORES)("a reassignment on %s", (store, test) => {
  test("moves the session, its prompt and the right to answer, in that session only", async () => {
    const office = await expenses(store);
    await office.service.start(taxi);
    await office.service.start({ ...taxi, id: "hotel" });
    const [before] = await office.service.prompts({ id: "taxi" });
    await office.restart({}, expense, DAY);
    await office.service.reassign("taxi", toMax);
    await office.restart();
    const { service } = office;
    const { step, deadline, context, promptId } = before ?? {};
    expect(await service.prompts({ user: max })).toMatchObject([
      { id: "taxi", user: max, step, deadline, context },
    ]);
    expect(await service.list({ user: max })).toMatchObject([
      { id: "taxi", users: { manager: max } },
    ]);
    for (const left of [service.prompts({ user: mia }), service.list({ user: mia })])
      expect(await left).toMatchObject([{ id: "hotel" }]);
    await refused(service.answer("taxi", "Approve", FINE, { user: mia }), "NotAdmitted");
    await service.answer("taxi", "Approve", FINE, { user: max, promptId });
    await service.answer("taxi", "Settled", "tx1");
    expect(await service.result("taxi")).toBe("fine tx1");
    await office.cluster.pass();
    expect(await service.list({ user: max, ended: true })).toMatchObject([{ id: "taxi" }]);
    expect([await service.list({ user: mia, ended: true }), office.cluster.errors]).toEqual([
      [],
      [],
    ]);
  });

  test("tells each user once, under a promptId that pages and answers", async () => {
    const told: ServedPrompt[] = [];
    const { service, cluster } = await expenses(store, { onPrompt: (prompt) => told.push(prompt) });
    await service.start(taxi);
    await service.start({ ...taxi, id: "hotel", users: { manager: max } });
    await cluster.pass();
    await service.reassign("taxi", toMax);
    await service.reassign("taxi", toMax);
    await cluster.pass(60);
    const [first, second] = told.filter(({ id }) => id === "taxi");
    expect([told.length, first?.user, second?.user]).toEqual([3, mia, max]);
    expect(second?.promptId).not.toBe(first?.promptId);
    expect(await service.prompts({ user: max, after: second?.promptId })).toMatchObject([
      { id: "hotel" },
    ]);
    await service.answer("taxi", "Approve", FINE, { user: max, promptId: second?.promptId });
  });

  test("takes the former promptId once, and not from the former user", async () => {
    const { service } = await expenses(store);
    await service.start(taxi);
    const promptId = (await service.prompts())[0]?.promptId;
    await service.reassign("taxi", toMax);
    const approve = (user: unknown) => service.answer("taxi", "Approve", FINE, { user, promptId });
    await refused(approve(mia), "NotAdmitted");
    await approve(max);
    await refused(approve(max), "InvalidState");
  });

  test("tells the next user, although the former one's notice was still running", async () => {
    const users: unknown[] = [];
    let finish = (): void => undefined;
    const onPrompt = ({ user }: ServedPrompt) =>
      users.push(user) === 1 && new Promise<void>((resolve) => (finish = resolve));
    const { service, cluster } = await expenses(store, { onPrompt });
    await service.start(taxi);
    await cluster.pass();
    const moving = service.reassign("taxi", toMax);
    finish();
    await moving;
    await cluster.pass(5);
    expect(users).toEqual([mia, max]);
  });

  test("keeps start idempotent, and can be repeated after a later one or the end", async () => {
    const { service } = await expenses(store);
    await service.start(taxi);
    await service.reassign("taxi", toMax);
    await service.reassign("taxi", { from: max, to: "kim" });
    await service.start(taxi);
    await refused(service.start({ ...taxi, users: { manager: "kim" } }), "InvalidInput");
    await service.reassign("taxi", toMax);
    await service.reassign("taxi", { from: "kim", to: "kim" });
    expect(await service.prompts()).toMatchObject([{ user: "kim" }]);
    await service.cancel("taxi");
    await service.reassign("taxi", { from: max, to: "kim" });
    await refused(service.reassign("taxi", { from: "kim", to: mia }), "InvalidState");
  });

  test("refuses bad arguments, and changes nothing", async () => {
    const { service } = await expenses(store);
    await service.start(taxi);
    const before = await service.prompts();
    await refused(service.reassign("bus", toMax), "InvalidInput", { reason: "UnknownSession" });
    await refused(service.reassign("taxi", { from: "kim", to: max }), "NotAdmitted");
    for (const users of [
      undefined,
      { from: mia },
      { to: max },
      { from: mia, to: {} },
      { ...toMax, role: 1 },
      { ...toMax, roles: ["manager"] },
    ])
      await refused(service.reassign("taxi", users as never), "InvalidInput");
    expect(await service.prompts()).toEqual(before);
  });

  test("moves one member, and gives nobody two votes", async () => {
    const { service } = await reviewing(store);
    await service.answer("p", "Note", "sound", { user: "ann" });
    await refused(service.reassign("p", { from: "ben", to: "ann" }), "InvalidInput");
    await service.reassign("p", { from: "ann", to: "dan" });
    await refused(service.answer("p", "Note", "sound", { user: "dan" }), "InvalidState");
    await service.reassign("p", { from: "ben", to: "hal" });
    expect((await service.prompts()).map(({ user }) => user)).toEqual(["hal", "cy"]);
    await service.reassign("p", { from: "hal", to: "eve" });
    expect(await service.list({ id: "p" })).toMatchObject([
      { users: { editor: "eve", reviewer: ["dan", "eve", "cy"] } },
    ]);
  });

  test("refuses a role that is misspelt or undefined", async () => {
    const { service } = await reviewing(store);
    await refused(
      service.reassign("p", { from: "ann", to: "dan", role: "reviwer" }),
      "InvalidInput",
      {
        todo: "Choose from these roles: editor, reviewer",
      },
    );
    const lacking = { from: "ann", to: "dan", role: undefined };
    await refused(service.reassign("p", lacking as never), "InvalidInput");
    expect((await service.prompts()).map(({ user }) => user)).toEqual(["ann", "ben", "cy"]);
  });

  test("lets a former member return only to its own place", async () => {
    const { service } = await reviewing(store);
    await service.answer("p", "Note", "sound", { user: "ann" });
    await service.reassign("p", { from: "ann", to: "dan" });
    await refused(service.reassign("p", { from: "ben", to: "ann" }), "InvalidInput");
    await service.reassign("p", { from: "dan", to: "ann" });
    await refused(service.reassign("p", { from: "ben", to: "dan" }), "InvalidInput");
    expect((await service.prompts()).map(({ user }) => user)).toEqual(["ben", "cy"]);
  });

  test("keeps who has answered, also if the role returns to its first user", async () => {
    const office = await officeOf(store, haggle, { actions: { host, desk } });
    await office.service.start({ id: "s", params: { rounds: 3 }, users: { host: "ann" } });
    await office.service.answer("s", "Counter", { cents: 1 }, { user: "ann" });
    await office.service.reassign("s", { from: "ann", to: "ben" });
    await office.service.answer("s", "Counter", { cents: 2 }, { user: "ben", turn: 1 });
    const before = ["Counter by ann", "Counter by ben"];
    expect(await senders(office.service, "s", { user: "ben" })).toEqual(before);
    expect(await office.service.history("s", { user: "ann" })).toEqual([]);
    await office.service.reassign("s", { from: "ben", to: "ann" });
    await office.service.answer("s", "Accept", undefined, { user: "ann", turn: 2 });
    await office.restart();
    expect(await senders(office.service, "s", { user: "ann" })).toEqual([
      ...before,
      "Accept by ann",
    ]);
    expect(await office.service.history("s", { user: "ben" })).toEqual([]);
  });

  test("moves the right to leave, but not a member that has left", async () => {
    const { service } = await reviewing(store);
    await service.reassign("p", { from: "ann", to: "dan" });
    await refused(service.leave("p", { user: "ann" }), "NotAdmitted");
    await service.leave("p", { user: "dan" });
    await refused(service.reassign("p", { from: "dan", to: "eve" }), "InvalidState");
  });

  test("reaches a prompt inside a call", async () => {
    const actions = { host: { Terms: host }, desk: { Terms: desk } };
    const { service } = await officeOf(store, lease, { actions });
    await service.start({ id: "s", users: { host: mia } });
    await service.reassign("s", toMax);
    await service.answer("s", "Terms.Accept", undefined, { user: max });
    expect(await service.result("s")).toBe("done");
  });

  test("shows the next user to the actions, whether or not they are made again", async () => {
    const paid: unknown[] = [];
    const { service } = await expenses(store, {
      actions: ({ users }: { users?: Record<string, unknown> }) =>
        expenseActions(() => paid.push(users?.["manager"])),
    });
    await service.start(taxi);
    await service.reassign("taxi", toMax);
    await service.answer("taxi", "Approve", FINE, { user: max });
    await expect.poll(() => paid).toEqual([max]);
  });

  test("reports the former user's early answer as that user's, and asks the next one", async () => {
    const office = await expenses(store);
    const { service, cluster } = office;
    await service.start({ ...taxi, users: { provider: mia } });
    await service.answer("taxi", "Settled", "tx1", { user: mia, key: "k" });
    await service.reassign("taxi", toMax);
    await service.answer("taxi", "Approve", FINE);
    expect(await office.steps()).toEqual(["Settled"]);
    expect(cluster.orphans).toMatchObject([{ idempotencyKey: "k", answer: "tx1", user: mia }]);
    const repeat = service.answer("taxi", "Settled", "tx1", { user: toMax.to, key: "k" });
    await refused(repeat, "InvalidState", { reason: "TooLate" });
    await service.answer("taxi", "Settled", "tx2", { user: toMax.to, key: "other" });
    expect(await service.result("taxi")).toContain("tx2");
    expect(cluster.orphans).toHaveLength(1);
  });

  test("counts a key once for the role, whichever user repeats it", async () => {
    const { service, cluster } = await officeOf(store, haggle, { actions: { host, desk } });
    await service.start({ id: "s", params: { rounds: 3 }, users: { host: mia } });
    const choose = (user: object) =>
      service.answer("s", "Accept | Counter", "Counter", { user, key: "k", turn: 0 });
    await choose(mia);
    await service.reassign("s", toMax);
    await service.answer("s", "Counter", { cents: 1 }, { user: max });
    await choose(max);
    await choose(mia);
    expect(await service.prompts()).toMatchObject([
      { step: "Accept | Counter", context: { turn: 1 } },
    ]);
    expect(cluster.orphans).toEqual([]);
  });

  test("leaves a client's role alone, and works before the room is full", async () => {
    const office = await expenses(store, { role: ["finance", "provider"] });
    const { service, cluster } = office;
    await service.start({ ...taxi, users: { manager: mia, provider: mia } });
    await service.reassign("taxi", toMax);
    await refused(service.reassign("taxi", { from: mia, to: "kim" }), "NotAdmitted");
    const actions = { manager: { Approve: () => FINE } };
    cluster.connect({ role: "manager", room: "taxi", credential: "mia", actions } as never);
    await expect.poll(office.steps).toEqual(["Settled"]);
    await service.answer("taxi", "Settled", "tx1", { user: max });
    expect(await service.result("taxi")).toBe("fine tx1");
  });
});

describe.each(STORES)("a reassignment from another process on %s", (store, test) => {
  test.each(["answer", "reassign"])(
    "comes before or after an answer, if %s begins first",
    async (first) => {
      const office = await expenses(store);
      await office.service.start(taxi);
      const other = await office.cluster.start();
      const reassign = () => other.service.reassign("taxi", toMax);
      const early = first === "reassign" ? reassign() : undefined;
      const answer = watched(office.service.answer("taxi", "Approve", FINE, { user: mia }));
      const moved = watched(early ?? reassign());
      await office.cluster.pass(10);
      const open = (await other.service.prompts()).map(({ step, user }) => ({ step, user }));
      expect([moved.isOver, moved.error, office.cluster.orphans]).toEqual([true, undefined, []]);
      expect([
        [undefined, [{ step: "Settled" }]],
        ["NotAdmitted", [{ step: "Approve", user: max }]],
      ]).toContainEqual([answer.error?.code, open]);
    },
  );
});

describe.each(ANY_STORE)("a reassignment on %s", (store, test) => {
  test("of a stalled session keeps the answer that its role has not taken yet", async () => {
    const office = await expenses(store);
    await office.service.start(taxi);
    await office.restart(BROKEN);
    await office.service.answer("taxi", "Approve", FINE, { user: mia });
    await office.service.reassign("taxi", toMax);
    await office.restart({}, expense);
    await office.service.retry("taxi");
    expect([await office.steps(), office.cluster.orphans]).toEqual([["Settled"], []]);
  });

  test("keeps who has answered, although all users' answers waited for a stalled session", async () => {
    const guest = { Hello: ask, Seat: ask, Meal: ask, Drink: ask };
    const office = await officeOf(store, trip, { actions: { guest } });
    await office.service.start({ id: "s", users: { guest: "ann" } });
    await office.service.answer("s", "Hello", "hi", { user: "ann" });
    await office.cluster.pass(70);
    await office.restart(BROKEN);
    await office.service.reassign("s", { from: "ann", to: "ben" });
    await office.service.answer("s", "Meal", "soup", { user: "ben" });
    await office.service.reassign("s", { from: "ben", to: "cy" });
    await office.service.answer("s", "Seat", 7, { user: "cy" });
    await office.service.reassign("s", { from: "cy", to: "di" });
    await office.service.answer("s", "Drink", "tea", { user: "di", key: "early" });
    await office.restart({}, trip);
    await office.service.retry("s");
    await office.cluster.pass();
    expect((await senders(office.service, "s")).toSorted()).toEqual([
      "Drink by di",
      "Hello by ann",
      "Meal by ben",
      "Seat by cy",
    ]);
  });

  test("keeps who has answered a branch, which the role takes afterwards", async () => {
    const office = await officeOf(store, haggle, { actions: { host, desk } });
    await office.service.start({ id: "s", users: { host: "ann" } });
    await office.restart(BROKEN);
    await office.service.answer("s", "Counter", { cents: 1 }, { user: "ann" });
    await office.service.reassign("s", { from: "ann", to: "ben" });
    await office.restart({}, haggle);
    await office.service.retry("s");
    await office.cluster.pass();
    await office.service.answer("s", "Accept", undefined, { user: "ben", turn: 1 });
    expect(await senders(office.service, "s")).toEqual(["Counter by ann", "Accept by ben"]);
  });

  test.each([true, false])(
    "can be repeated after a crash at its write (stored: %s)",
    async (isStored) => {
      const users: unknown[] = [];
      const office = await expenses(store, { onPrompt: ({ user }) => users.push(user) });
      await office.service.start(taxi);
      await office.cluster.pass();
      const { machine } = office.cluster.first;
      machine.killAt = { write: machine.writes.length + 1, isStored };
      const cutOff = watched(office.service.reassign("taxi", toMax));
      await office.cluster.pass();
      const { service } = await office.cluster.start();
      expect([cutOff.isOver, (await service.prompts({ user: max })).length]).toEqual([
        false,
        Number(isStored),
      ]);
      await service.reassign("taxi", toMax);
      await office.cluster.pass(60);
      expect(users).toEqual([mia, max]);
    },
  );
});

describe("a stored head", () => {
  const ann = { role: "agent", isMember: false, owner: "ann", user: '"ann"', party: "server" };
  const start = { id: "s", params: "", fingerprint: "", users: [ann] };
  const started: Manifest = {
    digest: "",
    since: 0,
    serverRoles: ["agent"],
    seats: [],
    activeAt: 0,
    isDone: false,
    start,
  };
  const move = (manifest: Manifest | string, from: string, to: string) =>
    typeof manifest === "string"
      ? manifest
      : withReassignment(manifest, { from, to: { owner: to, user: `"${to}"` }, at: 0 });
  const jsonOf = (manifest: Manifest): unknown =>
    JSON.parse(new TextDecoder().decode(encodeManifest(manifest)));

  it("has the same version with a reassignment, and keeps that", () => {
    const moved = move(started, "ann", "ben") as Manifest;
    expect([started, moved].map(jsonOf)).toMatchObject([{ version: 4 }, { version: 4 }]);
    expect(decodeManifest(encodeManifest(moved))).toEqual(moved);
  });

  it("holds at most 1,000 reassignments", () => {
    let manifest = move(started, "ann", "user 1");
    for (let count = 1; count < 1000; count += 1)
      manifest = move(manifest, `user ${count}`, `user ${count + 1}`);
    expect([typeof manifest, move(manifest, "user 1000", "ann")]).toEqual(["object", "full"]);
  });
});

it("moves one role back after a reassignment has given a user two", async () => {
  const { service } = await reviewing("memory");
  await service.reassign("p", { from: "hal", to: "ann" });
  await refused(service.reassign("p", { from: "ben", to: "hal", role: "editor" }), "NotAdmitted");
  for (const _ of ["first", "repeat"])
    await service.reassign("p", { from: "ann", to: "hal", role: "editor" });
  expect(await service.list({ id: "p" })).toMatchObject([
    { users: { editor: "hal", reviewer: ["ann", "ben", "cy"] } },
  ]);
});
