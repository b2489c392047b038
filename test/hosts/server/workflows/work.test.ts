/** The work that a server does for a claim and for an answer. These counts do not depend on the machine. */
import { afterEach, describe, expect, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import * as interpreter from "../../../../runtime/interpreter/interpreter.ts";
import * as preconditions from "../../../../runtime/session/run/preconditions.ts";
import * as stages from "../../../../runtime/session/run/stages.ts";
import * as cbor from "../../../../runtime/value/cbor.ts";
import { standup } from "../../../contracts/office/generated/standup.protocol.ts";
import { tracking } from "../../../contracts/office/generated/tracking.protocol.ts";
import { STORES, usePostgres } from "../cluster.ts";
import { watched } from "../shop.ts";
import { FINE, expenses, mia, officeOf, taxi } from "./office.ts";

type Office = Awaited<ReturnType<typeof officeOf>>;

usePostgres();
afterEach(() => void vi.restoreAllMocks());

function isOpening({ value }: { value: { value?: unknown } }): boolean {
  const record = value.value;
  return typeof record === "object" && record !== null && "cast" in record && "nonce" in record;
}

/** Makes the calls one after the other, each once the server has come to rest. */
async function workOf({ cluster }: Office, ...calls: readonly (() => Promise<unknown>)[]) {
  const { tables, writes } = cluster.first.machine;
  if (tables === undefined) throw new Error("the store is not open");
  await cluster.pass();
  const first = writes.length;
  const spies = {
    roles: vi.spyOn(stages, "openStages"),
    checks: vi.spyOn(preconditions, "requireRunnable"),
    steps: vi.spyOn(interpreter, "proceed"),
    decodes: vi.spyOn(cbor, "readCbor"),
    reads: vi.spyOn(tables, "read"),
  };
  for (const call of calls) {
    const made = watched(call());
    do await cluster.pass();
    while (!made.isOver);
    expect(made.error).toBeUndefined();
  }
  const written = writes.slice(first);
  const work = {
    rolesStarted: spies.roles.mock.calls.length,
    runnableChecks: spies.checks.mock.calls.length,
    interpreterSteps: spies.steps.mock.calls.length,
    openingsDecoded: spies.decodes.mock.results.filter(isOpening).length,
    reads: spies.reads.mock.calls.length,
    writes: written.length,
    indexRows: written.flatMap(({ seats = [], unseated = [] }) => [...seats, ...unseated]).length,
  };
  for (const spy of Object.values(spies)) spy.mockRestore();
  return work;
}

describe.each(STORES)("on %s", (store, test) => {
  async function claim(cachedSessions: number) {
    const office = await expenses(store, { limits: { cachedSessions }, onReceipt: undefined });
    const { service } = office;
    return workOf(
      office,
      () => service.start(taxi),
      () => service.answer("taxi", "Approve", FINE, { user: mia }),
      () => service.answer("taxi", "Settled", "tx", { key: "tx" }),
      () => service.result("taxi"),
    );
  }

  test("a claim that is answered at once starts each role once, and reads only to start and for its result", async () => {
    expect(await claim(500)).toEqual({
      rolesStarted: 3,
      runnableChecks: 2,
      interpreterSteps: 13,
      openingsDecoded: 1,
      reads: 2,
      writes: 5,
      indexRows: 14,
    });
  });

  test("a claim that leaves memory is built once for each call", async () => {
    expect(await claim(0)).toEqual({
      rolesStarted: 9,
      runnableChecks: 4,
      interpreterSteps: 19,
      openingsDecoded: 3,
      reads: 4,
      writes: 5,
      indexRows: 13,
    });
  });

  test("an answer late in a loop takes the work of an early one", async () => {
    const actions = { carrier: { Scan: ask }, shop: { Note: () => 1 } };
    const office = await officeOf(store, tracking, { actions });
    await office.service.start({ id: "s" });
    const works = [];
    for (let turn = 0; turn < 30; turn += 1)
      works.push(await workOf(office, () => office.service.answer("s", "Scan", 1, { turn })));
    expect(works[1]).toMatchObject({ rolesStarted: 0, reads: 0, writes: 2 });
    expect(works.at(-1)).toEqual(works[1]);
  });

  test("an answer in a large family takes the work of one in a small family", async () => {
    const office = await officeOf(store, standup, { actions: { member: { News: ask } } });
    const works = [];
    for (const length of [3, 20]) {
      const [id, member] = [`of-${length}`, Array.from({ length }, (_, at) => `user-${at}`)];
      await office.service.start({ id, users: { member } });
      works.push(
        await workOf(office, () => office.service.answer(id, "News", "", { user: "user-1" })),
      );
      const open = await office.service.prompts({ role: "member" });
      const users = open.filter((prompt) => prompt.id === id).map(({ user }) => user);
      expect(new Set(users)).toEqual(new Set(member.toSpliced(1, 1)));
    }
    expect(works[0]).toMatchObject({ rolesStarted: 0, reads: 0, writes: 1, indexRows: 3 });
    expect(works[1]).toEqual(works[0]);
  });
});
