/** Dates and interrupts on a server that is down while they pass. */
import { describe, expect, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { deposit } from "../../../contracts/dates/generated/deposit.protocol.ts";
import { lodging } from "../../../contracts/dates/generated/lodging.protocol.ts";
import { prepayment } from "../../../contracts/dates/generated/prepayment.protocol.ts";
import { reservation } from "../../../contracts/dates/generated/reservation.protocol.ts";
import { returns } from "../../../contracts/dates/generated/returns.protocol.ts";
import type { StoreName } from "../cluster.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { ALL_STORES, DAY, officeOf, refused } from "./office.ts";

usePostgres();

const day = (count: number): Date => new Date(count * DAY * 1000);
const params = { checkIn: day(30), checkOut: day(33) };

async function booked(store: StoreName) {
  const actions = { guest: { Cancel: ask }, host: { Accept: ask }, platform: { Done: ask } };
  const office = await officeOf(store, lodging, { actions });
  await office.service.start({ id: "b", params });
  await office.cluster.pass();
  await office.restart({}, lodging, 2 * DAY);
  await office.service.answer("b", "Accept", true);
  await office.cluster.pass();
  return office;
}

async function owed(store: StoreName, Pay: unknown, options: object = {}) {
  const Terms = () => ({ notice: day(10), due: day(20) });
  const actions = { host: { Terms }, guest: { Pay }, platform: {} };
  const office = await officeOf(store, deposit, { actions, ...options });
  await office.service.start({ id: "b" });
  await office.cluster.pass(5);
  return office;
}

describe.each(ALL_STORES)("on %s", (store, test) => {
  test("an outage moves neither a prompt's date nor a sleep's", async () => {
    const office = await booked(store);
    await office.restart({}, lodging, 10 * DAY);
    expect(await office.service.prompts()).toMatchObject([{ deadline: day(30).getTime() }]);
    await office.restart({}, lodging, 19 * DAY);
    await office.cluster.pass(5);
    await refused(office.service.answer("b", "Cancel", "ill"), "InvalidState");
    await office.restart({}, lodging, 2 * DAY - 10);
    expect(await office.steps()).toEqual([]);
    await office.cluster.pass(10);
    expect(await office.steps()).toEqual(["Done"]);
  });

  test("the step after the dates gets its full time after an outage", async () => {
    const office = await booked(store);
    await office.restart({}, lodging, 36 * DAY);
    await office.cluster.pass(5);
    await office.restart({}, lodging, DAY);
    await office.service.answer("b", "Done", "paid");
    expect(await office.service.result("b")).toBe("paid");
  });

  test("a choice stops offering a branch at its date", async () => {
    const actions = { shop: {}, buyer: { "Return | Keep": ask, Return: ask } };
    const office = await officeOf(store, returns, { actions });
    for (const id of ["early", "late"])
      await office.service.start({ id, params: { last: day(14) } });
    await office.cluster.pass();
    await office.restart({}, returns, 14 * DAY - 60);
    await office.service.answer("early", "Return", "too small");
    await office.cluster.pass(60);
    expect(await office.service.result("early")).toBe("too small");
    expect(await office.service.prompts()).toMatchObject([{ id: "late", branches: ["Keep"] }]);
    await refused(office.service.answer("late", "Return", "too small"), "InvalidInput");
    await refused(office.service.answer("late", "Return | Keep", "Return"), "InvalidInput");
    await office.service.answer("late", "Keep", undefined);
    expect(await office.service.result("late")).toBe("kept");
  });

  test("an interrupt stays open across outages, and closes with the other block", async () => {
    const actions = { guest: { Cancel: ask }, host: { Accept: ask }, platform: { Fee: () => 20 } };
    const office = await officeOf(store, reservation, { actions });
    for (const id of ["missed", "kept"]) await office.service.start({ id });
    await office.cluster.pass();
    await office.service.answer("kept", "Accept", { checkIn: day(90) });
    await office.restart({}, reservation, DAY);
    await office.cluster.pass(5);
    await refused(office.service.result("missed"), "Timeout");
    await office.restart({}, reservation, 60 * DAY);
    await office.service.answer("kept", "Cancel", "ill");
    await office.cluster.pass(5);
    expect(await office.service.result("kept")).toBe("ill 20");
  });
});

describe.each(ANY_STORE)("with a store in %s", (store, test) => {
  test("the server's own action still runs if an outage has covered its time", async () => {
    const Pay = vi.fn<() => number>(() => 90);
    const office = await owed(store, Pay);
    await office.restart({}, deposit, 25 * DAY);
    await office.cluster.pass(5);
    expect([await office.service.result("b"), Pay.mock.calls.length]).toEqual([90, 1]);
  });

  for (const downtime of [0, DAY + 60])
    test(`a race names the step that has missed its date, after ${downtime} s of outage`, async () => {
      const actions = { guest: { Pay: ask, Cancel: ask }, host: {}, platform: {} };
      const office = await officeOf(store, prepayment, { actions });
      await office.service.start({ id: "b", params: { ...params, checkIn: day(1) } });
      await office.cluster.pass();
      await office.restart({}, prepayment, downtime);
      await office.cluster.pass(DAY + 120 - downtime);
      await refused(office.service.result("b"), "Timeout", {
        what: "the deadline passed without the messages that 'Pay' needs",
      });
    });

  test("a prompt does not open after its date", async () => {
    const onPrompt = vi.fn<() => void>();
    const office = await owed(store, ask, { onPrompt });
    await office.restart({}, deposit, 25 * DAY);
    await office.cluster.pass(5);
    await refused(office.service.result("b"), "Timeout");
    expect(onPrompt).not.toHaveBeenCalled();
  });

  test("an answer counts if it was stored before the date", async () => {
    const office = await owed(store, ask);
    await office.restart({}, deposit, 15 * DAY);
    await office.cluster.pass(5);
    await office.restart({ actions: () => decodeURI("%") });
    await office.service.answer("b", "Pay", 90);
    await office.restart({}, deposit, 10 * DAY);
    await office.cluster.pass(5);
    expect(await office.service.result("b")).toBe(90);
  });

  test("a stalled action is retried after its date", async () => {
    const Pay = vi.fn<() => Promise<number>>().mockRejectedValueOnce(new Error("down"));
    const office = await owed(store, Pay.mockResolvedValue(90), { onFailure: "stall" });
    await office.restart({}, deposit, 10 * DAY);
    await office.cluster.pass(5);
    await office.restart({}, deposit, 15 * DAY);
    await Promise.all([office.service.retry("b"), office.cluster.pass(5)]);
    expect(await office.service.result("b")).toBe(90);
  });
});
