/** `previousKeys`, and a process that lacks a key. */
import { describe, expect, it } from "vitest";
import { ask, serve } from "../../../../hosts/server/index.ts";
import { readStore } from "../../../../hosts/server/store/store-reader.ts";
import { checkReceipt } from "../../../../runtime/index.ts";
import { expense } from "../../../contracts/office/generated/expense.protocol.ts";
import { standup } from "../../../contracts/office/generated/standup.protocol.ts";
import { testWith } from "../../../tools.ts";
import { STORES, usePostgres } from "../cluster.ts";
import type { AnyProtocol } from "../cluster.ts";
import { FINE, expenseActions, expenses, max, mia, officeOf, refused, taxi } from "./office.ts";

usePostgres();

const [OLD, NEW] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
const CHANGED = { secretKey: NEW, previousKeys: [OLD] };
const WITH_CLIENT = {
  secretKey: OLD,
  role: ["finance", "provider"],
  limits: { sessionsPerUser: 1 },
};
const manager = {
  role: "manager",
  credential: "mia",
  params: { cents: 30 },
  actions: { manager: { Approve: () => FINE } },
};

const lacks = (publicKey: string) => ({
  code: "Storage",
  what: expect.stringContaining(publicKey),
});

it.each([
  [{ previousKeys: [] }, "secretKey"],
  [{ secretKey: NEW, previousKeys: OLD }, "previousKeys"],
  [{ secretKey: NEW, previousKeys: "sesame" }, "previousKeys"],
  [{ secretKey: NEW, previousKeys: [OLD, "sesame"] }, "previousKeys[1]"],
  [{ secretKey: NEW, previousKeys: [undefined] }, "previousKeys[0]"],
  [{ secretKey: NEW, previousKeys: [Buffer.from("sesame")] }, "previousKeys[0]"],
])("names a bad key without printing it (%#)", (keys: object, option) => {
  const options = { role: Object.keys(expense.roles), actions: expenseActions(), ...keys };
  const start = () => serve(expense as AnyProtocol, options);
  expect(start).toThrow(`the option ${option} is`);
  expect(start).not.toThrow("sesame");
});

describe.each(STORES)("after a key change on %s", (store, test) => {
  test("members sign with the session's key, and a repeated request counts once", async () => {
    const office = await officeOf(store, standup, {
      secretKey: OLD,
      actions: { member: { News: ask } },
    });
    const start = (id: string) => office.service.start({ id, users: { member: [mia, max] } });
    const tell = (id: string, user: { id: string }) =>
      office.service.answer(id, "News", "hi", { user, key: `k-${user.id}` });
    const oldKey = office.service.publicKey;
    await start("old");
    await tell("old", mia);
    await office.restart(CHANGED, standup, 1);
    for (const id of ["old", "new"]) await start(id);
    expect(await office.service.prompts({ user: max })).toMatchObject([
      { id: "old" },
      { id: "new" },
    ]);
    for (const [id, key] of Object.entries({ old: oldKey, new: office.service.publicKey })) {
      for (const user of [mia, max, max]) await tell(id, user);
      await office.cluster.pass();
      const receipt = JSON.stringify(await office.service.receipt(id));
      expect(checkReceipt(receipt)).toMatchObject({ outcome: { status: "completed" }, faults: [] });
      expect(receipt).toContain(key);
    }
    expect([office.cluster.errors, office.cluster.orphans]).toEqual([[], []]);
  });

  test("a client resumes its room, and still counts against its limit", async () => {
    const office = await expenses(store, WITH_CLIENT);
    const run = office.cluster.connect({ ...manager, room: "taxi" });
    await expect.poll(office.steps).toEqual(["Settled"]);
    await office.restart(CHANGED);
    const second = office.cluster.connect({ ...manager, room: "hotel" });
    await office.cluster.pass(5);
    for (const { id } of await office.service.prompts())
      await office.service.answer(id, "Settled", "tx");
    await office.cluster.pass(5);
    expect([run.value, second.error?.reason]).toEqual(["fine tx", "LimitExceeded"]);
  });

  test("the store's own key is used only if it is passed, and does not count as lost", async () => {
    const office = await expenses(store);
    const {
      cluster,
      service: { publicKey },
    } = office;
    await office.service.start(taxi);
    await office.restart({ secretKey: NEW, previousKeys: [] });
    expect([await office.steps(), cluster.errors]).toMatchObject([[], [lacks(publicKey)]]);
    await refused(office.service.forgetLostKey(publicKey), "InvalidState");
    const key = await readStore(
      cluster.store ?? "",
      { given: [], usesStoredKey: false },
      (_, stored) => stored(),
    );
    await office.restart({ secretKey: NEW, previousKeys: [key?.signing.secretKey ?? OLD] });
    expect(await office.steps()).toEqual(["Approve"]);
  });

  test("ended sessions without their key are reported at the start, and by lists once a minute", async () => {
    const office = await expenses(store, { secretKey: OLD });
    const {
      cluster,
      service: { publicKey },
    } = office;
    await office.service.start(taxi);
    await office.service.cancel("taxi");
    await cluster.pass();
    cluster.errors.length = 0;
    await office.restart({ secretKey: NEW });
    await cluster.pass(90);
    expect(cluster.errors).toMatchObject([lacks(publicKey)]);
    for (const filter of [{}, { user: mia }]) await office.service.list({ ...filter, ended: true });
    expect(cluster.errors).toMatchObject([lacks(publicKey), lacks(publicKey)]);
  });

  test("only forgetLostKey deletes unreadable sessions, which frees their rooms and limits", async () => {
    const office = await expenses(store, WITH_CLIENT);
    const {
      cluster,
      service: { publicKey },
    } = office;
    const lost = cluster.connect({ ...manager, room: "hotel" });
    await office.service.start(taxi);
    await expect.poll(office.steps).toEqual(["Settled"]);
    await refused(office.service.forgetLostKey(publicKey), "InvalidState");
    await office.restart({ secretKey: NEW });
    const { service } = office;
    await service.start({ ...taxi, id: "kept" });
    await refused(service.forget("taxi"), "Storage", lacks(publicKey));
    await refused(service.forgetLostKey(""), "InvalidInput");
    expect(await service.forgetLostKey("0".repeat(64))).toBe(0);
    expect([await service.forgetLostKey(publicKey), service.sessions]).toEqual([2, 1]);
    cluster.connect({ ...manager, room: "hotel" });
    await cluster.pass(10);
    expect([await office.steps(), lost.error?.reason]).toEqual([["Settled"], "OutcomeUnknown"]);
  });
});

testWith("PostgreSQL")("a key that another process begins to use is reported once", async () => {
  const { cluster } = await expenses("PostgreSQL", { secretKey: OLD });
  const { service } = await cluster.start(CHANGED);
  await cluster.pass(20);
  await service.start(taxi);
  await cluster.pass(90);
  expect(cluster.errors).toMatchObject([lacks(service.publicKey)]);
});
