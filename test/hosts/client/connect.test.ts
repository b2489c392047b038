/** `connect` with invalid arguments, and against servers that break the rules. */
import { describe, expect, it } from "vitest";
import { WebSocketServer } from "ws";
import type { WebSocket } from "ws";
import { connect } from "../../../hosts/client/index.ts";
import type { ClientRun } from "../../../hosts/client/index.ts";
import { FINISHED, readFrame, writeFrame } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { TAKE_LOCK } from "../../../runtime/session/calls/session-locks.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { callAuthor } from "../../../runtime/interpreter/instruction.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { compute, say } from "../../runtime/scripts.ts";
import { makeDevice } from "../../runtime/stage.ts";
import {
  ANN,
  ORDER,
  PAID,
  awaits,
  charges,
  expectFailure,
  openShop,
  plainShop,
} from "../server/shop.ts";
import { shopProtocol, site, stalled, watched } from "../server/shop.ts";

const UNPRINTABLE = /\p{C}/u;
const untyped = (...given: unknown[]): ClientRun<unknown> => callAuthor(connect, ...given);
const fail = (): never => {
  throw new Error("a getter");
};
const valid = { url: "ws://shop.invalid", role: "customer", params: { item: "tea" }, inputs: {} };
const trap = (name: string, of: object = valid): object =>
  Object.defineProperty({ ...of }, name, { get: fail, enumerable: true });

it.each<[string, RegExp, unknown, unknown?]>([
  ["no options", /is missing/, undefined],
  ["null options", /is missing/, null],
  ["no protocol", /is missing/, valid, null],
  ["no protocol's fields", /argument/, valid, { name: "x" }],
  ["a protocol that needs an account", /account/, valid, { ...plainShop, name: TAKE_LOCK }],
  ["a relative URL", /URL/, { ...valid, url: "/shop" }],
  ["another scheme", /URL/, { ...valid, url: "ftp://shop.invalid" }],
  ["a URL without a host", /URL/, { ...valid, url: "ws://" }],
  ["a URL that is no string", /argument/, { ...valid, url: Object.create(null) }],
  ["an unknown role", /no role 'clerk'/, { ...valid, role: ["customer", "clerk"] }],
  ["no role", /each need a role/, { ...valid, role: [] }],
  ["every role", /each need a role/, { ...valid, role: ["customer", "shop"] }],
  ["invalid params", /parameters/, { ...valid, params: { item: 1 } }],
  ["a throwing param", /argument|parameters/, { ...valid, params: trap("item", {}) }],
  ["a number as credential", /credential/, { ...valid, credential: 7 }],
  ["a long credential", /credential/, { ...valid, credential: "x".repeat(16_385) }],
  ["a lone surrogate", /credential/, { ...valid, credential: "\ud800" }],
  ["an empty room", /room/, { ...valid, room: "" }],
  ["a long room", /room/, { ...valid, room: "x".repeat(257) }],
  ["a number as room", /room/, { ...valid, room: 7 }],
  ["no role in a room", /a client needs a role/, { ...valid, room: "a", role: [] }],
  ["invalid params in a room", /parameters/, { ...valid, room: "a", params: { item: 1 } }],
  ["an empty folder name", /folder/, { ...valid, folder: "" }],
  ["true as folder", /folder/, { ...valid, folder: true }],
  ["no signal", /argument/, { ...valid, signal: "stop" }],
  ["no clock", /argument/, { ...valid, time: {} }],
  ["a clock without timers", /argument/, { ...valid, time: { epoch: () => 0 } }],
  ["no duration", /handshakeTimeout/, { ...valid, handshakeTimeout: "soon" }],
  ...["url", "role", "params", "inputs", "signal"].map((name): [string, RegExp, unknown] => [
    `a throwing ${name}`,
    /argument/,
    trap(name),
  ]),
])("%s rejects the result and the receipt", async (_, what, options, protocol = checkout) => {
  const { network } = site();
  const run = untyped(protocol, options);
  run.cancel();
  const expected = { code: "InvalidInput", what: expect.stringMatching(what) };
  await expect(run.result).rejects.toMatchObject(expected);
  await expect(run.receipt()).rejects.toMatchObject(expected);
  expect(network.dials).toBe(0);
});

