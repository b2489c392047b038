/** An action is called until it has answered, starts only on what is stored, and is named if its session fails. */
import * as v from "valibot";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { accepted } from "../../../dsl/model/action.ts";
import { event } from "../../../dsl/model/event.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { ask } from "../../../index.ts";
import { Journal } from "../../../runtime/session/journal/journal.ts";
import { claim } from "../../contracts/claim/generated/claim.protocol.ts";
import { nightly } from "../../fixtures/protocols/commits/generated/nightly.protocol.ts";
import { officeOf } from "../../hosts/server/workflows/office.ts";
import { currentScripts, having } from "../agreement/play.ts";
import { deferred } from "../endings/shop.ts";
import {
  again,
  compute,
  loop,
  protocolOf,
  say,
  scriptOf,
  select,
  sleep,
  withRerun,
} from "../scripts.ts";
import { hosts, pair, waits } from "./hosts.ts";

type Action = (context: { device: object; idempotencyKey: string }) => unknown;

const retry = { attempts: 2 };
const card = { id: "one", params: { card: "visa" } };

function alone(...steps: ScriptNode[]) {
  return protocolOf(currentScripts({ shop: steps }));
}

describe.each(Object.entries(hosts))("on %s", (_, open) => {
  it.each(["a", "b"] as const)("a restart of %s calls nothing that has answered", async (side) => {
    const calls: string[] = [];
    const logged = (name: string, answer: unknown) => () => (calls.push(name), answer);
    const steps = (own: string, other: string, role: string) => [
      compute(`Local${own}`, logged(`local ${own}`, 1)),
      say(own, logged(`payload ${own}`, { text: own })),
      waits(other, role, { accept: logged(`accept ${other}`, accepted) }),
      sleep(`Rest${own}`, 100),
    ];
    const played = await open(
      pair(
        [...steps("A", "B", "b"), waits("Done", "b")],
        [waits("A", "a"), ...steps("B", "A", "a").toSpliced(2, 1), say("Done", "done")],
      ),
    );
    await played.pass(20);
    await played.close(side);
    await played.resume(side);
    await played.pass(200);
    expect(played.results).toEqual({ a: { text: "done" }, b: { text: "done" } });
    expect(calls.toSorted()).toEqual(["accept B", "local A", "local B", "payload A", "payload B"]);
  });

  it("a failed session's error names the host's own actions, also those before a restart", async () => {
    const keys: Record<string, string> = {};
    const keyed = (step: string) =>
      compute(step, ({ idempotencyKey }: Parameters<Action>[0]) => (keys[step] = idempotencyKey));
    const played = await open(
      pair(
        [keyed("Hold"), say("Order", "tea"), waits("Never", "b", { within: 100 })],
        [waits("Order", "a"), keyed("Charge"), sleep("Rest", 500), say("Never", "")],
      ),
    );
    await played.pass(20);
    await played.close("a");
    await played.resume("a");
    await played.pass(200);
    const run = (role: string, step: string) => ({
      role,
      step,
      idempotencyKey: keys[step] ?? expect.any(String),
    });
    expect(played.results).toMatchObject({
      a: { ran: [run("a", "Hold"), run("a", "Order")] },
      b: { ran: [run("b", "Charge")] },
    });
  });
});

it("calls a stream's commit point once in each iteration", async () => {
  const Paid = vi.fn<() => number>(() => 1);
  const office = await officeOf("SQLite", nightly, {
    actions: { hotel: { Room: ask }, bank: { Paid } },
  });
  await office.service.start({ id: "stay" });
  for (const night of [1, 2, 3]) {
    await office.steps();
    const [prompt] = await office.service.prompts();
    await office.service.answer("stay", "Room", night, { promptId: prompt?.promptId ?? "" });
    await office.steps();
    await office.restart();
  }
  expect(Paid).toHaveBeenCalledTimes(3);
});

const held: Action = () => "held";
const reading: Action = ({ device }) => typeof device;

it.each<[boolean | undefined, string, Action, object, number]>([
  [false, "reads device", reading, {}, 1],
  [true, "gives plain data", held, {}, 2],
  [true, "has retry", held, { retry }, 1],
  [true, "has retry and reads device", reading, { retry }, 2],
  [true, "has retry and gives a function", () => Math.abs, { retry }, 2],
  // A script of 0.5 does not say whether its header has `device`.
  [undefined, "gives plain data", held, {}, 1],
  [undefined, "reads device", reading, {}, 2],
])("with inputs and rerun: %s, an action that %s", async (rerun, _, action, more, calls) => {
  const run = vi.fn<Action>(action);
  const office = await officeOf("SQLite", withRerun(claim, rerun), {
    inputs: () => ({}),
    actions: { shop: { Hold: { run, ...more }, Paid: ask } },
  });
  await office.service.start(card);
  await office.steps();
  await office.restart();
  await office.service.answer("one", "Paid", "paid");
  await office.steps();
  expect([run.mock.calls.length, office.cluster.outcomes]).toEqual([calls, ["completed"]]);
});

