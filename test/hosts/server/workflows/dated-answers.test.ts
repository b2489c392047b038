/** An answer counts only if it was stored by its date, also when the roles cannot run at that date. */
import { describe, expect, vi } from "vitest";
import { ask } from "../../../../hosts/server/index.ts";
import { advance } from "../../../contracts/dates/generated/advance.protocol.ts";
import { delivery } from "../../../contracts/dates/generated/delivery.protocol.ts";
import { invoice } from "../../../contracts/dates/generated/invoice.protocol.ts";
import { survey } from "../../../contracts/dates/generated/survey.protocol.ts";
import { trial } from "../../../contracts/dates/generated/trial.protocol.ts";
import type { AnyProtocol, StoreName } from "../cluster.ts";
import { ANY_STORE, usePostgres } from "../cluster.ts";
import { DAY, officeOf, refused } from "./office.ts";

usePostgres();

const params = { closes: new Date(10 * DAY * 1000) };
const failsOnce = () =>
  vi.fn<() => Promise<number>>().mockRejectedValueOnce(new Error("down")).mockResolvedValue(1);

async function started(store: StoreName, protocol: AnyProtocol, actions: object) {
  const [onOrphan, onPrompt] = [
    vi.fn<(orphan: object) => void>(),
    vi.fn<(prompt: { step: string }) => void>(),
  ];
  const options = { actions, onOrphan, onPrompt, onFailure: "stall" } as const;
  const office = await officeOf(store, protocol, options);
  await office.service.start({ id: "s", params });
  await office.cluster.pass(5);
  return {
    office,
    retry: () => Promise.all([office.service.retry("s"), office.cluster.pass(5)]),
    orphans: () => onOrphan.mock.calls.map(([orphan]) => orphan),
    prompted: () => onPrompt.mock.calls.map(([{ step }]) => step),
  };
}

describe.each(ANY_STORE)("with a store in %s", (store, test) => {
  describe.each([
    ["Rate", survey, () => ({ shop: {}, bank: { Book: failsOnce() }, buyer: { Rate: ask } })],
    ["Cancel", trial, () => ({ shop: { Book: failsOnce() }, buyer: { Cancel: ask } })],
  ] as const)("%s in a stall", (step, protocol, actions) => {
    test("closes at the date", async () => {
      const { office, retry } = await started(store, protocol, actions());
      const listed = async () =>
        (await office.service.list()).flatMap(({ waiting }) => waiting.map((each) => each.step));
      expect(await office.steps()).toEqual([step]);
      expect(await listed()).toContain(step);
      await office.restart({}, protocol, 15 * DAY);
      expect(await office.steps()).toEqual([]);
      expect(await listed()).not.toContain(step);
      await refused(office.service.answer("s", step, 7), "InvalidState");
      await retry();
      expect(await office.service.result("s")).toBe(0);
    });

    test("counts before the date", async () => {
      const { office, retry } = await started(store, protocol, actions());
      await office.service.answer("s", step, 7);
      await office.restart({}, protocol, 15 * DAY);
      await retry();
      expect(await office.service.result("s")).toBe(7);
    });
  });

  test("a stalled action that races a date still wins after it", async () => {
    const actions = { shop: { Book: failsOnce() }, buyer: {} };
    const { office, retry } = await started(store, delivery, actions);
    await office.restart({}, delivery, 15 * DAY);
    await retry();
    expect(await office.service.result("s")).toBe(1);
  });

  describe.each(["a stall", "a slow prompt"])("a step that %s delays past its date", (cause) => {
    async function paidOn(day: number) {
      const Book = cause === "a stall" ? failsOnce() : ask;
      const actions = { shop: {}, bank: { Book }, buyer: { Pay: ask } };
      const session = await started(store, invoice, actions);
      const { office, retry } = session;
      await office.restart({}, invoice, day * DAY);
      await office.service.answer("s", "Pay", 7, { key: "k" });
      await office.restart({}, invoice, (15 - day) * DAY);
      await (Book === ask ? office.service.answer("s", "Book", 1) : retry());
      await office.cluster.pass(5);
      return session;
    }

    test("takes an early answer from before the date", async () => {
      const { office, orphans } = await paidOn(5);
      expect([await office.service.result("s"), orphans()]).toEqual([7, []]);
    });

    test("reports an early answer from after the date", async () => {
      const { office, orphans, prompted } = await paidOn(12);
      await refused(office.service.result("s"), "Timeout");
      expect(orphans()).toMatchObject([{ step: "Pay", answer: 7, idempotencyKey: "k" }]);
      expect(prompted()).not.toContain("Pay");
    });
  });

  describe.each(["a stall", "a slow prompt"])("a race that %s delays past its date", (cause) => {
    for (const [day, result] of [
      [5, 7],
      [12, 0],
    ] as const)
      test(`ends with ${result} after an early interrupt on day ${day}`, async () => {
        const Book = cause === "a stall" ? failsOnce() : ask;
        const actions = { shop: { Book }, buyer: { Cancel: ask } };
        const { office, retry } = await started(store, advance, actions);
        await office.restart({}, advance, day * DAY);
        await office.service.answer("s", "Cancel", 7, { key: "k" });
        await office.restart({}, advance, (15 - day) * DAY);
        await (Book === ask ? office.service.answer("s", "Book", 1) : retry());
        await office.cluster.pass(5);
        expect(await office.service.result("s")).toBe(result);
      });
  });

  test("an early answer from before the date counts after an outage", async () => {
    const actions = { shop: {}, bank: { Book: ask }, buyer: { Pay: ask } };
    const { office } = await started(store, invoice, actions);
    await office.restart({ actions: () => decodeURI("%") });
    await office.service.answer("s", "Pay", 7, { key: "k" });
    await office.service.answer("s", "Book", 1);
    await office.restart({}, invoice, 15 * DAY);
    await office.cluster.pass(5);
    expect(await office.service.result("s")).toBe(7);
  });
});
