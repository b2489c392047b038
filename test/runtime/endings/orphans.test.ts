/** Each finished `once` action is in a result or reported. */
import { inspect } from "node:util";
import { describe, expect, it, vi } from "vitest";
import type { ProtocolError } from "../../../dsl/errors/errors.ts";
import { AccountDevice } from "../../../hosts/device/home/account-device.ts";
import { memoryMarks } from "../../../protocols/index.ts";
import { DeviceAgent } from "../../../runtime/index.ts";
import type { Orphan } from "../../../runtime/index.ts";
import { compute, fork, hear, protocolOf, say, scriptOf, sleep } from "../scripts.ts";
import { checkout, deferred, once, settle, shopWorld, stateOf } from "./shop.ts";
import type { Context } from "./shop.ts";

/** The shop is in the middle of its charge. */
async function charging(more: Parameters<typeof shopWorld>[1] = {}, step = once, joining = {}) {
  const charge = deferred();
  const contexts: Context[] = [];
  const action = (context: Context) => (contexts.push(context), charge.promise);
  const world = shopWorld(checkout([step("Charge", action)]), more);
  const order = world.order();
  const run = await world.join(joining);
  return { world, order, run, charge, contexts };
}

it("reports nothing of a session that completes", async () => {
  const { world, run, charge } = await charging();
  charge.resolve("ch_1");
  await world.advance(3);
  expect(await stateOf(run)).toEqual({ text: "bye" });
  await world.shop.offerSealingKey();
  expect(world.orphans).toEqual([]);
  expect(await world.hasSecret(run)).toBe(false);
});

it("reports an answer that comes after the cancellation, and only then erases the journal", async () => {
  const { world, order, run, charge, contexts } = await charging();
  order.cancel();
  expect(await stateOf(run)).toMatchObject({ reason: "Cancelled" });
  expect([world.orphans, await world.hasSecret(run)]).toEqual([[], true]);
  charge.resolve("ch_1");
  await settle();
  expect(world.orphans).toEqual([
    {
      session: run.session,
      role: "shop",
      step: "Charge",
      idempotencyKey: contexts[0]?.idempotencyKey,
      once: true,
      resumes: false,
      status: "answered",
      answer: "ch_1",
    },
  ]);
  expect(await world.hasSecret(run)).toBe(false);
});

it("reports an answer from before the cancellation, before the run rejects", async () => {
  const { world, order, run, charge } = await charging();
  charge.resolve("ch_1");
  await settle();
  order.cancel();
  expect(await run.result.catch(() => [...world.orphans])).toMatchObject([{ answer: "ch_1" }]);
  await settle();
  expect(world.orphans).toHaveLength(1);
});

it("reports an answer that cannot be journalled", async () => {
  const { world, run, charge } = await charging();
  const answer = new URL("https://bank.example/ch_1");
  charge.resolve({ link: () => answer });
  expect(await stateOf(run)).toMatchObject({ code: "ActionFailed" });
  expect(world.orphans).toMatchObject([{ status: "answered", resumes: false }]);
});

it("reports an error that comes late, but not one that fails the role", async () => {
  const [late, timely] = [await charging(), await charging()];
  late.order.cancel();
  await settle();
  for (const { charge } of [late, timely]) charge.reject("timed out");
  await settle();
  expect(late.world.orphans).toMatchObject([{ status: "threw", error: "timed out" }]);
  expect(timely.world.orphans).toEqual([]);
  expect(await stateOf(timely.run)).toMatchObject({ cause: "timed out" });
});

it("gives an account's onOrphan no late answer without once, which could be a built-in protocol's", async () => {
  const share = deferred();
  const world = shopWorld(
    checkout([once("Charge", () => "ch_1"), compute("Share", () => share.promise)]),
    {},
    (options) =>
      new AccountDevice({ ...options, marks: memoryMarks(), onError: () => undefined }).agent,
  );
  const order = world.order();
  await world.join();
  order.cancel();
  await settle();
  share.resolve("secret");
  await settle();
  expect(world.orphans).toMatchObject([{ answer: "ch_1" }]);
});

it("gives the late answer of another action to onOrphan alone", async () => {
  const errors: unknown[] = [];
  const runs = [
    await charging({}, compute),
    await charging({ onOrphan: undefined, onError: (error) => errors.push(error) }, compute),
  ];
  for (const { order } of runs) order.cancel();
  await settle();
  for (const { charge } of runs) charge.resolve("seen");
  await settle();
  expect(runs.map(({ world }) => world.orphans)).toMatchObject([
    [{ once: false, answer: "seen" }],
    [],
  ]);
  expect(errors).toEqual([]);
});

