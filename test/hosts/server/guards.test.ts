/** The server's checks, against a client that signs and sends what it likes. */
import { once } from "node:events";
import type { Socket } from "node:net";
import { describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import { serve } from "../../../hosts/server/index.ts";
import { FINISHED, MAX_FRAME_BYTES } from "../../../hosts/wire/web-frames.ts";
import { readFrame, writeFrame } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { TAKE_LOCK } from "../../../runtime/session/calls/session-locks.ts";
import { checkout } from "../../fixtures/protocols/checkout/generated/checkout.protocol.ts";
import { fromHex } from "../../../runtime/crypto/hash.ts";
import { SessionOpened, openedStep } from "../../../runtime/event/record.ts";
import { openSession, withVersions } from "../../../runtime/index.ts";
import type { SessionSpec } from "../../../runtime/index.ts";
import { rosterOf } from "../../../runtime/session/parties/roster.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { forge } from "../../runtime/forge.ts";
import { makeDevice } from "../../runtime/stage.ts";
import {
  ORDER,
  PAID,
  charges,
  openShop,
  plainShop,
  shopProtocol,
  stalled,
  watched,
} from "./shop.ts";
import type { ShopOptions } from "./shop.ts";

const device = makeDevice("mallory");
const token = new Uint8Array(32);
const hello = {
  type: "hello",
  token,
  digest: plainShop.digest,
  roles: ["customer"],
  passedUndos: [],
  key: device.signing.publicKey,
} satisfies Frame;
const login = { isKnown: true, roles: hello.roles };
const NO_EVENTS = { type: "events", events: [], have: 0, isDone: false } satisfies Frame;

type Shop = ReturnType<typeof openShop>;

async function dial({ network, pass }: Shop, ...messages: readonly (Frame | Uint8Array)[]) {
  const socket = new WebSocket(network.url, "aura.test");
  const heard: (Frame | undefined)[] = [];
  socket.on("message", (bytes: Buffer) => heard.push(readFrame(new Uint8Array(bytes))));
  const closed = watched(once(socket, "close"));
  const send = async (...more: typeof messages): Promise<void> => {
    for (const each of more) socket.send(each instanceof Uint8Array ? each : writeFrame(each));
    await pass();
  };
  await pass();
  await send(...messages);
  return { socket, heard, closed, send };
}

/** A client that has been welcomed, and can open any session. */
async function welcomed(options: ShopOptions = {}, protocol = plainShop) {
  const inputs = stalled();
  const shop = openShop(protocol, { inputs: inputs.run, ...options });
  const client = await dial(shop, hello);
  const [welcome] = client.heard;
  if (welcome?.type !== "welcome") throw new Error("not welcomed");
  const { client: id, key } = welcome;
  const opening = (change: Partial<SessionSpec> = {}): Frame<"events"> => {
    const session = openSession({
      roster: rosterOf([
        { id: "server", key },
        { id, key: hello.key },
      ]),
      script: { protocol: "test", digest: plainShop.digest },
      params: {},
      participants: { customer: id, shop: "server" },
      nonce: new Uint8Array(16),
      ...change,
    });
    const { bytes } = forge({ ...device, id }, session, openedStep, SessionOpened, session.origin);
    return { ...NO_EVENTS, events: [bytes] };
  };
  return { ...shop, ...client, shop, id, inputs, opening };
}

describe("the opening of a session", () => {
  const older = { ...plainShop, digest: "11".repeat(32) };

  it("starts the role once, if it matches the greeting", async () => {
    const { send, opening, inputs, closed } = await welcomed();
    await send(NO_EVENTS);
    await send(opening());
    await send(NO_EVENTS);
    expect([inputs.calls, closed.isOver]).toEqual([1, false]);
  });

  it.each<[string, string, (id: string) => Partial<SessionSpec>]>([
    ["swapped roles", "Rejected", (id) => ({ participants: { customer: "server", shop: id } })],
    ["a family", "Rejected", (id) => ({ participants: { customer: id, shop: [id, "server"] } })],
    ["a pace", "Rejected", () => ({ pace: 1000 })],
    ["another version", "Rejected", () => ({ script: { protocol: "test", digest: older.digest } })],
    ["another protocol", "Declined", () => ({ script: { protocol: "x", digest: older.digest } })],
    ["no role for the server", "Rejected", (id) => ({ participants: { customer: id, shop: id } })],
  ])("is refused with %s", async (_, reason, change) => {
    const client = await welcomed({}, withVersions(plainShop, older));
    await client.send(client.opening(change(client.id)));
    expect(client.heard.at(-1)).toMatchObject({ type: "refusal", reason, hasActed: false });
    expect([client.inputs.calls, client.service.sessions, client.errors]).toEqual([0, 0, []]);
  });

  it("must come within 30 seconds, however often the client pings", async () => {
    const { send, pass, heard } = await welcomed();
    await pass(29);
    await send(NO_EVENTS);
    expect(heard.at(-1)).toMatchObject({ type: "events" });
    await pass(1);
    expect(heard.at(-1)).toMatchObject({ reason: "Disconnected" });
  });
});

describe("a session", () => {
  it.each<[string, Frame | Uint8Array]>([
    ["noise", Uint8Array.of(0xff)],
    ["a second greeting", hello],
    ["a newer version", encode({ version: 3 })],
    ["a malformed event", { ...NO_EVENTS, events: [Uint8Array.of(1)] }],
    ["a negative count", { ...NO_EVENTS, have: -1 }],
    ["a text as count", encode({ version: 2, ...NO_EVENTS, have: "0" })],
  ])("ends at %s", async (_, message) => {
    const { send, heard, service, opening, inputs } = await welcomed();
    await send(message, opening());
    expect(heard.slice(1)).toMatchObject([{ reason: "Rejected" }]);
    expect([service.sessions, inputs.calls]).toEqual([0, 0]);
  });

  it("ends if the client is done without a record of its end", async () => {
    const { send, opening, heard, inputs } = await welcomed();
    await send({ ...opening(), isDone: true });
    expect([heard.at(-1), inputs.calls]).toMatchObject([{ reason: "Failed" }, 0]);
  });

  it("resumes after the events that the client has, and warns any client of a side effect", async () => {
    const protocol = shopProtocol([charges("Paid", () => PAID), ORDER]);
    const { send, opening, shop } = await welcomed({ inputs: undefined }, protocol);
    await send(opening());
    const resumed = await dial(shop, { type: "resume", token, have: 1, login });
    await resumed.send(Uint8Array.of(0xff));
    const warning = { hasActed: true, todo: expect.stringContaining("may have happened") };
    expect(resumed.heard).toMatchObject([{ hasEffects: true }, { events: [] }, warning]);
  });

  it("is remembered after its end, within a bound", async () => {
    const shop = openShop(plainShop, { limits: { sessions: 1 } });
    const tokens = [token, new Uint8Array(32).fill(1)];
    for (const each of tokens)
      await dial(shop, { ...hello, token: each }).then(({ send }) => send(hello));
    const answers = [];
    for (const each of tokens)
      answers.push(...(await dial(shop, { type: "resume", token: each, have: 0, login })).heard);
    expect(answers).toMatchObject([{ reason: "ServerRestarted" }, { reason: "Rejected" }]);
  });

  it("has one connection at a time, and pays for each", async () => {
    const { shop, closed, service } = await welcomed({ limits: { sessionBytes: 3 * 4096 } });
    const again = await dial(shop, hello);
    expect([closed.isOver, again.heard[0]?.type, service.sessions]).toEqual([true, "welcome", 1]);
    const resume = { type: "resume", token, have: 99, login } as const;
    expect((await dial(shop, resume)).heard).toMatchObject([{ type: "welcome" }, NO_EVENTS]);
    expect((await dial(shop, resume)).heard).toMatchObject([{ reason: "LimitExceeded" }]);
  });

  it("is not replaced by a second greeting that was authenticated meanwhile", async () => {
    const authenticate = stalled();
    const shop = openShop(plainShop, { authenticate: authenticate.run });
    const [first, second] = [await dial(shop, hello), await dial(shop, hello)];
    authenticate.resolve("ann");
    await shop.pass();
    expect([first.heard.length, second.heard, second.closed.isOver]).toEqual([1, [], true]);
  });

  it("ends an hour after the server's role, even if the client keeps pinging", async () => {
    const { send, opening, pass, service } = await welcomed({ inputs: undefined });
    await send(opening());
    const pingFor = async (minutes: number): Promise<void> => {
      for (let count = 0; count < minutes; count += 2) await send(NO_EVENTS).then(() => pass(120));
    };
    await pingFor(68);
    expect(service.sessions).toBe(1);
    await pingFor(4);
    expect(service.sessions).toBe(0);
  });

  it("starts nothing for a client that leaves with its opening", async () => {
    const { socket, opening, pass, inputs, network, service } = await welcomed();
    network.hold("client");
    socket.send(writeFrame(opening()));
    socket.close(FINISHED);
    await pass();
    network.release("client");
    await pass();
    expect([inputs.calls, service.sessions]).toEqual([0, 0]);
  });

  it("is delayed for at most five seconds by a client that keeps announcing events", async () => {
    const { send, opening, pass, inputs } = await welcomed();
    await send(opening(), { ...NO_EVENTS, hasMore: true });
    await pass(4);
    await send({ ...NO_EVENTS, hasMore: true });
    expect(inputs.calls).toBe(0);
    await pass(1);
    expect(inputs.calls).toBe(1);
  });
});

describe("a handshake", () => {
  it.each<[string, Frame | Uint8Array]>([
    ["noise", Uint8Array.of(0xff)],
    ["events", NO_EVENTS],
    ["a short token", { ...hello, token: new Uint8Array(31) }],
    ["a text as key", encode({ version: 2, ...hello, key: "x".repeat(32) })],
  ])("ends at %s, before authenticate", async (_, message) => {
    const authenticate = stalled();
    const shop = openShop(plainShop, { authenticate: authenticate.run });
    const { closed, heard } = await dial(shop, message);
    expect([closed.isOver, heard, authenticate.calls]).toEqual([true, [], 0]);
  });

  it("ends without a session if the client's key is unusable", async () => {
    const shop = openShop();
    const { closed, heard } = await dial(shop, { ...hello, key: fromHex(shop.service.publicKey) });
    expect([closed.isOver, heard, shop.service.sessions]).toEqual([true, [], 0]);
  });

  it("tells a newer client to upgrade the server", async () => {
    const { heard } = await dial(openShop(), encode({ ...hello, version: 3 }));
    expect(heard).toMatchObject([{ code: "Outdated", todo: "Upgrade the server" }]);
  });

  it("tells a stranger nothing about versions and roles", async () => {
    const shop = openShop(plainShop, { authenticate: () => false });
    const { heard } = await dial(shop, { ...hello, digest: "", roles: [] });
    expect(heard).toMatchObject([{ code: "NotAdmitted" }]);
  });

  it("limits the bytes until it is over, and no longer", async () => {
    const half = new Uint8Array(MAX_FRAME_BYTES / 2);
    const waiting = openShop(plainShop, { authenticate: stalled().run });
    expect((await dial(waiting, hello, half, half)).closed.isOver).toBe(true);
    const { send, closed } = await welcomed();
    const padded = encode({ version: 2, ...NO_EVENTS, padding: half });
    await send(padded, padded, padded);
    expect(closed.isOver).toBe(false);
    await send(encode({ version: 2, ...NO_EVENTS, padding: [half, half] }));
    expect(closed.isOver).toBe(true);
  });

  it("without a greeting ends without a refusal, at its time limit or on close", async () => {
    const shop = openShop();
    const silent = await dial(shop);
    await shop.pass(10);
    const late = await dial(shop);
    const closing = watched(shop.service.close());
    await shop.pass();
    expect([silent.heard, late.heard, shop.errors]).toEqual([[], [], []]);
    expect([silent.closed, late.closed, closing].map(({ isOver }) => isOver)).not.toContain(false);
  });

  it("keeps its place until a refused client has gone", async () => {
    const shop = openShop(plainShop, { authenticate: () => false, limits: { handshakes: 1 } });
    const stranger = await dial(shop);
    stranger.socket.pause();
    await stranger.send(hello);
    const next = watched(once(new WebSocket(shop.network.url, "aura.test"), "open"));
    await shop.pass();
    expect(next.error?.message).toBe("Unexpected server response: 503");
    await shop.pass(10);
    expect([(await dial(shop)).closed.isOver, shop.errors]).toEqual([false, []]);
  });

  it("answers pings, but queues no pongs for a peer that does not read", async () => {
    const shop = openShop();
    const streams: Socket[] = [];
    let pongs = 0;
    shop.network.server.on("connection", (stream) => streams.push(stream));
    const { socket } = await dial(shop);
    socket.on("pong", () => (pongs += 1));
    streams[0]?.cork();
    for (let count = 0; count < 5; count += 1) socket.ping();
    await shop.pass();
    streams[0]?.uncork();
    await shop.pass();
    expect(pongs).toBe(1);
  });
});

describe("serve", () => {
  it.each<[RegExp, object, unknown?]>([
    [/authenticate/, { authenticate: undefined }],
    [/server/, { server: 8080 }],
    [/path/, { path: "shop" }],
    [/path/, { path: /shop/ }],
    [/no role 'clerk'/, { role: "clerk" }],
    [/limits.sessions/, { limits: { sessions: 0 } }],
    [/already serves/, { path: undefined }],
    [/account/, {}, { ...plainShop, name: TAKE_LOCK }],
  ])("throws %s", (message, change, protocol = plainShop) => {
    const options = { ...openShop().settings, path: "/other", ...change };
    expect(() => void Reflect.apply(serve, null, [protocol, options])).toThrow(message);
  });

  it.each(["/tea shop", "/thé", "/shop?from=mail"])("serves at the path %s", async (path) => {
    const { network, pass, buy } = openShop(plainShop, { path });
    const order = buy({ url: network.url + path });
    await pass();
    expect(order.value).toEqual(PAID);
  });

  it("shares upgrades with other services and the application's own listener", async () => {
    const { network, pass, settings, service, buy } = openShop(plainShop, { path: "/shop" });
    const status = async (path: string, subprotocol: string) => {
      const socket = new WebSocket(network.url + path, subprotocol);
      const opened = watched(once(socket, "open"));
      await pass();
      return opened.isOver ? (opened.error?.message.slice(-3) ?? "101") : "pending";
    };
    const other = serve(checkout, { ...settings, role: "shop", inputs: {} });
    expect([await status("/", "aura.test"), await status("/", "chat")]).toEqual(["404", "404"]);
    network.server.on("upgrade", () => undefined);
    expect([await status("/", "aura.test"), await status("/", "chat")]).toEqual(["404", "pending"]);
    await other.close();
    const order = buy({ url: `${network.url}/shop?from=mail#top` });
    await pass();
    expect(order.value).toEqual(PAID);
    await service.close();
    expect(network.server.listenerCount("upgrade")).toBe(1);
  });
});