it("a signal that has fired opens no connection", async () => {
  const { buy, pass, network } = openShop();
  const order = buy({ signal: AbortSignal.abort("no") });
  await pass();
  expectFailure(order, { reason: "Cancelled", detail: "no" });
  expect(network.dials).toBe(0);
});

it("a WebSocket that cannot be made rejects the result", async () => {
  const { network, time, pass } = site();
  // The constructor throws for a subprotocol with parentheses.
  const options = { url: network.url, role: "customer", time } as const;
  const order = watched(connect({ ...plainShop, name: "(test)" }, options).result);
  await pass();
  expectFailure(order, { code: "InvalidInput", what: "cannot open a WebSocket" });
});

it("an observer that throws fails the session, but not the call of cancel", async () => {
  const { buy, pass, service } = openShop(shopProtocol([ORDER, say("Paid", stalled().run)]));
  const refused = buy({ observe: ({ kind }) => kind === "aborted" && fail() });
  const throwing = buy({ observe: ({ kind }) => kind === "wrote" && fail() });
  const cancelled = buy({ observe: ({ kind }) => kind === "aborted" && fail() });
  await pass();
  cancelled.run.cancel();
  await pass();
  expectFailure(throwing, { reason: "ActionFailed" });
  expectFailure(cancelled, { reason: "Cancelled" });
  void service.close();
  await pass();
  expectFailure(refused, { reason: "ServerClosing" });
});

it("the server stops for a client that fails without a record", async () => {
  const [look, charge] = [stalled(), stalled()];
  const protocol = shopProtocol([ORDER, say("Look", look.run), charges("Paid", charge.run)]);
  const { buy, pass, errors } = openShop(protocol);
  const order = buy();
  await pass();
  order.run.cancel("\ud800");
  await pass();
  look.resolve(PAID);
  await pass();
  expect([order.isOver, charge.calls, errors]).toMatchObject([true, 0, [[{}, ANN]]]);
});

it("learns of a server that fails after the client's role has completed", async () => {
  const pack = stalled();
  const { buy, pass } = openShop(
    shopProtocol([ORDER, compute("Pack", pack.run)], [say("Order", "tea")]),
  );
  const order = buy();
  await pass(30);
  pack.reject(new Error("no box"));
  await pass();
  expectFailure(order, { reason: "ActionFailed", what: "the server did not complete its role" });
});

it("stays after a cancellation until the server's role has ended, for the receipt", async () => {
  const check = Object.assign(awaits("Order", "customer"), { accept: stalled().run });
  const { buy, pass } = openShop(shopProtocol([check, say("Paid", "paid")]));
  const order = buy();
  await pass();
  order.run.cancel();
  await pass(3);
  expect((await order.run.receipt()).outcome.by).toContain("server");
});

it("delivers its completion, even if the server's arrives first", async () => {
  const save = stalled();
  const { buy, pass, network, outcomes } = openShop(plainShop, { save: save.run });
  const order = buy({ observe: ({ kind }) => kind === "returned" && network.hold("server") });
  await pass(12);
  save.resolve(undefined);
  await pass();
  network.drop();
  network.release("server");
  await pass(2);
  expect([order.value, outcomes]).toEqual([PAID, ["completed"]]);
});

it("gives up after three attempts, and quotes the cause without control characters", async () => {
  const { buy, pass, network } = openShop();
  network.isReachable = false;
  const order = buy();
  await pass(1);
  const what = expect.stringContaining("shop.invalid (connection refused");
  expect(expectFailure(order, { reason: "Disconnected", what })?.message).not.toMatch(UNPRINTABLE);
  await pass(100);
  expect(network.dials).toBe(3);
});