describe("across a restart", () => {
  it("reports the journalled answer of a session that was cancelled meanwhile, once", async () => {
    const { world, order, run, charge } = await charging();
    charge.resolve({ id: "ch_1", at: new Date(5) });
    await settle();
    await world.close();
    world.disconnect();
    order.cancel();
    await settle();
    expect(world.orphans).toEqual([]);
    world.reopen();
    await Promise.all([world.deliver(world.waiting), world.shop.offerSealingKey()]);
    expect(world.orphans).toMatchObject([
      { step: "Charge", resumes: false, answer: { id: "ch_1", at: new Date(5) } },
    ]);
    expect(world.orphans[0]?.session.id).toBe(run.session.id);
    expect(await world.hasSecret(run)).toBe(false);
  });

  it("reports as unknown an action that was running", async () => {
    const { world, order, contexts } = await charging();
    await world.close();
    order.cancel();
    await settle();
    const { device, ledger, time } = world.shop;
    const idle = new DeviceAgent({ device, ledger, time });
    await settle();
    expect(idle.playing).toEqual([]);
    world.reopen();
    await settle();
    expect(contexts[0]?.signal.aborted).toBe(true);
    expect(world.orphans).toMatchObject([
      { status: "unknown", idempotencyKey: contexts[0]?.idempotencyKey, resumes: false },
    ]);
  });

  it("reports an answer that came too late for the journal, and says that the role resumes", async () => {
    const { world, charge } = await charging();
    await world.close();
    charge.resolve("ch_1");
    await settle();
    expect(world.orphans).toMatchObject([{ answer: "ch_1", resumes: true }]);
  });

  it("reports an action that throws when it runs again, since its first run may have succeeded", async () => {
    const runs = [deferred().promise];
    const world = shopWorld(
      checkout([once("Charge", () => runs.pop() ?? Promise.reject("duplicate"))]),
    );
    world.order();
    await world.join();
    await world.close();
    world.reopen();
    expect(await stateOf(await world.join())).toMatchObject({ code: "ActionFailed" });
    expect(world.orphans).toMatchObject([{ status: "threw", error: "duplicate", resumes: false }]);
  });

  it("reports nothing if the role resumes and completes", async () => {
    const { world, charge, contexts } = await charging();
    charge.resolve("ch_1");
    await settle();
    await world.close();
    world.reopen();
    const run = await world.join();
    await world.advance(3);
    expect(await stateOf(run)).toEqual({ text: "bye" });
    expect([world.orphans, contexts.length]).toEqual([[], 1]);
  });

  it("reports again if the device stops before onOrphan has finished", async () => {
    const onOrphan = vi.fn<(orphan: Orphan) => Promise<void>>(() => deferred<void>().promise);
    const { world, order, charge } = await charging({ onOrphan });
    charge.resolve("ch_1");
    await settle();
    order.cancel();
    await settle();
    await world.close();
    world.reopen();
    await world.shop.offerSealingKey();
    expect(onOrphan.mock.calls).toMatchObject([[{ answer: "ch_1" }], [{ answer: "ch_1" }]]);
  });
});

describe.each([
  ["without onOrphan", undefined, undefined],
  ["if onOrphan rejects", () => Promise.reject(new Error("no refund")), new Error("no refund")],
])("%s", (_, onOrphan, cause) => {
  it("onError gets the orphan, and a log does not show its answer", async () => {
    const errors: ProtocolError[] = [];
    const { order, charge } = await charging({ onOrphan, onError: (error) => errors.push(error) });
    order.cancel();
    charge.resolve("4111111111111111");
    await settle();
    expect(errors).toMatchObject([{ reason: "Orphaned", where: { step: "Charge" } }]);
    expect(errors[0]).toHaveProperty("orphan.answer", "4111111111111111");
    expect(errors[0]?.cause).toEqual(cause);
    expect(inspect(errors) + JSON.stringify(errors)).not.toContain("4111");
  });
});

it("warns if the application has no handler at all", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const { order, charge } = await charging({ onOrphan: undefined });
  order.cancel();
  charge.resolve("ch_1");
  await settle();
  expect(warn.mock.calls).toMatchObject([[{ reason: "Orphaned" }]]);
  warn.mockRestore();
});

describe("a save that outlasts a cancellation", () => {
  it.each([
    ["succeeds, so nothing is reported", "resolve", 0],
    ["fails, so the charge is reported", "reject", 1],
  ] as const)("%s", async (_, outcome, reports) => {
    const saved = deferred<void>();
    const { world, run, charge } = await charging({}, once, { save: () => saved.promise });
    charge.resolve("ch_1");
    await world.advance(3);
    run.cancel();
    await world.advance(3);
    expect([await stateOf(run), world.orphans]).toMatchObject([{ reason: "Cancelled" }, []]);
    saved[outcome](undefined);
    await settle();
    expect(world.orphans).toHaveLength(reports);
  });
});

it("reports the charge if save fails after the peer has aborted", async () => {
  const saved = deferred<void>();
  const charge = once("Charge", () => "ch_1");
  const world = shopWorld(
    protocolOf({
      customer: scriptOf("customer", say("Order", "tea"), sleep("Wait", 50)),
      shop: scriptOf("shop", hear("Order", "customer"), charge),
    }),
  );
  const order = world.order();
  const run = await world.join({ save: () => saved.promise });
  order.cancel();
  await settle();
  saved.reject("no database");
  expect(await stateOf(run)).toBe("no database");
  await settle();
  expect(world.orphans).toMatchObject([{ answer: "ch_1", resumes: false }]);
});

it("reports the second of two parallel actions that throw together", async () => {
  const bank = deferred();
  const charge = (label: string) => [once(label, () => bank.promise)];
  const world = shopWorld(checkout([fork({ Card: charge("Card"), Fee: charge("Fee") })]));
  world.order();
  const run = await world.join();
  bank.reject("timed out");
  expect(await stateOf(run)).toMatchObject({ cause: "timed out", where: { step: "Card" } });
  expect(world.orphans).toMatchObject([{ step: "Fee", status: "threw" }]);
});
