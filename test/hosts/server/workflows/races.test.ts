import { describe, expect, it, vi } from "vitest";
import { accepted, uncounted } from "../../../../dsl/index.ts";
import { ask } from "../../../../hosts/server/index.ts";
import { approval } from "../../../contracts/races/generated/approval.protocol.ts";
import { invoice } from "../../../contracts/races/generated/invoice.protocol.ts";
import { crew } from "../../../contracts/refusals/generated/crew.protocol.ts";
import { trip } from "../../../contracts/refusals/generated/trip.protocol.ts";
import type { StoreName } from "../cluster.ts";
import { usePostgres } from "../cluster.ts";
import { ALL_STORES, DAY, officeOf, refused } from "./office.ts";

usePostgres();

const broken = {
  actions: () => {
    throw new Error("down");
  },
};

async function escalated(store: StoreName) {
  const [Remind, onPrompt, onOrphan] = [
    vi.fn<() => void>(),
    vi.fn<() => void>(),
    vi.fn<() => void>(),
  ];
  const Outcome = ({ Answer, Ruling }: Record<string, boolean>) => Answer ?? Ruling;
  const actions = {
    employee: { Request: () => ({ cents: 5 }) },
    system: { Remind, Outcome },
    manager: { Answer: ask },
    director: { Ruling: ask },
  };
  const office = await officeOf(store, approval, { actions, onPrompt, onOrphan });
  await office.service.start({ id: "taxi" });
  await office.cluster.pass();
  const [first] = await office.service.prompts();
  for (const days of [1, 2]) {
    await office.restart({}, approval, days * DAY + 600);
    await office.cluster.pass(5);
  }
  return { office, first, Remind, onPrompt, onOrphan };
}

describe.each(ALL_STORES)("a race on %s", (store, test) => {
  test("keeps one prompt through the escalation, and closes it when the other is answered", async () => {
    const { office, first, Remind, onPrompt, onOrphan } = await escalated(store);
    expect(await office.service.prompts()).toMatchObject([first, { step: "Ruling" }]);
    await office.service.answer("taxi", "Ruling", false);
    expect([await office.steps(), await office.service.result("taxi")]).toEqual([[], false]);
    await refused(office.service.answer("taxi", "Answer", true), "InvalidState");
    expect([Remind, onPrompt, onOrphan].map(({ mock }) => mock.calls.length)).toEqual([1, 2, 0]);
  });

  test("undoes an uncounted message once, and goes on after a restart", async () => {
    const undo = vi.fn<() => void>();
    const actions = {
      dispatch: { Cancel: { accept: () => uncounted }, Fare: () => "full" },
      rider: { Arrived: ask, Cancel: { run: ask, undo } },
    };
    const office = await officeOf(store, trip, { actions });
    await office.service.start({ id: "trip" });
    await office.cluster.pass();
    await office.service.answer("trip", "Cancel", "too late");
    expect([await office.steps(), undo.mock.calls.length]).toEqual([["Arrived"], 1]);
    await office.restart({}, trip, 600);
    await office.service.answer("trip", "Arrived", "here");
    await office.cluster.pass(5);
    expect([await office.service.result("trip"), undo.mock.calls.length]).toEqual(["full", 1]);
  });
});

describe.each(ALL_STORES)("a quorum with a passed accept on %s", (store, test) => {
  test("keeps the other prompts open until enough answers count", async () => {
    const accept = (eta: number) => (eta < 10 ? accepted : uncounted);
    const actions = { dispatch: { Take: { accept }, Assign: ask }, driver: { Take: ask } };
    const office = await officeOf(store, crew, { actions });
    const [w, x, y, z] = [{ id: "w" }, { id: "x" }, { id: "y" }, { id: "z" }];
    await office.service.start({ id: "job", users: { driver: [w, x, y, z] } });
    await office.cluster.pass();
    await office.service.answer("job", "Take", 45, { user: w });
    await office.service.answer("job", "Take", 3, { user: x });
    await office.restart({}, crew, 60);
    expect(await office.steps()).toEqual(["Take", "Take"]);
    await office.service.answer("job", "Take", 4, { user: y });
    expect(await office.steps()).toEqual(["Assign"]);
    await office.service.answer("job", "Assign", 2);
    await office.cluster.pass(5);
    expect(await office.service.result("job")).toBe(2);
  });
});

it.each([
  ["Answer", "Ruling"],
  ["Ruling", "Answer"],
])(
  "lets %s win over a later %s, although both waited for a stalled session",
  async (one, other) => {
    const { office } = await escalated("SQLite");
    await office.restart(broken);
    await office.service.answer("taxi", one, true);
    await office.service.answer("taxi", other, false);
    await office.restart({}, approval, 3600);
    await office.cluster.pass(5);
    expect(await office.service.result("taxi")).toBe(true);
  },
);

it("lets an answer that was stored in time win over a timer that has run out since", async () => {
  const office = await officeOf("SQLite", invoice, { actions: { buyer: { Pay: ask } } });
  await office.service.start({ id: "bill" });
  await office.cluster.pass();
  await office.restart(broken);
  await office.service.answer("bill", "Pay", 5);
  await office.restart({}, invoice, 3 * DAY);
  await office.cluster.pass(5);
  expect(await office.service.result("bill")).toBe(5);
});
