/** How long a client keeps trying a server that has a store, or that refuses it for now. */
import fs from "node:fs";
import { describe, expect, it } from "vitest";
import { connect } from "../../../hosts/client/index.ts";
import type { Frame } from "../../../hosts/wire/web-frames.ts";
import { say } from "../../runtime/scripts.ts";
import { temporaryFolder } from "../relay/harness.ts";
import { NO_EVENTS, WELCOME, scriptedServer } from "./scripted-server.ts";
import {
  ORDER,
  expectFailure,
  plainShop,
  shopProtocol,
  watched,
  inMemoryByDefault,
} from "../server/shop.ts";
import type { CustomerOptions } from "../server/shop.ts";

const BUSY: Frame = {
  type: "refusal",
  code: "Aborted",
  reason: "ServerClosing",
  what: "it is busy",
  todo: "Wait",
  isTemporary: true,
};
const admit = (): readonly Frame[] => [
  { ...WELCOME, isDurable: true, hasEffects: false },
  NO_EVENTS,
];

async function visit(greet = admit, more: CustomerOptions = {}, protocol = plainShop) {
  const server = scriptedServer(greet);
  const { network, time, pass } = server;
  const order = watched(
    connect(protocol, { url: network.url, role: "customer", time, ...inMemoryByDefault(more) })
      .result,
  );
  await pass();
  const cut = (): void => ((network.isReachable = false), network.drop());
  return Object.assign(server, { order, cut });
}

describe("a server with a store", () => {
  it("is dialled until the role's deadline", async () => {
    const { order, cut, pass } = await visit();
    cut();
    await pass(599);
    expect(order.isOver).toBe(false);
    await pass(2);
    expectFailure(order, { code: "Timeout" });
  });

  it("is dialled until that deadline by a client with a folder, which keeps the session", async () => {
    const folder = temporaryFolder();
    const { order, cut, pass, heard } = await visit(admit, { folder });
    cut();
    await pass(599);
    expect(order.isOver).toBe(false);
    await pass(4);
    expectFailure(order, { reason: "Disconnected", todo: expect.stringMatching(/to resume/) });
    expect([heard[0], fs.readdirSync(folder).length]).toMatchObject([{ isDurable: true }, 1]);
  });

  it("gets more time once for a message that it lacks on every connection", async () => {
    const { order, network, pass } = await visit();
    for (const seconds of [100, 300]) {
      await pass(seconds);
      network.drop();
    }
    await pass(295);
    expect(order.isOver).toBe(false);
    await pass(10);
    expectFailure(order, { code: "Timeout" });
  });

  it("is dialled for 150 s by a client that has nothing else to do", async () => {
    const { order, cut, pass } = await visit(
      admit,
      {},
      shopProtocol([ORDER], [say("Order", "tea")]),
    );
    cut();
    await pass(149);
    expect(order.isOver).toBe(false);
    await pass(4);
    expectFailure(order, { reason: "Disconnected" });
  });
});

describe("a temporary refusal", () => {
  it("of a hello is retried with the same token", async () => {
    const server = await visit(() => [BUSY]);
    server.greet = admit;
    await server.pass(10);
    const hellos = server.heard.filter(({ type }) => type === "hello");
    expect(new Set(hellos.map((hello) => JSON.stringify(hello))).size).toBe(1);
    expect(server.heard.at(-1)).toMatchObject({ type: "events" });
    expect(server.order.isOver).toBe(false);
  });

  it("of every hello fails the run after a few seconds", async () => {
    const { order, pass } = await visit(() => [BUSY]);
    await pass(6);
    expectFailure(order, { reason: "ServerClosing", what: "it is busy" });
  });

  it.each(["Aborted", "Outdated"] as const)(
    "as %s fails the run after its deadline, and leaves the session in its folder",
    async (code) => {
      const refusal = { ...BUSY, code };
      const folder = temporaryFolder();
      const server = await visit(admit, { folder });
      server.greet = () => [refusal];
      server.send(refusal);
      await server.pass(599);
      expect(server.order.isOver).toBe(false);
      await server.pass(3);
      expectFailure(server.order, {
        what: "it is busy",
        todo: expect.stringMatching(/^Wait.*to resume/),
      });
      expect(fs.readdirSync(folder)).toHaveLength(1);
    },
  );

  it.each(["Aborted", "Outdated"] as const)(
    "as %s is outwaited by a client without a folder",
    async (code) => {
      const server = await visit();
      server.greet = () => [{ ...BUSY, code }];
      server.network.drop();
      await server.pass(500);
      server.greet = admit;
      await server.pass(5);
      expect([server.order.isOver, server.heard.at(-1)?.type]).toEqual([false, "events"]);
    },
  );

  it("counts from the start after a connection that worked", async () => {
    const server = await visit();
    for (let deploy = 0; deploy < 3; deploy += 1) {
      server.greet = () => [BUSY];
      server.send(BUSY);
      await server.pass(10);
      server.greet = admit;
      await server.pass(10);
    }
    expect(server.order.isOver).toBe(false);
  });
});
