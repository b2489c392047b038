/** What a client and `onError` learn when the server's own code fails or stalls. */
import { inspect } from "node:util";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { serve } from "../../../hosts/server/index.ts";
import { ProtocolError, rejected } from "../../../dsl/index.ts";
import type { ScriptNode } from "../../../dsl/projection/script.ts";
import { awaitAbort, compute, giveUp, say, sleep } from "../../runtime/scripts.ts";
import { ANN, ORDER, PAID, awaits, charges, expectFailure, openShop } from "./shop.ts";
import { plainShop, shopProtocol, stalled, watched } from "./shop.ts";
import type { ShopOptions } from "./shop.ts";

const SECRET = "hunter2";
const text = { what: SECRET, todo: SECRET, detail: SECRET };
const blamed = [{ device: SECRET, reason: SECRET, evidence: [] }];
const THROWN = {
  "an Error": new Error(SECRET),
  "a string": SECRET,
  "a ProtocolError": new ProtocolError({ code: "Storage", ...text }),
  "a nested abort": new ProtocolError({ code: "Aborted", reason: "AbortStep", ...text, blamed }),
  "a nested timeout": new ProtocolError({ code: "Timeout", ...text, where: { step: SECRET } }),
};

function warnings(): unknown[] {
  const seen: unknown[] = [];
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((one) => void seen.push(one));
  onTestFinished(() => spy.mockRestore());
  return seen;
}

/** The same as leaving the option out. */
const NO_HANDLER: object = { onError: undefined };

describe.each(Object.entries(THROWN))("%s", (_, thrown: unknown) => {
  const fail = (): never => {
    throw thrown;
  };
  const failLater = async () => fail();
  const trap = () => Object.defineProperty({}, "text", { get: fail, enumerable: true });
  const accept = (check: () => unknown): ScriptNode =>
    Object.assign(awaits("Order", "customer"), { accept: check });
  const paid = say("Paid", "paid");
  const places: Record<string, [string, ShopOptions, ScriptNode[]?]> = {
    authenticate: ["Declined", { authenticate: failLater }],
    inputs: ["ActionFailed", { inputs: fail }],
    "a getter of the inputs": ["ActionFailed", { inputs: trap }, [ORDER, say("Paid", readInputs)]],
    "an action": ["ActionFailed", {}, [ORDER, say("Paid", fail)]],
    "a once action": ["ActionFailed", {}, [ORDER, charges("Paid", failLater)]],
    "a local action": ["ActionFailed", {}, [compute("Look", failLater), ORDER, paid]],
    "a getter of an answer": ["", {}, [ORDER, say("Paid", trap)]],
    accept: ["ActionFailed", {}, [accept(fail), paid]],
    "an asynchronous accept": ["ActionFailed", {}, [accept(failLater), paid]],
    save: ["SaveFailed", { save: failLater }],
  };
  it.each(Object.entries(places))("from %s stays on the server", async (place, setup) => {
    const [reason, options, steps = [ORDER, paid]] = setup;
    const { buy, pass, errors, service } = openShop(shopProtocol(steps), options);
    const order = buy();
    await pass();
    expectFailure(order, { reason: reason || expect.stringMatching(/Failed$/) });
    const receipt = await order.run.receipt().catch(() => undefined);
    expect(inspect([order.error, receipt], { depth: 9 })).not.toContain(SECRET);
    expect(JSON.stringify(receipt ?? "")).not.toContain(Buffer.from(SECRET).toString("hex"));
    expect(errors).toMatchObject([[expect.anything(), place === "authenticate" ? undefined : ANN]]);
    expect(service.sessions).toBe(0);
  });
});

function readInputs({ device }: { readonly device: { readonly text: string } }) {
  return { text: device.text };
}

it("a thrown refusal keeps its reason, but not its text", async () => {
  const refusal = new ProtocolError({ code: "Rejected", reason: "Declined", ...text });
  const { buy, pass } = openShop(shopProtocol([ORDER, say("Paid", () => Promise.reject(refusal))]));
  const order = buy();
  await pass();
  expect(inspect(expectFailure(order, { reason: "Declined" }))).not.toContain(SECRET);
});

