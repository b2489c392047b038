/** A client or server older than 0.5 is refused by name, and its session survives the refusal. */
import { describe, expect, it, vi } from "vitest";
import { WebSocket } from "ws";
import { passedAction } from "../../../dsl/model/contract.ts";
import { connect } from "../../../hosts/client/index.ts";
import { CHECK_FIRST } from "../../../hosts/wire/advice.ts";
import { VERSION } from "../../../hosts/wire/encoding.ts";
import { FINISHED, readFrame } from "../../../hosts/wire/web-frames.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { RELEASE } from "../../../runtime/format.ts";
import { encode } from "../../../runtime/value/cbor.ts";
import { say } from "../../runtime/scripts.ts";
import { makeDevice } from "../../runtime/stage.ts";
import { temporaryFolder } from "../relay/harness.ts";
import {
  ORDER,
  awaits,
  charges,
  expectFailure,
  openShop,
  plainShop,
  shopProtocol,
  watched,
  inMemoryByDefault,
} from "../server/shop.ts";
import { NO_EVENTS, WELCOME, scriptedServer } from "./scripted-server.ts";

const { key } = WELCOME;
const bytesOf = (frame: object): Uint8Array => encode({ version: VERSION, ...frame });

describe("a server", () => {
  const token = new Uint8Array(32);
  const roles = ["customer"];
  /** The greetings of versions 0.3 and 0.2. Those of 0.5 add one field each. */
  const { publicKey } = makeDevice("ann").signing;
  const oldHello = { type: "hello", token, digest: plainShop.digest, roles, key: publicKey };
  const oldResume = { type: "resume", token, have: 0 };
  const hello = { ...oldHello, passedUndos: [] };
  const resume = { ...oldResume, login: { isKnown: true, roles } };
  const refusal = {
    type: "refusal",
    code: "Outdated",
    todo: expect.stringContaining("Upgrade the client"),
    isTemporary: true,
  };

  async function greet({ network, pass }: ReturnType<typeof openShop>, greeting: object) {
    const socket = new WebSocket(network.url, "aura.test");
    const heard: (Frame | undefined)[] = [];
    socket.on("message", (bytes: Buffer) => heard.push(readFrame(new Uint8Array(bytes))));
    await pass();
    socket.send(bytesOf(greeting));
    await pass();
    return heard;
  }

  it("refuses an older client's hello, and makes no session", async () => {
    const shop = openShop(plainShop);
    expect(await greet(shop, oldHello)).toMatchObject([refusal]);
    expect(shop.service.sessions).toBe(0);
  });

  it("names its release to a client of 0.5, which names none", async () => {
    const [welcome] = await greet(openShop(plainShop), hello);
    expect(welcome).toMatchObject({ type: "welcome", release: RELEASE });
  });

  it.each([oldHello, oldResume])("keeps the session of an older $type", async (greeting) => {
    const shop = openShop(plainShop);
    const [welcome] = await greet(shop, hello);
    expect(await greet(shop, greeting)).toMatchObject([refusal]);
    expect(await greet(shop, resume)).toMatchObject([welcome, NO_EVENTS]);
  });

  it("does not take a malformed greeting for an older one", async () => {
    expect(await greet(openShop(plainShop), { ...hello, passedUndos: 1 })).toEqual([]);
  });
});

describe("a client", () => {
  /** The answers of version 0.2. */
  const oldWelcome = bytesOf({ type: "welcome", client: "client-1", have: 0, key });
  const oldRefusal = bytesOf({ type: "refusal", code: "Aborted", what: "it is full", todo: "" });
  const outdated = { code: "Outdated", todo: expect.stringContaining("Upgrade the server") };

  async function visit(
    server: ReturnType<typeof scriptedServer>,
    more: object = {},
    protocol = plainShop,
  ) {
    const { network, time, pass } = server;
    const run = connect(protocol, {
      url: network.url,
      role: "customer",
      time,
      ...inMemoryByDefault(more),
    });
    const order = watched(run.result);
    await pass();
    return order;
  }

  it.each([
    ["welcome", oldWelcome],
    ["refusal", oldRefusal],
  ])("refuses an older server's %s, and opens no session", async (_, answer) => {
    const server = scriptedServer(() => [answer, NO_EVENTS]);
    const order = await visit(server);
    await server.pass(10);
    expectFailure(order, outdated);
    for (const frame of server.heard)
      expect(frame).toMatchObject({ type: "hello", release: RELEASE });
  });

  it("keeps its stored session until the server is upgraded", async () => {
    const folder = temporaryFolder();
    const admit = () => [{ ...WELCOME, isDurable: true }, NO_EVENTS];
    const server = scriptedServer(admit);
    const first = await visit(server, { folder });
    server.greet = () => [oldWelcome, NO_EVENTS];
    server.network.drop();
    await server.pass(620);
    expectFailure(first, outdated);
    expect(server.codes).not.toContain(FINISHED);
    server.greet = admit;
    const [hello] = server.heard.splice(0);
    await visit(server, { folder });
    const token = hello?.type === "hello" ? hello.token : undefined;
    expect(server.heard[0]).toMatchObject({ type: "resume", token, release: RELEASE });
  });

  it("undoes nothing if an older server takes its session over, and may complete it", async () => {
    const steps = [charges("Order", passedAction), awaits("Paid", "shop")];
    const contract = shopProtocol([ORDER, say("Paid", "paid")], steps);
    const undo = vi.fn<() => void>();
    const server = scriptedServer(() => [{ ...WELCOME, isDurable: true }, NO_EVENTS]);
    const actions = { customer: { Order: { run: () => ({ text: "tea" }), undo } } };
    const order = await visit(server, { actions, onOrphan: () => undefined }, contract);
    server.greet = () => [oldWelcome];
    server.network.drop();
    await server.pass(900);
    expectFailure(order, { todo: expect.stringContaining(CHECK_FIRST) });
    expect(undo).not.toHaveBeenCalled();
  });
});