it("replaces a connection that does not open", async () => {
  const { buy, pass, network } = openShop();
  network.hold("server");
  buy();
  await pass(20);
  expect(network.dials).toBe(2);
});

it("stops reconnecting ten seconds after it has cancelled", async () => {
  const { buy, pass, network } = openShop(shopProtocol([ORDER, charges("Paid", stalled().run)]));
  const order = buy();
  await pass();
  network.isReachable = false;
  network.drop();
  order.run.cancel();
  await pass(10);
  const { dials } = network;
  await pass(100);
  expect(network.dials).toBe(dials);
  expect(await order.run.receipt()).toMatchObject({ outcome: { status: "aborted" } });
});

describe("a server that is not this package's", () => {
  const key = makeDevice("shop").signing.publicKey;
  const welcome: Frame = {
    type: "welcome",
    client: "client-1",
    user: "user-1",
    hasEffects: true,
    have: 0,
    key,
  };
  const events = { type: "events", events: [], have: 0, isDone: false } satisfies Frame;

  async function answering(...answers: readonly (Frame | Uint8Array)[]) {
    const { network, time, pass } = site();
    const [heard, codes, sockets] = [Array<unknown>(), Array<number>(), Array<WebSocket>()];
    new WebSocketServer({ server: network.server }).on("connection", (socket) => {
      sockets.push(socket);
      socket.on("message", (bytes: Buffer) => heard.push(readFrame(new Uint8Array(bytes))));
      socket.on("close", (code) => codes.push(code));
      for (const each of answers) socket.send(each instanceof Uint8Array ? each : writeFrame(each));
    });
    const run = connect(plainShop, { url: network.url, role: "customer", time });
    const order = watched(run.result);
    network.hold("client");
    await pass();
    // The answers arrive in one piece.
    while (network.deliverOne("client"));
    network.release("client");
    await pass();
    return { network, pass, order, run, heard, codes, sockets };
  }

  it("cannot put control characters into an error", async () => {
    const text = "\u001b[2J\u202e\n";
    const refusal = { type: "refusal", code: "Aborted", what: text, todo: text } as const;
    const { order } = await answering({ ...refusal, reason: text });
    expect(expectFailure(order, { reason: "Failed" })?.message).not.toMatch(UNPRINTABLE);
  });

  it("cannot give the client an unprintable name", async () => {
    const { order, pass, heard } = await answering({ ...welcome, client: "\u202e" }, events);
    await pass(60);
    expect(expectFailure(order, {})?.message).not.toMatch(UNPRINTABLE);
    expect(heard).not.toContainEqual(expect.objectContaining({ type: "events" }));
  });

  it("gets no session if it refuses right after its welcome", async () => {
    const refusal = { type: "refusal", code: "Aborted", what: "", todo: "" } as const;
    const { order } = await answering(events, welcome, { ...refusal, reason: "ServerClosing" });
    expectFailure(order, { reason: "ServerClosing" });
  });

  it("is left if it sends an invalid event", async () => {
    const { order, codes, sockets, pass } = await answering(welcome);
    sockets[0]?.send(writeFrame({ ...events, events: [Uint8Array.of(1)] }));
    await pass();
    expectFailure(order, { code: "NotAdmitted", todo: expect.stringContaining("TLS") });
    expect(codes).toEqual([FINISHED]);
  });

  it("is left if its messages are of a newer version", async () => {
    expectFailure((await answering(encode({ version: 3 }))).order, { code: "Outdated" });
  });

  it("is replaced if it sends only noise", async () => {
    const { pass, network, sockets, order } = await answering(welcome);
    for (let count = 0; count < 4; count += 1) {
      sockets[0]?.send(Uint8Array.of(0xff));
      await pass(5);
    }
    expect([network.dials, order.isOver]).toEqual([2, false]);
  });
});