it("the reasons of an abort step and of a verdict are public", async () => {
  const soldOut = openShop(shopProtocol([giveUp("sold out")], [awaitAbort("shop")]));
  const order = soldOut.buy();
  await soldOut.pass();
  expectFailure(order, { reason: "AbortStep", detail: "sold out" });
  const check = Object.assign(awaits("Order", "customer"), {
    accept: () => rejected("BadCard", SECRET),
  });
  const strict = openShop(shopProtocol([check, say("Paid", "paid")]));
  const refused = strict.buy();
  await strict.pass();
  expectFailure(refused, { reason: "Rejected" });
  const receipt = JSON.stringify(await refused.run.receipt());
  expect(receipt).toContain("BadCard");
  expect(receipt).not.toContain(SECRET);
});

it("a client that was offline learns why the server ended its session", async () => {
  const inputs = stalled();
  const { buy, pass, network } = openShop(plainShop, { inputs: inputs.run });
  const order = buy();
  await pass();
  network.drop();
  inputs.reject(new Error(SECRET));
  await pass(2);
  expectFailure(order, { reason: "ActionFailed" });
});

it("callbacks that throw are reported, and stop nothing", async () => {
  const [seen, broken] = [warnings(), () => Promise.reject(new Error("broken"))];
  const told: unknown[] = [];
  const { buy, pass } = openShop(plainShop, {
    observe: ({ kind }) => expect(kind).not.toBe("wrote"),
    onReceipt: broken,
    onError: (_, client) => {
      told.push(client);
      throw new Error(SECRET);
    },
  });
  const order = buy();
  await pass();
  expect(order.value).toEqual(PAID);
  expect(told).toMatchObject([ANN, ANN]);
  const ofObserve = expect.objectContaining({ name: "AssertionError" });
  expect(seen).toEqual([ofObserve, new Error(SECRET), new Error("broken"), new Error(SECRET)]);
});

it("without onError, all but a client's faults are warnings", async () => {
  const seen = warnings();
  const nested = () => Promise.reject(THROWN["a nested abort"]);
  const get = (): never => {
    throw THROWN["a nested abort"];
  };
  const getter = { get, enumerable: true };
  for (const [steps, options, count] of [
    [[ORDER, say("Paid", stalled().run)], {}, 0],
    [[ORDER, say("Paid", "paid")], { inputs: stalled().run }, 0],
    [[ORDER, say("Paid", nested)], {}, 1],
    [[ORDER, say("Paid", () => ({ text: 1 }))], {}, 1],
    [[ORDER, say("Paid", "paid")], { save: nested }, 1],
    [[ORDER, say("Paid", "paid")], { inputs: Object.defineProperty({}, "text", getter) }, 1],
  ] as const) {
    const { buy, pass } = openShop(shopProtocol(steps), { ...options, ...NO_HANDLER });
    const order = buy();
    await pass();
    order.run.cancel();
    await pass();
    expect(seen.splice(0)).toHaveLength(count);
  }
});

describe.each(["authenticate", "inputs", "save"])("a stalled %s", (option) => {
  const begin = async () => {
    const stall = stalled();
    const shop = openShop(plainShop, { [option]: stall.run, limits: { handshakes: 1 } });
    const order = shop.buy();
    await shop.pass();
    expect(stall.calls).toBe(1);
    return { ...shop, stall, order };
  };
  const grace = option === "save" ? 10 : 0;

  it("ends on close", async () => {
    const { service, pass, order, network } = await begin();
    const closing = watched(service.close());
    await pass(grace);
    expectFailure(order, { reason: option === "save" ? "OutcomeUnknown" : "ServerClosing" });
    expect([closing.isOver, network.connections]).toEqual([true, 0]);
  });

  it("ends when the client leaves, and its later error is reported", async () => {
    const { service, pass, order, stall, buy, errors, outcomes, network } = await begin();
    order.run.cancel("too slow");
    await pass();
    expectFailure(order, { reason: "Cancelled", detail: "too slow" });
    expect([service.sessions, network.connections]).toEqual([0, 0]);
    await pass(grace);
    const reason = option === "save" ? "OutcomeUnknown" : "Cancelled";
    expect(errors.splice(0)).toMatchObject(option === "authenticate" ? [] : [[{ reason }, ANN]]);
    expect(outcomes).toEqual(option === "authenticate" ? [] : ["aborted"]);
    stall.reject(SECRET);
    await pass();
    expect(errors.map(([error]) => error)).toEqual([SECRET]);
    buy();
    await pass();
    expect(stall.calls).toBe(2);
  });
});