it("refuses an answer that is not plain data, and goes on once the action is corrected", async () => {
  const actions = (Hold: Action) => ({ actions: { shop: { Hold, Paid: () => "paid" } } });
  const office = await officeOf("SQLite", claim, {
    onFailure: "stall",
    ...actions(() => new URL("card:1")),
  });
  await office.service.start(card);
  await office.steps();
  const [session] = await office.service.list();
  expect(session?.stalled?.cause).toMatch(/Return plain data.*rerun: true/);
  await office.restart(actions(held));
  await office.service.retry("one");
  await office.steps();
  expect(await office.service.result("one")).toBe("paid");
});

it("takes such an answer in a role that 0.5 began, whose journal has no mark", async () => {
  const record = Reflect.get(Journal.prototype, "record");
  const unmarked = vi.spyOn(Journal.prototype, "record");
  unmarked.mockImplementation(function (this: Journal, key, entry) {
    if (key !== "current rules") record.call(this, key, entry);
  });
  onTestFinished(() => unmarked.mockRestore());
  const Paid = ({ Hold }: { Hold: URL }) => Hold.href;
  const office = await officeOf("SQLite", claim, {
    actions: { customer: { Claim: ask }, shop: { Hold: () => new URL("card:1"), Paid } },
  });
  await office.service.start(card);
  await office.steps();
  await office.restart();
  unmarked.mockRestore();
  await office.service.answer("one", "Claim");
  await office.steps();
  expect(await office.service.result("one")).toBe("card:1");
});

it("journals a shared computation with retry", async () => {
  const rate = vi.fn<() => number>(() => 3);
  const shared = { ...compute("Rate", rate), given: [], retry } as ScriptNode;
  const shop = scriptOf("shop", shared, sleep("Rest", 600), say("Done", "done"));
  const office = await officeOf("SQLite", protocolOf({ shop }), {});
  await office.service.start({ id: "one" });
  await office.steps();
  await office.restart();
  await office.cluster.pass(700);
  expect([rate.mock.calls.length, office.cluster.outcomes]).toEqual([1, ["completed"]]);
});

it("stores the answer that an action follows before it starts", async () => {
  let open: readonly unknown[] | undefined;
  const actions = (Hold: Action) => ({
    actions: { customer: { Claim: ask }, shop: { Hold, Paid: () => "paid" } },
  });
  const office = await officeOf("SQLite", claim, actions(held));
  await office.service.start(card);
  expect(await office.steps()).toEqual(["Claim"]);
  const { service: other } = office;
  const second = await office.cluster.start(
    actions(async () => ((open = await other.prompts()), "held")),
  );
  await second.service.answer("one", "Claim");
  await office.steps();
  expect([open, await other.result("one")]).toEqual([[], "paid"]);
});

it("takes a commit point's action for a side effect, whose late answer is reported", async () => {
  const office = await officeOf("SQLite", nightly, {
    actions: { hotel: { Room: ask }, bank: { Paid: ask } },
  });
  await office.service.start({ id: "stay" });
  await office.service.answer("stay", "Room", 1, { key: "room-1" });
  expect(await office.steps()).toContain("Paid");
  await office.service.cancel("stay");
  await office.steps();
  const late = office.service.answer("stay", "Paid", 1, { key: "payment-1" });
  await expect(late).rejects.toMatchObject({ reason: "TooLate" });
  await office.cluster.pass(5);
  expect(office.cluster.orphans).toContainEqual(
    expect.objectContaining({ step: "Paid", idempotencyKey: "payment-1", once: true }),
  );
});

it.each(["Hold", "Paid"])("a server that closes waits for the answer of %s", async (step) => {
  const answer = deferred();
  const slow = vi.fn<Action>(() => answer.promise);
  const office = await officeOf("SQLite", claim, {
    actions: { shop: { Hold: held, Paid: () => "paid", [step]: slow } },
  });
  await office.service.start(card);
  await office.steps();
  const closed = office.service.close();
  await office.cluster.pass(5);
  answer.resolve("paid");
  await closed;
  await office.restart();
  await office.cluster.pass(20);
  expect([await office.service.result("one"), slow.mock.calls.length]).toEqual(["paid", 1]);
});

it.each([
  ["without once", {}, false],
  ["without once, after a restart", {}, true],
  ["with undo", { undo: () => undefined }, false],
  ["with undo, after a restart", { undo: () => undefined }, true],
])("retry continues with the overdue answer of an action %s", async (_, more, restarts) => {
  const answer = deferred();
  const run = vi.fn<Action>(() => answer.promise);
  const office = await officeOf("SQLite", claim, {
    onFailure: "stall",
    actions: { shop: { Hold: held, Paid: { run, ...more } } },
  });
  await office.service.start(card);
  await office.steps();
  office.cluster.time.advance(2 * 86_400);
  await office.cluster.pass(20);
  expect(await office.service.list()).toMatchObject([{ stalled: { step: "Paid" } }]);
  answer.resolve("paid late");
  await office.cluster.pass(1);
  if (restarts) await office.restart();
  await office.service.retry("one");
  await office.steps();
  expect([await office.service.result("one"), run.mock.calls.length]).toEqual(["paid late", 1]);
});