it.each([
  ["inputs", { inputs: stalled().run }],
  ["an action", {}],
])("a client's reason for cancelling during %s is printable on the server", async (_, options) => {
  const { buy, pass, errors } = openShop(
    shopProtocol([ORDER, say("Paid", stalled().run)]),
    options,
  );
  const order = buy();
  await pass();
  order.run.cancel("no\u001b[2J\u202e");
  await pass();
  const printable = expect.stringMatching(/^\P{C}*no\P{C}*$/u);
  expect(errors).toMatchObject([[{ message: printable, detail: printable }, ANN]]);
});

it("a client that leaves while it is authenticated gets no session", async () => {
  const authenticate = stalled();
  const { buy, pass, service } = openShop(plainShop, { authenticate: authenticate.run });
  const order = buy();
  await pass();
  order.run.cancel();
  await pass();
  authenticate.resolve("ann");
  await pass();
  expect(service.sessions).toBe(0);
});

it("a save that outlasts its client still completes the session", async () => {
  const save = stalled();
  const protocol = shopProtocol([ORDER, charges("Paid", () => PAID)]);
  const { buy, pass, errors, orphans, outcomes } = openShop(protocol, { save: save.run });
  const order = buy();
  await pass();
  order.run.cancel();
  await pass(9);
  save.resolve(undefined);
  await pass(9);
  expect([errors, orphans, outcomes]).toEqual([[], [], ["completed"]]);
});

describe("the handshake's time limit", () => {
  it.each([
    [{}, 10],
    [{ handshakeTimeout: "45s" }, 45],
    [{ handshakeTimeout: 3 }, 3],
  ] as const)("on the server with %j is %i seconds", async (options, seconds) => {
    const { run: authenticate } = stalled();
    const { buy, pass, errors, network } = openShop(plainShop, { ...options, authenticate });
    const order = buy();
    await pass(seconds - 1);
    expect(order.isOver).toBe(false);
    await pass(1);
    const expected = { reason: "HandshakeTimeout", what: expect.stringContaining("authenticate") };
    expectFailure(order, expected);
    expect([errors, network.dials]).toMatchObject([[[expected, undefined]], 1]);
  });

  it.each([
    [{}, 60],
    [{ handshakeTimeout: "2m" }, 120],
    [{ handshakeTimeout: 3 }, 3],
  ] as const)("on the client with %j is %i seconds", async (options, seconds) => {
    const { run: authenticate } = stalled();
    const { buy, pass, network } = openShop(plainShop, { handshakeTimeout: "1h", authenticate });
    const order = buy(options);
    await pass(seconds - 1);
    expect(order.isOver).toBe(false);
    await pass(1);
    expectFailure(order, { reason: "HandshakeTimeout" });
    expect(network.connections).toBe(0);
  });

  it("does not end the session that follows", async () => {
    const slow = shopProtocol([ORDER, sleep("Pack", 100), say("Paid", "paid")]);
    const { buy, pass, network } = openShop(slow);
    const order = buy();
    await pass(100);
    expect([order.value, network.dials]).toEqual([PAID, 1]);
  });

  it.each(["handshakeTimeout", "closeTimeout"])("refuses an invalid %s", (option) => {
    const { settings } = openShop();
    for (const value of ["soon", -1, 0.5])
      expect(() => serve(plainShop, { ...settings, path: "/x", [option]: value })).toThrow(option);
  });
});

it("a server at limits.handshakes is full, but only delays a session that resumes", async () => {
  const [charge, slow] = [stalled(), stalled()];
  const { buy, pass, network } = openShop(shopProtocol([ORDER, charges("Paid", charge.run)]), {
    limits: { handshakes: 1 },
    authenticate: ({ credential }) => credential ?? slow.run(),
  });
  const first = buy({ credential: "ann" });
  await pass();
  network.drop();
  const waiting = buy();
  await pass();
  const turnedAway = buy();
  await pass(5);
  expectFailure(turnedAway, { reason: "Disconnected", todo: expect.stringMatching(/handshakes/) });
  waiting.run.cancel();
  charge.resolve(PAID);
  await pass(30);
  expect(first.value).toEqual(PAID);
});

it("authenticate and inputs see who plays every role", async () => {
  const seen: unknown[] = [];
  const note = ({ participants }: { readonly participants: object }) => seen.push(participants);
  const { buy, pass } = openShop(plainShop, { authenticate: note, inputs: note });
  const order = buy();
  await pass();
  const { participants } = await order.run.receipt();
  expect(participants).toEqual({ customer: expect.stringMatching(/^client-/), shop: "server" });
  expect(seen).toEqual([participants, participants]);
});