it.each(["throws", "is invalid"])(
  "retry continues with an overdue answer, as its schema reads it, if the next attempt %s",
  async (fault) => {
    const [first, second] = [deferred(), deferred()];
    const run = vi.fn<Action>(() => second.promise).mockReturnValueOnce(first.promise);
    const refunds = v.optional(v.array(v.object({ cents: v.number() })), []);
    const lenient = event("Paid", v.object({ text: v.string(), refunds }), "device");
    const paying = pair([waits("Paid", "b", { event: lenient })], [say("Paid", run, lenient)]);
    const office = await officeOf("SQLite", paying, { onFailure: "stall", lease: "1h" });
    await office.service.start({ id: "one" });
    await office.cluster.pass(700);
    await office.service.retry("one");
    await office.steps();
    if (fault === "throws") second.reject(new Error("busy"));
    await office.steps();
    first.resolve({ text: "late", refunds: [{ cents: 40, response: new URL("bank:1") }] });
    await office.steps();
    second.resolve({ error: "in flight" });
    await office.cluster.pass(1);
    await office.restart();
    await office.service.retry("one");
    await office.steps();
    expect([await office.service.list(), run.mock.calls.length]).toEqual([[], 2]);
    expect(await office.service.result("one")).toEqual({ text: "late", refunds: [{ cents: 40 }] });
  },
);

it.each([
  ["keeps state on device", (device: { sum: number }) => (device.sum += 40), "40", 2],
  ["leaves device alone", undefined, "0", 1],
])("under rerun, a commit point that %s", async (_, change, text, calls) => {
  type Context = { device: { sum: number } };
  const pay = vi.fn<(context: Context) => object>(
    (context) => (change?.(context.device), { text: "" }),
  );
  const total = say("Total", ({ device }: Context) => ({ text: `${device.sum}` }));
  const protocol = pair(
    [having(say("Pay", pay), { commits: true }), sleep("Rest", 100), total],
    [waits("Pay", "a"), waits("Total", "a")],
  );
  const office = await officeOf("SQLite", withRerun(protocol, true), {
    inputs: () => ({ sum: 0 }),
  });
  await office.service.start({ id: "one" });
  await office.steps();
  await office.restart();
  await office.cluster.pass(200);
  expect([await office.service.result("one"), pay.mock.calls.length]).toEqual([{ text }, calls]);
});

it("refuses a check under a label in lower case, which would never run", async () => {
  const actions = (name: string) => ({
    actions: { customer: { [name]: { accept: () => accepted } }, shop: { Hold: held, Paid: held } },
  });
  await expect(officeOf("SQLite", claim, actions("paid"))).rejects.toThrow(
    "actions.customer.paid is no step's label",
  );
  const { actions: right } = actions("Paid");
  const { service } = await officeOf("SQLite", claim, {
    actions: { ...right, shop: { ...right.shop, hold: {}, paid: { retry: 3 } } },
  });
  expect(await service.list()).toEqual([]);
});

it("lists the actions of a cancelled session for its operator, and not for its users", async () => {
  const Hold = vi.fn<Action>(held);
  const office = await officeOf("SQLite", claim, { actions: { shop: { Hold, Paid: ask } } });
  await office.service.start({ ...card, users: { customer: "ann" } });
  await office.steps();
  await office.restart();
  await office.service.cancel("one");
  await office.steps();
  const idempotencyKey = Hold.mock.calls[0]?.[0].idempotencyKey ?? "none";
  const ran = [{ role: "shop", step: "Hold", idempotencyKey }];
  expect(await office.service.list({ id: "one" })).toMatchObject([{ ran, error: { ran } }]);
  await expect(office.service.result("one")).rejects.toMatchObject({ ran });
  const shown = await office.service.list({ user: "ann", ended: true });
  expect([shown.length, JSON.stringify(shown).includes(idempotencyKey)]).toEqual([1, false]);
});

it("keeps each step in that list, however long a later loop is", async () => {
  const more = select(
    { Tick: [say("Tick", "tick"), again("Next")], Stop: [say("Stop", "stop")] },
    () => "Tick",
  );
  const office = await officeOf(
    "SQLite",
    alone(
      compute("Charge", () => 1),
      loop("Next", 30, more),
    ),
    { onFailure: "abort" },
  );
  await office.service.start({ id: "one" });
  await office.steps();
  const [{ ran = [] } = {}] = await office.service.list({ id: "one" });
  expect([ran.length, ran[0]?.step]).toEqual([20, "Charge"]);
});
